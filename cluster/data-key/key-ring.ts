/**
 * The `data-keys.json` file, with the keys that have replaced the cluster secret. Earlier keys stay in it, because a restored
 * backup or a node that was cut off during a rotation can bring back their messages.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import {
  type Clock,
  checker,
  failure,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { FileChanges } from '../../host/index.ts';
import { type DataKeys, writeFileDurably } from '../../store/index.ts';
import { STORED_KEY } from '../join/cluster-file.ts';
import { secretIdOf } from '../join/cluster-record.ts';
import { unwrapKey, wrapKey } from '../join/master-key.ts';

export const DATA_KEYS_JSON = 'data-keys.json';
const OWNER_ONLY = 0o600;
const RECHECK_MS = 250;

const RingSchema = Type.Object({
  /** The keys from number 1 on, as base64url. Key 0 is the cluster secret. */
  keys: Type.Array(Type.String({ pattern: STORED_KEY })),
  /** The number of the key with which members write. A directory that has not received it must not write. */
  current: Type.Integer({ minimum: 0 }),
  /** The number of the last key whose rotation has finished. */
  finished: Type.Integer({ minimum: 0 }),
});
export type KeyRing = Static<typeof RingSchema>;
const check = checker(Type.Object({ ...RingSchema.properties, secretId: Type.String() }));

const NO_KEYS: KeyRing = { keys: [], current: 0, finished: 0 };

/** A file from another cluster counts as empty. Fails with FILE_UNREADABLE. */
export function readKeyRing(dataDir: string, secret: string): Result<KeyRing> {
  const file = join(dataDir, DATA_KEYS_JSON);
  if (!fs.existsSync(file)) return success(NO_KEYS);
  const unreadable = (why: string) =>
    failure('FILE_UNREADABLE', {
      file,
      reason: `${why}; delete the file, and the node gets the keys from the cluster again`,
    });
  try {
    const checked = check(JSON.parse(fs.readFileSync(file, 'utf8')));
    if (!checked.ok) return unreadable('the file is damaged');
    const { secretId, keys, current, finished } = checked.value;
    if (secretId !== secretIdOf(secret)) return success(NO_KEYS);
    return success({ keys: keys.map((key) => unwrapKey(dataDir, key)), current, finished });
  } catch (thrown) {
    // A syntax error would quote a key.
    return unreadable(thrown instanceof SyntaxError ? 'the file is damaged' : reasonOf(thrown));
  }
}

/** Fails with FILE_UNWRITABLE. */
export function writeKeyRing(dataDir: string, secret: string, ring: KeyRing): Result<void> {
  const file = join(dataDir, DATA_KEYS_JSON);
  const keys = ring.keys.map((key) => wrapKey(dataDir, key));
  const content = { secretId: secretIdOf(secret), ...ring, keys };
  try {
    writeFileDurably(file, `${JSON.stringify(content, null, 2)}\n`, OWNER_ONLY);
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
}

/** The keys of a data directory, as they change. The nodes of a group learn of a rotation only from the file. */
export class FollowedKeys implements DataKeys {
  readonly #dataDir: string;
  readonly #secret: string;
  readonly #clock: Clock;
  readonly #changes: FileChanges;
  #ring = NO_KEYS;
  #keys: readonly Uint8Array[] = [];
  #checkAtMs = Number.NEGATIVE_INFINITY;
  #isStale = true;

  constructor(dataDir: string, secret: string, clock: Clock) {
    this.#dataDir = dataDir;
    this.#secret = secret;
    this.#clock = clock;
    this.#changes = new FileChanges(join(dataDir, DATA_KEYS_JSON));
  }

  current(): number {
    this.#refresh(false);
    return this.#ring.current;
  }

  known(wanted = 0): readonly Uint8Array[] {
    this.#refresh(wanted > this.#keys.length);
    return this.#keys;
  }

  /** Returns the current key, and then the others. With `inUse`, those that a finished rotation has replaced are left out. */
  list({ inUse = false } = {}): readonly [Uint8Array, ...Uint8Array[]] {
    const first = Buffer.from(this.#secret, 'base64url');
    const all = [first, ...this.known()];
    const current = all[this.#ring.current] ?? all.at(-1) ?? first;
    const others = all.slice(inUse ? this.#ring.finished : 0).filter((key) => key !== current);
    return [current, ...others.toReversed()];
  }

  /** A file that is damaged or deleted under a running node takes no key from it. */
  #refresh(isUrgent: boolean): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#checkAtMs && !isUrgent) return;
    this.#checkAtMs = nowMs + RECHECK_MS;
    if (!this.#changes.hasChanged() && !this.#isStale) return;
    const ring = readKeyRing(this.#dataDir, this.#secret);
    this.#isStale = !ring.ok;
    if (!ring.ok || ring.value.keys.length < this.#keys.length) return;
    this.#ring = ring.value;
    this.#keys = ring.value.keys.map((key) => Buffer.from(key, 'base64url'));
  }
}
