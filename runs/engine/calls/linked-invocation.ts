/** Links the execution of an attempt to its run, to which it reports its spending, its effects and its output. */
import { contextForSkill, type Invocation, isOnce } from '../../../actors/index.ts';
import type { ActorRef } from '../../../kernel/index.ts';
import type { RunContext } from '../run/run-context.ts';
import { isScheduled } from '../start/run-definition.ts';
import { type Attempt, invocationOf, nameOf, placeOf, reachOf } from './attempt.ts';
import { takesCheckpoints } from './checkpoints.ts';

/** `isOmitted`: the history leaves this attempt out, so it takes only the checkpoints that prevent a repeat. */
export function linkedInvocation(
  call: Attempt,
  { budget, args }: RunContext,
  { run, isOmitted }: { readonly run: ActorRef; readonly isOmitted: boolean },
): Invocation {
  const { step, skill, attempt, resumes } = call;
  const { callerTrace } = args;
  const outputTo = { run, ...placeOf(call) };
  return {
    ...invocationOf(call),
    ...(budget.boundsCalls(step.id) && { purse: { run, call: nameOf(call, attempt) } }),
    ...reachOf(call, run),
    ...(takesCheckpoints(call) && (isOnce(skill) || !isOmitted) && { checkpointTo: outputTo }),
    outputTo,
    workflow: args.plan.plan,
    ...(resumes && { resumes }),
    ...(callerTrace && { callerTrace }),
    ...contextForSkill(skill, args.terms.callerContext),
    ...(isScheduled(args) && { isBackground: true }),
  };
}
