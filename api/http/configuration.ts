/** The operations of the HTTP API that read and change the cluster's configuration and its keys. */
import Type from 'typebox';
import { closed, type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { type ConfigView, type NodeReach, ServesSchema } from '../../runtime/index.ts';
import { type ApiKey, ApiKeys, keyItemName, ROLES } from './api-keys.ts';
import { lastUsesOf } from './key-uses.ts';
import { INPUT_BYTES, type Operation, operation, type Session } from './operation.ts';
import { nameOf } from './tenant-runs.ts';

const text = Type.String();
const textOrNull = Type.Union([text, Type.Null()]);
const time = Type.String({ format: 'date-time' });
const item = Type.String({ examples: ['tenants'] });
const admin = { role: 'admin', status: 200 } as const;

const NodesSchema = Type.Array(
  Type.Object(
    {
      node: text,
      name: textOrNull,
      problem: Type.Union([text, Type.Null()], {
        description: 'Why the change is not in effect on this node, or null if it is.',
      }),
    },
    closed,
  ),
);
export const LifetimeSchema = Type.Integer({
  minimum: 1,
  maximum: 2 ** 42,
  description: 'The lifetime. Default: until revoked.',
});
export const KeySchema = Type.Object(
  {
    id: text,
    name: text,
    tenant: text,
    role: Type.Enum([...ROLES]),
    serves: Type.Optional(ServesSchema),
    created: time,
    expires: Type.Union([time, Type.Null()]),
    lastUsed: Type.Optional(
      Type.Union([time, Type.Null()], {
        description:
          'Accurate to 10 minutes. Null if no use is recorded, and missing if the store is unavailable.',
      }),
    ),
  },
  closed,
);

const timeOf = (atMs: number): string => new Date(atMs).toISOString();
const keyViewOf = ({ id, name, tenant, role, serves, createdAtMs, expiresAtMs }: ApiKey) => ({
  id,
  name,
  tenant,
  role,
  ...(serves && { serves }),
  created: timeOf(createdAtMs),
  expires: expiresAtMs === null ? null : timeOf(expiresAtMs),
});

/** Returns keys as the API shows them. A key must stay revocable without a node, so its last use may be missing. */
export async function keyViewsOf(
  node: Session['node'],
  keys: readonly ApiKey[],
): Promise<readonly object[]> {
  const uses = await lastUsesOf(node, keys);
  return keys.map((key, at) => {
    const atMs = uses[at];
    return { ...keyViewOf(key), lastUsed: typeof atMs === 'number' ? timeOf(atMs) : atMs };
  });
}

const keysOf = ({ dataDir }: Session): ApiKeys => new ApiKeys(dataDir, realPorts);

/** The data directory already has the change, so a failure to pass it on is part of the answer. */
async function share({ node, caller }: Session, key: string): Promise<readonly NodeReach[]> {
  const body = { names: [keyItemName(key)], by: nameOf(caller) };
  const synced: Result<readonly NodeReach[]> = await node.post('/v1/config/sync', body);
  return synced.ok ? synced.value : [{ node: '*', name: null, problem: synced.error.message }];
}

export const ADMIN_OPERATIONS: readonly Operation[] = [
  operation('getConfig', {
    ...admin,
    method: 'GET',
    path: '/v1/config',
    summary: "Returns the cluster's configuration, and the drift of the answering node.",
    answer: Type.Object(
      {
        items: Type.Array(
          Type.Object({ name: item, hash: text, by: text, at: time, text: textOrNull }, closed),
        ),
        drift: Type.Array(Type.Object({ name: item, reason: text }, closed)),
      },
      closed,
    ),
    handle: async ({ node }) => {
      const view = await node.get<ConfigView>('/v1/config');
      if (!view.ok) return view;
      const items = view.value.items
        .filter(({ name }) => !name.startsWith('keys/'))
        .map(({ atMs, ...rest }) => ({ ...rest, at: timeOf(atMs) }));
      return success({ items, drift: view.value.drift });
    },
  }),
  operation('applyConfig', {
    ...admin,
    method: 'POST',
    path: '/v1/config',
    summary: "Changes items of the cluster's configuration, and waits up to 10 s for every node.",
    maxBodyBytes: INPUT_BYTES,
    body: Type.Object(
      {
        items: Type.Record(text, textOrNull, {
          description: 'The new content of each item, by name. Null removes an item.',
          examples: [{ tenants: 'tenants: { acme: { runsAtOnce: 5 } }' }],
        }),
        dryRun: Type.Optional(Type.Boolean({ description: 'Only returns the changes.' })),
        revision: Type.Optional(
          Type.String({
            minLength: 1,
            maxLength: 64,
            description: 'The revision of a dry run. Other changes than those are refused.',
          }),
        ),
      },
      closed,
    ),
    answer: Type.Object(
      {
        revision: text,
        changes: Type.Array(
          Type.Object({ name: item, before: textOrNull, after: textOrNull }, closed),
        ),
        nodes: NodesSchema,
      },
      closed,
    ),
    handle: async ({ node, caller, body, permit }) => {
      const permitted = await permit(Object.keys(body.items).join(' ').slice(0, 600));
      return permitted.ok ? node.post('/v1/config', { ...body, by: nameOf(caller) }) : permitted;
    },
  }),
  operation('listKeys', {
    ...admin,
    method: 'GET',
    path: '/v1/keys',
    summary: 'Lists the API keys of the configuration, for all tenants.',
    answer: Type.Object({ keys: Type.Array(KeySchema) }, closed),
    handle: async (request) => {
      const keys = keysOf(request).list();
      return keys.ok ? success({ keys: await keyViewsOf(request.node, keys.value) }) : keys;
    },
  }),
  operation('createKey', {
    ...admin,
    method: 'POST',
    path: '/v1/keys',
    status: 201,
    summary: 'Creates an API key, which is returned only this once.',
    body: Type.Object(
      {
        name: Type.String({ minLength: 1, maxLength: 64 }),
        tenant: Type.String({ minLength: 1, maxLength: 64 }),
        role: Type.Enum([...ROLES]),
        serves: Type.Optional(ServesSchema),
        forMs: Type.Optional(LifetimeSchema),
      },
      closed,
    ),
    answer: Type.Object({ key: text, nodes: NodesSchema }, closed),
    handle: async (request) => {
      const { forMs, ...fields } = request.body;
      const permitted = await request.permit(fields.name);
      if (!permitted.ok) return permitted;
      const expiresAtMs = forMs === undefined ? null : realPorts.clock.wallMs() + forMs;
      const key = keysOf(request).create({ ...fields, expiresAtMs });
      return key.ok ? success({ key: key.value, nodes: await share(request, key.value) }) : key;
    },
  }),
  operation('revokeKey', {
    ...admin,
    method: 'POST',
    path: '/v1/keys/{id}/revoke',
    summary: 'Revokes an API key, and waits up to 10 s for every node.',
    answer: Type.Object({ revoked: text, nodes: NodesSchema }, closed),
    handle: async (request) => {
      const permitted = await request.permit(request.name);
      const key = permitted.ok ? keysOf(request).revoke(request.name) : permitted;
      if (!key.ok) return key;
      return success({ revoked: key.value.id, nodes: await share(request, key.value.id) });
    },
  }),
];
