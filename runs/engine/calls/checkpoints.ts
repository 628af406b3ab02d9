/** Lets a skill that a crash has cut off resume after the effects that its run has recorded. */
import { hasSideEffects, isOnce } from '../../../actors/index.ts';
import { type Json, type Result, success } from '../../../contracts/index.ts';
import type { Checkpoint, HeldExecution, TapedEffect } from '../../../sandbox/index.ts';
import type { RunEvent } from '../../history/events.ts';
import type { RunLog } from '../../history/run-log.ts';
import type { CallRecord } from '../../history/run-record.ts';
import { readsFiles } from '../plans/step-items.ts';
import type { RunContext } from '../run/run-context.ts';
import type { Attempt } from './attempt.ts';
import { loadHeld } from './held-calls.ts';
import type { LiveCall } from './live-step.ts';

/** A call that is cut off this often without a new effect may be the cause, and counts as lost. */
const RECOVERIES_MAX = 3;

/**
 * Returns whether the attempts of a call record their effects as they happen. A skill resumes by replaying
 * them, which reproduces neither files, nor the module variables of a reused context.
 */
export function takesCheckpoints({ skill, step, isSingleEffect }: Attempt): boolean {
  const { sandbox, capabilities, reuseContext } = skill.manifest;
  const isReplayable = sandbox !== false && !capabilities?.fs && !reuseContext && !readsFiles(step);
  return isReplayable && !isSingleEffect && !skill.peer && hasSideEffects(skill);
}

export const checkpointEvent = (
  { effects, ...rest }: Checkpoint & Pick<Attempt, 'call' | 'attempt'> & { readonly step: string },
  log: RunLog,
): RunEvent => ({
  type: 'attempt.checkpoint',
  ...rest,
  tape: log.store(effects as unknown as Json),
});

/** Returns whether an attempt that was cut off can resume, and would then repeat no more than it may. */
export function mayRecover(call: Attempt, record: Partial<CallRecord> = {}): boolean {
  const { held, checkpoints = [], isInDoubt, recoveries = 0 } = record;
  const hasLog = held !== undefined || checkpoints.length > 0;
  const isSafe = !isOnce(call.skill) || isInDoubt === false;
  // A delegated call has no log, but the keys of its asks are valid only in the same attempt.
  const mayHaveAsked = !isOnce(call.skill) && call.skill.manifest.capabilities?.actor !== undefined;
  return (
    (hasLog || mayHaveAsked) && isSafe && recoveries < RECOVERIES_MAX && takesCheckpoints(call)
  );
}

/**
 * Returns whether a call must not go on. After a cancellation, one that may be repeated still finishes, so
 * that it can be compensated, but an at-most-once call causes no further effect.
 */
export const isUnwanted = (
  { skill, live }: LiveCall,
  run: Pick<RunContext, 'whyStopped'>,
): boolean =>
  (isOnce(skill) ? (live.cancellation ?? run.whyStopped(true)) : run.whyStopped()) !== undefined;

/** Loads what an attempt has recorded. Returns undefined if a part is missing. Fails as the journal does. */
export async function loadCheckpoints(
  run: RunContext,
  record: Partial<CallRecord> = {},
): Promise<Result<HeldExecution | undefined>> {
  const error = await run.durable();
  const held = error ? ({ ok: false, error } as const) : await loadHeld(run, record);
  if (!held.ok) return held;
  let { effects = [], logBytes = 0 } = held.value ?? {};
  for (const checkpoint of record.checkpoints ?? []) {
    if (checkpoint.from !== effects.length) return success(undefined);
    const part = await run.log.load(checkpoint.tape);
    if (!part.ok) return part;
    effects = effects.concat(part.value as unknown as TapedEffect[]);
    logBytes = checkpoint.logBytes;
  }
  return success({ effects, logBytes });
}
