/**
 * Keeps a node's incarnation number in the cluster as well as on its disk. Other nodes reject the
 * packets of an incarnation lower than one that they have seen, which would shut out a node that
 * returns with an old copy of its key file.
 */
import {
  type Ports,
  resultOf,
  type SharedState,
  type StateChange,
  sleep,
  valueIn,
  within,
} from '../../contracts/index.ts';
import { keyText, type NodeKey, nodeKeyOf } from '../../transport/index.ts';
import { readSigned, type Signed, signed } from '../member-lists.ts';
import { type BucketAccess, connectToBucket } from './bucket-connection.ts';
import { compareAndSet } from './cluster-record.ts';

export interface IncarnationParts {
  readonly bucket: BucketAccess;
  readonly keySeed: Uint8Array;
  /** The incarnation according to the node's disk. */
  readonly life: number;
  readonly ports: Ports;
}

/** A node starts with the number from its disk if JetStream is unavailable for this long. */
const START_MS = 10_000;
const RETRY_MS = 1_000;

/** Returns the key of a node's record in the MEMBERS bucket. */
export const incarnationKey = (node: string): string => `incarnation.${node}`;

/** One start of a node, recorded in the cluster and signed with the node's key. */
export class Incarnation {
  readonly #parts: IncarnationParts;
  readonly #key: NodeKey;
  /** Distinguishes this start from another that has taken the same number. */
  readonly #nonce: string;
  #life: number;
  #isFixed = false;
  #state: SharedState | undefined;
  #isClosed = false;
  /** Set once another process has started with this node's key. */
  isSuperseded = false;

  /** Takes a number above every recorded one, and then watches for later starts. */
  static async begin(parts: IncarnationParts): Promise<Incarnation> {
    const incarnation = new Incarnation(parts);
    const firstAttempt = incarnation.#attempt();
    await within(parts.ports.timers, START_MS, firstAttempt);
    incarnation.#isFixed = true;
    void incarnation.#follow(firstAttempt);
    return incarnation;
  }

  private constructor(parts: IncarnationParts) {
    this.#parts = parts;
    this.#key = nodeKeyOf(parts.keySeed);
    this.#nonce = keyText(parts.ports.random.bytes(16));
    this.#life = parts.life;
  }

  get life(): number {
    return this.#life;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#state?.close();
  }

  get #place(): string {
    return incarnationKey(this.#key.id);
  }

  async #follow(firstAttempt: Promise<boolean>): Promise<void> {
    await this.#recordEventually(firstAttempt);
    if (this.#isClosed) await this.#state?.close();
    else this.#state?.watch(this.#place, (change) => this.#onChange(change));
  }

  /** Checks again after each reconnection too, because NATS may have lost the record. */
  #onChange({ kind }: StateChange): void {
    if (kind !== 'begin' && kind !== 'lost') void this.#recordEventually(this.#attempt());
  }

  async #recordEventually(firstAttempt: Promise<boolean>): Promise<void> {
    let isDone = await firstAttempt;
    while (!isDone && !this.#isClosed) {
      await sleep(this.#parts.ports.timers, RETRY_MS);
      isDone = this.#isClosed || (await this.#attempt());
    }
  }

  async #attempt(): Promise<boolean> {
    return (await resultOf(() => this.#record())).ok;
  }

  async #record(): Promise<void> {
    const { bucket } = this.#parts;
    const { cluster } = bucket;
    this.#state ??= valueIn(await connectToBucket(bucket));
    while (!this.isSuperseded) {
      const entry = valueIn(await this.#state.get(this.#place));
      const last =
        entry && readSigned(cluster, keyText(this.#key.publicKey), this.#place, entry.value);
      if (last?.text === this.#nonce) return;
      if (last && last.number >= this.#life) {
        if (this.#isFixed) return this.#supersede(last);
        this.#life = last.number + 1;
      }
      const own = { number: this.#life, text: this.#nonce };
      const value = signed({ cluster, key: this.#key }, this.#place, own);
      if (await compareAndSet(this.#state, this.#place, value, entry?.revision)) return;
    }
  }

  #supersede({ number }: Signed): void {
    this.isSuperseded = true;
    this.#parts.bucket.log.error("another process has started with this node's key", {
      incarnation: this.#life,
      other: number,
    });
  }
}
