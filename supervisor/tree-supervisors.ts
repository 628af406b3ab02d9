/**
 * The supervisors in a node's tree. Each hands its owner a way to start children synchronously, because a node is wired
 * together in one pass and its parts need each other's refs at once.
 */
import type { ExitReason } from '../contracts/index.ts';
import { type ActorContext, type ActorRef, type ChildExit, defineActor } from '../kernel/index.ts';
import type { ChildSpec } from './child-spec.ts';
import type { Strategy } from './strategy.ts';
import { type SupervisorState, supervisor } from './supervisor.ts';

interface RootArgs {
  readonly onStart: (ctx: ActorContext) => void;
  readonly onEscalation: (reason: ExitReason) => void;
}

/** A branch fails only when it has given up. Restarting it would invalidate its children's refs, so the node ends instead. */
export const rootSupervisor = defineActor({
  kind: 'supervisor',
  initial: (args: RootArgs, ctx: ActorContext) => {
    args.onStart(ctx);
    return args;
  },
  receive: {},
  signals: {
    childFailed: ({ onEscalation }, { reason }, ctx) => {
      onEscalation(reason);
      ctx.escalate(reason);
    },
  },
});

export interface BranchHandle {
  readonly ref: ActorRef;
  readonly startChild: (spec: ChildSpec) => ActorRef;
}

interface PermanentArgs {
  readonly strategy: Strategy;
  readonly onStart: (handle: BranchHandle) => void;
  /** Called after the supervisor has acted on a child that failed or stopped. */
  readonly onExit: (exit: ChildExit) => void;
}

/** The ordinary supervisor, which also reports each exit to the tree. */
export const permanentSupervisor = defineActor({
  kind: 'supervisor',
  initial: ({ strategy, onStart, onExit }: PermanentArgs, ctx: ActorContext) => {
    const inner = supervisor.initial({ strategy }, ctx) as SupervisorState;
    onStart({
      ref: ctx.self,
      startChild: (spec) => supervisor.receive.startChild(inner, spec, ctx),
    });
    return { inner, onExit };
  },
  receive: {
    report: ({ inner }) => supervisor.receive.report(inner),
    restartNow: ({ inner }, order: Parameters<typeof supervisor.receive.restartNow>[1], ctx) =>
      supervisor.receive.restartNow(inner, order, ctx),
  },
  signals: {
    childFailed: ({ inner, onExit }, exit, ctx) => {
      supervisor.signals?.childFailed?.(inner, exit, ctx);
      onExit(exit);
    },
    childStopped: ({ inner, onExit }, exit, ctx) => {
      if (ctx.system.isStopping) return;
      supervisor.signals?.childStopped?.(inner, exit, ctx);
      onExit(exit);
    },
  },
});

interface TemporaryArgs {
  readonly directive: 'stop' | 'resume';
  readonly onStart: (ctx: ActorContext) => void;
  readonly onFailure: () => void;
}

/** Keeps no record per child, so that a run or a virtual actor costs no more here than at the top level. */
export const temporarySupervisor = defineActor({
  kind: 'supervisor',
  initial: (args: TemporaryArgs, ctx: ActorContext) => {
    args.onStart(ctx);
    return args;
  },
  receive: {},
  signals: {
    childFailed: ({ directive, onFailure }, exit, ctx) => {
      onFailure();
      if (directive === 'resume') {
        ctx.system.logExit('supervised actor failed; resuming it', exit);
        return ctx.resumeChild(exit.child);
      }
      ctx.system.logExit('supervised actor failed; stopping it', exit);
      // The child's `stopped` hook needs the reason to tell a failure from an orderly end.
      ctx.system.signal(exit.child, { kind: 'stop', mode: 'now', reason: exit.reason });
    },
  },
});
