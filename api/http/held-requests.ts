/**
 * Lets a server that is closing answer its open POST requests. A client that only saw its connection
 * close would not learn of its run, and many SDKs would repeat the request.
 */
import type { IncomingMessage } from 'node:http';
import { type Timers, within } from '../../contracts/index.ts';
import type { ControlClient } from '../control/client.ts';
import type { OpenResponse } from './request-limits.ts';

const ANSWER_MS = 2_000;

class HeldRequests {
  readonly #waits = new Set<() => void>();
  #open = 0;
  #idle: PromiseWithResolvers<void> | undefined;

  readonly track = ({ method }: Pick<IncomingMessage, 'method'>, response: OpenResponse): void => {
    if (method !== 'POST') return;
    this.#open++;
    response.once('close', () => {
      if (--this.#open === 0) this.#idle?.resolve();
    });
  };

  /** Calls `end` if the server closes before a wait has settled. */
  during<T>(wait: Promise<T>, end: () => void): Promise<T> {
    if (this.#idle) end();
    this.#waits.add(end);
    return wait.finally(() => this.#waits.delete(end));
  }

  /** Ends all waits, and settles when their requests are answered or after a short timeout. */
  async answerAll(timers: Timers): Promise<void> {
    this.#idle ??= Promise.withResolvers();
    for (const end of this.#waits) end();
    if (this.#open > 0) await within(timers, ANSWER_MS, this.#idle.promise);
    this.#idle = undefined;
  }
}

const byNode = new WeakMap<ControlClient, HeldRequests>();

/** Returns the requests of the server that uses this client. */
export function heldRequestsOf(node: ControlClient): HeldRequests {
  return byNode.getOrInsertComputed(node, () => new HeldRequests());
}
