/**
 * The actor that keeps one worker thread: it starts the thread, listens to its heart, and fails with a typed reason when
 * the thread ends. Its supervisor then decides as for any child; a restart of the keeper is a new life of the thread.
 */
import {
  describeExit,
  type ExitReason,
  LIMITS,
  type ThreadExit,
  type ThreadName,
} from '../contracts/index.ts';
import { type ActorContext, ActorExit, defineActor, keptAcrossRestarts } from '../kernel/index.ts';
import type { ThreadGroup } from './thread-group.ts';

/** What a keeper needs of whoever has the thread. */
export type KeptThreads = Pick<ThreadGroup, 'start' | 'stop' | 'terminate' | 'heartbeats'> &
  Partial<Pick<ThreadGroup, 'isExcused'>>;

export interface ThreadKeeperArgs {
  readonly group: KeptThreads;
  readonly thread: ThreadName;
  /** Without a heartbeat for this long the thread counts as hung; default LIMITS.threadHangMs. Longer where this thread was held up too. */
  readonly hangMs?: number;
  readonly drainMs: number;
}

const LOOKS_PER_HANG = 10;

/** Lives as long as its thread, and fails as it did. */
export const threadKeeper = defineActor({
  kind: 'thread-keeper',
  initial: async (args: ThreadKeeperArgs, ctx: ActorContext) => {
    const { group, thread, hangMs = LIMITS.threadHangMs } = args;
    const { tell } = ctx.detached();
    // A keeper that failed by itself adopts its running thread instead of starting a second one.
    const kept = keptAcrossRestarts(ctx, () => ({ hasThread: false }));
    if (!kept.hasThread) await group.start(thread, (exit) => tell(ctx.self, 'exited', exit));
    kept.hasThread = true;
    ctx.every('look', hangMs / LOOKS_PER_HANG, 'look');
    const lastBeatMs = ctx.clock.monotonicMs();
    const beats = group.heartbeats(thread);
    return { ...args, beats, lastBeatMs, silentLooks: 0, kept };
  },
  receive: {
    exited: (state, exit: ThreadExit) => {
      state.kept.hasThread = false;
      const reason: ExitReason = { kind: 'thread', thread: state.thread, exit };
      throw new ActorExit(reason, describeExit(reason));
    },
    look: (state, _none: void, ctx) => {
      const beats = state.group.heartbeats(state.thread);
      const nowMs = ctx.clock.monotonicMs();
      if (beats !== state.beats || state.group.isExcused?.(state.thread)) {
        state.beats = beats;
        state.lastBeatMs = nowMs;
        state.silentLooks = 0;
        return;
      }
      // Looks are counted, not time: where the whole process was held, or its machine is busy, these come late as the beats do.
      if (++state.silentLooks < LOOKS_PER_HANG) return;
      const silentMs = nowMs - state.lastBeatMs;
      state.group.terminate(state.thread, { kind: 'hung', silentMs });
    },
  },
  signals: {
    stopped: async (state) => {
      if (state?.kept.hasThread) await state.group.stop(state.thread, state.drainMs);
    },
  },
});
