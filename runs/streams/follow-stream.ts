/** Reads a run's stream page by page, for a program or a command that reaches a node without HTTP. */
import {
  onAbortDuring,
  positionBefore,
  preview,
  SkeinException,
  STREAM_FROM_RULE,
  type StreamEvent,
  type StreamOptions,
  skeinError,
  sleep,
  type Timers,
} from '../../contracts/index.ts';
import type { ReadStream, StreamPoll } from './stream-page.ts';

const POLL_WAIT_MS = 19_000;
const RETRY_MS = 250;

/** Yields the events in their JSON form. Throws a `SkeinException` with the error of the run or of the read. */
export async function* followStream(
  { read, timers }: { readonly read: ReadStream; readonly timers: Timers },
  run: string,
  { from, signal }: StreamOptions = {},
): AsyncGenerator<StreamEvent, void, undefined> {
  if (from !== undefined && !Number.isSafeInteger(from)) {
    const details = { argument: 'from', found: preview(from), expected: STREAM_FROM_RULE };
    throw new SkeinException(skeinError('ARGUMENT_INVALID', details));
  }
  let poll: StreamPoll = { run, after: positionBefore(from), waitMs: 0 };
  while (!signal?.aborted) {
    const page = await unlessAborted(read(poll), signal);
    if (!page) return;
    if (!page.ok) {
      const { error } = page;
      if (!error.retryable || error.code === 'SYSTEM_STOPPING') throw new SkeinException(error);
      await sleep(timers, RETRY_MS);
      continue;
    }
    const { events, last, end } = page.value;
    for (const event of events) {
      yield event;
      if (signal?.aborted) return;
    }
    if (end?.error) throw new SkeinException(end.error);
    if (end) return;
    poll = { run: page.value.run, after: events.at(-1)?.sequence ?? last, waitMs: POLL_WAIT_MS };
  }
}

function unlessAborted<T>(work: Promise<T>, signal?: AbortSignal): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    onAbortDuring(work, signal, () => resolve(undefined)).then(resolve, reject);
  });
}
