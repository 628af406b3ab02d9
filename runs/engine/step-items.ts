/** The items of a step with `forEach`: values of the plan, or pieces of files, which are read when their turn comes. */
import { basename } from 'node:path';
import {
  failure,
  type Json,
  LIMITS,
  type Result,
  type SkeinError,
  type Step,
  success,
} from '../../contracts/index.ts';
import { holds } from '../plan/conditions.ts';
import { resolveReferences, type Scope } from '../plan/references.ts';
import { type FileChunk, planChunks, readChunk, wholeFile } from './file-chunks.ts';

/** One item of a step with `forEach`: a value, or where a piece of a file is. */
export type Item = Json | FileChunk;

/** Whether its items are files. */
export const readsFiles = ({ forEach }: Step): boolean =>
  forEach?.chunkBytes !== undefined || forEach?.encoding !== undefined;

/** Undefined: the step has one call; none, when its condition does not hold. Failures: REFERENCE_UNRESOLVED, INPUT_INVALID. */
export function itemsOf(step: Step, scope: Scope): Result<readonly Json[] | undefined> {
  const isWanted = step.when === undefined ? success(true) : holds(step.when, scope, step.id);
  if (!isWanted.ok || !isWanted.value) return isWanted.ok ? success([]) : isWanted;
  if (!step.forEach) return success(undefined);
  // What a skill gave does not choose what the node reads: files are named by the plan and by whoever runs it.
  const isFiles = readsFiles(step);
  const known = isFiles ? { input: scope.input, steps: {} } : scope;
  const resolved = resolveReferences(step.forEach.items, known);
  if (!resolved.ok) {
    const { reference } = resolved;
    const isOfSkill = isFiles && !reference.startsWith('input');
    const reason = isOfSkill ? 'files are named by the plan and its input alone' : resolved.reason;
    return failure('REFERENCE_UNRESOLVED', { step: step.id, reference, reason });
  }
  const { value } = resolved;
  if (!Array.isArray(value)) return invalid(step, typeof value, 'an array');
  return value.length > LIMITS.fanOut ? tooMany(step, value.length) : success(value);
}

/** In the place of the bytes of a file that could not be read: its own call is told why. */
const UNREAD = -1;

/** Failures: FILE_UNREADABLE, INPUT_INVALID, and what `stopped` says. */
export async function chunksOf(
  step: Step,
  files: readonly Json[],
  stopped: () => SkeinError | undefined,
): Promise<Result<readonly FileChunk[]>> {
  const items: FileChunk[] = [];
  for (const file of files) {
    if (typeof file !== 'string') return invalid(step, JSON.stringify(file), 'the path of a file');
    const { chunkBytes } = step.forEach ?? {};
    const chunks = chunkBytes ? await planChunks(file, chunkBytes, stopped) : await wholeFile(file);
    if (chunks.ok) items.push(...chunks.value);
    // Its own call fails then, and none of the others.
    else if (step.mayFail && !chunkBytes)
      items.push({ file, chunk: 0, offset: 0, bytes: UNREAD, isWhole: true });
    else return chunks;
    if (items.length > LIMITS.fanOut) return tooMany(step, items.length);
  }
  return success(items);
}

/** What a skill is given for a piece of a file. Failure: FILE_UNREADABLE. */
export async function readItem(item: Item): Promise<Result<Json>> {
  const planned = item as FileChunk;
  const found = planned.bytes === UNREAD ? await wholeFile(planned.file) : success([planned]);
  if (!found.ok) return found;
  const [piece = planned] = found.value;
  const { file, chunk, bytes, isWhole } = piece;
  const read = await readChunk(piece);
  if (!read.ok) return read;
  const content: { readonly [name: string]: Json } = isWhole
    ? { data: read.value }
    : { chunk, text: read.value };
  return success({ file, name: basename(file), bytes, ...content });
}

const invalid = (step: Step, found: string, expected: string) =>
  failure('INPUT_INVALID', { of: `step ${step.id}`, pointer: '/forEach/items', found, expected });

const tooMany = (step: Step, items: number) =>
  invalid(step, `${items} items`, `at most ${LIMITS.fanOut}`);
