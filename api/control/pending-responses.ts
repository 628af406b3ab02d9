/**
 * Tracks unsent responses. A run finishes before its outcome is written to the client, so a drain
 * must wait for them before the node may stop.
 */
import type { ServerResponse } from 'node:http';

export class PendingResponses {
  readonly #waiting = new Set<ServerResponse>();
  #onIdle: (() => void)[] = [];

  /** Tracks a response until it is handed to the operating system or its connection closes. */
  add(response: ServerResponse): void {
    this.#waiting.add(response);
    const onSent = (): void => {
      if (!this.#waiting.delete(response) || this.#waiting.size > 0) return;
      for (const notify of this.#onIdle.splice(0)) notify();
    };
    response.once('finish', onSent);
    response.once('close', onSent);
  }

  /** Resolves when no response is pending. */
  async allSent(): Promise<void> {
    if (this.#waiting.size > 0) await new Promise<void>((resolve) => this.#onIdle.push(resolve));
  }
}
