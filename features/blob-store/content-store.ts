/**
 * The blob store for large values. The backend is untrusted and may be unavailable: it receives
 * only ciphertext (AES-256-GCM), modified objects are rejected, and every call has a timeout.
 */

import { createCipheriv, createDecipheriv, createHmac } from 'node:crypto';
import {
  failure,
  type Log,
  limitConcurrency,
  type Result,
  reasonOf,
  shownStore,
  success,
  type Timers,
  within,
} from '../../contracts/index.ts';
import type { BlobStore, Content } from '../../store/index.ts';
import { type Backend, backendAt } from './backends.ts';

/** A call's timeout is `CALL_MS`, plus `MIB_MS` per MiB. */
const CALL_MS = 5_000;
const MIB_MS = 1_000;
const TAG_BYTES = 16;
/** A fixed nonce is safe because each key encrypts only one content. */
const NONCE = Buffer.alloc(12);

const keyOf = ({ name, secret }: Content): Buffer =>
  createHmac('sha256', secret).update(`skein content 1 ${name}`).digest();

/** No method rejects, and each may fail with STORE_UNAVAILABLE. */
export class ContentStore implements BlobStore {
  /** The address without its password. */
  readonly shown: string;
  readonly #backend: Backend;
  readonly #timers: Timers;
  /**
   * Calls are serialised. Otherwise a hung disk would occupy all the I/O threads, which the journal
   * needs too.
   */
  readonly #serially = limitConcurrency(1);
  readonly #waiting = new Set<() => void>();
  #current: AbortController | undefined;
  #isClosed = false;

  constructor(
    address: string,
    { timers, log }: { readonly timers: Timers; readonly log: Log },
    backend = backendAt(address, log),
  ) {
    this.shown = shownStore(address);
    this.#backend = backend;
    this.#timers = timers;
  }

  get usage(): BlobStore['usage'] {
    return this.#backend.usage?.();
  }

  /** Succeeds only after the object has been read back. Also fails with CONTENT_DAMAGED. */
  async put(content: Content, bytes: Uint8Array): Promise<Result<void>> {
    const cipher = createCipheriv('aes-256-gcm', keyOf(content), NONCE);
    const sealed = Buffer.concat([cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
    const put = await this.#call(sealed.byteLength, (signal) =>
      this.#backend.put(content.name, sealed, signal),
    );
    const read = put.ok ? await this.get(content, bytes.byteLength) : put;
    return read.ok ? success(undefined) : read;
  }

  /** Also fails with CONTENT_DAMAGED if the object is missing or modified. */
  async get(content: Content, maxBytes: number): Promise<Result<Buffer>> {
    const { name } = content;
    const most = maxBytes + TAG_BYTES;
    const got = await this.#call(most, (signal) => this.#backend.get(name, most, signal));
    if (!got.ok) return got;
    const damaged = (reason: string) =>
      failure('CONTENT_DAMAGED', { store: this.shown, name, reason });
    if (got.value === undefined) return damaged('the object is missing');
    try {
      const options = { authTagLength: TAG_BYTES };
      const decipher = createDecipheriv('aes-256-gcm', keyOf(content), NONCE, options);
      decipher.setAuthTag(got.value.subarray(-TAG_BYTES));
      const body = got.value.subarray(0, -TAG_BYTES);
      return success(Buffer.concat([decipher.update(body), decipher.final()]));
    } catch {
      return damaged('the object has been modified');
    }
  }

  remove(name: string): Promise<Result<unknown>> {
    return this.#call(0, (signal) => this.#backend.remove(name, signal));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#current?.abort();
    await this.#backend.close?.();
  }

  /**
   * A call's timeout starts when it leaves the queue. When one call times out, the calls queued
   * behind it fail too.
   */
  #call<T>(bytes: number, run: (signal: AbortSignal) => Promise<T>): Promise<Result<T>> {
    const unavailable = (reason: string) =>
      failure('STORE_UNAVAILABLE', { store: this.shown, reason });
    const { promise, resolve } = Promise.withResolvers<Result<T>>();
    const refuse = (): void => resolve(unavailable('the store does not respond'));
    const execute = async (): Promise<void> => {
      if (!this.#waiting.delete(refuse) || this.#isClosed) return refuse();
      const controller = new AbortController();
      this.#current = controller;
      const done = run(controller.signal).then(success, (thrown) =>
        unavailable(reasonOf(thrown).replace(/^\w*(Error|Exception): /, '')),
      );
      const timeoutMs = CALL_MS + Math.ceil((bytes / 2 ** 20) * MIB_MS);
      if ((await within(this.#timers, timeoutMs, done)) === 'late') {
        for (const each of [refuse, ...this.#waiting]) each();
        this.#waiting.clear();
        controller.abort();
      }
      resolve(await done);
      this.#current = undefined;
    };
    if (this.#current?.signal.aborted) refuse();
    else {
      this.#waiting.add(refuse);
      void this.#serially(execute);
    }
    return promise;
  }
}
