/** Changes API keys in a data directory, which needs no running node, or through the HTTP API. */
import type { RemoteApi } from '../../api/control/remote-api.ts';
import { type ApiKey, ApiKeys, keyItemName, lastUsesOf } from '../../api/http/index.ts';
import { type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { NodeReach } from '../../runtime/index.ts';
import { printReach, type Reach, shareChange } from '../shared/reach.ts';
import { remoteOf } from '../shared/remote.ts';
import { clientOf } from '../shared/running.ts';

export interface ListedKey extends Omit<ApiKey, 'hash'> {
  /** Null if no use is recorded, and undefined if no node can tell. */
  readonly lastUsedAtMs: number | null | undefined;
}

interface NewKey extends Pick<ApiKey, 'name' | 'tenant' | 'role' | 'serves'> {
  /** The lifetime. Undefined means until it is revoked. */
  readonly forMs: number | undefined;
}

/** A change prints which nodes it has reached. */
interface KeyStore {
  create(key: NewKey): Promise<Result<{ readonly key: string; readonly reach: Reach }>>;
  list(): Promise<Result<readonly ListedKey[]>>;
  /** Takes the key's ID or name. */
  revoke(wanted: string): Promise<Result<Pick<ApiKey, 'id' | 'name'> & { readonly reach: Reach }>>;
}

export function keyStoreOf(dataDir: string): KeyStore {
  const remote = remoteOf();
  return remote ? remoteStore(remote) : localStore(dataDir);
}

function localStore(dataDir: string): KeyStore {
  const keys = new ApiKeys(dataDir, realPorts);
  return {
    create: async ({ forMs, ...fields }) => {
      const expiresAtMs = forMs === undefined ? null : realPorts.clock.wallMs() + forMs;
      const key = keys.create({ ...fields, expiresAtMs });
      if (!key.ok) return key;
      return success({ key: key.value, reach: await shareChange(dataDir, keyItemName(key.value)) });
    },
    list: async () => {
      const found = keys.list();
      if (!found.ok) return found;
      const uses = await lastUsesOf(clientOf(dataDir), found.value);
      return success(
        found.value.map(({ hash: _, ...key }, at) => ({ ...key, lastUsedAtMs: uses[at] })),
      );
    },
    revoke: async (wanted) => {
      const revoked = keys.revoke(wanted);
      if (!revoked.ok) return revoked;
      const { id, name } = revoked.value;
      return success({ id, name, reach: await shareChange(dataDir, keyItemName(id)) });
    },
  };
}

interface KeyView extends Pick<ApiKey, 'id' | 'name' | 'tenant' | 'role' | 'serves'> {
  readonly created: string;
  readonly expires: string | null;
  readonly lastUsed?: string | null;
}

interface Changed {
  readonly nodes: readonly NodeReach[];
}

const reachOf = ({ nodes }: Changed): Reach => ({ isComplete: printReach(nodes), nodes });

function remoteStore(remote: RemoteApi): KeyStore {
  const list: KeyStore['list'] = async () => {
    const found = await remote.call<{ readonly keys: readonly KeyView[] }>('GET', '/v1/keys');
    if (!found.ok) return found;
    return success(
      found.value.keys.map(({ created, expires, lastUsed, ...key }) => ({
        ...key,
        createdAtMs: Date.parse(created),
        expiresAtMs: expires === null ? null : Date.parse(expires),
        lastUsedAtMs: typeof lastUsed === 'string' ? Date.parse(lastUsed) : lastUsed,
      })),
    );
  };
  return {
    create: async (key) => {
      const made = await remote.call<Changed & { readonly key: string }>('POST', '/v1/keys', key);
      return made.ok ? success({ key: made.value.key, reach: reachOf(made.value) }) : made;
    },
    list,
    revoke: async (wanted) => {
      const before = await list();
      if (!before.ok) return before;
      const path = `/v1/keys/${encodeURIComponent(wanted)}/revoke`;
      const done = await remote.call<Changed & { readonly revoked: string }>('POST', path, {});
      if (!done.ok) return done;
      const { revoked: id } = done.value;
      const name = before.value.find((key) => key.id === id)?.name ?? wanted;
      return success({ id, name, reach: reachOf(done.value) });
    },
  };
}
