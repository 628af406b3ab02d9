/** An acknowledged pause or cancellation holds for the whole chain of continuations. */
import { type Call, type History, isOpen, type Request } from '../history.ts';

/** A call that was recorded before the request may still be on its way to its tool. */
const LATENCY_MS = 500;

/** Returns a call that the job made after a request, and before any request that lifts it. */
function callAfter(
  history: History,
  { job, untilMs }: Request,
  liftedBy: string[],
  calls = history.calls,
) {
  const lifted = history.requests.find(
    (each) => each.job === job && each.fromMs >= untilMs && liftedBy.includes(each.kind),
  );
  const call = calls.find(
    (each) =>
      history.reports.get(each.runId)?.input.id === job &&
      history.sentAtMs(each) > untilMs + LATENCY_MS,
  );
  return lifted && call && lifted.fromMs <= call.fromMs ? undefined : call;
}

export function* pausesHold(history: History) {
  for (const request of history.requests.filter(({ kind, error }) => kind === 'pause' && !error)) {
    const call = callAfter(history, request, ['resume', 'cancel', 'retry']);
    if (call) yield `${request.job} called ${call.tool} at ${call.path} while it was paused`;
  }
}

/** Returns whether a call may have lost an attempt between its first and a later one. */
function wasLostBefore(history: History, first: Call, later: Call): boolean {
  const isBetween = (atMs: number): boolean => first.fromMs <= atMs && atMs <= later.fromMs;
  return history
    .hitsOn(later.runId, 'lost-answers')
    .some(({ subject, atMs }) => subject === later.tool && isBetween(atMs));
}

export function* cancellationsHold(history: History) {
  // An idempotent call that a crash has cut off, or whose answer was lost, is repeated, so that the code learns its result.
  const newCalls = history.calls.filter((call, at, all) => {
    const earlier = all.slice(0, at).filter(({ path }) => path === call.path);
    if (earlier.length > 0 && wasLostBefore(history, earlier[0], call)) return false;
    // The crash may have come between the record of the first attempt and its tool.
    return earlier.length === 0 ? call.attempt === 1 : !earlier.some(({ hasEffect }) => hasEffect);
  });
  for (const request of history.requests.filter(({ kind, error }) => kind === 'cancel' && !error)) {
    const { job } = request;
    const call = callAfter(history, request, ['retry'], newCalls);
    if (call) yield `${job} called ${call.tool} at ${call.path} after its cancellation`;
    const latest = history.latest(job);
    if (latest && isOpen(latest) && history.requestsFor(latest, 'retry').length === 0)
      yield `${job} has survived its cancellation`;
  }
}
