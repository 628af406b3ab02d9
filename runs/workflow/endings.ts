/** Turns the ending of a workflow's code or query into a result. */
import {
  failure,
  type Json,
  type Result,
  type SkeinError,
  type SkillPackage,
  success,
  THROWN_LENGTH_MAX,
  type WorkflowEnding,
} from '../../contracts/index.ts';
import { thrownError } from '../../sandbox/index.ts';
import { atCall, thrownByCode } from '../code/code-error.ts';
import type { WorkflowRecord } from '../history/workflow-record.ts';

/** A frame of the bundled runtime or, in a test, of the process that executes the code. */
const RUNTIME_FRAME = /\n\s+at [^\n]*(?:skein:[\w-]+\.js|file:\/\/|\bnode:)[^\n]*/g;
const POSITION = /\n\s+at (?:[^\n]* \(|async )?([^\s()]+:\d+:\d+)/g;

/** Returns the result of an ending, with the step whose failure it is, if any. */
export function resultOfEnding(
  ending: WorkflowEnding,
  workflow: string,
  { code, history }: { readonly code: SkillPackage; readonly history: WorkflowRecord },
): Result<Json> & { readonly step?: string } {
  const refused = (reason: string) => failure('SKILL_REFUSED', { skill: workflow, reason });
  const isSubmitted = code.manifest.workflow?.sealed;
  switch (ending.kind) {
    case 'value':
      return success(ending.value);
    case 'threw': {
      if (isSubmitted) return { ok: false, error: thrownByCode(ending) };
      const { thrown } = ending;
      const isSmall = thrown !== undefined && JSON.stringify(thrown).length <= THROWN_LENGTH_MAX;
      const details = { workflow, ...described(ending, code), ...(isSmall && { thrown }) };
      return failure('WORKFLOW_THREW', details);
    }
    case 'failed':
      for (const { cause } of history.inputs)
        if (cause.type === 'step.failed' && history.commands.get(cause.step)?.seq === ending.seq) {
          const { at } = history.commands.get(cause.step) ?? {};
          return { ...failedAt(cause.error, { at, stack: ending.stack }, code), step: cause.step };
        }
      return refused('it reported the failure of a call that has not failed');
    case 'cancelled':
      return history.cancellation
        ? { ok: false, error: history.cancellation }
        : failure('RUN_CANCELLED', { reason: 'its code cancelled it' });
    case 'unsupported': {
      const { pointer, found, stack } = ending;
      const of = isSubmitted ? 'a value of the code' : `a value of workflow ${workflow}`;
      return failedAt(failure('VALUE_UNSUPPORTED', { of, pointer, found }).error, { stack }, code);
    }
    case 'input-invalid': {
      const { pointer, expected } = ending;
      const of = `workflow ${workflow}`;
      return failure('INPUT_INVALID', {
        of,
        pointer,
        found: 'an invalid value',
        expected: `one that the schema accepts (${expected})`,
      });
    }
    case 'stuck':
      return failure('SKILL_NEVER_SETTLED', { skill: workflow });
    case 'unknown':
      return refused(`its file defines only these workflows at the top level: ${ending.known}`);
    default:
      return refused(`it may not end as ${ending.kind}`);
  }
}

/** Returns what the sender of an update gets. */
export function resultOfReply(
  ending: WorkflowEnding,
  { workflow, update }: { readonly workflow: string; readonly update: string },
  run: Parameters<typeof resultOfEnding>[2],
): Result<Json> {
  if (ending.kind === 'unknown') {
    const known = ending.known.join(', ') || 'none';
    const expected = `the name of a handler of ctx.on; workflow ${workflow} now has ${known}`;
    return failure('ARGUMENT_INVALID', { argument: 'update', found: update, expected });
  }
  if (ending.kind === 'input-invalid') {
    const { pointer, expected } = ending;
    const { error } = failure('INPUT_INVALID', {
      of: `update ${update}`,
      pointer,
      found: 'a value that is refused',
      expected,
    });
    const message = `workflow ${workflow} refused the update ${update}${pointer && ` at ${pointer}`}: ${expected}`;
    return { ok: false, error: { ...error, message } };
  }
  const result = resultOfEnding(ending, workflow, run);
  // A repeat gets the same reply, so the sender must not take this for an outage.
  return result.ok
    ? success(result.value)
    : { ok: false, error: { ...result.error, retryable: false } };
}

/** Describes a thrown value with the positions in the workflow's own files. */
function described(
  thrown: Parameters<typeof thrownError>[0],
  code: SkillPackage,
): ReturnType<typeof thrownError> {
  const { stack: all, at: _, ...rest } = thrownError(thrown, code);
  const stack = all?.replace(RUNTIME_FRAME, '');
  const places = [...(stack ?? '').matchAll(POSITION)].map(([, place = '']) => place);
  const at = places.find((place) => !place.includes('node_modules/')) ?? places[0];
  return { ...rest, ...(at && { at }), ...(stack && { stack }) };
}

/** Adds the position of a call to its error. */
function failedAt(
  error: SkeinError,
  call: Parameters<typeof atCall>[1],
  code: SkillPackage,
): Result<Json> {
  if (code.manifest.workflow?.sealed) return { ok: false, error: atCall(error, call) };
  const { at } = described({ name: '', message: '', stack: call.stack }, code);
  const message = at === undefined ? error.message : `${error.message} (called at ${at})`;
  return { ok: false, error: { ...error, message } };
}
