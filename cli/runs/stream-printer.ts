/** Prints a run's stream between its lines of progress. */
import type { ControlClient } from '../../api/control/client.ts';
import { RUN_STREAM_PATH } from '../../api/control/protocol.ts';
import {
  printable,
  type StreamEvent,
  shownItemOf,
  sourceOf,
  within,
} from '../../contracts/index.ts';
import { realTimers as timers } from '../../host/index.ts';
import { followStream } from '../../runs/streams/follow-stream.ts';
import type { ReadStream } from '../../runs/streams/stream-page.ts';

/** How many of the past events are printed. */
const PAST_EVENTS = 2_000;
/** How long the stream has to catch up with a run that has finished. */
const CATCH_UP_MS = 5_000;
/** Every line has it, so that emitted text cannot pass for a line of the command. */
const MARGIN = '       │ ';

export class StreamPrinter {
  readonly #write: (text: string) => void;
  readonly #stop = new AbortController();
  #reading: Promise<void> | undefined;
  #source: string | undefined;
  #isInLine = false;

  constructor(write: (text: string) => void) {
    this.#write = write;
  }

  /** Starts to print the stream of a run and its continuations, unless it has started already. */
  follow(client: ControlClient, run: string): void {
    const read: ReadStream = (poll) => client.postFrequent(RUN_STREAM_PATH, poll);
    const printAll = async (): Promise<void> => {
      const options = { from: -PAST_EVENTS, signal: this.#stop.signal };
      for await (const event of followStream({ read, timers }, run, options)) this.print(event);
    };
    // The command reports the run's failure itself, and a node of an earlier release has no streams.
    this.#reading ??= printAll().catch(() => undefined);
  }

  /** Prints the rest of the stream of a run that has finished. */
  async finish(): Promise<void> {
    if (this.#reading) await within(timers, CATCH_UP_MS, this.#reading);
    this.#stop.abort();
    this.endLine();
  }

  print(event: StreamEvent): void {
    if (this.#source === undefined && event.sequence > 1)
      this.#line(`[${event.sequence - 1} earlier events are not shown]`);
    if (this.#source !== sourceOf(event)) this.endLine();
    this.#source = sourceOf(event);
    if (event.type === 'abandoned')
      return this.#line(`[abandoned: ${event.step ?? 'the workflow'} starts this output again]`);
    const shown = shownItemOf(event);
    if (shown?.isProse) this.#prose(shown.text);
    else if (shown) this.#line(shown.text);
  }

  /** Must be called before anything else is printed. */
  endLine(): void {
    if (this.#isInLine) this.#write('\n');
    this.#isInLine = false;
  }

  #line(text: string): void {
    this.endLine();
    this.#prose(`${text}\n`);
  }

  #prose(text: string): void {
    for (const line of text.match(/[^\n]*\n|[^\n]+/g) ?? []) {
      this.#write(`${this.#isInLine ? '' : MARGIN}${printable(line.replace(/\r?\n$/, ''))}`);
      this.#isInLine = true;
      if (line.endsWith('\n')) this.endLine();
    }
  }
}
