/** Converts between what the code throws and what the engine records. */

import {
  CallError,
  CancelledError,
  decodeValue,
  UnsupportedValueError,
} from '../../../contracts/authoring/workflow/index.ts';
import { encodeThrown, thrownBySkill } from '../../../contracts/errors/thrown-values.ts';
import type { SkeinError, WorkflowEnding, WorkflowHost } from '../../../contracts/index.ts';
import { siteFrameOf } from './call-sites.ts';
import { perRun } from './run-state.ts';

/** A command, with an error whose stack has the position of the call in the code. */
interface Origin {
  readonly seq: number;
  readonly site: Error;
}

interface Issue {
  readonly message: string;
  readonly path?: readonly unknown[];
}

/** The answer of a Standard Schema. */
export interface Validated {
  readonly value?: unknown;
  readonly issues?: readonly Issue[];
}

/** The command whose failure each error reports. */
const origins = perRun(() => new WeakMap<object, Origin>());

/** The errors that decide how a run ends, even if an SDK wraps them in its own. */
const decisive = perRun(() => new WeakSet<object>());
const WRAPPERS_MAX = 4;

const text = (value: unknown): string => String(value).slice(0, 4_000).toWellFormed();

export const isFailureOfCall = (thrown: unknown): boolean => origins().has(thrown as object);

export function asDecisive(error: Error): Error {
  decisive().add(error);
  return error;
}

/** What a tool or a child workflow threw is thrown again here, with its causes and properties. */
export function errorOf(error: SkeinError, origin: Origin, isFirstVersion: boolean): Error {
  const isThrown = error.code === 'TOOL_THREW' || error.code === 'WORKFLOW_THREW';
  const thrown = isThrown ? decodeValue(Object(error.details).thrown) : undefined;
  const made = thrown instanceof Error ? thrown : new CallError(error);
  // A cause would change the digest of a recorded command whose input holds the error.
  if (error.code === 'SKILL_THREW' && !isFirstVersion)
    Object.defineProperty(made, 'cause', {
      value: thrownBySkill(error.details),
      writable: true,
      configurable: true,
    });
  origins().set(made, origin);
  if (error.code === 'EFFECT_UNKNOWN' && 'isRepeat' in error.details) decisive().add(made);
  return made;
}

export function invalidInput({
  message,
  path = [],
}: Issue): Extract<WorkflowEnding, { kind: 'input-invalid' }> {
  const pointer = path.map((part) => `/${String(Object(part).key ?? part)}`).join('');
  return { kind: 'input-invalid', pointer: text(pointer), expected: text(message) };
}

export function endingOf(
  thrown: unknown,
  { host, isCancelled }: { readonly host: WorkflowHost; readonly isCancelled: boolean },
): WorkflowEnding {
  const inner = decisiveIn(thrown, WRAPPERS_MAX) ?? thrown;
  const origin = origins().get(thrown as object) ?? origins().get(inner as object);
  if (origin) return { kind: 'failed', seq: origin.seq, stack: text(origin.site.stack) };
  const own = ownEndingOf(inner, isCancelled);
  if (own) return own;
  const described = host.describe(thrown);
  const stack = described.stack && text(described.stack + siteFrameOf(thrown));
  return { kind: 'threw', ...described, stack, thrown: encodeThrown(thrown) };
}

function decisiveIn(thrown: unknown, depth: number): unknown {
  if (decisive().has(thrown as object)) return thrown;
  try {
    if (depth === 0 || !(thrown instanceof Error)) return undefined;
    return Object.values(Object.getOwnPropertyDescriptors(thrown))
      .map(({ value }) => decisiveIn(value, depth - 1))
      .find(Boolean);
  } catch {
    // The value is a proxy whose traps throw.
    return undefined;
  }
}

/** Returns the ending for an error of the runtime itself. */
function ownEndingOf(thrown: unknown, isCancelled: boolean): WorkflowEnding | undefined {
  try {
    const causes = thrown instanceof AggregateError ? thrown.errors : [thrown];
    if (isCancelled && causes.some((each) => each instanceof CancelledError))
      return { kind: 'cancelled' };
    if (thrown instanceof UnsupportedValueError) {
      const { pointer, found, stack } = thrown;
      return { kind: 'unsupported', pointer: text(pointer), found, stack: text(stack) };
    }
  } catch {
    // The value is a proxy whose traps throw, so it is none of the runtime's errors.
  }
  return undefined;
}
