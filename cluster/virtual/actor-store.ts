/**
 * Stores the record of one activation. Each write is a compare-and-set on the previous revision and
 * carries the fencing token. A new owner rewrites the record with its own token before trusting
 * what it read, so any write still in flight from an earlier owner fails on the revision.
 */
import {
  failure,
  type Json,
  type Result,
  type SharedState,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { Fence, type FencingToken } from '../ownership/fence.ts';
import { type ActorRecord, readActorRecord } from './actor-record.ts';

export interface ActorStoreOptions {
  readonly state: SharedState;
  readonly stateKey: string;
  /** The actor's address, for error messages. */
  readonly actor: string;
  readonly holder: string;
  readonly token: FencingToken;
  /** The version of the states that this activation writes. */
  readonly stateVersion?: number | undefined;
}

export type Written = Result<void> & { readonly isCertain?: boolean };

const TRIES = 5;

export class ActorStore {
  readonly #options: ActorStoreOptions;
  #record: ActorRecord;
  #revision: number;

  /**
   * Loads the record and fences it with the token. Fails with TOKEN_STALE, VIRTUAL_STATE_INVALID or
   * STATE_UNAVAILABLE.
   */
  static async open(options: ActorStoreOptions): Promise<Result<ActorStore>> {
    const { state, stateKey, actor, holder, token } = options;
    let last: Result<never> = failure('TOKEN_STALE', staleness(options, token.revision));
    for (let tries = 0; tries < TRIES; tries++) {
      const found = await state.get(stateKey);
      if (!found.ok) return found;
      const read = found.value ? readActorRecord(actor, found.value.value) : success(undefined);
      if (!read.ok) return read;
      const before = read.value;
      const admitted = new Fence(actor, before?.token).admit(token);
      if (!admitted.ok) return admitted;
      const record: ActorRecord = {
        version: 0,
        reminders: [],
        ...before,
        holder,
        token,
      };
      const written = await (found.value
        ? state.update(stateKey, record as unknown as Json, found.value.revision)
        : state.create(stateKey, record as unknown as Json));
      if (written.ok) return success(new ActorStore(options, record, written.value.revision));
      if (written.error.code !== 'JOURNAL_CONFLICT') return written;
      last = written;
    }
    return last;
  }

  private constructor(options: ActorStoreOptions, record: ActorRecord, revision: number) {
    this.#options = options;
    this.#record = record;
    this.#revision = revision;
  }

  /** The record as last written. */
  get record(): ActorRecord {
    return this.#record;
  }

  /**
   * Writes the record. Fails with TOKEN_STALE (another node owns the key) or STATE_UNAVAILABLE.
   * After a failure the stored record is unknown, unless `isCertain` says that it is unchanged.
   */
  async write(content: Pick<ActorRecord, 'state' | 'reminders'>): Promise<Written> {
    const { state, stateKey, holder, token, stateVersion } = this.#options;
    const version = this.#record.version + 1;
    const record: ActorRecord = { holder, token, version, stateVersion, ...content };
    const written = await state.update(stateKey, record as unknown as Json, this.#revision);
    if (!written.ok) return this.#failed(written.error);
    this.#record = record;
    this.#revision = written.value.revision;
    return success(undefined);
  }

  /** Deletes the record, after which the activation must end. Fails as `write` does. */
  async erase(): Promise<Written> {
    const { state, stateKey } = this.#options;
    const deleted = await state.delete(stateKey, this.#revision);
    return deleted.ok ? success(undefined) : this.#failed(deleted.error);
  }

  #failed(error: SkeinError): Result<never> & { readonly isCertain: boolean } {
    if (error.code === 'JOURNAL_CONFLICT') {
      const { current } = error.details as { readonly current: number };
      return { ...failure('TOKEN_STALE', staleness(this.#options, current)), isCertain: false };
    }
    const { mayHaveHappened } = error.details as { readonly mayHaveHappened?: boolean };
    return { ok: false, error, isCertain: mayHaveHappened === false };
  }
}

const staleness = ({ actor, token }: ActorStoreOptions, highest: number) => ({
  resource: actor,
  token: token.revision,
  highest,
});
