/**
 * Counts rejected packets by reason and logs them once a second. All senders share one log line and
 * only a few are named, so a packet flood cannot become a log flood, however many names it uses.
 */
import { LIMITS, type Log, type SkeinError, type Timers } from '../../contracts/index.ts';

/** The reason why a packet was rejected. */
export type Refusal =
  /** The packet is invalid or of another packet version, or its hello cannot be parsed. */
  | 'malformed'
  /** The packet is too short to hold a signature or a MAC. */
  | 'unsigned'
  | 'forged'
  /** The packet belongs to a closed session or an earlier incarnation of the sender. */
  | 'stale'
  | 'replayed'
  /**
   * The node ID is not derived from the key, the key has changed, or it is not on the member list.
   */
  | 'wrong key'
  /** The sender shares no wire version with this node. */
  | 'version'
  | 'too large'
  | 'too many';

/** The number of rejected packets, by reason. */
export type RefusalCounts = Readonly<Partial<Record<Refusal, number>>>;

/** A description of each wire version mismatch, by node ID and thread. */
export type Mismatches = Readonly<Record<string, string>>;

const LOG_INTERVAL_MS = 1_000;
/** The most senders named in one log line. The rest are counted as `others`. */
const SENDERS_MAX = 8;
const OTHERS = 'others';
const UNKNOWN = 'unknown';

/** Counts rejected packets and logs rate-limited summaries. */
export class RefusedPackets {
  readonly #timers: Timers;
  readonly #log: Log;
  readonly #what: string;
  readonly #totals: Partial<Record<Refusal, number>> = {};
  readonly #mismatches = new Map<string, string>();
  #bySender = new Map<string, Partial<Record<Refusal, number>>>();

  /** `what` names the counted items in the log, and defaults to `packets`. */
  constructor({
    timers,
    log,
    what = 'packets',
  }: {
    readonly timers: Timers;
    readonly log: Log;
    readonly what?: string;
  }) {
    this.#timers = timers;
    this.#log = log;
    this.#what = what;
  }

  /** `sender` is the packet's claimed origin, which is not authenticated. */
  count(reason: Refusal, sender = UNKNOWN): void {
    this.#totals[reason] = (this.#totals[reason] ?? 0) + 1;
    if (this.#bySender.size === 0) this.#timers.after(LOG_INTERVAL_MS, () => this.#logSummary());
    const isNamed = this.#bySender.has(sender) || this.#bySender.size < SENDERS_MAX;
    const name = isNamed ? sender : OTHERS;
    const counts = this.#bySender.get(name) ?? {};
    counts[reason] = (counts[reason] ?? 0) + 1;
    this.#bySender.set(name, counts);
  }

  /**
   * Records an authenticated node with incompatible wire versions and logs it once. Returns whether
   * it was new.
   */
  mismatch(sender: string, { code, message }: SkeinError): boolean {
    this.count('version', sender);
    if (this.#mismatches.get(sender) === message) return false;
    if (this.#mismatches.size >= LIMITS.peerKeys) return false;
    this.#mismatches.set(sender, message);
    this.#log.error('node uses an incompatible wire version', { code, reason: message });
    return true;
  }

  mismatches(): Mismatches {
    return Object.fromEntries(this.#mismatches);
  }

  /** Returns the counts since startup. */
  totals(): RefusalCounts {
    return { ...this.#totals };
  }

  #logSummary(): void {
    this.#log.warn(`${this.#what} were refused`, { bySender: Object.fromEntries(this.#bySender) });
    this.#bySender = new Map();
  }
}
