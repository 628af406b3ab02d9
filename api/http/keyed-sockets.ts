/** Limits the long-lived connections of each API key, and closes those of a key that is no longer valid. */
import {
  failure,
  keepNewest,
  type Ports,
  type Result,
  success,
  TokenBucket,
} from '../../contracts/index.ts';
import type { SocketExchange } from './extension.ts';

/** Each connection adds a record to the audit log. All clients of a key can still connect at once. */
const CONNECTS_PER_SECOND = 5;
/** How soon a revoked or expired key loses its connections. */
const RECHECK_MS = 1_000;
/** Each session counts as a key, so their number has no other bound. */
const KEYS_MAX = 50_000;

/** The connections of one kind of client to one gateway. */
export class KeyedSockets {
  readonly #ports: Pick<Ports, 'clock' | 'timers'>;
  readonly #perKey: number;
  readonly #clients: string;
  readonly #usage = new Map<string, { open: number; readonly connects: TokenBucket }>();

  /** `clients` names them in errors. */
  constructor(ports: Pick<Ports, 'clock' | 'timers'>, perKey: number, clients: string) {
    this.#ports = ports;
    this.#perKey = perKey;
    this.#clients = clients;
  }

  /** Counts a connection until it closes. `key` is the ID of its API key. Fails with NODE_AWAY. */
  admit(key: string, { socket, authenticate }: SocketExchange): Result<void> {
    const { clock, timers } = this.#ports;
    const nowMs = clock.monotonicMs();
    const usage = this.#usage.get(key) ?? {
      open: 0,
      connects: new TokenBucket({ burst: this.#perKey, perSecond: CONNECTS_PER_SECOND }, nowMs),
    };
    keepNewest(this.#usage, key, usage, KEYS_MAX);
    if (usage.open >= this.#perKey)
      return failure('NODE_AWAY', {
        reason: `the key has ${usage.open} ${this.#clients} connected`,
      });
    if (!usage.connects.take(nowMs))
      return failure('NODE_AWAY', { reason: `the key's ${this.#clients} reconnect too often` });
    usage.open++;
    const recheck = (): void => {
      if (authenticate().ok) timer = timers.after(RECHECK_MS, recheck);
      else socket.destroy();
    };
    let timer = timers.after(RECHECK_MS, recheck);
    socket.once('close', () => {
      usage.open--;
      timer.cancel();
    });
    return success(undefined);
  }
}
