/** A signal's value determines its idempotency key, and the code reports each one that it consumes. */
import { type History, isOpen } from '../history.ts';
import { rootOf } from '../scenario.ts';

const consumedBy = ({ calls }: History, job: string, signal: string): Set<string> =>
  new Set(
    calls
      .filter((call) => call.signal === signal && rootOf(call.path) === job)
      .map(({ path }) => path),
  );

export function* noSignalRepeats(history: History) {
  for (const { job, signal } of history.requests.filter(({ kind }) => kind === 'signal')) {
    const paths = consumedBy(history, job, signal);
    if (paths.size > 1) yield `signal ${signal} was consumed at ${[...paths].join(' and ')}`;
  }
}

/** A run that fails may have consumed a signal without being able to report that. */
export function* noSignalIsLost(history: History) {
  const acknowledged = history.requests.filter(({ kind, error }) => kind === 'signal' && !error);
  for (const [job, requests] of Map.groupBy(acknowledged, (request) => request.job)) {
    const sent = [...new Set(requests.map(({ signal }) => signal))];
    const isConsumed = sent.map((signal) => consumedBy(history, job, signal).size > 0);
    const at = isConsumed.indexOf(false);
    const latest = history.latest(job);
    if (at < 0 || !latest) continue;
    const isAwaited = latest.waits.some(({ name }) => name === 'go');
    if (isOpen(latest) && (isAwaited || !latest.signals.includes('go')))
      yield `signal ${sent[at]} of ${job} is neither consumed nor unread`;
    const isReported =
      latest.signals.includes('go') &&
      latest.workflow.warnings?.some((text) => /unread signals: .*go/.test(text));
    if (latest.run.state === 'succeeded' && !isReported)
      yield `signal ${sent[at]} of ${job} has vanished without a report`;
    if (latest.run.state === 'succeeded' && isConsumed.includes(true, at))
      yield `signal ${sent[at]} of ${job} was passed over`;
  }
}

/** The deposits of a job pass through all its continuations, also those that arrive while a shield delays one. */
export function* depositsAddUp(history: History) {
  for (const { job, signal, error } of history.requests.filter(({ kind }) => kind === 'deposit')) {
    const latest = history.latest(job);
    if (error || latest?.run.state !== 'succeeded' || !latest.output?.deposits) continue;
    const count = latest.output.deposits.filter((each) => each === signal).length;
    if (count > 1 || (count === 0 && !latest.signals.includes('deposit')))
      yield `the result of ${job} has deposit ${signal} ${count} times`;
  }
}
