/** Keeps the data keys of a directory in step with its cluster, and passes them to the members that the directory has admitted when they ask. */
import { type Ports, type SharedState, valueIn } from '../../contracts/index.ts';
import { type ReencryptionProgress, reencryptStreams, SealedValues } from '../../store/index.ts';
import { adminSeedOf, dialNats } from '../../transport/index.ts';
import type { BucketAccess } from '../join/bucket-connection.ts';
import { memberListsOf } from '../join/invitation.ts';
import { hasKeyOf, type KeyRecord, KeyRecords, keyIdOf } from './key-record.ts';
import {
  DATA_KEYS_JSON,
  FollowedKeys,
  type KeyRing,
  readKeyRing,
  writeKeyRing,
} from './key-ring.ts';
import { RotationLeader } from './rotation-leader.ts';

export interface KeyHolderParts {
  readonly dataDir: string;
  readonly bucket: BucketAccess;
  /** The MEMBERS bucket. */
  readonly state: SharedState;
  /** The directory's public key. */
  readonly self: string;
  readonly keySeed: Uint8Array;
  readonly clusterSecret: string;
  readonly ownsServer: boolean;
  readonly ports: Ports;
}

/** What the check of the membership has found. */
export interface Standing {
  readonly isMember: boolean;
  /** Whether a node of this directory can have written anything. */
  readonly mayHaveWritten: boolean;
  /** The keys that the configured join secret unlocks. */
  readonly unlocked?: readonly string[] | undefined;
  /** Former members have the private half of this key, so it gets no envelope although it is listed. */
  readonly admissionKey?: string | undefined;
}

export const NO_DATA_KEY =
  "it has not received the cluster's current data key. Start it with the current join secret, or while the member that admitted it is running";
const OTHER_KEYS = `the cluster was restored from a backup, and its data key has been rotated since. Start the node with an empty data directory, or delete its ${DATA_KEYS_JSON}`;

export class KeyHolder {
  readonly #parts: KeyHolderParts;
  readonly #records: KeyRecords;
  readonly #leader: RotationLeader;
  /** The key and the members for which the envelopes were last checked. */
  #shared = '';
  /** The keys from number 1 on, as of the last `sync`. */
  keys: readonly string[] = [];

  constructor(parts: KeyHolderParts) {
    const { state, clusterSecret, self, ownsServer, ports, bucket } = parts;
    this.#parts = parts;
    this.#records = new KeyRecords(state, clusterSecret, ports.random);
    this.#leader = new RotationLeader({
      state,
      records: this.#records,
      self,
      ownsServer,
      reencrypt: (...args) => this.#reencrypt(...args),
      clock: ports.clock,
      log: bucket.log,
    });
  }

  /**
   * Is called every few seconds. Returns why the directory's nodes cannot work, if there is a reason.
   * @throws SkeinException when JetStream or the file fails
   */
  async sync(standing: Standing): Promise<string | undefined> {
    const { dataDir, clusterSecret } = this.#parts;
    const ring = valueIn(readKeyRing(dataDir, clusterSecret));
    const { record, revision } = await this.#records.read();
    this.keys = ring.keys;
    if (ring.keys.length > (record?.number ?? 0) && (!record || hasKeyOf(record, ring.keys))) {
      await this.#restoreRecord(ring, revision);
      return undefined;
    }
    if (!record) return undefined;
    const received = hasKeyOf(record, ring.keys)
      ? ring.keys
      : await this.#receive(record, standing);
    const keys = received ?? ring.keys;
    const used = ring.keys.slice(0, ring.current);
    const isForked = received
      ? used.some((key, at) => key !== received[at])
      : record.number <= used.length;
    if (isForked) return OTHER_KEYS;
    const isActive = record.stage !== 'announced';
    const current = Math.max(ring.current, isActive ? record.number : record.number - 1);
    const finished = record.stage === 'finished' ? record.number : record.number - 1;
    const next = { keys: [...keys], current, finished: Math.max(ring.finished, finished) };
    // What this directory has written so far may lie beyond the point that the leader has decided to reach.
    const reopens = isActive && current > ring.current && standing.mayHaveWritten;
    if (reopens && !(await this.#records.write({ ...record, stage: 'active' }, revision)))
      return this.sync(standing);
    if (JSON.stringify(next) !== JSON.stringify(ring))
      valueIn(writeKeyRing(dataDir, clusterSecret, next));
    this.keys = keys;
    const isTrusted = standing.isMember && received !== undefined;
    if (isTrusted) await this.#shareWithGuests(record, keys, standing);
    else if (standing.isMember) await this.#records.request(record, this.#parts.self);
    const replaced = next.finished > ring.finished && keys[next.finished - 2];
    if (replaced) await this.#records.forget(replaced);
    if (isTrusted && record.stage !== 'finished') await this.#leader.step(record, revision);
    else void this.#leader.stop();
    return keys.length < current ? NO_DATA_KEY : undefined;
  }

  close(): Promise<void> {
    return this.#leader.stop();
  }

  /** NATS has lost the record, or a backup has brought back an older one together with its messages. */
  async #restoreRecord({ keys, current }: KeyRing, revision: number | undefined): Promise<void> {
    const [number, id] = [keys.length, keyIdOf(keys.at(-1) ?? '')];
    const stage = current < number ? 'announced' : 'active';
    const startedMs = Math.floor(this.#parts.ports.clock.wallMs());
    this.#shared = '';
    await this.#records.write({ number, id, stage, startedMs }, revision);
  }

  async #receive(
    record: KeyRecord,
    { unlocked }: Standing,
  ): Promise<readonly string[] | undefined> {
    const sent = await this.#records.open(record, this.#parts.keySeed);
    return [sent, unlocked].find((keys) => keys && hasKeyOf(record, keys));
  }

  /** Only its own list is certain to be current. The lists of others may still name a member that has been removed. */
  async #shareWithGuests(
    record: KeyRecord,
    keys: readonly string[],
    { admissionKey }: Standing,
  ): Promise<void> {
    const guests = memberListsOf(this.#parts.dataDir)
      .own.filter(({ kind, key }) => kind === 'group' && key !== admissionKey)
      .map(({ key }) => key);
    const asking = guests.length > 0 ? await this.#records.requesters(record) : [];
    const members = [this.#parts.self, ...guests.filter((key) => asking.includes(key))];
    const shared = [keys.length, ...members].join();
    if (shared !== this.#shared) await this.#records.share(keys, members);
    this.#shared = shared;
  }

  async #reencrypt(
    number: number,
    signal: AbortSignal,
    onProgress: (progress: ReencryptionProgress) => void,
  ): Promise<void> {
    const { dataDir, bucket, keySeed, clusterSecret, ownsServer, ports } = this.#parts;
    const { cluster, log } = bucket;
    const access = ownsServer
      ? { ...bucket.access, keySeed: adminSeedOf({ keySeed }) }
      : bucket.access;
    const values = new SealedValues({
      secret: Buffer.from(clusterSecret, 'base64url'),
      dataKeys: new FollowedKeys(dataDir, clusterSecret, ports.clock),
      random: ports.random,
      onForeign: () => undefined,
    });
    const nats = valueIn(await dialNats({ ...access, name: 'key-rotation', log, isSecond: true }));
    const options = { nats, cluster, values, number, clock: ports.clock, signal, onProgress };
    await reencryptStreams(options).finally(nats.close);
  }
}
