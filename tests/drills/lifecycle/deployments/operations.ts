/** What the tenant, its operator and the machines can do. An operation that lacks its subject after shrinking does nothing. */
import { type PublishedEvent, valueIn } from '../../../../contracts/index.ts';
import type { Fleet } from '../fleet.ts';
import type { Client } from './client.ts';
import type { History, Work } from './history.ts';
import { EVENT, SCHEDULE_MS } from './scenario.ts';

/** What an operation acts on. */
export interface World {
  readonly fleet: Fleet;
  readonly client: Client;
  readonly history: History;
  readonly nowMs: () => number;
  readonly sleep: (ms: number) => Promise<void>;
}

const accept = ({ history, nowMs }: World, work: Omit<Work, 'acceptedAtMs'>): void =>
  void history.work.push({ ...work, id: `${work.id}-due`, acceptedAtMs: nowMs() });

const currentOf = ({ history }: World) => history.versions.get(history.routing.current);

export const OPERATIONS: Record<string, (world: World, args) => Promise<unknown>> = {
  deploy: ({ client }, { version, share, hasReplicas }) =>
    client.deploy(version, { share }, hasReplicas),
  'dry run': ({ client }, { version, number, withdraws }) =>
    version
      ? client.deploy(version, { dryRun: true })
      : client.change(number, { dryRun: true, withdraws }),
  ramp: ({ client }, { number, share }) => client.change(number, { share }),
  promote: ({ client, history }) => client.change(history.routing.ramped, {}),
  'roll back': ({ client }, { number }) => client.change(number, {}),
  /** Uploads the code of an earlier version, as a pipeline does after a revert. */
  redeploy: async ({ client, history }, { number }) =>
    history.versions.has(number) && client.deploy(history.versions.get(number)),
  withdraw: ({ client }, { number }) => client.change(number, { withdraws: true }),

  add: ({ client }, { actor }) => client.call(actor, 'add'),
  read: ({ client }, { actor }) => client.call(actor, 'read'),
  drop: ({ client }, { actor, name }) => client.call(actor, 'drop', { name }),
  /** Calls the method that only some versions have. */
  put: (world, { actor }) => world.client.call(actor, currentOf(world).methods[0]),
  remind: async (world, { actor, ms, asks }) => {
    const { id, reply } = await world.client.call(actor, 'remind', { ms, ...(asks && { asks }) });
    if (typeof reply === 'number')
      accept(world, { what: 'reminder', id, by: reply, asks, ...actor });
  },
  send: async (world, { actor, to }) => {
    const { id, reply } = await world.client.call(actor, 'send', { to });
    if (typeof reply !== 'number') return;
    const kind = world.history.versions.get(reply).kinds.includes(to.kind) ? to.kind : 'cart';
    accept(world, { what: 'message', id, by: reply, kind, key: to.key });
  },
  /** Starts a run that sleeps, and then calls the method of its own version. */
  order: async (world, { key, ms, asks, byReplica }) => {
    const isReplica = byReplica && world.client.replicas !== undefined;
    const id = world.client.nextId(isReplica ? 'replica-order' : 'order');
    const started = await world.client.start(id, { key, ms, ...(asks && { asks }) }, isReplica);
    if (!started.ok && started.error.code === 'QUOTA_EXCEEDED') return;
    valueIn(started);
    const startOf = () => world.history.starts.find((each) => each.id === id);
    while (!startOf()) await world.sleep(100);
    accept(world, { what: 'call', id, by: startOf().by, kind: 'cart', key, asks });
  },
  publish: async ({ client, history }) => {
    const id = client.nextId('event');
    const result = await client.trigger<PublishedEvent>('publish', {
      event: { name: EVENT, id, payload: { id } },
    });
    const subscribers = valueIn(result).runs.map(({ workflow }) => workflow);
    history.events.push({ id, routing: history.routing, subscribers });
  },
  /** Events wait while the quota is 0. */
  'limit runs': ({ client }, { runsAtOnce }) => client.limitRuns(runsAtOnce),
  schedule: async (world) => {
    const [id, [workflow = 'order']] = [
      world.client.nextId('schedule'),
      currentOf(world).workflows,
    ];
    const definition = { workflow, every: `${SCHEDULE_MS / 1_000}s`, input: { id } };
    valueIn(await world.client.trigger('setSchedule', { id, definition }));
  },

  wait: async ({ client, sleep }, { ms }) => {
    await sleep(ms);
    await client.probe();
  },
  kill: ({ fleet }, { at, ms }) => fleet.takeDown(at, 'kill', ms),
  restart: ({ fleet }, { at, ms }) => fleet.takeDown(at, 'close', ms),
};
