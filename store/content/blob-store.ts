import type { Result } from '../../contracts/index.ts';

/** Identifies one encrypted object in a blob store. */
export interface Content {
  /** A name and secret are used for one content only. */
  readonly name: string;
  /** The key material that decrypts the object. */
  readonly secret: Uint8Array;
}

/**
 * External storage for large values, implemented by the `blob-store` feature. No method rejects;
 * each can fail with STORE_UNAVAILABLE.
 */
export interface BlobStore {
  /** The address of the store, without its password. */
  readonly shown: string;
  /** How full a store with a size limit was after this node's last change to it. */
  readonly usage?: { readonly bytes: number; readonly maxBytes: number } | undefined;
  /** Succeeds only after the object has been read back. Can also fail with CONTENT_DAMAGED. */
  put(content: Content, bytes: Uint8Array): Promise<Result<void>>;
  /** Fails with CONTENT_DAMAGED when the object is missing or has been modified. */
  get(content: Content, maxBytes: number): Promise<Result<Buffer>>;
  remove(name: string): Promise<Result<unknown>>;
  close(): Promise<void>;
}
