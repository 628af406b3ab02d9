/**
 * Encrypts shared state values so that only cluster members can read and write them: JSON under
 * AES-256-GCM (NIST SP 800-38D), bound to the subject that stores it. An attacker with access to
 * NATS but without the cluster secret can still delete a value or restore an earlier one.
 *
 * A value is a salt, a nonce, the ciphertext and a tag. The nonce is a counter and the number of the data key.
 */
import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  hkdfSync,
  type KeyObject,
} from 'node:crypto';
import type { Json, Random } from '../../contracts/index.ts';

const SALT_BYTES = 16;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const HEAD_BYTES = SALT_BYTES + NONCE_BYTES;
const CIPHER = 'aes-256-gcm';
const KEYS_MAX = 1_000;
const NUMBER_AT = HEAD_BYTES - 4;
/** A value that claims a key this far beyond the known ones is random data, and not the result of a rotation. */
const UNKNOWN_KEYS_MAX = 1_000;

/** The keys that have replaced a cluster's secret, which is key 0. */
export interface DataKeys {
  /** Returns the number of the key with which members write. This node may lack that key. */
  readonly current: () => number;
  /** Returns the keys from number 1 on. With `wanted`, it first looks for news unless it has that key. */
  readonly known: (wanted?: number) => readonly Uint8Array[];
}

/** Returns the number of the data key that an encrypted value names. */
export const keyNumberOf = (bytes: Uint8Array): number =>
  bytes.byteLength < HEAD_BYTES
    ? 0
    : new DataView(bytes.buffer, bytes.byteOffset).getUint32(NUMBER_AT);

export interface SealedValuesOptions {
  /** The 32-byte cluster secret. */
  readonly secret: Uint8Array;
  /** With these, a value of a key that this node has not received yet causes an error, and does not count as forged. */
  readonly dataKeys?: DataKeys | undefined;
  readonly random: Random;
  /**
   * Called when the value at `subject` fails authentication, which means that no member wrote it
   * there.
   */
  readonly onForeign: (subject: string) => void;
}

/** Encrypts the values that a cluster stores in NATS, so that the server cannot read them. */
export class SealedValues {
  readonly #options: SealedValuesOptions;
  /**
   * Each writer derives its own key from this salt, so two writers never reuse a nonce under one
   * key.
   */
  readonly #salt: Buffer;
  readonly #keys = new Map<string, KeyObject>();
  #written = 0;

  constructor(options: SealedValuesOptions) {
    this.#options = options;
    this.#salt = Buffer.from(options.random.bytes(SALT_BYTES));
  }

  /** Whether the data key has ever been replaced, so that stored messages may be copies. */
  get isRotated(): boolean {
    return (this.#options.dataKeys?.known().length ?? 0) > 0;
  }

  /**
   * Encrypts a value. It can be decrypted only under the same subject.
   * @throws if this node lacks the current data key
   */
  seal(subject: string, content: string | Uint8Array): Uint8Array {
    const number = this.#options.dataKeys?.current() ?? 0;
    const nonce = Buffer.alloc(NONCE_BYTES);
    nonce.writeDoubleBE(++this.#written, 0);
    nonce.writeUInt32BE(number, NUMBER_AT - SALT_BYTES);
    const options = { authTagLength: TAG_BYTES };
    const cipher = createCipheriv(CIPHER, this.#keyOf(number, this.#salt), nonce, options);
    cipher.setAAD(Buffer.from(subject));
    const body = [cipher.update(content), cipher.final()];
    return Buffer.concat([this.#salt, nonce, ...body, cipher.getAuthTag()]);
  }

  /** Decrypts a value. Returns null, and calls `onForeign`, if it fails authentication. */
  open(subject: string, bytes: Uint8Array): Json {
    const content = this.openBytes(subject, bytes);
    return content === undefined ? null : (JSON.parse(content.toString('utf8')) as Json);
  }

  /**
   * Decrypts bytes. Returns undefined, and calls `onForeign`, if they fail authentication.
   * @throws if this node lacks their data key
   */
  openBytes(subject: string, bytes: Uint8Array): Buffer | undefined {
    const content = this.#decrypt(subject, bytes);
    if (content === undefined) this.#options.onForeign(subject);
    return content;
  }

  #decrypt(subject: string, bytes: Uint8Array): Buffer | undefined {
    const end = bytes.byteLength - TAG_BYTES;
    const number = keyNumberOf(bytes);
    const { dataKeys } = this.#options;
    const highest = dataKeys ? dataKeys.known().length + UNKNOWN_KEYS_MAX : 0;
    if (end < HEAD_BYTES || number > highest) return undefined;
    const key = this.#keyOf(number, bytes.subarray(0, SALT_BYTES));
    const nonce = bytes.subarray(SALT_BYTES, HEAD_BYTES);
    const decipher = createDecipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES });
    decipher.setAAD(Buffer.from(subject));
    decipher.setAuthTag(bytes.subarray(end));
    const content = decipher.update(bytes.subarray(HEAD_BYTES, end));
    try {
      decipher.final();
      return content;
    } catch {
      return undefined;
    }
  }

  #keyOf(number: number, salt: Uint8Array): KeyObject {
    const name = Buffer.from(salt).toString('latin1') + number;
    const known = this.#keys.get(name);
    if (known) return known;
    const { secret, dataKeys } = this.#options;
    const material = number === 0 ? secret : dataKeys?.known(number)[number - 1];
    if (!material) throw new Error(`this node has not received data key ${number} of the cluster`);
    const bytes = hkdfSync('sha256', material, salt, 'skein shared state 1', 32);
    const key = createSecretKey(Buffer.from(bytes));
    if (this.#keys.size >= KEYS_MAX) this.#keys.clear();
    this.#keys.set(name, key);
    return key;
  }
}
