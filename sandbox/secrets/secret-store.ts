/**
 * A node's named secrets: its own, from the environment and from a file that only its owner can
 * read, and those of its cluster. Skills refer to them by name and the node inserts the values. The
 * file is reloaded when it changes, so secrets rotate without a restart. Each thread has its own
 * store, so no message carries a value.
 *
 *     github: { value: ghp_0123456789, hosts: [api.github.com], skills: [releases] }      a file, YAML or JSON, mode 0600
 *     SKEIN_SECRET_GITHUB=ghp_0123456789 SKEIN_SECRET_GITHUB_HOSTS=api.github.com
 */

import fs from 'node:fs';
import {
  checker,
  decodeText,
  failure,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { readDocument } from '../../contracts/schemas.ts';
import { SECRET_NAME, SECRET_VALUE, type Secret, SecretsSchema, VALUE_FORMAT } from './secret.ts';
import type { SharedSecrets } from './shared-secrets.ts';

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
  /** The cluster's secrets. One of the node's own replaces the cluster's of the same name. */
  readonly shared?: Pick<SharedSecrets, 'version' | 'read'> | undefined;
}

type SecretMap = ReadonlyMap<string, Secret>;

const PREFIX = 'SKEIN_SECRET_';
const HOSTS = '_HOSTS';
const OTHERS = 0o077;
const BYTES_MAX = 8 * 1024 * 1024;
const ROTATED_MAX = 200;
const check = checker(SecretsSchema);
const isName = new RegExp(SECRET_NAME);
const isValue = new RegExp(SECRET_VALUE);

/** The operator's secrets, from a file, the environment and the cluster. */
export class SecretStore implements Secrets {
  readonly #sources: SecretSources;
  #own: { readonly version: string; readonly read: Result<SecretMap> } | undefined;
  #all:
    | { readonly own: Result<SecretMap>; readonly version: number; readonly secrets: SecretMap }
    | undefined;
  /** Includes rotated values, because a service may echo an old secret later. */
  readonly #values = new Set<string>();

  constructor(sources: SecretSources) {
    this.#sources = sources;
  }

  /** Fails with SECRETS_UNUSABLE. */
  load(): Result<void> {
    this.#current();
    const own = this.own();
    return own.ok ? success(undefined) : own;
  }

  find(name: string): Result<Secret> {
    const secret = this.#current().get(name);
    if (secret) return success(secret);
    const own = this.own();
    const problem = !own.ok && `the secrets are currently unusable: ${own.error.message}`;
    return unavailable(name, problem || 'no secret with that name is configured');
  }

  values(): readonly string[] {
    this.#current();
    return [...this.#values];
  }

  /** Returns where each secret may be used, by name and without its value. */
  restrictions(): ReadonlyMap<string, Omit<Secret, 'value'>> {
    return new Map([...this.#current()].map(([name, { value: _, ...rest }]) => [name, rest]));
  }

  /** Returns the secrets of the file and the environment. Fails with SECRETS_UNUSABLE. */
  own(): Result<SecretMap> {
    const { file, env = {}, onChange } = this.#sources;
    const version = versionOf(file);
    if (this.#own?.version === version) return this.#own.read;
    const given = fromEnvironment(env);
    const written = given.ok && file !== undefined ? fromFile(file) : given;
    const read =
      given.ok && written.ok ? success(new Map([...given.value, ...written.value])) : written;
    const isChange = this.#own !== undefined;
    this.#own = { version, read };
    if (isChange) onChange?.(read.ok ? success([...read.value.keys()]) : read);
    return read;
  }

  /** While the node's own secrets are unusable, it has only the cluster's. */
  #current(): SecretMap {
    const [own, { shared }] = [this.own(), this.#sources];
    const version = shared?.version ?? 0;
    if (this.#all?.own !== own || this.#all.version !== version) {
      const all = [...(shared?.read() ?? []), ...(own.ok ? own.value : [])];
      this.#all = { own, version, secrets: new Map(all) };
      this.#remember(all.map(([, { value }]) => value));
    }
    return this.#all.secrets;
  }

  /** Forgets the oldest rotated values, and never one that is in use. */
  #remember(current: readonly string[]): void {
    for (const value of current) {
      this.#values.delete(value);
      this.#values.add(value);
    }
    for (const value of this.#values) {
      if (this.#values.size <= current.length + ROTATED_MAX) break;
      this.#values.delete(value);
    }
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
function fromFile(file: string): Result<SecretMap> {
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

function fromEnvironment(env: Readonly<Record<string, string | undefined>>): Result<SecretMap> {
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
