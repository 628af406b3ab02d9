/**
 * Records in the shared state which nodes have started and have not stopped gracefully. Gossip knows
 * only the deaths that a node has witnessed since it started. These records outlast any restart, so
 * a node that has a record but is absent from gossip is dead.
 */
import {
  EPOCHS_PER_INCARNATION,
  type NodeId,
  outageBeforeEffect,
  type Ports,
  type Result,
  type SharedState,
  type StateChange,
  type TimerHandle,
  within,
} from '../../contracts/index.ts';
import { epochOf } from './gossip.ts';
import type { MemberFacts, MemberReport } from './member.ts';
import { LABELS_PREFIX, type NodeLabels, readLabels } from './node-labels.ts';

/** What `Presence` depends on. */
export interface PresenceParts extends Pick<Ports, 'clock' | 'timers'> {
  readonly self: NodeId;
  /** The node's incarnation. */
  readonly life: number;
  readonly labels?: MemberFacts['labels'];
  readonly openState: () => Promise<Result<SharedState>>;
}

interface Sighting {
  /** The member's incarnation. */
  readonly life: number;
  readonly atMs: number;
}

/** The key of a node's record is this, followed by its ID. */
export const PRESENCE_PREFIX = 'presence.';
/** How long gossip has to find a node that has a record. */
const DISCOVERY_MS = 10_000;
const RETRY_MS = 2_000;
const LEAVE_MS = 2_000;

/** Keeps this node's record, and compares the records of the others with gossip. */
export class Presence {
  readonly #parts: PresenceParts;
  readonly #startedMs: number;
  /** The records, each with the time at which this node first read it. */
  #records = new Map<NodeId, Sighting>();
  /** The records of a watch that has not caught up yet. */
  #incoming: Map<NodeId, Sighting> | undefined;
  /** The records that existed when this node started. */
  #atStart: ReadonlyMap<NodeId, Sighting> | undefined;
  /** When gossip first reported each member. */
  readonly #found = new Map<NodeId, Sighting>();
  #state: SharedState | undefined;
  #pending: Promise<void>;
  #timer: TimerHandle | undefined;
  #reading: Promise<Result<NodeLabels>> | undefined;
  #isClosed = false;

  constructor(parts: PresenceParts) {
    this.#parts = parts;
    this.#startedMs = parts.clock.monotonicMs();
    this.#pending = this.#write();
  }

  /** Takes a report from gossip. */
  observe({ node, incarnation }: MemberReport): void {
    if (node === this.#parts.self || this.#found.has(node)) return;
    const life = Math.floor(epochOf(incarnation) / EPOCHS_PER_INCARNATION);
    this.#found.set(node, { life, atMs: this.#parts.clock.monotonicMs() });
  }

  /** Returns the nodes that should be running, but that gossip has never reported. */
  missing(): readonly NodeId[] {
    const { self, clock } = this.#parts;
    const dueMs = clock.monotonicMs() - DISCOVERY_MS;
    return [...this.#records].flatMap(([node, { atMs }]) =>
      node !== self && !this.#found.has(node) && atMs <= dueMs ? [node] : [],
    );
  }

  /**
   * Returns how long gossip took to find the members that were running when this node started, or
   * undefined if it has found none of them.
   */
  discoveryMs(): number | undefined {
    const times = [...this.#found].flatMap(([node, { life, atMs }]) =>
      this.#atStart?.get(node)?.life === life ? [atMs - this.#startedMs] : [],
    );
    return times.length > 0 ? Math.max(...times) : undefined;
  }

  /** Returns the recorded labels of the members. Concurrent calls share one read. Fails as the state does. */
  async labels(isMember: (node: NodeId) => boolean): Promise<Result<NodeLabels>> {
    if (!this.#state) return outageBeforeEffect('the labels of the members cannot be read');
    this.#reading ??= readLabels(this.#state, isMember).finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  /** Deletes this node's record. If NATS is unreachable, the record stays and the node counts as dead. */
  async leave(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    const deleted = this.#pending.then(() => this.#state?.delete(this.#key));
    await within(this.#parts.timers, LEAVE_MS, deleted);
    await this.#state?.close();
  }

  get #key(): string {
    return PRESENCE_PREFIX + this.#parts.self;
  }

  async #write(): Promise<void> {
    const { self, life, labels = {}, timers } = this.#parts;
    if (!this.#state) await this.#open();
    if (this.#isClosed) return;
    const written = await this.#state?.put(this.#key, { life });
    const labelled = written?.ok ? await this.#state?.put(LABELS_PREFIX + self, labels) : written;
    if (labelled?.ok || this.#isClosed) return;
    this.#timer = timers.after(RETRY_MS, () => this.#writeAgain());
  }

  #writeAgain(): void {
    this.#timer?.cancel();
    this.#pending = this.#pending.then(() => (this.#isClosed ? undefined : this.#write()));
  }

  async #open(): Promise<void> {
    const opened = await this.#parts.openState();
    if (!opened.ok) return;
    if (this.#isClosed) return opened.value.close();
    this.#state = opened.value;
    opened.value.watch(PRESENCE_PREFIX, (change) => this.#apply(change));
  }

  #apply(change: StateChange): void {
    const { self, clock } = this.#parts;
    if (change.kind === 'lost') return;
    if (change.kind === 'begin') this.#incoming = new Map();
    else if (change.kind === 'caught-up') {
      this.#records = this.#incoming ?? this.#records;
      this.#incoming = undefined;
      this.#atStart ??= new Map(this.#records);
      // NATS may have lost the record.
      if (!this.#records.has(self)) this.#writeAgain();
    } else {
      const node = change.key.slice(PRESENCE_PREFIX.length) as NodeId;
      const records = this.#incoming ?? this.#records;
      if (change.kind === 'entry') {
        const atMs = this.#records.get(node)?.atMs ?? clock.monotonicMs();
        records.set(node, { life: Number(Object(change.value).life), atMs });
      } else {
        records.delete(node);
        // Another process with this node's key has stopped.
        if (node === self && !this.#incoming) this.#writeAgain();
      }
    }
  }
}
