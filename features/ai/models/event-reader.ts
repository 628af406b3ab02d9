/**
 * Reads server-sent events that hold JSON. The SDKs fail on the empty events that servers send to
 * keep a connection open, and on events that lack their blank line, so they get the events from here.
 */
import { createParser } from 'eventsource-parser';
import { parseVerbatim } from '../../../contracts/index.ts';

type ModelEvent = Record<string, unknown> | '[DONE]';

const parse = (data: string): ModelEvent =>
  data.trim() === '[DONE]' ? '[DONE]' : Object(parseVerbatim(data));

function eventsIn(data: string): readonly ModelEvent[] {
  try {
    return [parse(data)];
  } catch {
    const lines = data.split('\n').filter((line) => line.trim() !== '');
    return lines.map(parse);
  }
}

/** The data of an event named `error` may be the bare error, or plain text. */
function errorEvent(data: string): ModelEvent {
  try {
    const value = parseVerbatim(data);
    return { error: Object(value).error || value || data };
  } catch {
    return { error: data.trim() || 'it gave no reason' };
  }
}

/** Both methods throw if an event is not JSON, or if the listener throws. */
export class EventReader {
  readonly #decoder = new TextDecoder();
  readonly #parser: ReturnType<typeof createParser>;

  constructor(onEvent: (event: ModelEvent) => void) {
    this.#parser = createParser({
      onEvent: ({ event: name, data }) => {
        for (const event of name === 'error' ? [errorEvent(data)] : eventsIn(data)) onEvent(event);
      },
    });
  }

  take(chunk: Uint8Array): void {
    this.#parser.feed(this.#decoder.decode(chunk, { stream: true }));
  }

  /** The last event counts even if the server did not terminate it. */
  end(): void {
    this.#parser.feed('\n\n');
  }
}
