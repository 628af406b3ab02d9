import {
  portsOf,
  SimulatedLife,
  seededRandom,
  simulatedState,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import { type Candidate, defineVirtualActor, VirtualActors } from '../../cluster/index.ts';
import { type NodeId, type Result, type SharedState, success } from '../../contracts/index.ts';
import { ActorSystem, type AskResult } from '../../kernel/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { recordingLog } from './systems.ts';

interface Account {
  balance: number;
  log: string[];
}

export const account = defineVirtualActor({
  kind: 'account',
  initial: (): Account => ({ balance: 0, log: [] }),
  receive: {
    deposit: (state, amount: number) => {
      state.balance += amount;
      return state.balance;
    },
    read: (state) => state,
    leak: (state) => {
      state.balance += 1_000;
      throw new Error('it fails in the middle');
    },
    keep: (state, value: unknown) => {
      (state as unknown as Record<string, unknown>).kept = value;
    },
    keepDate: (state) => {
      (state as unknown as Record<string, unknown>).kept = new Date(0);
    },
    wait: () => new Promise(() => undefined),
    remind: (_state, { name, afterMs }: { name: string; afterMs: number }, ctx) =>
      ctx.remind(name, { afterMs }, { for: name }),
    every: (_state, everyMs: number, ctx) => ctx.remind('tick', { everyMs }),
    stop: (_state, _: undefined, ctx) => ctx.cancelReminder('tick'),
    token: (_state, _: undefined, ctx) => ctx.token.revision,
    leave: (_state, _: undefined, ctx) => ctx.passivate(),
    close: (_state, _: undefined, ctx) => ctx.erase(),
  },
  reminders: {
    tick: (state, { sequence }) => void state.log.push(`tick ${sequence}`),
    once: (state, { payload }) => void state.log.push(JSON.stringify(payload)),
    fails: (state, { sequence }) => {
      state.log.push('never kept');
      if (sequence === 1) throw new Error('it fails');
    },
  },
  passivateAfterIdleMs: 10_000,
});

export async function world(opened: (state: SharedState) => Result<SharedState> = success) {
  const time = simulatedTime();
  const server = simulatedState(time, seededRandom('virtual'));
  const node = async (
    name: string,
    candidates: () => readonly Candidate[],
    isStateForgetful = false,
  ) => {
    const life = new SimulatedLife();
    const ports = portsOf(life, time, seededRandom(name));
    const { log, lines } = recordingLog();
    const system = new ActorSystem({ node: name as NodeId, ports, log });
    const actors = valueIn(
      VirtualActors.open({
        system,
        ports,
        log,
        candidates,
        openState: async () => opened(server.join(name, life)),
        terms: { isStateForgetful },
      }),
    );
    return { actors, life, lines, system };
  };
  const run = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    const settled = promise.finally(() => {
      isSettled = true;
    });
    settled.catch(() => undefined);
    for (let waited = 0; !isSettled && waited < 60_000; waited += 20) await time.advance(20);
    return settled;
  };
  /** The candidate list that all nodes share. Tests modify it. */
  const only: Candidate[] = [{ node: 'n-1', labels: {}, weight: 1 }];
  const { actors, life, lines, system } = await node('n-1', () => only);
  await run(actors.register(account));
  await time.advance(100);
  const ask = <T>(promise: Promise<AskResult<T>>): Promise<AskResult<T>> => run(promise);
  return { time, server, actors, life, lines, system, node, run, ask, only };
}

export const answer = <T>(result: AskResult<T>): T => {
  if (result.kind !== 'answered') throw new Error(`${result.kind}: ${result.error.message}`);
  return result.value;
};
export const errorOf = (result: AskResult<unknown>) =>
  result.kind === 'answered' ? 'answered' : `${result.kind} ${result.error.code}`;
