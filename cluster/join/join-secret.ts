/**
 * A join secret is a passphrase that encrypts a copy of the cluster's keys in NATS, like a key slot
 * of LUKS. Joining therefore needs no running member, and rotating re-encrypts no data.
 */
import { hash, scrypt } from 'node:crypto';
import fs from 'node:fs';
import {
  decodeText,
  failure,
  type Random,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { SealedValues } from '../../store/index.ts';

const LENGTH_MIN = 16;
const LENGTH_MAX = 4_096;
const KEY_BYTES = 32;

/** Where a join secret comes from. */
export interface JoinSecretSource {
  readonly joinSecret?: string | undefined;
  readonly joinSecretFile?: string | undefined;
}

/** What a join secret unlocks, as base64url. */
export type ClusterKeys = {
  /** Encrypts the shared state. Invited guests have it too. */
  readonly secret: string;
  /** The seed of the admission key, which signs the roster and the list of join secrets. */
  readonly seed: string;
  /** The keys that have replaced `secret` for the shared state, if any. */
  readonly dataKeys?: readonly string[];
};

/** One join secret that a cluster accepts. */
export type Slot = {
  /** Identifies the secret without revealing it. */
  readonly id: string;
  readonly sealed: string;
  readonly createdMs: number;
  /** When a secret that has been replaced stops working. */
  readonly untilMs?: number;
};

/** The join secrets of a cluster. The current one comes first. */
export type JoinSecrets = { readonly salt: string; readonly slots: readonly Slot[] };

/** Returns whether a join secret is configured, without reading it. */
export const hasJoinSecret = ({ joinSecret, joinSecretFile }: JoinSecretSource): boolean =>
  joinSecret !== undefined || joinSecretFile !== undefined;

/** Returns the flag that an error about the join secret names. */
export const joinSecretFlagOf = ({ joinSecretFile }: JoinSecretSource): string =>
  joinSecretFile === undefined ? '--join-secret' : '--join-secret-file';

/** Matches a path that ends like a random secret in hexadecimal or base64. */
const SECRET_LIKE = /([0-9a-f]{32}|[a-z0-9+/]{22}==?)\s*$/i;

/**
 * Returns the secret without surrounding whitespace, or undefined if none is configured. Fails with
 * ARGUMENT_INVALID or FILE_UNREADABLE, which never quote it.
 */
export function readJoinSecret(
  source: JoinSecretSource,
  argument = joinSecretFlagOf(source),
): Result<string | undefined> {
  const { joinSecret, joinSecretFile: file } = source;
  if (file === undefined)
    return joinSecret === undefined
      ? success(undefined)
      : checked(joinSecret, 'a secret', argument);
  if (joinSecret !== undefined)
    return refuse(
      argument,
      'both a secret and a file',
      'either --join-secret-file or SKEIN_JOIN_SECRET',
    );
  try {
    const found = fs.statSync(file);
    if (!found.isFile() || found.size > 4 * LENGTH_MAX)
      throw new Error(`expected a regular file with up to ${LENGTH_MAX} characters`);
    const decoded = decodeText(fs.readFileSync(file));
    const what = `${file}, with a secret`;
    // The decoder's reason would quote a byte of the secret.
    if (!decoded.ok) return refuse(argument, `${what} that is not text`, ONE_LINE);
    return checked(decoded.text, what, argument);
  } catch (thrown) {
    if (SECRET_LIKE.test(file) && !fs.existsSync(file))
      return failure('FILE_UNREADABLE', {
        file: 'the join secret file',
        reason: `there is no such file, and its name (not shown) looks like a secret. For ${argument}, give the path of a file that contains the secret`,
      });
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}

const ONE_LINE = `one line of ${LENGTH_MIN} to ${LENGTH_MAX} characters; \`skein join-secret generate\` prints one`;

const refuse = (argument: string, found: string, expected: string) =>
  failure('ARGUMENT_INVALID', { argument, found, expected });

function checked(given: unknown, what: string, argument: string): Result<string> {
  const invalid = (found: string) => refuse(argument, found, ONE_LINE);
  if (typeof given !== 'string') return invalid(`a value of type ${typeof given}`);
  const text = given.trim();
  if (text.includes('\n')) return invalid(`${what} of several lines`);
  if (text.length < LENGTH_MIN || text.length > LENGTH_MAX)
    return invalid(`${what} of ${text.length} characters`);
  // Bytes that are not UTF-8 all decode to this character, which would weaken the secret.
  return text.includes('\uFFFD') ? invalid(`${what} that is not text`) : success(text);
}

/** Generates a join secret of 256 bits. */
export const newJoinSecret = (random: Random): string =>
  Buffer.from(random.bytes(KEY_BYTES)).toString('hex');

export const isExpired = ({ untilMs }: Slot, nowMs: number): boolean =>
  untilMs !== undefined && untilMs <= nowMs;

/** The key that one join secret yields in one cluster. */
export class SlotKey {
  readonly id: string;
  readonly #values: SealedValues;

  /** Uses scrypt, because anyone who can read NATS can test guesses against a slot. */
  static derive(joinSecret: string, salt: string, random: Random): Promise<SlotKey> {
    return new Promise((resolve, reject) =>
      scrypt(joinSecret, salt, KEY_BYTES, (error, key) =>
        error ? reject(error) : resolve(new SlotKey(key, random)),
      ),
    );
  }

  private constructor(secret: Uint8Array, random: Random) {
    this.id = hash('sha256', secret).slice(0, 12);
    this.#values = new SealedValues({ secret, random, onForeign: () => undefined });
  }

  seal(keys: ClusterKeys, createdMs: number): Slot {
    const sealed = Buffer.from(this.#values.seal(this.id, JSON.stringify(keys)));
    return { id: this.id, sealed: sealed.toString('base64url'), createdMs };
  }

  /** Returns undefined unless the secret has a slot that is still valid. */
  open({ slots }: JoinSecrets, nowMs: number): ClusterKeys | undefined {
    const slot = slots.find((each) => each.id === this.id && !isExpired(each, nowMs));
    const keys = slot && this.#values.open(this.id, Buffer.from(slot.sealed, 'base64url'));
    return (keys ?? undefined) as ClusterKeys | undefined;
  }
}
