/**
 * Fencing tokens (the sequencers of Burrows, "The Chubby lock service", 2006). A resource remembers
 * the highest token that it has seen and rejects lower ones. A lease alone cannot stop a write that
 * was in flight when the lease was lost. A fence can, once the new owner has presented its token,
 * so a new owner must present it before reading.
 */
import { failure, type Result, success } from '../../contracts/index.ts';

/**
 * Identifies one acquisition of a lease. `revision` is that of the acquiring write, and orders
 * tokens. `nonce` distinguishes tokens when a store that lost acknowledged writes issues a revision
 * twice.
 */
export interface FencingToken {
  readonly revision: number;
  readonly nonce: string;
}

/**
 * Rejects stale tokens for one resource. It must be stored as durably as the data that it guards.
 * After the shared state loses writes, new tokens can be lower than earlier ones. They are
 * rejected, which is safe, and the owner gets a higher token each time it reacquires the lease.
 */
export class Fence {
  readonly #resource: string;
  #highest: FencingToken | undefined;

  constructor(resource: string, highest?: FencingToken) {
    this.#resource = resource;
    this.#highest = highest;
  }

  /**
   * The highest admitted token. Store it with the data and pass it to the constructor on recovery.
   */
  get highest(): FencingToken | undefined {
    return this.#highest;
  }

  /**
   * Admits a token. Fails with TOKEN_STALE if a higher token, or a different one with the same
   * revision, was admitted before.
   */
  admit(token: FencingToken): Result<FencingToken> {
    const highest = this.#highest;
    const isCurrent =
      highest === undefined ||
      token.revision > highest.revision ||
      (token.revision === highest.revision && token.nonce === highest.nonce);
    if (isCurrent) {
      this.#highest = token;
      return success(token);
    }
    return failure('TOKEN_STALE', {
      resource: this.#resource,
      token: token.revision,
      highest: highest.revision,
    });
  }
}
