/**
 * The `kv` capability gives each skill and tenant a key-value namespace. The node chooses the
 * namespace; the skill supplies only keys.
 */
import { failure, LIMITS, success, type TenantId } from '../../contracts/index.ts';
import { type Capability, malformed, resourceId } from './capability.ts';

/**
 * Returns the namespace of a skill and tenant. `identity` is the skill's name, unless the skill
 * runs from a folder.
 */
export const keyValueSpace = (tenant: TenantId, identity: string): string =>
  `skill/${tenant}/${identity}`;

interface SetOptions {
  readonly revision?: number;
  readonly expiresInMs?: number;
}

const isSetOptions = (options: unknown): boolean => {
  const { revision = 0, expiresInMs = 1, ...others }: SetOptions = Object(options);
  const areIntegers = Number.isSafeInteger(revision) && Number.isSafeInteger(expiresInMs);
  return areIntegers && revision >= 0 && expiresInMs >= 1 && Object.keys(others).length === 0;
};

export const kv: Capability<'kv'> = {
  effective: (asked, granted) => asked === true && granted === true,
  lacks: 'key-value store',
  refuse: ({ name, args: [key, value = null, options = {}] }) => {
    if (typeof key !== 'string' || key === '')
      return malformed('kv', 'the key must be a non-empty string');
    if (Buffer.byteLength(key) > LIMITS.kvKeyBytes)
      return malformed('kv', `the key must be at most ${LIMITS.kvKeyBytes} bytes`);
    if (name === 'kv.set' && !isSetOptions(options))
      return malformed(
        'kv',
        'the third argument must be { revision, expiresInMs } with integer values',
      );
    const isLong =
      name === 'kv.set' && Buffer.byteLength(JSON.stringify(value)) > LIMITS.kvValueBytes;
    return isLong
      ? malformed('kv', `the value must be at most ${LIMITS.kvValueBytes} bytes`)
      : undefined;
  },
  serve: async ({ name, args, tenant, skill, identity = skill, writer }, _, store) => {
    const [key, value = null, options] = args;
    const space = keyValueSpace(tenant, identity);
    if (name === 'kv.delete') return store.delete(space, String(key));
    if (name === 'kv.set') {
      const { revision, expiresInMs } = (options ?? {}) as SetOptions;
      const written = await store.put(space, String(key), value, {
        ...(revision !== undefined && { expectedRevision: revision, writer }),
        ...(expiresInMs !== undefined && { expiresInMs }),
      });
      if (written.ok) return success(null);
      const isStale = revision !== undefined && written.error.code === 'JOURNAL_CONFLICT';
      return isStale ? failure('KEY_CHANGED', { key: String(key), revision }) : written;
    }
    const found = await store.get(space, String(key));
    if (name === 'kv.entry' && found.ok)
      return success(found.value ? { ...found.value } : { value: null, revision: 0 });
    return found.ok ? success(found.value?.value ?? null) : found;
  },
  actionOf: ({ name, args: [key] }) => ({
    resource: { type: 'Key', id: resourceId(key) },
    attributes: { op: name.slice('kv.'.length) },
  }),
};
