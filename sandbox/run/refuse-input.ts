/** Checks the size of a run's input before it is sent to a host. */
import { type Failure, failure } from '../../contracts/index.ts';
import { splitBytesOf, splitJson } from '../protocol/long-texts.ts';
import type { RunRequest } from './run-request.ts';

/** Returns a failure if the input is not JSON, or is larger than `limit` bytes. */
export function refuseInput(
  { skill, input, entry }: RunRequest,
  limit: number,
): Failure | undefined {
  let bytes: number;
  try {
    bytes =
      entry?.kind === 'workflow'
        ? splitBytesOf(splitJson(input))
        : Buffer.byteLength(JSON.stringify(input) ?? 'null');
  } catch {
    return failure('INPUT_INVALID', {
      of: skill.manifest.name,
      found: 'a value that is no JSON',
      expected: 'JSON data',
    });
  }
  return bytes > limit
    ? failure('SKILL_INPUT_TOO_LARGE', { limit, unit: 'bytes', used: bytes })
    : undefined;
}
