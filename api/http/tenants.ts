/** The operations that manage a tenant, its keys and its secrets. */
import Type, { type Static } from 'typebox';
import { closed, failure, type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  TENANT_ROLES,
  TENANT_STATES,
  type TenantChange,
  type TenantEntry,
  TenantSchema,
} from '../../runtime/index.ts';
import { KeySchema, keyViewsOf, LifetimeSchema } from './configuration.ts';
import { type ApiRequest, type Operation, operation } from './operation.ts';
import { newTenantKey } from './tenant-keys.ts';
import { nameOf } from './tenant-runs.ts';

const text = Type.String();
const state = Type.Enum(TENANT_STATES.filter((each) => each !== 'deleted'));
const get = { method: 'GET', status: 200 } as const;
const post = { method: 'POST', status: 200 } as const;

const TenantViewSchema = Type.Object(
  { name: text, state, settings: TenantSchema, keys: Type.Array(KeySchema) },
  closed,
);
/** A tenant, with the settings that are in effect for it. */
export type TenantView = Static<typeof TenantViewSchema>;

const SecretViewSchema = Type.Object(
  {
    name: text,
    hosts: Type.Array(text),
    bodyFields: Type.Optional(Type.Array(text)),
    plain: Type.Boolean(),
    changedAt: Type.String({ format: 'date-time' }),
  },
  closed,
);
/** A secret without its value. */
export type SecretView = Static<typeof SecretViewSchema>;

async function viewOf({ node, tenants, quotas, caller }: ApiRequest): Promise<Result<object>> {
  const { tenant, isHosted } = caller;
  const found = await tenants.records.refresh(tenant);
  if (!found.ok) return found;
  if (isHosted && !tenants.exists(tenant)) return failure('TENANT_NOT_FOUND', { tenant });
  const settings = quotas.termsOf(tenant);
  if (!settings.ok)
    return failure('NODE_AWAY', { reason: "the operator must fix the server's configuration" });
  const { state = 'active', keys = [] } = found.value ?? {};
  return success({
    name: tenant,
    state: state === 'deleted' ? 'active' : state,
    settings: settings.value,
    keys: await keyViewsOf(
      node,
      keys.map((key) => ({ ...key, tenant })),
    ),
  });
}

/** Makes a change, and then succeeds with `answer`. */
async function change<T>(request: ApiRequest, change: TenantChange, answer: T): Promise<Result<T>> {
  const { node, caller, tenants, permit } = request;
  const permitted = await permit(caller.tenant);
  if (!permitted.ok) return permitted;
  const changed = await node.post(`/v1/tenants/${caller.tenant}/changes`, {
    change,
    by: nameOf(caller),
  });
  await tenants.records.refresh(caller.tenant);
  return changed.ok ? success(answer) : changed;
}

