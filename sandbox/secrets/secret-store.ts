/**
 * A node's named secrets, read from the environment and from a file that only its owner can read.
 * Skills refer to them by name and the node inserts the values. The file is reloaded when it
 * changes, so secrets rotate without a restart. Each thread has its own store, so no message
 * carries a value.
 *
 *     github: { value: ghp_0123456789, hosts: [api.github.com], skills: [releases] }      a file, YAML or JSON, mode 0600
 *     SKEIN_SECRET_GITHUB=ghp_0123456789 SKEIN_SECRET_GITHUB_HOSTS=api.github.com
 */

import fs from 'node:fs';
import Type, { type Static } from 'typebox';
import {
  checker,
  closed,
  decodeText,
  failure,
  LIMITS,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { readDocument } from '../../contracts/schemas.ts';

const NAME = '^[a-z][a-z0-9_-]{0,63}$';
/**
 * A value must be valid in a header, and long enough that redaction does not match unrelated text.
 */
const VALUE = '^[\\u0021-\\u007e]([\\u0020-\\u007e]{6,4094})[\\u0021-\\u007e]$';

const SecretSchema = Type.Object(
  {
    value: Type.String({ pattern: VALUE }),
    hosts: Type.Optional(
      Type.Array(Type.String({ minLength: 1, maxLength: 300 }), {
        maxItems: 50,
        description:
          'The exact `host` or `host:port` names that the secret may be sent to. Default: none.',
      }),
    ),
    skills: Type.Optional(
      Type.Array(Type.String({ minLength: 1, maxLength: 100 }), {
        maxItems: 100,
        description:
          'The skills that may use the secret; write `./name` for a skill run from a folder. Default: any skill that is granted it.',
      }),
    ),
    plain: Type.Optional(
      Type.Boolean({
        description: 'Allows the secret to be sent over plain http. Default: https only.',
      }),
    ),
  },
  closed,
);
export const SecretsSchema = Type.Record(Type.String({ pattern: NAME }), SecretSchema, {
  ...closed,
  maxProperties: LIMITS.secrets,
});

export interface Secret extends Omit<Static<typeof SecretSchema>, 'hosts'> {
  readonly hosts: readonly string[];
}

/** Looks up secrets by name. */
export interface Secrets {
  /** Fails with SECRET_UNAVAILABLE. */
  readonly find: (name: string) => Result<Secret>;
  /** Returns all secret values, for redaction. */
  readonly values: () => readonly string[];
}

/**
 * Restricts the secrets to those that a skill may use. `skill` is its principal name in the policy.
 */
export const secretsFor = (skill: string, secrets: Secrets): Secrets => ({
  find: (name) => {
    const found = secrets.find(name);
    if (!found.ok || found.value.skills?.includes(skill) !== false) return found;
    return unavailable(name, `the operator has restricted it to skills other than ${skill}`);
  },
  values: () => secrets.values(),
});

export interface SecretSources {
  readonly file?: string;
  /**
   * Called when the file changes, with the secret names (never values) or the reason why the file
   * is unusable.
   */
  readonly onChange?: (names: Result<readonly string[]>) => void;
  readonly env?: Readonly<Record<string, string | undefined>>;
}

const VALUE_FORMAT = '8 to 4,096 printable ASCII characters';
const PREFIX = 'SKEIN_SECRET_';
const HOSTS = '_HOSTS';
const OTHERS = 0o077;
const BYTES_MAX = 1024 * 1024;
const check = checker(SecretsSchema);
const isName = new RegExp(NAME);
const isValue = new RegExp(VALUE);

/** The operator's secrets, from a file and the environment. */
export class SecretStore implements Secrets {
  readonly #sources: SecretSources;
  #read: Result<ReadonlyMap<string, Secret>> | undefined;
  #version = '';
  /** Includes rotated values, because a service may echo an old secret later. */
  readonly #values = new Set<string>();

  constructor(sources: SecretSources) {
    this.#sources = sources;
  }

  /** Fails with SECRETS_UNUSABLE. */
  load(): Result<void> {
    const read = this.#current();
    return read.ok ? success(undefined) : read;
  }

  find(name: string): Result<Secret> {
    const read = this.#current();
    if (!read.ok)
      return unavailable(name, `the secrets are currently unusable: ${read.error.message}`);
    const secret = read.value.get(name);
    return secret ? success(secret) : unavailable(name, 'no secret with that name is configured');
  }

  values(): readonly string[] {
    this.#current();
    return [...this.#values];
  }

  /** Returns where each secret may be used, by name and without its value. */
  restrictions(): ReadonlyMap<string, Omit<Secret, 'value'>> {
    const read = this.#current();
    const secrets = read.ok ? [...read.value] : [];
    return new Map(secrets.map(([name, { value: _, ...rest }]) => [name, rest]));
  }

  #current(): Result<ReadonlyMap<string, Secret>> {
    const { file, env = {} } = this.#sources;
    const version = versionOf(file);
    if (this.#read && version === this.#version) return this.#read;
    this.#version = version;
    const given = fromEnvironment(env);
    const written = given.ok && file !== undefined ? fromFile(file) : success(new Map());
    const read =
      given.ok && written.ok ? success(new Map([...given.value, ...written.value])) : given;
    const isChange = this.#read !== undefined;
    this.#read = written.ok ? read : written;
    if (isChange)
      this.#sources.onChange?.(this.#read.ok ? success([...this.#read.value.keys()]) : this.#read);
    if (this.#read.ok) {
      for (const { value } of this.#read.value.values()) this.#values.add(value);
      for (const value of this.#values) {
        if (this.#values.size <= LIMITS.secrets * 2) break;
        this.#values.delete(value);
      }
    }
    return this.#read;
  }
}

const unavailable = (name: string, reason: string) =>
  failure('SECRET_UNAVAILABLE', { name: name.slice(0, 64), reason });
const unusable = (source: string, reason: string) =>
  failure('SECRETS_UNUSABLE', { source, reason });

/** Returns a stamp that changes whenever the file does, or `none` if there is no file. */
function versionOf(file: string | undefined): string {
  const found =
    file === undefined ? undefined : fs.statSync(file, { bigint: true, throwIfNoEntry: false });
  return found ? [found.dev, found.ino, found.ctimeNs, found.mtimeNs, found.size].join() : 'none';
}

/**
 * Checks and reads the same open descriptor, so the file cannot be swapped in between. Errors never
 * quote its content.
 */
function fromFile(file: string): Result<ReadonlyMap<string, Secret>> {
  let opened: number | undefined;
  try {
    opened = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    const { mode, uid, size, isFile } = statOf(opened);
    if (!isFile) return unusable(file, 'it is not a regular file');
    if ((mode & OTHERS) !== 0) {
      return unusable(
        file,
        `other users can read or write it: its mode is ${(mode & 0o777).toString(8)}`,
      );
    }
    const own = process.getuid?.();
    if (own !== undefined && uid !== own && uid !== 0) {
      return unusable(file, 'it belongs to another user');
    }
    if (size > BYTES_MAX) return unusable(file, `it is larger than ${BYTES_MAX} bytes`);
    const decoded = decodeText(fs.readFileSync(opened), file);
    if (!decoded.ok) return unusable(file, 'it is not UTF-8 text');
    const document = readDocument(decoded.text, check);
    if (!document.ok) {
      const { line, pointer } = document.error;
      const isValue = pointer?.endsWith('/value');
      // What is expected in place of a number quotes that number, which may be a secret.
      const expected = isValue ? VALUE_FORMAT : document.error.expected.replace(/: ".*/s, '');
      return unusable(file, `line ${line ?? 1}, ${pointer}: expected ${expected}`);
    }
    return success(
      new Map(
        Object.entries(document.value).map(([name, secret]) => [
          name,
          { ...secret, hosts: secret.hosts ?? [] },
        ]),
      ),
    );
  } catch (thrown) {
    return unusable(file, (thrown as NodeJS.ErrnoException).code ?? reasonOf(thrown));
  } finally {
    if (opened !== undefined) fs.closeSync(opened);
  }
}

const statOf = (opened: number) => {
  const stats = fs.fstatSync(opened);
  return { mode: stats.mode, uid: stats.uid, size: stats.size, isFile: stats.isFile() };
};

function fromEnvironment(
  env: Readonly<Record<string, string | undefined>>,
): Result<ReadonlyMap<string, Secret>> {
  const secrets = new Map<string, Secret>();
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith(PREFIX) || variable.endsWith(HOSTS) || value === undefined) continue;
    const name = variable.slice(PREFIX.length).toLowerCase();
    if (!isName.test(name))
      return unusable(variable, 'the variable does not end in a valid secret name');
    if (!isValue.test(value)) {
      return unusable(variable, `a secret must be ${VALUE_FORMAT}`);
    }
    const hosts = (env[`${variable}${HOSTS}`] ?? '').split(',').map((host) => host.trim());
    secrets.set(name, { value, hosts: hosts.filter((host) => host !== '') });
  }
  return success(secrets);
}
