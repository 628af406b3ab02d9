/** The time between a return or `ctx.continueAsNew` and the end of the run, in which its handlers finish. */
import type { WorkflowEnding } from '../../../contracts/index.ts';
import { awaitsAbort } from './abort.ts';
import type { Message } from './mailbox.ts';
import type { Operations } from './operations.ts';
import { pendingPromises } from './own-promises.ts';

export interface Finishing {
  /** `ctx.continueAsNew` was called in a shielded block. */
  readonly isShielded?: boolean;
  readonly ending: () => WorkflowEnding;
  /** The number of inputs at the return. A continuation has none, and takes all messages that are left. */
  readonly returnedAt?: number;
  /** Reported if a handler is still running. */
  readonly warning?: string;
  /** Rejects the promise of `ctx.continueAsNew`. */
  readonly reject?: (reason: unknown) => void;
}

/** Takes one step towards the end of the run. */
export function drainHandlers(
  run: Operations,
  { returnedAt, warning }: Finishing,
): 'stepped' | 'waiting' | 'drained' {
  const { handlers } = run;
  const hasReturned = returnedAt !== undefined;
  handlers.releaseContinued();
  if (hasReturned && handlers.step(({ position }) => position < returnedAt)) return 'stepped';
  const [oldest] = handlers.running;
  if (oldest === undefined) return 'drained';
  if (warning) run.warn(warning);
  if (run.commands.open.size === 0)
    run.warn(`the run would end, but waits for a handler of ${oldest} to finish`);
  const mayBeAwaited = awaitedMessages(run);
  const late =
    mayBeAwaited &&
    handlers.step((message) => !(hasReturned && message.startsRun) && mayBeAwaited(message));
  if (late && hasReturned)
    run.warn(
      `${late.name} was handled after the workflow had returned, because another handler was waiting`,
    );
  return late ? 'stepped' : 'waiting';
}

/** New messages could keep the run going for ever, so it takes only those on which a handler may depend. */
function awaitedMessages({
  commands,
  conditions,
  handlers,
  mailbox,
}: Operations): ((message: Message) => boolean) | undefined {
  const open = [...commands.open.values()];
  if (mailbox.awaitsAbort || open.some(awaitsAbort)) return () => true;
  if (commands.isAnswerNear || !(conditions.isAnyOpen || pendingPromises().size > 0))
    return undefined;
  // A handler with a timer ends by itself, whereas more of its kind, such as long polls, would overlap.
  const hasTimer = open.some(({ isWait, task }) => isWait && task.scope.handling);
  const { running } = handlers;
  return ({ name }) => !(hasTimer && running.has(name));
}
