/** Ends a call without the result of an attempt. */
import { isOutage } from '../../../contracts/index.ts';
import type { StoredValue } from '../../../store/index.ts';
import type { CallControl, RunContext } from '../run/run-context.ts';
import { suppliedOutput } from './attempt.ts';
import type { LiveCall } from './live-step.ts';

/** Fails a call whose result the workflow no longer wants. Returns whether it did. */
export function endIfCancelled(calls: CallControl, { live, call }: LiveCall): boolean {
  if (live.cancellation) calls.complete(live, call, { ok: false, error: live.cancellation });
  return live.cancellation !== undefined;
}

/**
 * Completes a call with a supplied output. The event is emitted immediately, so that only one
 * step consumes a signal.
 */
export function completeWith(
  run: RunContext,
  { step, skill, live, call, attempt }: LiveCall,
  output: StoredValue,
  by: { readonly rule?: string } = {},
): void {
  const place = { step, call, skill: skill.manifest.name };
  run.emit({ ...suppliedOutput(place, attempt, output), ...by });
  run.after(run.log.load(output), (value) =>
    !value.ok && isOutage(value.error)
      ? run.interrupt(value.error)
      : run.calls.complete(live, call, value),
  );
}
