/** Implements `ctx.waitForEvent`. It remembers what the code has received, so that the next wait gets the next event. */

import { decodeValue, type WaitOptions } from '../../../contracts/authoring/workflow/index.ts';
import type { EventCursors, EventMatch, ReceivedEvent } from '../../../contracts/index.ts';
import {
  EVENT_CURSORS_MAX,
  EVENT_WAIT,
  filterKeyOf,
  SEEN_EVENTS_MAX,
} from '../../../contracts/runs/event-waits.ts';
import { nameOf, optionsObject, refuseOthers, waitOptionsOf } from './arguments.ts';
import type { IssueOptions } from './commands.ts';
import { demandFor } from './demand.ts';
import { Task } from './tasks.ts';

interface Issuer {
  readonly issue: (
    kind: 'runs',
    target: string,
    input: unknown,
    options: IssueOptions,
  ) => Promise<unknown>;
}

const isPrimitive = (value: unknown): boolean =>
  value === null ||
  typeof value === 'string' ||
  typeof value === 'boolean' ||
  Number.isFinite(value);

/** A value that is undefined would vanish from the command, and the wait would then take the events of other runs. */
function matchOf(match: unknown = {}): EventMatch {
  if (Object.prototype.toString.call(match) !== '[object Object]')
    throw new TypeError(
      `the option match of ctx.waitForEvent must be an object such as { 'ticket.id': 17 }`,
    );
  const entries = Object.entries(match as object).sort(([a], [b]) => (a < b ? -1 : 1));
  for (const [path, value] of entries) {
    if (isPrimitive(value)) continue;
    const isNested = typeof value === 'object';
    const found = isNested ? 'an object' : typeof value === 'number' ? value : typeof value;
    const hint = isNested ? `; name a nested field by its path, such as '${path}.id'` : '';
    throw new TypeError(
      `match.${path} of ctx.waitForEvent must be a string, a finite number, a boolean or null, not ${found}${hint}`,
    );
  }
  return Object.fromEntries(entries);
}

export class EventWaits {
  readonly #run: Issuer;
  /** The position of the last event that each filter has received. */
  readonly #cursors = new Map<string, number>();
  /** The positions of the latest events that have been received, by name. */
  readonly #seen = new Map<string, readonly number[]>();
  #hasWaited = false;

  constructor(run: Issuer) {
    this.#run = run;
  }

  /** What a continuation needs, or undefined if the code has never waited. */
  get cursors(): EventCursors | undefined {
    if (!this.#hasWaited) return undefined;
    const filters = [...this.#cursors].sort(([, a], [, b]) => a - b);
    const [, floor = 0] = filters.at(-EVENT_CURSORS_MAX - 1) ?? [];
    return { floor, filters: filters.slice(-EVENT_CURSORS_MAX) };
  }

  wait(name: string, options?: WaitOptions & { readonly match?: unknown }): Promise<unknown> {
    const { match, timeout, signal: abort, ...others } = optionsObject(options);
    refuseOthers(others, 'ctx.waitForEvent', 'match, timeout and signal');
    const { deadlineMs: untilMs, signal } = waitOptionsOf(
      { timeout, signal: abort } as WaitOptions,
      'ctx.waitForEvent',
    );
    const filter = { name: nameOf(name), match: matchOf(match) };
    const key = filterKeyOf(filter);
    const after = this.#cursors.get(key);
    const seen = this.#seen.get(name)?.filter((position) => position > (after ?? 0));
    this.#hasWaited = true;
    const toPayload = (result: unknown): unknown => {
      if (result === null) return undefined;
      const { position, id, payload, omittedBytes } = result as ReceivedEvent;
      onceWanted(Task.of(promise), () => this.#noteReceived(name, key, position));
      if (omittedBytes === undefined) return decodeValue(payload);
      throw new RangeError(
        `the event ${name} with the ID ${id} has ${omittedBytes} bytes, which is more than ctx.waitForEvent can receive (limits.inputBytes, and at most 1 MiB); subscribe to it with the option on`,
      );
    };
    const promise = this.#run.issue('runs', EVENT_WAIT, filter, {
      isWait: true,
      convert: toPayload,
      signal,
      untilMs,
      after,
      seen,
    });
    return promise;
  }

  #noteReceived(name: string, key: string, position: number): void {
    const seen = this.#seen.get(name) ?? [];
    this.#cursors.set(key, Math.max(position, this.#cursors.get(key) ?? 0));
    if (!seen.includes(position)) this.#seen.set(name, [...seen, position].slice(-SEEN_EVENTS_MAX));
  }
}

/** A wait that has lost a race leaves its event to the next wait, unless the code returns to it. */
function onceWanted(task: Task | undefined, note: () => void): void {
  if (!task || demandFor(task) === 'certain') return note();
  let isCalled = false;
  task.onWanted(() => {
    if (isCalled) return;
    isCalled = true;
    onceWanted(task, note);
  });
}
