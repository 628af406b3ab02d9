/** A run that takes the ID of a deleted one has its own effects. Other rules cover its children and its mail. */
import type { Call, History } from '../history.ts';
import { type Job, rootOf } from '../scenario.ts';

const callsOf = ({ calls }: History, job: string): Call[] =>
  calls.filter(({ path }) => rootOf(path) === job);

/** After retention, tools get the same keys again, as they must for a start that a restore has lost. */
function* replaysIn(history: History, { id, reuses }: Job): Generator<string> {
  const earlier = callsOf(history, reuses.job);
  for (const { path, balance, spawned, idempotencyKey } of callsOf(history, id)) {
    if (balance !== undefined && earlier.some((call) => call.balance === balance))
      yield `the actor gave ${path} its reply to ${reuses.job}`;
    if (spawned !== undefined && !history.latest(spawned))
      yield `the start at ${path} has created no run`;
    if (
      reuses.after === 'erasure' &&
      earlier.some((call) => call.idempotencyKey === idempotencyKey)
    )
      yield `the call at ${path} has an idempotency key of ${reuses.job}`;
  }
}

export function* reusedIdsAreNewRuns(history: History) {
  for (const { input } of history.runs)
    if (input.reuses && !input.round) yield* replaysIn(history, input);
}
