/**
 * Streams run events as server-sent events. Events are numbered, so a client can resume with
 * `Last-Event-ID`.
 */
import type { ServerResponse } from 'node:http';
import type { Timers } from '../../contracts/index.ts';
import { isTransient, type RunEvent } from '../../runs/index.ts';
import type { ControlClient } from '../control/client.ts';
import { eventOf } from './run-events.ts';

const HEARTBEAT_MS = 15_000;

/**
 * A run with subscribers. They share one connection to the node, and each reads at its own pace.
 */
interface Followed {
  /** All durable events so far, already serialised. */
  readonly events: string[];
  /** Called when there are new events, or with a transient event, which is not stored. */
  readonly readers: Set<(line?: string) => void>;
  readonly connection: AbortController;
  /**
   * Undefined while more events may come, true at the end, and false if the node became
   * unavailable.
   */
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

  /**
   * Streams a run's events after `lastEventId`, until they end or the client disconnects. `version`
   * identifies the state of a finished run, so that its subscribers can share events.
   * `isAuthorized` is checked at each heartbeat.
   */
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
          'x-accel-buffering': 'no',
          'cache-control': 'no-store',
        });
        response.write('retry: 1000\n\n');
      }
      response.write(text);
    };
    const receive = (line?: string): void => {
      if (line !== undefined && !response.writableNeedDrain) write(line);
      wake();
    };
    followed.readers.add(receive);
    let isClosed = false;
    const leave = (): void => {
      isClosed = true;
      wake();
    };
    response.once('close', leave);
    let wasBlocked = false;
    response.on('drain', () => {
      wasBlocked = false;
      wake();
    });
    const heartbeat = (): void => {
      if (!isAuthorized()) return leave();
      // A client that has read nothing since the last heartbeat is disconnected.
      if (response.writableNeedDrain && wasBlocked) return void response.destroy();
      wasBlocked = response.writableNeedDrain;
      if (!wasBlocked) write(': still here\n\n');
      beat = this.#timers.after(HEARTBEAT_MS, heartbeat);
    };
    let beat = this.#timers.after(HEARTBEAT_MS, heartbeat);
    for (let next = lastEventId; !isClosed;) {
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
    followed.readers.delete(receive);
    if (followed.readers.size === 0) this.#unfollow(name, followed);
    // Status 204 tells an EventSource to stop reconnecting.
    if (!response.headersSent) response.writeHead(followed.isOver === false ? 503 : 204);
    response.end();
  }

  #follow(run: string, name: string): Followed {
    const followed: Followed = {
      events: [],
      readers: new Set(),
      connection: new AbortController(),
    };
    const { events, readers, connection } = followed;
    const receive = (event: RunEvent): void => {
      const view = eventOf(event);
      if (!view) return;
      const text = `event: ${event.type}\ndata: ${JSON.stringify(view)}\n\n`;
      const isDurable = !isTransient(event);
      if (isDurable) events.push(`id: ${events.length + 1}\n${text}`);
      for (const notify of readers) notify(isDurable ? undefined : text);
    };
    this.#followed.set(name, followed);
    void this.#node.follow(run, receive, connection.signal).then(({ ok }) => {
      followed.isOver = ok;
      // The run may be retried, so later subscribers must not reuse the events of a run that was
      // open.
      if (name === run || !ok) this.#unfollow(name, followed);
      for (const notify of readers) notify();
    });
    return followed;
  }

  #unfollow(name: string, followed: Followed): void {
    followed.connection.abort();
    if (this.#followed.get(name) === followed) this.#followed.delete(name);
  }
}
