/**
 * Classifies `node:sqlite` errors as corruption or unavailability. Result codes:
 * https://www.sqlite.org/rescode.html
 */
import { type Failure, failure, reasonOf, SkeinException } from '../../contracts/index.ts';

const PRIMARY_CODE = 0xff;
/**
 * PERM, BUSY, LOCKED, NOMEM, READONLY, IOERR, FULL, CANTOPEN and AUTH come from the environment.
 * Other codes indicate bad content.
 */
const ENVIRONMENT = new Set([3, 5, 6, 7, 8, 10, 13, 14, 23]);
/**
 * After BUSY and FULL the transaction has certainly been rolled back, and the next one may succeed.
 */
const TRANSIENT = new Set([5, 13]);
/** CORRUPT, FORMAT, NOTADB. */
const DAMAGED = new Set([11, 24, 26]);

function primaryCode(thrown: unknown): number | undefined {
  const errcode = (thrown as { errcode?: unknown } | undefined)?.errcode;
  return typeof errcode === 'number' ? errcode & PRIMARY_CODE : undefined;
}

/**
 * Whether an error during an integrity check may be caused by the file's content. Node throws
 * ERR_OUT_OF_RANGE for an integer above 2^53.
 */
export function indicatesCorruption(thrown: unknown): boolean {
  const code = primaryCode(thrown);
  if (code === undefined) return (thrown as { code?: unknown })?.code === 'ERR_OUT_OF_RANGE';
  return !ENVIRONMENT.has(code);
}

const BUSY = 5;

/** Whether another process has locked the file. */
export const isBusy = (thrown: unknown): boolean => primaryCode(thrown) === BUSY;

/**
 * Whether the failed transaction certainly left the database unchanged, so that writing may
 * continue.
 */
export function isTransient(thrown: unknown): boolean {
  const code = primaryCode(thrown);
  return code !== undefined && TRANSIENT.has(code);
}

/** Returns the failure for a journal that cannot be accessed or written at present. */
export const unavailable = (reason: string): Failure<'JOURNAL_UNAVAILABLE'> =>
  failure('JOURNAL_UNAVAILABLE', { reason });

/** Converts an error thrown while opening a file to a failure. */
export const openFailure = (thrown: unknown): Failure =>
  thrown instanceof SkeinException
    ? { ok: false, error: thrown.error }
    : unavailable(reasonOf(thrown));

/** Converts an error thrown while reading `sequence` to a failure. */
export function readFailure(
  thrown: unknown,
  { file, sequence }: { readonly file: string; readonly sequence: number },
): Failure<'JOURNAL_CORRUPT' | 'JOURNAL_UNAVAILABLE'> {
  const code = primaryCode(thrown);
  if (code !== undefined && DAMAGED.has(code))
    return failure('JOURNAL_CORRUPT', { file, sequence, reason: reasonOf(thrown) });
  return unavailable(reasonOf(thrown));
}
