/**
 * A virtual actor that records its requests in order, so that lost, duplicated and reordered ones
 * show in its state.
 */
import { defineVirtualActor, type VirtualContext } from '../../cluster/index.ts';

export interface CounterState {
  /** The IDs of the applied increments, in order. */
  done: number[];
  /** The sequence numbers of the reminders that fired. */
  fired: number[];
}

export interface CounterHooks {
  /** The name of the node. Turns are pipelined if it ends in an odd digit, so that a cluster has both kinds. */
  readonly host: string;
  /** Called at the start of every turn. */
  readonly onTurn: (ctx: VirtualContext) => void;
  readonly reminded: (ctx: VirtualContext, sequence: number) => void;
  readonly sleep: (ms: number) => Promise<void>;
}

export interface Increment {
  readonly id: number;
  /** The delay before the state changes. */
  readonly slowMs: number;
}

/** Appears in `done` if the changes of a failed turn were persisted. */
export const FAILED_ID = -1;
const IDLE_MS = 1_000;

export const counterActor = ({ host, onTurn: acts, reminded, sleep }: CounterHooks) =>
  defineVirtualActor({
    kind: 'counter',
    pipelined: /[13579]$/.test(host),
    initial: (): CounterState => ({ done: [], fired: [] }),
    receive: {
      increment: async (state, { id, slowMs }: Increment, ctx) => {
        acts(ctx);
        if (slowMs > 0) await sleep(slowMs);
        state.done.push(id);
        return state.done.length;
      },
      remindMe: (_state, everyMs: number, ctx) => {
        acts(ctx);
        ctx.remind('again', { everyMs });
      },
      read: (state, _: undefined, ctx) => {
        acts(ctx);
        return state;
      },
      fail: (state, _: undefined, ctx) => {
        acts(ctx);
        state.done.push(FAILED_ID);
        throw new Error('it fails in the middle');
      },
    },
    reminders: {
      again: (state, { sequence }, ctx) => {
        acts(ctx);
        reminded(ctx, sequence);
        state.fired.push(sequence);
      },
    },
    passivateAfterIdleMs: IDLE_MS,
  });

export type Counter = ReturnType<typeof counterActor>;
