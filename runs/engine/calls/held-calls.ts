/** Keeps what a skill had done when it was held for approval or an outage, so that it resumes from there. */
import { type Execution, isHeldInTime, isOnce } from '../../../actors/index.ts';
import { type Json, type Result, success } from '../../../contracts/index.ts';
import {
  type HeldExecution,
  isDelivered,
  revealsSecret,
  type TapedEffect,
} from '../../../sandbox/index.ts';
import type { StoredValue } from '../../../store/index.ts';
import type { RunLog } from '../../history/run-log.ts';
import type { CallRecord } from '../../history/run-record.ts';
import type { RunContext } from '../run/run-context.ts';
import type { Attempt } from './attempt.ts';

/**
 * Returns the part of an effect log that may be stored, and whether a skill that resumes from it
 * repeats nothing. It ends before the first secret's value, which any later call may contain.
 */
function resumableLog({ tape }: Execution): {
  readonly effects: readonly TapedEffect[];
  readonly isComplete: boolean;
} {
  const delivered = tape.effects.filter(isDelivered);
  const secretAt = delivered.findIndex(revealsSecret);
  if (secretAt < 0) return { effects: delivered, isComplete: true };
  const isComplete = delivered.slice(secretAt).every(revealsSecret);
  return { effects: delivered.slice(0, secretAt), isComplete };
}

/** Returns whether a call may wait for approval. An at-most-once call may only if it then repeats nothing. */
export function mayWait({ skill, isSingleEffect }: Attempt, execution: Execution): boolean {
  if (isSingleEffect || !isOnce(skill)) return true;
  return (
    skill.manifest.sandbox !== false &&
    isHeldInTime(execution) &&
    resumableLog(execution).isComplete
  );
}

/** Stores the effect log from which a call resumes. An unsandboxed skill is not deterministic, so it starts over. */
export function storeHeld(
  { skill }: Attempt,
  execution: Execution,
  log: RunLog,
): { readonly tape?: StoredValue } {
  if (skill.manifest.sandbox === false || !isHeldInTime(execution)) return {};
  return { tape: log.store(resumableLog(execution).effects as unknown as Json) };
}

/** Loads what a held call had done. Fails as the journal does. */
export async function loadHeld(
  run: RunContext,
  { held }: Partial<CallRecord> = {},
): Promise<Result<HeldExecution | undefined>> {
  if (!held) return success(undefined);
  const error = await run.durable();
  const loaded = error ? ({ ok: false, error } as const) : await run.log.load(held.tape);
  if (!loaded.ok) return loaded;
  return success({ effects: loaded.value as unknown as TapedEffect[], logBytes: held.logBytes });
}
