/** Clients that connect to an actor, through the real client and gateway, while the other operations go on. */
import { ClientConnection } from '../../../api/client/connections/actor-connection.ts';
import { simulatedTransport } from '../../../api/simulated/connections.ts';
import { defineDurableActor, typed } from '../../../entry/actor.ts';
import type { World } from './execution.ts';
import { REPAIRED_TENANT } from './scenario.ts';

/** What one client has done and seen. */
export interface Visit {
  readonly name: string;
  /** It stays to the end, closes its connection, has the actor close it, or vanishes without a word. */
  readonly ending: 'stays' | 'leaves' | 'is kicked' | 'vanishes';
  /** The numbers of its calls that were answered. */
  readonly answered: number[];
  /** The sequences of the durable events that it has received. */
  readonly heard: number[];
  /** The ID of its connection at the end of the scenario. */
  id?: string;
}

/** What the lobby has stored at the end: its turns in order, and its connections. */
export interface LobbyRecord {
  readonly turns: readonly { handler: string; connection: string; name: string; number?: number }[];
  readonly listed: readonly string[];
}

const ADDRESS = { kind: 'lobby', key: 'main' };
const PATIENT = { timeoutMs: 600_000 };
/** This exceeds the lease of a lost gateway, and a failover before it. */
const EXPIRED_MS = 45_000;

const note = (state, ctx, turn) =>
  ctx.storage.put(String(++state.turns).padStart(6, '0'), {
    ...turn,
    connection: ctx.connectionId,
    name: ctx.identity,
  });

export const lobby = defineDurableActor({
  kind: ADDRESS.kind,
  state: () => ({ turns: 0 }),
  events: { said: typed() },
  readOnly: ['read'],
  onConnect: (state, _, ctx) => note(state, ctx, { handler: 'onConnect' }),
  onDisconnect: (state, _, ctx) => note(state, ctx, { handler: 'onDisconnect' }),
  methods: {
    say(state, number, ctx) {
      ctx.publish('said');
      return note(state, ctx, { handler: 'say', number });
    },
    kick: (_, __, ctx) => ctx.connections.close(ctx.connectionId),
    read: async (_, __, ctx) => ({
      turns: (await ctx.storage.range({ limit: 10_000 })).map(([, turn]) => turn),
      listed: (await ctx.connections.list()).map(({ id }) => id),
    }),
  },
});

export class Visitors {
  readonly #running: Promise<void>[] = [];
  readonly #connections = new Map<Visit, ClientConnection>();

  /** Returns at once. The client makes its calls `gapMs` apart, without waiting for their answers. */
  visit(world: World, { ending, calls, gapMs }): void {
    const { fleet, history, time, sleep } = world;
    const visit: Visit = { name: `v${history.visits.length + 1}`, ending, answered: [], heard: [] };
    history.visits.push(visit);
    const parts = { time, ...fleet.forConnections(visit.name), onAnswer: () => undefined };
    const real = simulatedTransport(parts, {
      ...ADDRESS,
      tenant: REPAIRED_TENANT,
      identity: visit.name,
    });
    // A client that vanishes leaves its socket as one that means to resume it.
    const open = (query, listener) => {
      const socket = real.open(query, listener);
      return {
        send: (text) => socket.send(text),
        close: (isResuming) => socket.close(isResuming || ending === 'vanishes'),
      };
    };
    const connection = new ClientConnection(ADDRESS, { ...real, open }, {});
    this.#connections.set(visit, connection);
    const listen = async (): Promise<void> => {
      for await (const { sequence } of connection.events()) visit.heard.push(sequence);
    };
    const act = async (): Promise<void> => {
      const answers = [];
      for (let number = 1; number <= calls; number++) {
        const answer = connection.call({ type: 'say', payload: number }, PATIENT);
        answers.push(
          answer.then(
            () => visit.answered.push(number),
            () => undefined,
          ),
        );
        await sleep(gapMs);
      }
      await Promise.all(answers);
      if (ending === 'is kicked')
        await connection.call({ type: 'kick', payload: null }, PATIENT).catch(() => undefined);
      if (ending !== 'stays') await connection.close();
    };
    listen().catch(() => undefined);
    this.#running.push(act());
  }

  /** Waits for the clients and for the ends of their connections, and then reads the lobby. */
  async settle({ fleet, history, sleep }: World): Promise<void> {
    if (this.#running.length === 0) return;
    await Promise.all(this.#running);
    await sleep(EXPIRED_MS);
    const node = await fleet.anyNode();
    history.lobby = await node.actors
      .actor(ADDRESS.kind, ADDRESS.key, { tenant: REPAIRED_TENANT })
      .call.read(undefined, PATIENT);
    for (const [visit, connection] of this.#connections) {
      visit.id = connection.id;
      await connection.close();
    }
  }
}
