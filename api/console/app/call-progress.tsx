/** The current attempt, the progress and the last error of a call that has not succeeded. */
import type { RunView } from 'skein/client';

export function CallProgress({
  step: { attempts, progress, lastError },
}: {
  step: RunView['steps'][number];
}) {
  const value = JSON.stringify(progress?.value);
  return (
    <>
      {progress && (
        <p class="call-progress" title={value}>
          <span class="dim">
            Attempt {attempts}, progress at {new Date(progress.at).toLocaleString()}
          </span>{' '}
          <code>{value}</code>
        </p>
      )}
      {lastError && (
        <p class="call-progress" title={lastError.detail}>
          <span class="dim">{progress ? 'Last error' : `Attempt ${attempts}, last error`}</span>{' '}
          <code>{lastError.code}</code> {lastError.detail}
        </p>
      )}
    </>
  );
}
