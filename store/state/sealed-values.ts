/**
 * Values of the shared state that only members of a cluster can read and write: JSON in AES-256-GCM (NIST SP 800-38D), bound to its place.
 * Who has the way to NATS and not the cluster's secret can delete one, or put an earlier one back in its place.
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
  /** What the members of the cluster share, 32 bytes. */
  readonly secret: Uint8Array;
  readonly random: Random;
  /** Something stands at `place` that no member has written there. */
  readonly onForeign: (place: string) => void;
}

/** Encrypts what a cluster shares in NATS, so that the server reads nothing. */
export class SealedValues {
  readonly #options: SealedValuesOptions;
  /** Each writer has a key of its own, so that no two make the same nonce. */
  readonly #salt: Buffer;
  readonly #keys = new Map<string, KeyObject>();
  #written = 0;

  constructor(options: SealedValuesOptions) {
    this.#options = options;
    this.#salt = Buffer.from(options.random.bytes(SALT_BYTES));
  }

  /** @param place Where it is kept; read from elsewhere it is foreign. */
  seal(place: string, text: string): Uint8Array {
    const nonce = Buffer.alloc(NONCE_BYTES);
    nonce.writeDoubleBE(++this.#written, 0);
    const options = { authTagLength: TAG_BYTES };
    const cipher = createCipheriv(CIPHER, this.#keyOf(this.#salt), nonce, options);
    cipher.setAAD(Buffer.from(place));
    const body = [cipher.update(text, 'utf8'), cipher.final()];
    return Buffer.concat([this.#salt, nonce, ...body, cipher.getAuthTag()]);
  }

  /** Null for what is foreign: whoever reads it finds something there that is none of his. */
  open(place: string, bytes: Uint8Array): Json {
    const text = this.#textOf(place, bytes);
    if (text !== undefined) return JSON.parse(text) as Json;
    this.#options.onForeign(place);
    return null;
  }

  #textOf(place: string, bytes: Uint8Array): string | undefined {
    const end = bytes.byteLength - TAG_BYTES;
    if (end < HEAD_BYTES) return undefined;
    const key = this.#keyOf(bytes.subarray(0, SALT_BYTES));
    const nonce = bytes.subarray(SALT_BYTES, HEAD_BYTES);
    const decipher = createDecipheriv(CIPHER, key, nonce, { authTagLength: TAG_BYTES });
    decipher.setAAD(Buffer.from(place));
    decipher.setAuthTag(bytes.subarray(end));
    const text = decipher.update(bytes.subarray(HEAD_BYTES, end));
    try {
      decipher.final();
      return text.toString('utf8');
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