export const TENANT_OPERATIONS: readonly Operation[] = [
  operation('listTenants', {
    ...get,
    path: '/v1/tenants',
    role: 'admin',
    summary: 'Lists the tenants by name.',
    query: Type.Object(
      {
        prefix: Type.Optional(Type.String({ maxLength: 64 })),
        after: Type.Optional(
          Type.String({ maxLength: 64, description: 'The last name of the previous page.' }),
        ),
        limit: Type.Optional(
          Type.Integer({ minimum: 1, maximum: 1_000, description: 'Default: 100.' }),
        ),
      },
      closed,
    ),
    answer: Type.Object(
      { tenants: Type.Array(Type.Object({ name: text, state }, closed)) },
      closed,
    ),
    handle: async ({ node, tenants, query: { prefix = '', after = '', limit = 100 } }) => {
      const stored = await node.post<readonly TenantEntry[]>('/v1/tenant-lists', {
        prefix,
        after,
        limit,
      });
      if (!stored.ok) return stored;
      const states = new Map(stored.value.map(({ name, state }) => [name, state]));
      const configured = tenants
        .configured()
        .filter((name) => name > after && name.startsWith(prefix));
      const names = [...new Set([...states.keys(), ...configured])].sort().slice(0, limit);
      return success({
        tenants: names.map((name) => ({ name, state: states.get(name) ?? 'active' })),
      });
    },
  }),
  operation('getTenant', {
    ...get,
    path: '/v1/tenant',
    role: 'reader',
    summary: "Returns the state, settings and keys of the caller's tenant.",
    answer: TenantViewSchema,
    handle: viewOf,
  }),
  operation('setTenant', {
    ...post,
    path: '/v1/tenant',
    role: 'admin',
    summary:
      'Creates, configures, suspends or resumes the tenant that the header Skein-Tenant names.',
    ignoresTenantState: true,
    body: Type.Object(
      { settings: Type.Optional(TenantSchema), isSuspended: Type.Optional(Type.Boolean()) },
      {
        ...closed,
        description:
          'Only a request with `settings` creates the tenant. They replace its earlier ones.',
      },
    ),
    answer: TenantViewSchema,
    handle: async (request) => {
      const { body, tenants, caller } = request;
      const refused = body.settings ? undefined : await tenants.refuseChange(caller);
      const changed = refused ?? (await change(request, { kind: 'tenant.changed', ...body }, null));
      return changed.ok ? viewOf(request) : changed;
    },
  }),
  operation('createTenantKey', {
    ...post,
    path: '/v1/tenant/keys',
    role: 'admin',
    status: 201,
    summary: 'Creates a key for a customer, which is returned only this once.',
    body: Type.Object(
      {
        name: Type.String({ minLength: 1, maxLength: 64 }),
        role: Type.Optional(Type.Enum([...TENANT_ROLES], { description: 'Default: runner.' })),
        forMs: Type.Optional(LifetimeSchema),
      },
      closed,
    ),
    answer: Type.Object({ id: text, key: text }, closed),
    handle: (request) => {
      const { name, role = 'runner', forMs } = request.body;
      const { id, key, hash } = newTenantKey(request.caller.tenant, realPorts.random);
      const expiresAtMs = forMs === undefined ? null : Math.floor(realPorts.clock.wallMs()) + forMs;
      return change(
        request,
        { kind: 'key.created', id, name, role, hash, expiresAtMs },
        { id, key },
      );
    },
  }),
  operation('revokeTenantKey', {
    ...post,
    path: '/v1/tenant/keys/{id}/revoke',
    role: 'admin',
    summary: "Revokes a customer's key. It is safe to repeat.",
    answer: Type.Object({ wasFound: Type.Boolean() }, closed),
    handle: async (request) => {
      const { name: id, tenants, caller } = request;
      if (!/^[0-9a-f]{8}$/.test(id)) {
        const expected = 'the ID of a key, which has 8 hexadecimal digits';
        return failure('ARGUMENT_INVALID', { argument: 'id', found: 'another text', expected });
      }
      const found = await tenants.records.refresh(caller.tenant);
      if (!found.ok) return found;
      const wasFound = found.value?.keys.some((key) => key.id === id) === true;
      return change(request, { kind: 'key.revoked', id }, { wasFound });
    },
  }),
  operation('listSecrets', {
    ...get,
    path: '/v1/secrets',
    role: 'reader',
    summary: "Lists the tenant's own secrets, without their values.",
    answer: Type.Object({ secrets: Type.Array(SecretViewSchema) }, closed),
    handle: async ({ node, caller }) => {
      const found = await node.get(`/v1/tenants/${caller.tenant}/secrets`);
      return found.ok ? success({ secrets: found.value }) : found;
    },
  }),
  operation('setSecret', {
    ...post,
    path: '/v1/secrets/{id}',
    role: 'runner',
    summary: 'Stores or rotates a secret of the tenant. Nothing returns its value.',
    body: Type.Object(
      {
        // The node checks the value, because the error for a request would quote it.
        value: Type.Unknown({ description: 'A string of 8 to 4,096 printable ASCII characters.' }),
        hosts: Type.Array(text, {
          minItems: 1,
          description: 'Each `host` or `host:port` that may receive it.',
        }),
        bodyFields: Type.Optional(
          Type.Array(text, {
            description:
              'Up to 4 fields of a form or JSON body that may carry it, such as `client_secret`. Default: only headers.',
          }),
        ),
        plain: Type.Optional(Type.Boolean({ description: 'Allows http. Default: https only.' })),
      },
      closed,
    ),
    answer: Type.Object({ name: text }, closed),
    handle: (request) => {
      const { name, body: secret } = request;
      return change(request, { kind: 'secret.changed', name, secret }, { name });
    },
  }),
  operation('deleteSecret', {
    ...post,
    path: '/v1/secrets/{id}/delete',
    role: 'runner',
    summary: 'Deletes a secret of the tenant. It is safe to repeat.',
    answer: Type.Object({ name: text }, closed),
    handle: (request) =>
      change(request, { kind: 'secret.removed', name: request.name }, { name: request.name }),
  }),
];
