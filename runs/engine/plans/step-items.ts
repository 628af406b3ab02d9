/**
 * The items of a `forEach` step: values from the plan, or file chunks, which are read when their
 * call starts.
 */
import { basename } from 'node:path';
import {
  failure,
  type Json,
  LIMITS,
  type Result,
  type SkeinError,
  type SkillPackage,
  type Step,
  success,
} from '../../../contracts/index.ts';
import { holds } from '../../plan/conditions.ts';
import { resolveReferences, type Scope } from '../../plan/references.ts';
import { type FileChunk, planChunks, readChunk, wholeFile } from './file-chunks.ts';

/** One item of a `forEach` step: a value, or the location of a file chunk. */
export type Item = Json | FileChunk;

/** Returns whether the step's items are files. */
export const readsFiles = ({ forEach }: Step): boolean =>
  forEach?.chunkBytes !== undefined || forEach?.encoding !== undefined;

/**
 * Returns a step's items: undefined if it has no `forEach`, and none if its condition is false.
 * Fails with REFERENCE_UNRESOLVED or INPUT_INVALID.
 */
export function itemsOf(step: Step, scope: Scope): Result<readonly Json[] | undefined> {
  const isWanted = step.when === undefined ? success(true) : holds(step.when, scope, step.id);
  if (!isWanted.ok || !isWanted.value) return isWanted.ok ? success([]) : isWanted;
  if (!step.forEach) return success(undefined);
  // A skill's output must not choose which files the node reads. Only the plan and its input may
  // name files.
  const isFiles = readsFiles(step);
  const known = isFiles ? { input: scope.input, steps: {} } : scope;
  const resolved = resolveReferences(step.forEach.items, known);
  if (!resolved.ok) {
    const { reference } = resolved;
    const isOfSkill = isFiles && !reference.startsWith('input');
    const reason = isOfSkill ? 'only the plan and its input may name files' : resolved.reason;
    return failure('REFERENCE_UNRESOLVED', { step: step.id, reference, reason });
  }
  const { value } = resolved;
  if (!Array.isArray(value)) return invalid(step, typeof value, 'an array');
  return value.length > LIMITS.fanOut ? tooMany(step, value.length) : success(value);
}

/** A skill accepts compressed files by declaring the input field `dataCompression`. */
const acceptsCompression = (skill: SkillPackage | undefined): boolean =>
  Object.hasOwn(Object(Object(skill?.manifest.input).properties), 'dataCompression');

/** Marks a file that could not be read. The error is reported by the file's own call. */
const UNREAD = -1;

/**
 * Splits the files into chunks. Fails with FILE_UNREADABLE, INPUT_INVALID, or the error that
 * `stopped` returns.
 */
export async function chunksOf(
  step: Step,
  files: readonly Json[],
  skill: SkillPackage | undefined,
  stopped: () => SkeinError | undefined,
): Promise<Result<readonly FileChunk[]>> {
  const items: FileChunk[] = [];
  const mayCompress = acceptsCompression(skill);
  for (const file of files) {
    if (typeof file !== 'string') return invalid(step, JSON.stringify(file), 'the path of a file');
    const { chunkBytes } = step.forEach ?? {};
    const chunks = chunkBytes
      ? await planChunks(file, chunkBytes, stopped)
      : await wholeFile(file, mayCompress);
    if (chunks.ok) items.push(...chunks.value);
    // Only this file's call fails, and the others run.
    else if (step.mayFail && !chunkBytes)
      items.push({
        file,
        chunk: 0,
        offset: 0,
        bytes: UNREAD,
        isWhole: true,
        compression: mayCompress ? 'none' : undefined,
      });
    else return chunks;
    if (items.length > LIMITS.fanOut) return tooMany(step, items.length);
  }
  return success(items);
}

/** Reads a file chunk as the item that a skill receives. Fails with FILE_UNREADABLE. */
export async function readItem(item: Item): Promise<Result<Json>> {
  const planned = item as FileChunk;
  const found =
    planned.bytes === UNREAD
      ? await wholeFile(planned.file, planned.compression !== undefined)
      : success([planned]);
  if (!found.ok) return found;
  const [piece = planned] = found.value;
  const { file, chunk, bytes, isWhole, compression } = piece;
  const read = await readChunk(piece);
  if (!read.ok) return read;
  const content: { readonly [name: string]: Json } = isWhole
    ? { data: read.value, ...(compression ? { dataCompression: compression } : {}) }
    : { chunk, text: read.value };
  return success({ file, name: basename(file), bytes, ...content });
}

const invalid = (step: Step, found: string, expected: string) =>
  failure('INPUT_INVALID', { of: `step ${step.id}`, pointer: '/forEach/items', found, expected });

const tooMany = (step: Step, items: number) =>
  invalid(step, `${items} items`, `at most ${LIMITS.fanOut}`);
