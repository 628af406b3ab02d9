/**
 * Tracks unsent responses. A run finishes before its outcome is written to the client, so a drain
 * must wait for them before the node may stop.
 */
import type { ServerResponse } from 'node:http';

/** Resolves when a response has been handed to the operating system, or its connection has closed. */
export const whenSent = (response: ServerResponse): Promise<void> =>
  new Promise((resolve) => response.once('finish', resolve).once('close', resolve));

export class PendingResponses {
  readonly #waiting = new Set<Promise<void>>();

  add(sent: Promise<void>): void {
    this.#waiting.add(sent);
    void sent.then(() => this.#waiting.delete(sent));
  }

  /** Resolves when no response is pending. */
  async allSent(): Promise<void> {
    // The loop also visits the responses that are added meanwhile.
    for (const sent of this.#waiting) await sent;
  }
}
