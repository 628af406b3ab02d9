/**
 * The API keys of a data directory: those of its own file and those of its cluster. A key is shown
 * once, when it is created.
 */

import { hash, timingSafeEqual } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  failure,
  type Json,
  type Ports,
  type Result,
  reasonOf,
  type SkeinError,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { ConfigReloader, makeFolder } from '../../host/index.ts';
import {
  API_KEYS_FILE,
  type ApiKey,
  CachedConfig,
  checkKeys,
  type FollowedItems,
  KEYS_RECHECK_MS,
  REVOKED_KEYS_FILE,
  readKeys,
  readRevokedKeys,
} from '../../runtime/index.ts';
import { tryLock, writeFileDurably } from '../../store/index.ts';

export { API_KEYS_FILE, type ApiKey, hasRole, ROLES, type Role } from '../../runtime/index.ts';

const LOCK_FILE = 'api-keys.lock';
const LOCK_WAIT_MS = 10_000;
const SECRET_BYTES = 32;

/** Returns the name of a key's item in the cluster's configuration. `key` is the key or its ID. */
export const keyItemName = (key: string): string => `keys/${key.split('_')[1] ?? key}`;

export function randomKey(random: Ports['random']): { readonly id: string; readonly key: string } {
  const hex = (bytes: number): string => Buffer.from(random.bytes(bytes)).toString('hex');
  const id = hex(4);
  return { id, key: `skein_${id}_${hex(SECRET_BYTES)}` };
}

/** The identity behind an authenticated request. */
export interface Caller extends Pick<ApiKey, 'id' | 'name' | 'role' | 'serves'> {
  readonly tenant: TenantId;
  /** Set if the caller has an actor token. The other fields then describe the key that created it. */
  readonly scope?: TokenScope;
  /** The caller is a customer with a key of its tenant, or an admin who acts for one. */
  readonly isHosted?: true;
}

/** What a token allows. That of a run has the kind `RUN_KIND`, and the run's ID as its key. */
export interface TokenScope {
  readonly kind: string;
  readonly key: string;
  /** Undefined allows every method. */
  readonly methods?: readonly string[] | undefined;
  /** Whether it may subscribe. */
  readonly events: boolean;
  /** Who holds it, as its creator has stated. */
  readonly identity?: Json | undefined;
  readonly expiresAtMs: number;
}

/** Creates, revokes and verifies the API keys of a data directory. */
export class ApiKeys {
  readonly #dataDir: string;
  readonly #file: string;
  readonly #ports: Pick<Ports, 'clock' | 'random'>;
  readonly #reloader: ConfigReloader<readonly ApiKey[]>;
  readonly #revoked: ConfigReloader<readonly string[]>;
  readonly #cluster: CachedConfig;
  /** The last valid content of the key file. */
  #own: readonly ApiKey[] = [];
  #problem: SkeinError | undefined;
  /** The keys in effect, by ID, and the values from which they were computed. */
  #keys: ReadonlyMap<string, ApiKey> = new Map();
  #sources: readonly unknown[] = [];
  /** The keys that have matched their hash since the keys in effect last changed. */
  readonly #verified = new Map<string, ApiKey>();
  #checkedMs = Number.NEGATIVE_INFINITY;
  readonly #onBroken: (error: SkeinError) => void;
  #lastReported = '';

