/**
 * The entries of the MEMBERS bucket through which a cluster changes its data key: one record that names the newest key, and for each
 * member an envelope with all keys. Both are authenticated with the cluster secret. Methods throw a SkeinException when JetStream fails.
 */
import { createHmac, hash } from 'node:crypto';
import { type Random, type SharedState, valueIn } from '../../contracts/index.ts';
import { SealedValues } from '../../store/index.ts';
import { keyText, newSeed, nodeKeyOf, pairSecret } from '../../transport/index.ts';
import { compareAndSet } from '../join/cluster-record.ts';

const RECORD_KEY = 'cluster.data-key';
const ENVELOPES = 'data-key.';
const REQUESTS = 'data-key-wanted.';

/** Members first receive a key, then write with it, and finally no stored message has an earlier one. */
export type RotationStage = 'announced' | 'active' | 'finished';

export type KeyRecord = {
  readonly number: number;
  /** Identifies the key without revealing it. */
  readonly id: string;
  readonly stage: RotationStage;
  readonly startedMs: number;
};

export interface StoredKeyRecord {
  /** Undefined if the key has never been replaced, or no member wrote the entry. */
  readonly record: KeyRecord | undefined;
  readonly revision: number | undefined;
}

/** Returns the ID under which records and envelopes name a key. */
export const keyIdOf = (key: string): string =>
  hash('sha256', `skein data key ${key}`).slice(0, 12);

/** Whether a list of keys, from number 1 on, includes the one that a record names. */
export const hasKeyOf = ({ number, id }: KeyRecord, keys: readonly string[]): boolean =>
  keyIdOf(keys[number - 1] ?? '') === id;

/** Reads and writes the record and the envelopes. */
export class KeyRecords {
  readonly #state: SharedState;
  readonly #secret: string;
  readonly #random: Random;

  constructor(state: SharedState, clusterSecret: string, random: Random) {
    this.#state = state;
    this.#secret = clusterSecret;
    this.#random = random;
  }

  async read(): Promise<StoredKeyRecord> {
    const entry = valueIn(await this.#state.get(RECORD_KEY));
    const { proof, number, id, stage, startedMs } = Object(entry?.value);
    const record: KeyRecord = { number, id, stage, startedMs };
    return {
      record: proof === this.#proofOf(record) ? record : undefined,
      revision: entry?.revision,
    };
  }

  /** Returns false if the record no longer has this revision. */
  write(record: KeyRecord, revision: number | undefined): Promise<boolean> {
    const value = { ...record, proof: this.#proofOf(record) };
    return compareAndSet(this.#state, RECORD_KEY, value, revision);
  }

  /** Leaves the keys for each of these public keys that has no envelope with the last of them yet. */
  async share(keys: readonly string[], members: readonly string[]): Promise<void> {
    const prefix = `${ENVELOPES}${keyIdOf(keys.at(-1) ?? '')}.`;
    const stored = new Set(valueIn(await this.#state.keys(prefix)));
    for (const member of members) {
      const [name, seed] = [prefix + member, newSeed(this.#random)];
      const sealed = this.#cipherOf(seed, member)?.seal(name, JSON.stringify(keys));
      if (!sealed || stored.has(name)) continue;
      const from = keyText(nodeKeyOf(seed).publicKey);
      valueIn(await this.#state.put(name, { from, sealed: keyText(sealed) }));
    }
  }

  /** Returns the keys in the envelope of the member with this private key, if it has one. */
  async open(record: KeyRecord, seed: Uint8Array): Promise<readonly string[] | undefined> {
    const name = `${ENVELOPES}${record.id}.${keyText(nodeKeyOf(seed).publicKey)}`;
    const { from, sealed } = Object(valueIn(await this.#state.get(name))?.value);
    const keys = this.#cipherOf(seed, `${from}`)?.open(name, Buffer.from(`${sealed}`, 'base64url'));
    return (keys ?? undefined) as readonly string[] | undefined;
  }

  /** Asks for an envelope. That takes write access, which a former member that is still on someone's list has lost. */
  async request({ id }: KeyRecord, member: string): Promise<void> {
    await compareAndSet(this.#state, `${REQUESTS}${id}.${member}`, true, undefined);
  }

  /** Returns the public keys that have asked for the key of a record. */
  async requesters({ id }: KeyRecord): Promise<readonly string[]> {
    const prefix = `${REQUESTS}${id}.`;
    return valueIn(await this.#state.keys(prefix)).map((name) => name.slice(prefix.length));
  }

  /** Deletes the envelopes of a key that has been replaced, and the requests for it. */
  async forget(key: string): Promise<void> {
    for (const kind of [ENVELOPES, REQUESTS])
      for (const name of valueIn(await this.#state.keys(`${kind}${keyIdOf(key)}.`)))
        valueIn(await this.#state.delete(name));
  }

  #proofOf({ number, id, stage, startedMs }: KeyRecord): string {
    const text = JSON.stringify([RECORD_KEY, number, id, stage, startedMs]);
    return createHmac('sha256', this.#secret).update(text).digest('base64url');
  }

  /** Opening takes the member's private key, which a former member lacks, and the cluster secret, which a stranger lacks. */
  #cipherOf(seed: Uint8Array, other: string): SealedValues | undefined {
    const shared = pairSecret(seed, Buffer.from(other, 'base64url'));
    if (!shared) return undefined;
    const secret = createHmac('sha256', this.#secret).update(shared).digest();
    return new SealedValues({ secret, random: this.#random, onForeign: () => undefined });
  }
}
