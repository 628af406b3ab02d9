/**
 * Fetches the events of actors and runs from the node by long polls. Subscribers at the same position share
 * a poll, so an audience costs the node as much as one subscriber, and a slow one delays
 * nobody else. All polls share one connection, so a poll cannot be cancelled: one that has lost its
 * subscribers runs out, and may gain new ones meanwhile.
 */

import {
  failure,
  type PolledPage,
  type Result,
  sleep,
  success,
  type Timers,
  type TransientEvent,
  within,
} from '../../contracts/index.ts';
import type { StreamPage, StreamPoll } from '../../runs/index.ts';
import type { EventPoll } from '../../runtime/index.ts';
import type { TransientFrame } from '../client/connections/protocol.ts';
import type { ControlClient } from '../control/client.ts';
import { RUN_STREAM_PATH } from '../control/protocol.ts';

/** A node that has not answered this long after a poll's wait counts as hung. */
const ANSWER_GRACE_MS = 15_000;
/** When a group loses a node, another takes its polls, and the subscribers need not reconnect. */
const RETRY_DELAYS_MS = [100, 400, 1_000];

/** Events that are serialised once for all their subscribers. */
export interface SerialisedPage extends Partial<Pick<StreamPage, 'run' | 'end'>> {
  readonly events: readonly { readonly sequence: number; readonly json: string }[];
  readonly last: number;
  /** For a connection: the transient events, and the position from which they continue. */
  readonly transient: readonly (TransientEvent & { readonly json: string })[];
  readonly since: number | undefined;
}

export type Poll = EventPoll | StreamPoll;

type Reader = (page: Result<SerialisedPage>) => void;

/** A client does not learn who else gets an event. */
function frameOf(event: TransientEvent): string {
  if ('closeReason' in event) return '';
  const { position, type, atMs } = event;
  if ('from' in event)
    return `${JSON.stringify({ position, type, atMs, from: event.from }).slice(0, -1)},"payload":${event.json}}`;
  const { payload } = event;
  return JSON.stringify({ position, type, payload, atMs } satisfies TransientFrame);
}

export class EventPolls {
  readonly #node: Pick<ControlClient, 'postFrequent'>;
  readonly #timers: Timers;
  /** The subscribers that wait for each open poll. */
  readonly #polls = new Map<string, Set<Reader>>();

  constructor(node: Pick<ControlClient, 'postFrequent'>, timers: Timers) {
    this.#node = node;
    this.#timers = timers;
  }

  /** Returns the next page, or undefined once `signal` aborts. */
  next(poll: Poll, signal: AbortSignal): Promise<Result<SerialisedPage> | undefined> {
    if (signal.aborted) return Promise.resolve(undefined);
    const source =
      'run' in poll
        ? `run ${poll.run} ${poll.tenant}`
        : `actor ${poll.since} ${poll.kind} ${poll.key}`;
    const name = `${poll.after} ${poll.waitMs} ${source}`;
    // The latest sequence in a shared answer could predate this subscriber, which is harmless: it
    // then gets a few earlier events, and misses none.
    const readers = this.#polls.get(name) ?? this.#start(name, poll);
    return new Promise((resolve) => {
      const read: Reader = (page) => {
        signal.removeEventListener('abort', leave);
        resolve(page);
      };
      const leave = (): void => {
        readers.delete(read);
        resolve(undefined);
      };
      readers.add(read);
      signal.addEventListener('abort', leave, { once: true });
    });
  }

  #start(name: string, poll: Poll): Set<Reader> {
    const readers = new Set<Reader>();
    this.#polls.set(name, readers);
    void this.#fetchWithRetries(poll, readers).then((page) => {
      this.#polls.delete(name);
      for (const read of readers) read(page);
    });
    return readers;
  }

  async #fetchWithRetries(poll: Poll, readers: Set<Reader>): Promise<Result<SerialisedPage>> {
    let page = await this.#fetch(poll);
    for (const delayMs of RETRY_DELAYS_MS) {
      if (page.ok || page.error.code !== 'NODE_UNREACHABLE' || readers.size === 0) break;
      await sleep(this.#timers, delayMs);
      page = await this.#fetch(poll);
    }
    return page;
  }

  async #fetch(poll: Poll): Promise<Result<SerialisedPage>> {
    const path = 'run' in poll ? RUN_STREAM_PATH : '/v1/actor-events';
    const answer = this.#node.postFrequent<PolledPage & Partial<StreamPage>>(path, poll);
    const limitMs = poll.waitMs + ANSWER_GRACE_MS;
    const page = await within(this.#timers, limitMs, answer).catch(() => 'late' as const);
    if (page === 'late') return failure('NODE_AWAY', { reason: 'the node did not answer' });
    if (!page.ok) return page;
    const { last, run, end, since } = page.value;
    const events = page.value.events.map((event) => ({
      sequence: event.sequence,
      json: JSON.stringify(event),
    }));
    const transient = (page.value.transient ?? []).map((event) => ({
      ...event,
      json: frameOf(event),
    }));
    return success({ events, last, run, end, transient, since });
  }
}
