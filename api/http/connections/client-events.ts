/**
 * Passes the transient events of one client to the actor's other connections, without a turn. One request is in flight at
 * a time, and takes along the events that have come meanwhile, so a client cannot send faster than its events are passed on.
 */
import { type ClientEvent, type Failure, failure } from '../../../contracts/index.ts';
import { type BroadcastFrame, CLIENT_EVENT_BYTES } from '../../client/connections/protocol.ts';

/** Beyond this, the oldest events are dropped. */
const WAITING_LENGTH_MAX = 4 * CLIENT_EVENT_BYTES;
/** What an event takes besides its payload. */
const OVERHEAD_LENGTH = 256;

const lengthOf = ({ json }: ClientEvent): number => json.length + OVERHEAD_LENGTH;

export class ClientEvents {
  readonly #allowed: readonly string[];
  readonly #relay: (events: readonly ClientEvent[]) => Promise<unknown>;
  readonly #waiting: ClientEvent[] = [];
  #length = 0;
  #isRelaying = false;

  /** Events for which `relay` fails are lost. */
  constructor(
    allowed: readonly string[],
    relay: (events: readonly ClientEvent[]) => Promise<unknown>,
  ) {
    this.#allowed = allowed;
    this.#relay = relay;
  }

  /** Fails with ARGUMENT_INVALID for an event that the client may not send. */
  add({ broadcast: type, payload = null }: BroadcastFrame): Failure | undefined {
    const event = { type, json: JSON.stringify(payload) };
    const bytes = Buffer.byteLength(event.json);
    if (!this.#allowed.includes(type)) {
      const expected = `one of the actor's clientEvents that the token allows: ${this.#allowed.join(', ') || 'none'}`;
      return failure('ARGUMENT_INVALID', { argument: 'broadcast', found: type, expected });
    }
    if (bytes > CLIENT_EVENT_BYTES) {
      const problem = { found: `${bytes} bytes`, expected: `at most ${CLIENT_EVENT_BYTES} bytes` };
      return failure('ARGUMENT_INVALID', { argument: 'payload', ...problem });
    }
    this.#waiting.push(event);
    this.#length += lengthOf(event);
    while (this.#length > WAITING_LENGTH_MAX)
      this.#length -= lengthOf(this.#waiting.shift() ?? event);
    if (!this.#isRelaying) void this.#relayWaiting();
    return undefined;
  }

  async #relayWaiting(): Promise<void> {
    this.#isRelaying = true;
    while (this.#waiting.length > 0) {
      this.#length = 0;
      await this.#relay(this.#waiting.splice(0)).catch(() => undefined);
    }
    this.#isRelaying = false;
  }
}
