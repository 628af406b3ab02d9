/** Tells a wrong URL from an outage, for the readers that otherwise reconnect for ever. */
import { isForeign } from './http-error.ts';

const WRONG_URL_MS = 10_000;

export class Patience {
  readonly #connection: { readonly hasReachedSkein: boolean };
  #sinceMs: number | undefined;

  constructor(connection: { readonly hasReachedSkein: boolean }) {
    this.#connection = connection;
  }

  /** Throws the error if Skein has never answered this client, and another server has done so for a while. */
  check(error: unknown): void {
    if (this.#connection.hasReachedSkein || !isForeign(error)) return;
    // With these statuses, a proxy says that it has a route to a server.
    if (error.status >= 500 || error.status === 429) return;
    this.#sinceMs ??= performance.now();
    if (performance.now() - this.#sinceMs >= WRONG_URL_MS) throw error;
  }
}
