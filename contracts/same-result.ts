import { canonicalJson } from './canonical-json.ts';
import { skeinError } from './errors.ts';
import type { Json, Result, SkeinError } from './outcome.ts';

/**
 * Compares a replayed result with the recorded one. A failure's message is rendered again from its
 * details, because the template may have been reworded since the run was recorded.
 */
export function isSameResult(now: Result<Json>, recorded: Result<Json>): boolean {
  if (now.ok) return recorded.ok && canonicalJson(now.value) === canonicalJson(recorded.value);
  if (recorded.ok || recorded.error.code !== now.error.code) return false;
  if (recorded.error.message === now.error.message) return true;
  try {
    return currentMessageOf(recorded.error) === currentMessageOf(now.error);
  } catch {
    // A recording is a file, and its details may not fit the template.
    return false;
  }
}

/** Leaves out the hint that the sandbox appends to a ReferenceError, which may be reworded too. */
function currentMessageOf(error: SkeinError): string {
  if (error.code !== 'SKILL_THREW') return skeinError(error.code, error.details).message;
  const { details } = error as SkeinError<'SKILL_THREW'>;
  if (details.name !== 'ReferenceError') return skeinError('SKILL_THREW', details).message;
  const message = details.message.replace(/^(\w+ is not defined): .*/s, '$1');
  return skeinError('SKILL_THREW', { ...details, message }).message;
}
