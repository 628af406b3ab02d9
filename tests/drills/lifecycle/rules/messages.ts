/** Updates, signal-with-start and signals between runs. The code reports each message that it handles. */
import { type History, isOpen, isRecorded } from '../history.ts';
import { rootOf } from '../scenario.ts';

const updatesOf = ({ requests }: History) =>
  Map.groupBy(
    requests.filter(({ kind }) => kind === 'update'),
    ({ job, signal }) => `${signal} of ${job}`,
  );

const placesOf = ({ calls }: History, message: string): string[] => [
  ...new Set(calls.filter((call) => call.message === message).map(({ path }) => path)),
];

export function* noMessageRepeats(history: History) {
  for (const message of new Set(history.calls.flatMap((call) => call.message ?? []))) {
    const places = placesOf(history, message);
    if (places.length > 1) yield `${message} was handled at ${places.join(' and ')}`;
  }
}

/** Each update is repeated once the runs are at rest. Only a run that is queued may then still owe its reply. */
export function* updatesAreHandled(history: History) {
  for (const [update, requests] of updatesOf(history)) {
    const isHandled = placesOf(history, update).length > 0;
    if (!isHandled && requests.some(({ error, reply }) => !error && reply))
      yield `${update} was answered without its handler`;
    const { job, error } = requests.at(-1);
    const isListening = history.latest(job)?.waits.some(({ name }) => name === 'add');
    if (isListening && isRecorded(error)) yield `${update} was never answered`;
    const denial = requests.find((each) => each.error?.message.includes('without handling'));
    if (isHandled && denial) yield `${update} was handled, but: ${denial.error.message}`;
    if (
      !isHandled &&
      error?.details.state === 'deleted' &&
      !history.failures.some(({ input }) => input.id === job)
    )
      yield `${update} was not handled, but: ${error.message}`;
  }
}

/** The reply is the place at which the handler ran. Only retention takes it away. */
export function* repeatsGetOneReply(history: History) {
  for (const [update, requests] of updatesOf(history)) {
    const first = requests.findIndex(({ error }) => !error);
    const [place] = placesOf(history, update);
    for (const { error, reply } of first < 0 ? [] : requests.slice(first)) {
      const isDeleted = error?.code === 'RUN_NOT_FOUND' || error?.details.state === 'deleted';
      if (reply !== place && !isDeleted && !error?.retryable)
        yield `${update} was handled at ${place}, but answered with ${reply ?? error?.message}`;
    }
  }
}

/** A signal-with-start waits in an unfinished run until it is read. Only a cancellation discards it. */
export function* noMailIsLost(history: History) {
  const sent = [
    ...history.requests.flatMap(({ kind, job, error }) =>
      kind === 'keyed start' && !error ? job : [],
    ),
    ...history.calls.flatMap((call) => call.mailed ?? []),
  ];
  for (const mail of sent.filter((each) => placesOf(history, each).length === 0)) {
    const { tenant } = history.reports.get(history.inboxOf(mail))?.run ?? {};
    const isKept = history.runs.some(
      (report) =>
        report.input.isInbox &&
        report.run.tenant === tenant &&
        ((isOpen(report) && report.signals.includes('mail')) ||
          history.requestsFor(report, 'cancel').length > 0),
    );
    if (!isKept) yield `the mail ${mail} is neither read nor kept`;
  }
}

/** A run that fails may have consumed a signal without being able to report that. */
export function* noNoteIsLost(history: History) {
  for (const { path, inbox } of history.calls.filter((call) => call.hasNoted)) {
    const latest = history.latest(history.reports.get(inbox)?.input.id);
    const isExplained =
      latest?.signals.includes('note') ||
      history.failures.some(({ input }) => input.id === latest?.input.id);
    if (placesOf(history, path).length === 0 && !isExplained)
      yield `the note of ${rootOf(path)} at ${path} is neither handled nor unread`;
  }
}
