/**
 * Tracks unsent responses. A run finishes before its outcome is written to the client, so a drain
 * must wait for them before the node may stop.
 */
import type { ServerResponse } from 'node:http';

export class AnswersOut {
  readonly #waiting = new Set<ServerResponse>();
  #onNone: (() => void)[] = [];

  /** Tracks a response until it is handed to the operating system or its connection closes. */
  add(response: ServerResponse): void {
    this.#waiting.add(response);
    const isOut = (): void => {
      if (!this.#waiting.delete(response) || this.#waiting.size > 0) return;
      for (const tell of this.#onNone.splice(0)) tell();
    };
    response.once('finish', isOut);
    response.once('close', isOut);
  }

  /** Resolves when no response is pending. */
  async allOut(): Promise<void> {
    if (this.#waiting.size > 0) await new Promise<void>((none) => this.#onNone.push(none));
  }
}
