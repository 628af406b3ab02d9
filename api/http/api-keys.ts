/** Keys of programs that come in by HTTP. One is shown when it is made; the data directory keeps no more than its hash. */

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
import { fileStamp, makeFolder } from '../../host/index.ts';
import { writeFileDurably } from '../../store/index.ts';

export const API_KEYS_FILE = 'api-keys.json';
const KEYS_MAX = 10_000;
const SECRET_BYTES = 32;
/** Whoever has a key asks many times: the file is not looked at for each. */
const LOOK_AGAIN_MS = 50;

/** What a key may do, each what those before it may: look, begin and steer runs, steer nodes. */
export const ROLES = ['reader', 'runner', 'operator'] as const;
export type Role = (typeof ROLES)[number];

const KeySchema = Type.Object(
  {
    id: Type.String({ pattern: '^[0-9a-f]{8}$' }),
    /** For people. */
    name: Type.String({ minLength: 1, maxLength: 64 }),
    tenant: Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }),
    role: Type.Unsafe<Role>({ type: 'string', enum: ROLES }),
    /** SHA-256 of the whole key, hex: it is too random to be guessed from that. */
    hash: Type.String({ pattern: '^[0-9a-f]{64}$' }),
    createdAtMs: Type.Number(),
    expiresAtMs: Type.Union([Type.Number(), Type.Null()]),
  },
  closed,
);
const check = checker(Type.Object({ keys: Type.Array(KeySchema, { maxItems: KEYS_MAX }) }, closed));

/** A key as it is on record. */
export type ApiKey = Static<typeof KeySchema>;
/** Whoever came in with one. */
export interface Caller extends Pick<ApiKey, 'id' | 'name' | 'role'> {
  readonly tenant: TenantId;
}

export class ApiKeys {
  readonly #file: string;
  readonly #ports: Pick<Ports, 'clock' | 'random'>;
  #read: { readonly stamp: string; readonly keys: readonly ApiKey[] } | undefined;
  #lookedMs = Number.NEGATIVE_INFINITY;
  readonly #onBroken: (error: SkeinError) => void;
  #toldOf = '';

  /** `onBroken`: the file cannot be read, and the keys from before open what they did. */
  constructor(
    dataDir: string,
    ports: Pick<Ports, 'clock' | 'random'>,
    onBroken: (error: SkeinError) => void = () => undefined,
  ) {
    this.#onBroken = onBroken;
    this.#file = join(dataDir, API_KEYS_FILE);
    this.#ports = ports;
  }

  /** As the file has them, or had them LOOK_AGAIN_MS ago. Failure: CONFIG_INVALID. */
  list(): Result<readonly ApiKey[]> {
    const file = this.#file;
    const nowMs = this.#ports.clock.monotonicMs();
    if (this.#read && nowMs - this.#lookedMs < LOOK_AGAIN_MS) return success(this.#read.keys);
    this.#lookedMs = nowMs;
    try {
      const stamp = fileStamp(file);
      if (stamp === undefined) return success([]);
      if (this.#read?.stamp === stamp) return success(this.#read.keys);
      const checked = check(JSON.parse(readFileSync(file, 'utf8')));
      if (!checked.ok) return failure('CONFIG_INVALID', { file, ...checked.mismatch });
      this.#read = { stamp, keys: checked.value.keys };
      return success(checked.value.keys);
    } catch (thrown) {
      const expected = 'the JSON that `skein keys` writes';
      return failure('CONFIG_INVALID', { file, found: reasonOf(thrown), expected });
    }
  }

  /** @returns the key itself, which nobody can read again. Failures: ARGUMENT_INVALID, FILE_UNWRITABLE, and those of `list`. */
  create(wish: Pick<ApiKey, 'name' | 'tenant' | 'role' | 'expiresAtMs'>): Result<string> {
    const before = this.#listNow();
    if (!before.ok) return before;
    const { clock, random } = this.#ports;
    const hex = (bytes: number) => Buffer.from(random.bytes(bytes)).toString('hex');
    const id = hex(4);
    const key = `skein_${id}_${hex(SECRET_BYTES)}`;
    const made = { id, ...wish, hash: hash('sha256', key), createdAtMs: clock.wallMs() };
    const checked = check({ keys: [...before.value, made] });
    if (!checked.ok) {
      const { pointer = '', found, expected } = checked.mismatch;
      const argument = pointer.split('/').at(-1) || 'keys';
      return failure('ARGUMENT_INVALID', { argument, found, expected });
    }
    const written = this.#write(checked.value.keys);
    return written.ok ? success(key) : written;
  }

  /** It opens nothing from now on. Failures: ARGUMENT_INVALID, and those of `list`. */
  revoke(wanted: string): Result<ApiKey> {
    const before = this.#listNow();
    if (!before.ok) return before;
    const revoked = before.value.filter(({ id, name }) => id === wanted || name === wanted);
    const [one, other] = revoked;
    if (!one || other) {
      const found = one ? `${wanted}, which ${revoked.length} keys are called` : wanted;
      const expected = 'the ID of one: `skein keys` lists them';
      return failure('ARGUMENT_INVALID', { argument: 'key', found, expected });
    }
    const written = this.#write(before.value.filter((key) => key !== one));
    return written.ok ? success(one) : written;
  }

  /** Who comes with a key; undefined: it opens nothing. */
  callerOf(key: string): Caller | undefined {
    const [, id] = /^skein_([0-9a-f]{8})_[0-9a-f]{64}$/.exec(key) ?? [];
    const keys = id === undefined ? success([]) : this.list();
    if (!keys.ok && keys.error.message !== this.#toldOf) this.#onBroken(keys.error);
    this.#toldOf = keys.ok ? '' : keys.error.message;
    const known = keys.ok ? keys.value : (this.#read?.keys ?? []);
    const found = known.find((each) => each.id === id);
    if (!found) return undefined;
    const isSame = timingSafeEqual(hash('sha256', key, 'buffer'), Buffer.from(found.hash, 'hex'));
    const isOver = found.expiresAtMs !== null && found.expiresAtMs <= this.#ports.clock.wallMs();
    if (!isSame || isOver) return undefined;
    return { id: found.id, name: found.name, role: found.role, tenant: found.tenant as TenantId };
  }

  /** Somebody else may have changed them in this moment. */
  #listNow(): Result<readonly ApiKey[]> {
    this.#lookedMs = Number.NEGATIVE_INFINITY;
    return this.list();
  }

  #write(keys: readonly ApiKey[]): Result<void> {
    this.#lookedMs = Number.NEGATIVE_INFINITY;
    try {
      makeFolder(join(this.#file, '..'));
      writeFileDurably(this.#file, `${JSON.stringify({ keys }, null, 2)}\n`);
      return success(undefined);
    } catch (thrown) {
      return failure('FILE_UNWRITABLE', { file: this.#file, reason: reasonOf(thrown) });
    }
  }
}
