/** In a step `listen`, a run and an actor each publish one event, and the run reports those that it receives. */
import { type History, isOpen, nameOf } from '../history.ts';

export function* eventsArriveOnce({ calls }: History) {
  for (const { path, heard } of calls)
    if (heard && heard.toSorted().join() !== 'actor,run')
      yield `the waits at ${path} received the events of ${heard.join(', ')}`;
}

/** Both events are published whatever fails, so a run that still waits for one in the end has missed it. */
export function* noEventIsMissed(history: History) {
  for (const report of history.runs.filter(isOpen))
    for (const wait of report.waits)
      if (wait.kind === 'event' && report.run.state === 'waiting')
        yield `${nameOf(report)} still waits for its event at ${wait.match.path}`;
}
