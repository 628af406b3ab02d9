/** What happens in runs as server-sent events. Each has its number, so that whoever was cut off goes on after the last that came. */
import type { ServerResponse } from 'node:http';
import type { Timers } from '../../contracts/index.ts';
import { isTransient, type RunEvent } from '../../runs/index.ts';
import type { ControlClient } from '../control/client.ts';
import { eventOf } from './run-views.ts';

const HEARTBEAT_MS = 15_000;

/** A run that somebody listens to: the node is asked once, however many do, and each reads at their own pace. */
interface Followed {
  /** From the first on, as they are sent. */
  readonly events: string[];
  /** Told that there is more, or of a log line, which is on no record. */
  readonly readers: Set<(line?: string) => void>;
  readonly left: AbortController;
  /** Undefined while more may come; false: the node is away. */
  isOver?: boolean;
}

export class EventStreams {
  readonly #node: Pick<ControlClient, 'follow'>;
  readonly #timers: Timers;
  readonly #followed = new Map<string, Followed>();

  constructor(node: Pick<ControlClient, 'follow'>, timers: Timers) {
    this.#node = node;
    this.#timers = timers;
  }

  /** `version`: of a run that is over, by which those who listen to the same share its events; `told`: the last number that came; `isWelcome`: asked now and then. Settles when nobody listens any more, or nothing comes. */
  async send(
    response: ServerResponse,
    run: string,
    {
      version,
      lastEventId,
      isAuthorized,
    }: {
      readonly version: number | null;
      readonly lastEventId: number;
      readonly isAuthorized: () => boolean;
    },
  ): Promise<void> {
    const name = version === null ? run : `${run} ${version}`;
    const followed = this.#followed.get(name) ?? this.#follow(run, name);
    let wake = (): void => undefined;
    const write = (text: string): void => {
      if (!response.headersSent) {
        response.writeHead(200, {
          'content-type': 'text/event-stream',
          'cache-control': 'no-store',
        });
        response.write('retry: 1000\n\n');
      }
      response.write(text);
    };
    const hear = (line?: string): void => {
      if (line !== undefined && !response.writableNeedDrain) write(line);
      wake();
    };
    followed.readers.add(hear);
    let isLeft = false;
    const leave = (): void => {
      isLeft = true;
      wake();
    };
    response.once('close', leave);
    let hasStuck = false;
    response.on('drain', () => {
      hasStuck = false;
      wake();
    });
    const heartbeat = (): void => {
      if (!isAuthorized()) return leave();
      // Who has read nothing since the last one is not waited for.
      if (response.writableNeedDrain && hasStuck) return void response.destroy();
      hasStuck = response.writableNeedDrain;
      if (!hasStuck) write(': still here\n\n');
      beat = this.#timers.after(HEARTBEAT_MS, heartbeat);
    };
    let beat = this.#timers.after(HEARTBEAT_MS, heartbeat);
    for (let next = lastEventId; !isLeft; ) {
      const event = response.writableNeedDrain ? undefined : followed.events[next];
      if (event !== undefined) {
        write(event);
        next++;
      } else if (followed.isOver !== undefined && !response.writableNeedDrain) break;
      else
        await new Promise<void>((more) => {
          wake = more;
        });
    }
    beat.cancel();
    followed.readers.delete(hear);
    if (followed.readers.size === 0) this.#leave(name, followed);
    // Nothing comes any more: whoever asks again would ask for ever.
    if (!response.headersSent) response.writeHead(followed.isOver === false ? 503 : 204);
    response.end();
  }

  #follow(run: string, name: string): Followed {
    const followed: Followed = { events: [], readers: new Set(), left: new AbortController() };
    const { events, readers, left } = followed;
    const hear = (event: RunEvent): void => {
      const seen = eventOf(event);
      if (!seen) return;
      const text = `event: ${event.type}\ndata: ${JSON.stringify(seen)}\n\n`;
      const isKept = !isTransient(event);
      if (isKept) events.push(`id: ${events.length + 1}\n${text}`);
      for (const tell of readers) tell(isKept ? undefined : text);
    };
    this.#followed.set(name, followed);
    void this.#node.follow(run, hear, left.signal).then(({ ok }) => {
      followed.isOver = ok;
      // It may be retried: whoever asks for one that was open asks again.
      if (name === run || !ok) this.#leave(name, followed);
      for (const tell of readers) tell();
    });
    return followed;
  }

  #leave(name: string, followed: Followed): void {
    followed.left.abort();
    if (this.#followed.get(name) === followed) this.#followed.delete(name);
  }
}
