/** Reads the streams of runs for the program that has started a node. */
import {
  decodeStreamEvent,
  failure,
  type StreamEvent,
  type StreamOptions,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { followStream, type ReadStream } from '../../runs/index.ts';

/** Reads what runs emit. */
export interface RunStreams {
  /**
   * Yields each event of a run's stream once and in order, until the run and its continuations have
   * finished. Throws a `SkeinException` with the error of a failed run, RUN_NOT_FOUND or EVENTS_EXPIRED.
   * @example
   * for await (const event of node.runs.stream(runId)) console.log(event.payload);
   */
  readonly stream: <Item = unknown>(
    run: string,
    options?: StreamOptions,
  ) => AsyncGenerator<StreamEvent<Item>, void, undefined>;
}

export function runStreams(
  readStream: ReadStream,
  { timers, thread }: ActorSystem,
  isClosing: () => boolean,
): RunStreams {
  const read: ReadStream = async (poll) => {
    const page = await readStream(poll);
    return !page.ok && isClosing() ? failure('SYSTEM_STOPPING', { thread }) : page;
  };
  return {
    async *stream<Item>(run: string, options?: StreamOptions) {
      for await (const event of followStream({ read, timers }, run, options))
        yield decodeStreamEvent<Item>(event);
    },
  };
}
