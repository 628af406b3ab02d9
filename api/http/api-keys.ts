/** The API key file. A key is shown once, when it is created; the file stores only its hash. */

import { hash, timingSafeEqual } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import {
  checker,
  closed,
  failure,
  type Ports,
  type Result,
  reasonOf,
  type SkeinError,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { ConfigReloader, makeFolder } from '../../host/index.ts';
import { writeFileDurably } from '../../store/index.ts';

export const API_KEYS_FILE = 'api-keys.json';
const KEYS_MAX = 10_000;
const SECRET_BYTES = 32;
/** The file is checked for changes at most this often, not on every request. */
const RECHECK_MS = 50;

/**
 * The roles of API keys. Each includes those before it: a reader reads, a runner starts and
 * controls runs, an operator controls nodes.
 */
export const ROLES = ['reader', 'runner', 'operator'] as const;
export type Role = (typeof ROLES)[number];

const KeySchema = Type.Object(
  {
    id: Type.String({ pattern: '^[0-9a-f]{8}$' }),
    /** A display name. */
    name: Type.String({ minLength: 1, maxLength: 64 }),
    tenant: Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }),
    role: Type.Unsafe<Role>({ type: 'string', enum: ROLES }),
    /** The SHA-256 of the whole key, in hex. Keys are random enough to need no slow hash. */
    hash: Type.String({ pattern: '^[0-9a-f]{64}$' }),
    createdAtMs: Type.Number(),
    expiresAtMs: Type.Union([Type.Number(), Type.Null()]),
  },
  closed,
);
const check = checker(Type.Object({ keys: Type.Array(KeySchema, { maxItems: KEYS_MAX }) }, closed));

/** A stored API key. */
export type ApiKey = Static<typeof KeySchema>;
/** The identity behind an authenticated request. */
export interface Caller extends Pick<ApiKey, 'id' | 'name' | 'role'> {
  readonly tenant: TenantId;
}

/** A missing file holds no keys. Fails with CONFIG_INVALID. */
function readKeys(file: string): Result<readonly ApiKey[]> {
  try {
    const checked = check(JSON.parse(readFileSync(file, 'utf8')));
    return checked.ok
      ? success(checked.value.keys)
      : failure('CONFIG_INVALID', { file, ...checked.mismatch });
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code === 'ENOENT') return success([]);
    const expected = 'the JSON that `skein keys` writes';
    return failure('CONFIG_INVALID', { file, found: reasonOf(thrown), expected });
  }
}

/** Creates, revokes and verifies the API keys of a data directory. */
export class ApiKeys {
  readonly #file: string;
  readonly #ports: Pick<Ports, 'clock' | 'random'>;
  readonly #reloader: ConfigReloader<readonly ApiKey[]>;
  #lastValid: readonly ApiKey[] | undefined;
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
    this.#file = join(dataDir, API_KEYS_FILE);
    this.#ports = ports;
    // `list` must fail for an invalid file, or `create` would overwrite it. Only `callerOf` falls back.
    this.#reloader = new ConfigReloader({ files: [this.#file], read: () => readKeys(this.#file) });
  }

  /** Returns the keys, at most RECHECK_MS out of date. Fails with CONFIG_INVALID. */
  list(): Result<readonly ApiKey[]> {
    const nowMs = this.#ports.clock.monotonicMs();
    const isRecent = nowMs - this.#checkedMs < RECHECK_MS;
    // Without a valid key the file is always checked, so that the first key works immediately.
    if (isRecent && this.#lastValid?.length) return success(this.#lastValid);
    this.#checkedMs = nowMs;
    const keys = this.#reloader.current();
    if (keys.ok) this.#lastValid = keys.value;
    return keys;
  }

  /**
   * Returns the new key, which cannot be retrieved later. Fails with ARGUMENT_INVALID,
   * FILE_UNWRITABLE, or as `list` does.
   */
  create(options: Pick<ApiKey, 'name' | 'tenant' | 'role' | 'expiresAtMs'>): Result<string> {
    const before = this.#listNow();
    if (!before.ok) return before;
    const { clock, random } = this.#ports;
    const hex = (bytes: number) => Buffer.from(random.bytes(bytes)).toString('hex');
    const id = hex(4);
    const key = `skein_${id}_${hex(SECRET_BYTES)}`;
    const created = { id, ...options, hash: hash('sha256', key), createdAtMs: clock.wallMs() };
    const checked = check({ keys: [...before.value, created] });
    if (!checked.ok) {
      const { pointer = '', found, expected } = checked.mismatch;
      const argument = pointer.split('/').at(-1) || 'keys';
      return failure('ARGUMENT_INVALID', { argument, found, expected });
    }
    const written = this.#write(checked.value.keys);
    return written.ok ? success(key) : written;
  }

  /** Revokes a key by ID or name. Fails with ARGUMENT_INVALID, or as `list` does. */
  revoke(wanted: string): Result<ApiKey> {
    const before = this.#listNow();
    if (!before.ok) return before;
    const revoked = before.value.filter(({ id, name }) => id === wanted || name === wanted);
    const [one, other] = revoked;
    if (!one || other) {
      const found = one ? `${wanted}, which is the name of ${revoked.length} keys` : wanted;
      const expected = 'the ID of a key (`skein keys` lists them)';
      return failure('ARGUMENT_INVALID', { argument: 'key', found, expected });
    }
    const written = this.#write(before.value.filter((key) => key !== one));
    return written.ok ? success(one) : written;
  }

  /** Returns the caller that a key identifies, or undefined if the key is unknown or expired. */
  callerOf(key: string): Caller | undefined {
    const [, id] = /^skein_([0-9a-f]{8})_[0-9a-f]{64}$/.exec(key) ?? [];
    const keys = id === undefined ? success([]) : this.list();
    if (!keys.ok && keys.error.message !== this.#lastReported) this.#onBroken(keys.error);
    this.#lastReported = keys.ok ? '' : keys.error.message;
    const known = keys.ok ? keys.value : (this.#lastValid ?? []);
    const found = known.find((each) => each.id === id);
    if (!found) return undefined;
    const isSame = timingSafeEqual(hash('sha256', key, 'buffer'), Buffer.from(found.hash, 'hex'));
    const isExpired = found.expiresAtMs !== null && found.expiresAtMs <= this.#ports.clock.wallMs();
    if (!isSame || isExpired) return undefined;
    return { id: found.id, name: found.name, role: found.role, tenant: found.tenant as TenantId };
  }

  /** Bypasses the cache, because another process may have just changed the file. */
  #listNow(): Result<readonly ApiKey[]> {
    this.#checkedMs = Number.NEGATIVE_INFINITY;
    return this.list();
  }

  #write(keys: readonly ApiKey[]): Result<void> {
    this.#checkedMs = Number.NEGATIVE_INFINITY;
    try {
      makeFolder(join(this.#file, '..'));
      writeFileDurably(this.#file, `${JSON.stringify({ keys }, null, 2)}\n`);
      return success(undefined);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file: this.#file, reason: reasonOf(thrown) });
    }
  }
}
