/** Applies a tool's `showError` in the tool's own process, so that a run never stores what it hides. `skein/app` loads this module. */
import type { Tool } from '../../contracts/authoring/workflow/index.ts';

const HIDDEN_MESSAGE = 'an internal error occurred';

/** Returns what the caller of a tool gets in place of what the tool threw. Never throws. */
export function shownError(tool: Tool, thrown: unknown): unknown {
  const { showError = true } = tool;
  if (showError === true) return thrown;
  try {
    const shown: unknown = showError === false ? undefined : showError.call(tool, thrown);
    if (shown instanceof Promise) shown.catch(() => undefined);
    if (shown instanceof Error) return shown;
    return replacement((typeof shown === 'string' && shown) || HIDDEN_MESSAGE, thrown);
  } catch {
    // A mistake in `showError` must not reveal the error.
    return replacement(HIDDEN_MESSAGE, thrown);
  }
}

function replacement(message: string, thrown: unknown): Error {
  const error = Object.assign(new Error(message), retryFactsOf(thrown));
  // The frames would be those of this module.
  error.stack = undefined;
  return error;
}

/** Hiding an error must not change whether and when the call is retried, or whether it counts as cancelled. */
function retryFactsOf(thrown: unknown): object {
  try {
    const { name, retryable, retryAfterMs } = Object(thrown);
    // Skein's client reports the quota of one tenant in this way, which must not delay a tool's other callers.
    const hasDelay = typeof retryAfterMs === 'number' && name !== 'SkeinHttpError';
    return {
      ...(name === 'AbortError' && { name }),
      ...(retryable === false && { retryable }),
      ...(hasDelay && { retryAfterMs }),
    };
  } catch {
    // A tool can throw a proxy, or an error whose properties are getters.
    return {};
  }
}
