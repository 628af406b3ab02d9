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
  /** The increments that the actor has sent to itself as durable messages, in the order of their arrival. */
  echoed: number[];
}

/** A counter as a read sees it. `stored` and `published` are written with `done`, and must equal it. */
export interface CounterView extends CounterState {
  readonly stored: readonly number[];
  readonly published: number;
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
const STORED_MAX = 10_000;

function record({ done }: CounterState, id: number, ctx: VirtualContext): void {
  ctx.storage?.put(`done/${String(done.push(id)).padStart(6, '0')}`, id);
  ctx.storage?.put('published', ctx.publish?.('incremented', id));
  ctx.send?.({ kind: 'counter', key: ctx.key }, 'echo', id);
}

export const counterActor = ({ host, onTurn: acts, reminded, sleep }: CounterHooks) =>
  defineVirtualActor({
    kind: 'counter',
    pipelined: /[13579]$/.test(host),
    initial: (): CounterState => ({ done: [], fired: [], echoed: [] }),
    receive: {
      increment: async (state, { id, slowMs }: Increment, ctx) => {
        acts(ctx);
        if (slowMs > 0) await sleep(slowMs);
        record(state, id, ctx);
        return state.done.length;
      },
      echo: (state, id: number, ctx) => {
        acts(ctx);
        state.echoed.push(id);
      },
      remindMe: (_state, everyMs: number, ctx) => {
        acts(ctx);
        ctx.remind('again', { everyMs });
      },
      read: (state, _: undefined, ctx): CounterView => {
        acts(ctx);
        const stored = ctx.storage?.range({ prefix: 'done/', limit: STORED_MAX }) ?? [];
        const published = Number(ctx.storage?.get('published') ?? 0);
        return { ...state, published, stored: stored.map(([, id]) => Number(id)) };
      },
      fail: (state, _: undefined, ctx) => {
        acts(ctx);
        record(state, FAILED_ID, ctx);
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
