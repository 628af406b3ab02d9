/**
 * Encrypts the value of a skill's secret for the cluster's configuration. Guests can read that
 * configuration, so a secret for members is encrypted with a key that guests do not have.
 */
import { createHmac } from 'node:crypto';
import { dirname } from 'node:path';
import Type, { type Static } from 'typebox';
import { readClusterJson, readCredentials } from '../../cluster/index.ts';
import {
  canonicalJson,
  checker,
  closed,
  failure,
  type Random,
  type Result,
  success,
} from '../../contracts/index.ts';
import { checkSecret, type Secret } from '../../sandbox/index.ts';
import { SealedValues } from '../../store/index.ts';
import type { Cluster } from '../cluster/open-cluster.ts';
import { groupDirOf, inspectNodeKey } from '../data-directory/index.ts';

const EncryptedSchema = Type.Object(
  {
    hosts: Type.Array(Type.String()),
    skills: Type.Optional(Type.Array(Type.String())),
    plain: Type.Boolean(),
    share: Type.Enum(['members', 'all']),
    /** A keyed hash, by which nodes compare values. */
    digest: Type.String(),
    encrypted: Type.String(),
  },
  closed,
);
/** The content of an item `secrets/NAME`. */
export type EncryptedSecret = Static<typeof EncryptedSchema>;
type Share = EncryptedSecret['share'];
const check = checker(EncryptedSchema);

/** Fails with CONFIG_INVALID. */
export function checkEncryptedSecret(value: unknown, name: string): Result<EncryptedSecret> {
  const checked = check(value);
  return checked.ok ? checked : failure('CONFIG_INVALID', { file: name, ...checked.mismatch });
}

/**
 * A secret's `bodyFields` are stored as one more host. Release 454d930a refuses an item with an unknown key, but it
 * authenticates and keeps this entry, and no destination matches it.
 */
const BODY_FIELDS = 'body fields: ';

/** Returns the hosts and the body fields of a stored secret. */
export function destinationsOf(stored: readonly string[]): {
  hosts: string[];
  bodyFields?: string[];
} {
  const fields = stored.find((host) => host.startsWith(BODY_FIELDS));
  const hosts = stored.filter((host) => host !== fields);
  return fields ? { hosts, bodyFields: fields.slice(BODY_FIELDS.length).split(' ') } : { hosts };
}

/** What a node derives the keys from. */
export interface SecretSeeds {
  /** The key of the node's group, if it is in one, and its own. */
  readonly directory: readonly [Uint8Array, ...Uint8Array[]];
  /** The admission key, which the members that joined with a join secret have. */
  readonly admission?: Uint8Array | undefined;
  /** The cluster secret, which guests have too. */
  readonly cluster?: Uint8Array | undefined;
}

const derive = (seed: Uint8Array, purpose: string): Buffer =>
  createHmac('sha256', seed).update(`skein skill secrets ${purpose}`).digest();

/** Binds a value to its name and restrictions, so that a node without the key cannot widen them. */
const contextOf = (
  name: string,
  { hosts, skills, plain, share }: Omit<EncryptedSecret, 'digest' | 'encrypted'>,
): string => canonicalJson([name, hosts, skills ?? null, plain, share]);

export class SecretCipher {
  readonly #seeds: SecretSeeds;
  readonly #random: Random;

  constructor(seeds: SecretSeeds, random: Random) {
    this.#seeds = seeds;
    this.#random = random;
  }

  /** Whether nodes with other data directories can decrypt a secret that is shared in this way. */
  reachesOthers(share: Share): boolean {
    return this.#widestSeed(share) !== undefined;
  }

  encrypt(
    name: string,
    { value, hosts, bodyFields = [], skills, plain = false, share }: Secret,
  ): EncryptedSecret {
    const fields = bodyFields.length > 0 ? [BODY_FIELDS + bodyFields.toSorted().join(' ')] : [];
    const restrictions = {
      hosts: [...hosts.toSorted(), ...fields],
      ...(skills && { skills: skills.toSorted() }),
      plain,
      share: share === 'all' ? share : ('members' as const),
    };
    const seed = this.#seedFor(restrictions.share);
    const context = contextOf(name, restrictions);
    const digestKey = derive(this.#seeds.admission ?? seed, 'digest');
    const digest = createHmac('sha256', digestKey).update(`${name} ${value}`);
    const encrypted = this.#valuesOf(seed).seal(context, value);
    return {
      ...restrictions,
      digest: digest.digest('base64url'),
      encrypted: Buffer.from(encrypted).toString('base64url'),
    };
  }

  /** Returns undefined if the node lacks the key, or the item was altered. */
  decrypt(name: string, item: EncryptedSecret): Secret | undefined {
    for (const seed of [this.#seedFor(item.share), ...this.#seeds.directory]) {
      const secret = this.#decryptWith(seed, name, item);
      if (secret) return secret;
    }
    return undefined;
  }

  /** Whether a secret is encrypted with the key that this node would use now. */
  isCurrent(name: string, item: EncryptedSecret): boolean {
    return this.#decryptWith(this.#seedFor(item.share), name, item) !== undefined;
  }

  #decryptWith(seed: Uint8Array, name: string, item: EncryptedSecret): Secret | undefined {
    const { digest: _, encrypted, ...restrictions } = item;
    const bytes = Buffer.from(encrypted, 'base64url');
    const value = this.#valuesOf(seed).openBytes(contextOf(name, restrictions), bytes);
    const secret =
      value &&
      checkSecret(
        { ...restrictions, ...destinationsOf(item.hosts), value: value.toString() },
        name,
      );
    return secret?.ok ? secret.value : undefined;
  }

  #seedFor(share: Share): Uint8Array {
    return this.#widestSeed(share) ?? this.#seeds.directory[0];
  }

  #widestSeed(share: Share): Uint8Array | undefined {
    return share === 'all' ? this.#seeds.cluster : this.#seeds.admission;
  }

  #valuesOf(seed: Uint8Array): SealedValues {
    const secret = derive(seed, 'value');
    return new SealedValues({ secret, random: this.#random, onForeign: () => undefined });
  }
}

/** Reads the seeds of a node whose own key is `seed`. One that cannot be read is left out. */
export function openSecretCipher(
  dataDir: string,
  seed: Uint8Array,
  cluster: Cluster | undefined,
  random: Random,
): SecretCipher {
  const ownFolder = dataDir === 'memory' ? undefined : dataDir;
  const group = ownFolder && groupDirOf(ownFolder);
  const groupKey = group ? inspectNodeKey(group) : success(undefined);
  const groupSeed = groupKey.ok ? groupKey.value?.seed : undefined;
  const directory: SecretSeeds['directory'] = groupSeed ? [groupSeed, seed] : [seed];
  const folder = cluster?.id ? dirname(cluster.options.memberKeysFile) : (group ?? ownFolder);
  const place = folder ? readClusterJson(folder) : undefined;
  if (!folder || !place?.ok || !place.value) return new SecretCipher({ directory }, random);
  const credentials = readCredentials(folder, place.value.secret);
  const admission = credentials.ok ? credentials.value?.keys.seed : undefined;
  const seeds = {
    directory,
    cluster: Buffer.from(place.value.secret, 'base64url'),
    admission: admission === undefined ? undefined : Buffer.from(admission, 'base64url'),
  };
  return new SecretCipher(seeds, random);
}