  /** `onBroken` is called when the file becomes unreadable. The last valid keys stay in effect. */
  constructor(
    dataDir: string,
    ports: Pick<Ports, 'clock' | 'random'>,
    onBroken: (error: SkeinError) => void = () => undefined,
  ) {
    this.#onBroken = onBroken;
    this.#dataDir = dataDir;
    this.#cluster = new CachedConfig(dataDir);
    this.#revoked = new ConfigReloader({
      files: [join(dataDir, REVOKED_KEYS_FILE)],
      read: () => readRevokedKeys(dataDir),
      keepsLastValid: true,
    });
    this.#file = join(dataDir, API_KEYS_FILE);
    this.#ports = ports;
    // `list` must fail for an invalid file, or `create` would overwrite it. Only `callerOf` falls back.
    this.#reloader = new ConfigReloader({ files: [this.#file], read: () => readKeys(this.#file) });
  }

  /** Returns the keys, at most KEYS_RECHECK_MS out of date. Fails with CONFIG_INVALID. */
  list(): Result<readonly ApiKey[]> {
    this.#refresh();
    return this.#problem ? { ok: false, error: this.#problem } : success([...this.#keys.values()]);
  }

  /**
   * Returns the new key, which cannot be retrieved later. Fails with ARGUMENT_INVALID,
   * FILE_UNWRITABLE, or as `list` does.
   */
  create(
    options: Pick<ApiKey, 'name' | 'tenant' | 'role' | 'serves' | 'expiresAtMs'>,
  ): Result<string> {
    return this.#exclusively(() => this.#create(options));
  }

  /** Revokes a key by ID or name. Fails with ARGUMENT_INVALID, or as `list` does. */
  revoke(wanted: string): Result<ApiKey> {
    return this.#exclusively(() => this.#revoke(wanted));
  }

  /** Another process that changed the file at the same time would undo the change. */
  #exclusively<T>(change: () => Result<T>): Result<T> {
    try {
      makeFolder(this.#dataDir);
      using lock = tryLock(join(this.#dataDir, LOCK_FILE), LOCK_WAIT_MS);
      const reason = 'another process is changing it';
      return lock ? change() : failure('FILE_UNWRITABLE', { file: this.#file, reason });
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file: this.#file, reason: reasonOf(thrown) });
    }
  }

  #create(options: Parameters<ApiKeys['create']>[0]): Result<string> {
    const before = this.#listNow();
    if (!before.ok) return before;
    const { clock, random } = this.#ports;
    const { id, key } = randomKey(random);
    const created = { id, ...options, hash: hash('sha256', key), createdAtMs: clock.wallMs() };
    const checked = checkKeys({ keys: [...this.#own, created] });
    if (!checked.ok) {
      const { pointer = '', found, expected } = checked.mismatch;
      const argument = pointer.split('/').findLast((part) => /\D/.test(part)) ?? 'keys';
      return failure('ARGUMENT_INVALID', { argument, found, expected });
    }
    const written = this.#write(checked.value.keys);
    return written.ok ? success(key) : written;
  }

  #revoke(wanted: string): Result<ApiKey> {
    const before = this.#listNow();
    if (!before.ok) return before;
    const revoked = before.value.filter(({ id, name }) => id === wanted || name === wanted);
    const [one, other] = revoked;
    if (!one || other) {
      const found = one ? `${wanted}, which is the name of ${revoked.length} keys` : wanted;
      const expected = 'the ID of a key (`skein keys` lists them)';
      return failure('ARGUMENT_INVALID', { argument: 'key', found, expected });
    }
    const rest = this.#own.filter(({ id }) => id !== one.id);
    const isOwn = rest.length < this.#own.length;
    // The directory may join a cluster later, in which another node's file still has the key.
    const recorded = this.#recordRevoked(one.id);
    const written = recorded.ok && isOwn ? this.#write(rest) : recorded;
    return written.ok ? success(one) : written;
  }

  /** Returns the caller that a key identifies, or undefined if the key is unknown or expired. */
  callerOf(key: string): Caller | undefined {
    const id = this.#verified.get(key)?.id ?? /^skein_([0-9a-f]{8})_[0-9a-f]{64}$/.exec(key)?.[1];
    if (id === undefined) return undefined;
    this.#refresh(id);
    const problem = this.#problem;
    if (problem && problem.message !== this.#lastReported) this.#onBroken(problem);
    this.#lastReported = problem?.message ?? '';
    const found = this.#keys.get(id);
    if (!found || !this.#isKeyOf(key, found)) return undefined;
    if (found.expiresAtMs !== null && found.expiresAtMs <= this.#ports.clock.wallMs())
      return undefined;
    const { name, role, tenant, serves } = found;
    return { id, name, role, tenant: tenant as TenantId, ...(serves && { serves }) };
  }

  #isKeyOf(key: string, found: ApiKey): boolean {
    if (this.#verified.get(key) === found) return true;
    const isSame = timingSafeEqual(hash('sha256', key, 'buffer'), Buffer.from(found.hash, 'hex'));
    if (isSame) this.#verified.set(key, found);
    return isSame;
  }

  #refresh(wantedId?: string): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const isRecent = nowMs - this.#checkedMs < KEYS_RECHECK_MS;
    // The files are always checked for an unknown key, so that a new one works immediately.
    if (isRecent && (wantedId === undefined ? this.#keys.size > 0 : this.#keys.has(wantedId)))
      return;
    this.#checkedMs = nowMs;
    const [own, revoked] = [this.#reloader.current(), this.#revoked.current()];
    if (own.ok) this.#own = own.value;
    this.#problem = own.ok ? (revoked.ok ? undefined : revoked.error) : own.error;
    const sources = [this.#own, this.#cluster.current(), revoked.ok ? revoked.value : []] as const;
    if (sources.some((source, at) => source !== this.#sources[at])) {
      this.#keys = keysInEffect(...sources);
      this.#verified.clear();
    }
    this.#sources = sources;
  }

  #recordRevoked(id: string): Result<void> {
    const file = join(this.#dataDir, REVOKED_KEYS_FILE);
    this.#checkedMs = Number.NEGATIVE_INFINITY;
    try {
      appendFileSync(file, `${id}\n`, { flush: true });
      return success(undefined);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
    }
  }

  /** Bypasses the cache, because another process may have just changed the file. */
  #listNow(): Result<readonly ApiKey[]> {
    this.#checkedMs = Number.NEGATIVE_INFINITY;
    return this.list();
  }

  #write(keys: readonly ApiKey[]): Result<void> {
    this.#checkedMs = Number.NEGATIVE_INFINITY;
    try {
      writeFileDurably(this.#file, `${JSON.stringify({ keys }, null, 2)}\n`);
      return success(undefined);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file: this.#file, reason: reasonOf(thrown) });
    }
  }
}

/** The cluster's version of a key replaces the one in the file, and a revocation overrides both. */
function keysInEffect(
  own: readonly ApiKey[],
  cluster: FollowedItems,
  revoked: readonly string[],
): ReadonlyMap<string, ApiKey> {
  const keys = new Map(own.map((key) => [key.id, key]));
  for (const [name, text] of cluster) {
    const [section, id = ''] = name.split('/');
    if (section !== 'keys') continue;
    if (text === null) keys.delete(id);
    else keys.set(id, JSON.parse(text));
  }
  for (const id of revoked) keys.delete(id);
  return keys;
}
