/**
 * Encrypts shared state values so that only cluster members can read and write them: JSON under
 * AES-256-GCM (NIST SP 800-38D), bound to the subject that stores it. An attacker with access to
 * NATS but without the cluster secret can still delete a value or restore an earlier one.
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

export interface SealedValuesOptions {
  /** The 32-byte cluster secret. */
  readonly secret: Uint8Array;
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

  /** Encrypts a value. It can be decrypted only under the same subject. */
  seal(subject: string, content: string | Uint8Array): Uint8Array {
    const nonce = Buffer.alloc(NONCE_BYTES);
    nonce.writeDoubleBE(++this.#written, 0);
    const options = { authTagLength: TAG_BYTES };
    const cipher = createCipheriv(CIPHER, this.#keyOf(this.#salt), nonce, options);
    cipher.setAAD(Buffer.from(subject));
    const body = [cipher.update(content), cipher.final()];
    return Buffer.concat([this.#salt, nonce, ...body, cipher.getAuthTag()]);
  }

  /** Decrypts a value. Returns null, and calls `onForeign`, if it fails authentication. */
  open(subject: string, bytes: Uint8Array): Json {
    const content = this.openBytes(subject, bytes);
    return content === undefined ? null : (JSON.parse(content.toString('utf8')) as Json);
  }

  /** Decrypts bytes. Returns undefined, and calls `onForeign`, if they fail authentication. */
  openBytes(subject: string, bytes: Uint8Array): Buffer | undefined {
    const content = this.#decrypt(subject, bytes);
    if (content === undefined) this.#options.onForeign(subject);
    return content;
  }

  #decrypt(subject: string, bytes: Uint8Array): Buffer | undefined {
    const end = bytes.byteLength - TAG_BYTES;
    if (end < HEAD_BYTES) return undefined;
    const key = this.#keyOf(bytes.subarray(0, SALT_BYTES));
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

  #keyOf(salt: Uint8Array): KeyObject {
    const name = Buffer.from(salt).toString('latin1');
    const known = this.#keys.get(name);
    if (known) return known;
    const bytes = hkdfSync('sha256', this.#options.secret, salt, 'skein shared state 1', 32);
    const key = createSecretKey(Buffer.from(bytes));
    if (this.#keys.size >= KEYS_MAX) this.#keys.clear();
    this.#keys.set(name, key);
    return key;
  }
}
