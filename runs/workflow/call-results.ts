/** Prepares the result of a call for the workflow's code, and keeps it and the run's input within the size that the sandbox takes. */
import { bytesInBatch, type ContractTerms, contractOf, resourcesOf } from '../../actors/index.ts';
import {
  encodedJsonOf,
  type Failure,
  failure,
  isPacked,
  type Json,
  keepEncoded,
  LIMITS,
  type Result,
  type SkeinError,
  type SkillManifest,
  trimmedValue,
  VALUE_TAG,
} from '../../contracts/index.ts';
import { encodedBytesOf } from '../../sandbox/index.ts';
import type { CommandRoute } from '../history/workflow-record.ts';

/** The size of an activation without its input. */
const ENVELOPE_BYTES = 1_024;
/** The most bytes that a character of JSON takes in an activation. */
const CHARACTER_BYTES = 3;
/** A value is one append to the journal, which takes 64 MiB with its overhead. */
const STORED_LENGTH_MAX = 63 * 1024 * 1024;

const bytesOf = (value: unknown): number =>
  bytesInBatch([0, encodedJsonOf(value as Json).text]) + ENVELOPE_BYTES;

/** Returns the output of a call in the form of `encodeValue`, which tools and children already use. */
export function encodedOutput(via: CommandRoute | undefined, output: Json): Json {
  if (via === 'tool' || via === 'workflow') return output;
  return via === 'actor' && isPacked(output) ? (output.value as Json) : escaped(output);
}

/** Keeps plain JSON that resembles an encoded value from being decoded. */
function escaped(json: Json): Json {
  if (!JSON.stringify(json).includes(`"${VALUE_TAG}"`)) return json;
  if (Array.isArray(json)) return json.map(escaped);
  if (typeof json !== 'object' || json === null) return json;
  const entries = Object.entries(json).map(([key, value]) => [key, escaped(value)]);
  return VALUE_TAG in json
    ? { [VALUE_TAG]: 'Object', value: entries }
    : Object.fromEntries(entries);
}

/** Fails with SKILL_INPUT_TOO_LARGE if the sandbox could never take a run's input. */
export function oversizedInput(
  input: Json,
  manifest: SkillManifest,
  terms: ContractTerms,
): Failure | undefined {
  const { inputBytes } = resourcesOf(manifest, terms.ceilings);
  const used = encodedJsonOf(input).bytes;
  if (used <= inputBytes) return undefined;
  const contract = contractOf(manifest, terms);
  const limit = inputBytes + (contract.ok ? encodedBytesOf(contract.value.grants.http) : 0);
  if (used <= limit) return undefined;
  const { error } = failure('SKILL_INPUT_TOO_LARGE', { limit, used, unit: 'bytes' });
  const message = `the input of workflow ${manifest.name} has ${used} bytes, which exceeds the limit of ${limit} (limits.inputBytes)`;
  return { ok: false, error: { ...error, message } };
}

/** Turns an output of more than `limit` bytes into SKILL_INPUT_TOO_LARGE, and shortens such an error. */
export function withinLimit(
  result: Result<Json>,
  { via, target }: { readonly via: CommandRoute; readonly target: string },
  limit: number,
): Result<Json> {
  // Timers and gates have no output.
  if (via === 'timer' || via === 'gate') return result;
  const used = bytesOf(result.ok ? encodedOutput(via, result.value) : result.error);
  if (used <= limit) return result;
  if (!result.ok) return { ok: false, error: shortened(result.error, limit) };
  const { error } = failure('SKILL_INPUT_TOO_LARGE', { limit, used, unit: 'bytes' });
  const message = `${target} succeeded, but its result of ${used} bytes exceeds the limit of ${limit} (limits.inputBytes)`;
  return { ok: false, error: { ...error, message } };
}

/** Fails the attempt of a tool whose result the journal would refuse, which would pause the run. */
export function storable(tool: string, result: Result<Json>): Result<Json> {
  const json = result.ok ? keepEncoded(result.value).text : '';
  // Escaping at most doubles the length.
  if (2 * json.length <= STORED_LENGTH_MAX || JSON.stringify(json).length <= STORED_LENGTH_MAX)
    return result;
  const used = bytesInBatch([0, json]);
  const { error } = failure('SKILL_INPUT_TOO_LARGE', {
    limit: LIMITS.skillInputBytesMax,
    used,
    unit: 'bytes',
  });
  const message = `${tool} succeeded, but its result of ${used} bytes is too large to record, so a retry of the run calls it again`;
  return { ok: false, error: { ...error, message } };
}

function shortened(error: SkeinError, limit: number): SkeinError {
  const lengthMax = Math.max(0, limit - ENVELOPE_BYTES) / CHARACTER_BYTES;
  const message = error.message.slice(0, lengthMax / 8).toWellFormed();
  const details =
    trimmedValue(
      JSON.parse(JSON.stringify(error.details)),
      lengthMax - JSON.stringify(message).length,
    ) ?? {};
  return { ...error, message, details } as SkeinError;
}
