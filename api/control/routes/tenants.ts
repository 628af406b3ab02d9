import Type, { type Static, type TObject } from 'typebox';
import { success, TOOL_ACCESS } from '../../../contracts/index.ts';
import { DeployRequestSchema } from '../../../contracts/schemas.ts';
import { TenantChangeSchema } from '../../../runtime/index.ts';
import { HALT_TEXT_MAX } from '../../../sandbox/index.ts';
import { anyNode, oneNode } from '../group-queries.ts';
import { closed, get, post, type Route, text, viewer } from './route.ts';

const UsageQuery = Type.Partial(
  closed({
    tenant: viewer.tenant,
    from: Type.String(),
    to: Type.String(),
    after: Type.String(),
    limit: Type.Integer({ minimum: 1 }),
  }),
);
/** The local socket sends none, and may do everything. */
const RIGHTS = {
  access: Type.Optional(Type.Enum(TOOL_ACCESS)),
  isPlatform: Type.Optional(Type.Boolean()),
  isOperator: Type.Optional(Type.Boolean()),
};
const rightsIn = ({ access = 'all', isPlatform, isOperator }: Static<TObject<typeof RIGHTS>>) => ({
  access,
  isPlatform,
  isOperator,
});
const Deploy = closed({
  ...DeployRequestSchema.properties,
  ...RIGHTS,
  access: Type.Enum(TOOL_ACCESS),
  isHosted: Type.Optional(Type.Boolean()),
  by: Type.Optional(text(HALT_TEXT_MAX)),
});
const Erase = closed({
  target: Type.Union([
    Type.Literal('tenant'),
    closed({ run: text(64) }),
    closed({ label: text(1_000) }),
  ]),
  by: text(HALT_TEXT_MAX),
  idempotencyKey: Type.Optional(text(1_000)),
});
const Removal = closed({
  name: text(64),
  by: text(HALT_TEXT_MAX),
  ...RIGHTS,
});
const Pin = closed({ ...Removal.properties, version: Type.Union([text(200), Type.Null()]) });

export const TENANT_ROUTES: readonly Route[] = [
  post('/v1/rates', closed({ tenant: text(64) }), {
    node: async ({ config }, { body }) => success(await config.acquire(body.tenant)),
    group: oneNode,
  }),
  post('/v1/usage', UsageQuery, {
    node: ({ usage }, { body }) =>
      body.tenant === undefined ? usage.list(body) : usage.of(body.tenant, body),
    group: anyNode,
  }),
  post('/v1/tenant-access', closed({ tenant: text() }), {
    node: ({ tenants }, { body }) => tenants.accessOf(body.tenant),
    group: anyNode,
  }),
  post(
    '/v1/tenant-lists',
    closed({ prefix: Type.String(), after: Type.String(), limit: Type.Integer() }),
    {
      node: ({ tenants }, { body }) => tenants.list(body),
      group: anyNode,
    },
  ),
  post('/v1/tenants/:name/changes', closed({ change: TenantChangeSchema, by: text() }), {
    node: ({ tenants }, { name, body }) => tenants.change(name, body.change, body.by),
    group: anyNode,
  }),
  get('/v1/tenants/:name/secrets', {
    node: ({ tenants }, { name }) => tenants.secretsOf(name),
    group: anyNode,
  }),
  post('/v1/tenants/:name/erasures', Erase, {
    node: ({ erasures }, { name, body }) => erasures.request(name, body),
    group: anyNode,
  }),
  post('/v1/tenants/:name/erasures/report', closed({ id: Type.String() }), {
    node: ({ erasures }, { name, body }) => erasures.report(name, body.id),
    group: anyNode,
  }),

  get('/v1/tenants/:name/deployments', {
    node: ({ deployments }, { name }) => deployments.list(name),
    group: anyNode,
  }),
  get('/v1/tenants/:name/deployments/outcomes', {
    node: ({ deployments }, { name }) => deployments.outcomes(name),
    group: anyNode,
  }),
  post('/v1/tenants/:name/deployments', Deploy, {
    node: ({ deployments }, { name, body }) => deployments.deploy(name, body),
    group: anyNode,
  }),
  post(
    '/v1/tenants/:name/deployments/files',
    closed({ name: text(), version: Type.Optional(text()), ...RIGHTS }),
    {
      node: ({ deployments }, { name, body }) =>
        deployments.files(name, body.name, body.version, rightsIn(body)),
      group: anyNode,
    },
  ),
  post('/v1/tenants/:name/deployments/pin', Pin, {
    node: ({ deployments }, { name, body }) =>
      deployments.pin(name, body.name, body.version, body.by, rightsIn(body)),
    group: anyNode,
  }),
  post('/v1/tenants/:name/deployments/remove', Removal, {
    node: ({ deployments }, { name, body }) =>
      deployments.remove(name, body.name, body.by, body.access, body.isPlatform),
    group: oneNode,
  }),
  get('/v1/tenants/:name/workflows', {
    node: ({ deployments }, { name }) => deployments.lookup.workflows(name),
    group: anyNode,
  }),
];
