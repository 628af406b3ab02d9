/** Validates a signal, and recognises one that a run has already received. */

import { bytesInBatch, hashOf } from '../../../actors/index.ts';
import {
  checkedCanonicalJson,
  checkIdempotencyKey,
  type Failure,
  failure,
  type Json,
  keyReused,
  LIMITS,
  type Result,
  readTraceHeaders,
  type SkillPackage,
  stepOfNotice,
  success,
} from '../../../contracts/index.ts';
import type { RunEvent } from '../../history/events.ts';
import type { RunRecord } from '../../history/run-record.ts';
import { invalidAnswer, isCallbackSignal, refusalOfAnswer } from '../../workflow/callbacks.ts';
import { codeOf } from '../../workflow/definition.ts';
import { continuingError } from '../start/run-request.ts';
import type { RunControl } from './run-control.ts';

/** A signal whose value has not been stored yet. */
export interface Signal
  extends Omit<Extract<RunEvent, { type: 'run.signalled' }>, 'type' | 'value'> {
  readonly value: Json;
}

type SentSignal = Parameters<RunControl['signal']>[2];

/** Fails with ARGUMENT_INVALID if a caller has left out the last argument of `signal`. */
export const checkSent = (sent: object | undefined | null): Failure | undefined =>
  sent === undefined || sent === null
    ? failure('ARGUMENT_INVALID', {
        argument: 'sent',
        found: String(sent),
        expected: "an object such as { by: 'billing', value: 42 }",
      })
    : undefined;

/** Builds a signal from a caller's arguments. Fails with ARGUMENT_INVALID. */
export function signalOf(
  name: string,
  sent: SentSignal,
  kind: Pick<Signal, 'isUpdate'> = {},
): Result<Signal> {
  const missing = checkSent(sent);
  if (missing) return missing;
  const { by, value = null, idempotencyKey: key } = sent;
  const storable = checkedCanonicalJson(value, 'value');
  if (!storable.ok) return storable;
  const { traceparent } = readTraceHeaders(sent.callerTrace) ?? {};
  const signal = { name, by, value, ...(traceparent && { traceparent }) };
  if (key === undefined) return success(signal);
  const request = kind.isUpdate ? [name, value, 'update'] : [name, value];
  const text = checkIdempotencyKey(key) ?? checkedCanonicalJson(request, 'name');
  return text.ok
    ? success({ ...signal, ...kind, idempotency: { key, hash: hashOf(text.value) } })
    : text;
}

/**
 * Returns the answer to a signal whose key the run already has: success for a repeat, and otherwise
 * IDEMPOTENCY_KEY_REUSED. Returns undefined for a new signal.
 */
export function answerToRepeat(
  record: RunRecord | undefined,
  { idempotency }: Signal,
): Result<void> | undefined {
  const first = idempotency && record?.signalKeys.get(idempotency.key);
  if (!idempotency || first === undefined) return undefined;
  return first === idempotency.hash ? success(undefined) : keyReused(idempotency.key);
}

/** The runtime of version 1 would take an update for a signal. */
const hasHandlers = ({ manifest: { workflow } }: SkillPackage): boolean =>
  workflow?.runtime !== undefined && !workflow.sealed;

/** The other fields of the sandbox call that carries a signal. */
const ENVELOPE_BYTES = 1_024;

/**
 * Returns why a run of workflow code cannot take this signal, if it cannot. One that is too large
 * for the sandbox would otherwise be recorded, and then fail the run.
 */
export function refusalOfSignal(
  { name, by, value, isUpdate }: Signal,
  record: RunRecord,
  definition: Parameters<typeof codeOf>[0],
  nowMs: number,
): Failure | undefined {
  const { workflow, started } = record;
  if (isUpdate && (isCallbackSignal(name) || !workflow || !hasHandlers(codeOf(definition)))) {
    const expected = `the name of a handler of ctx.on, which ${started.plan} does not have; send a signal instead`;
    return failure('ARGUMENT_INVALID', { argument: 'update', found: name, expected });
  }
  if (!workflow) return undefined;
  const refused =
    isCallbackSignal(name) && (refusalOfAnswer(name, record, nowMs) ?? invalidAnswer(value));
  if (refused) return refused;
  if (workflow.continued) return { ok: false, error: continuingError(started.runId) };
  if (workflow.signals >= LIMITS.workflowEvents && stepOfNotice({ name, by }) === undefined) {
    const limit = { limit: LIMITS.workflowEvents, unit: 'signals' };
    return failure('WORKFLOW_LIMIT_EXCEEDED', { workflow: started.plan, ...limit });
  }
  return oversizedSignal({ name, value }, definition);
}

/** Fails with SKILL_INPUT_TOO_LARGE if a signal does not fit into the sandbox of a workflow. */
export function oversizedSignal(
  { name, value }: Pick<Signal, 'name' | 'value'>,
  definition: Parameters<typeof codeOf>[0],
): Failure | undefined {
  const limit = codeOf(definition).manifest.resources?.inputBytes ?? LIMITS.skillInputBytes;
  const used = bytesInBatch([0, JSON.stringify({ name, value })]) + ENVELOPE_BYTES;
  return used > limit
    ? failure('SKILL_INPUT_TOO_LARGE', { limit, unit: 'bytes', used })
    : undefined;
}
