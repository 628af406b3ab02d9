/**
 * The actor that represents one worker thread in the supervision tree. It starts the thread,
 * monitors its heartbeat, and fails with a typed reason when the thread exits. Its supervisor
 * treats it like any child, and restarting it restarts the thread.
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

/** The operations that a thread monitor needs from the owner of its thread. */
export type MonitoredThreads = Pick<ThreadGroup, 'start' | 'stop' | 'terminate' | 'heartbeats'> &
  Partial<Pick<ThreadGroup, 'isExcused'>>;

export interface ThreadMonitorArgs {
  readonly group: MonitoredThreads;
  readonly thread: ThreadName;
  /**
   * A thread without a heartbeat for this long is considered hung, or longer if the monitor's
   * thread was paused too. Defaults to `LIMITS.threadHangMs`.
   */
  readonly hangMs?: number;
  readonly drainMs: number;
}

const CHECKS_PER_HANG = 10;

/** An actor that runs as long as its thread does, and fails with the thread's exit reason. */
export const threadMonitor = defineActor({
  kind: 'thread-keeper',
  initial: async (args: ThreadMonitorArgs, ctx: ActorContext) => {
    const { group, thread, hangMs = LIMITS.threadHangMs } = args;
    const { tell } = ctx.detached();
    // A monitor that failed by itself adopts its running thread instead of starting a second one.
    const kept = keptAcrossRestarts(ctx, () => ({ hasThread: false }));
    if (!kept.hasThread) await group.start(thread, (exit) => tell(ctx.self, 'exited', exit));
    kept.hasThread = true;
    ctx.every('look', hangMs / CHECKS_PER_HANG, 'look');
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
      // Count checks, not time: if the whole process was paused or the machine is busy, checks are
      // delayed just as heartbeats are.
      if (++state.silentLooks < CHECKS_PER_HANG) return;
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
