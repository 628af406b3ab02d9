/**
 * Resource limits that cap what a skill's manifest requests. An operator sets them for a node, and
 * a caller for its own runs. They only ever restrict: the smaller of two limits applies, and two
 * grants are intersected.
 */
import Type, { type Static } from 'typebox';
import { GuardsSchema } from '../skills/guard-schema.ts';
import { HostSchema, HTTP_LIMITS, ResourceSchema } from '../skills/manifest.ts';

/** The schema of the capabilities that can be granted to skills. */
export const GrantSchema = Type.Object(
  {
    http: Type.Optional(
      Type.Object(
        {
          hosts: Type.Array(HostSchema, { description: 'Exact `host` or `host:port` names.' }),
          methods: Type.Optional(
            Type.Array(Type.String(), { description: 'Default: GET and HEAD.' }),
          ),
          ...HTTP_LIMITS,
          privateAddresses: Type.Optional(
            Type.Boolean({
              description:
                'Allows the hosts to resolve to loopback or private addresses, for services that run next to the node.',
            }),
          ),
          privateHosts: Type.Optional(
            Type.Array(HostSchema, { description: 'Allows the same for these hosts only.' }),
          ),
          tenantSecrets: Type.Optional(
            Type.Boolean({
              description:
                'Allows a workflow to send its tenant’s secrets without requesting them, as a deployed one can.',
            }),
          ),
        },
        { additionalProperties: false },
      ),
    ),
    fs: Type.Optional(Type.Union([Type.Literal('read'), Type.Literal('write')])),
    kv: Type.Optional(Type.Boolean()),
    secret: Type.Optional(
      Type.Object(
        {
          names: Type.Array(Type.String(), { description: 'Names of the node’s secrets.' }),
          reveal: Type.Optional(
            Type.Boolean({
              description:
                'Allows a skill to read the values, in addition to using them in headers.',
            }),
          ),
        },
        { additionalProperties: false },
      ),
    ),
    actor: Type.Optional(
      Type.Object(
        { kinds: Type.Array(Type.String(), { description: 'Virtual actor types.' }) },
        { additionalProperties: false },
      ),
    ),
    notify: Type.Optional(
      Type.Object(
        {
          channels: Type.Array(Type.String(), {
            description: 'Names of the node’s notification channels.',
          }),
        },
        { additionalProperties: false },
      ),
    ),
    llm: Type.Optional(
      Type.Object(
        {
          models: Type.Array(Type.String(), { description: 'Names of the node’s models.' }),
          maxTokens: Type.Optional(
            Type.Integer({ minimum: 1, description: 'Maximum tokens in one completion.' }),
          ),
        },
        { additionalProperties: false },
      ),
    ),
    memory: Type.Optional(
      Type.Object(
        {
          agents: Type.Array(Type.String(), {
            description: 'Agents whose memory may be accessed.',
          }),
        },
        { additionalProperties: false },
      ),
    ),
    random: Type.Optional(Type.Boolean()),
    clock: Type.Optional(Type.Boolean()),
    log: Type.Optional(Type.Boolean()),
  },
  { additionalProperties: false, description: 'The granted capabilities. All others are denied.' },
);

/** The granted capabilities. A capability that is absent is denied. */
export interface CapabilityGrants {
  readonly http?: {
    readonly hosts: readonly string[];
    readonly methods: readonly string[];
    /** The maximum size of one request body, and of one response body. */
    readonly maxBytes?: number;
    /** The maximum duration of one request. Default: ten minutes. */
    readonly timeoutMs?: number;
    /**
     * Allows the hosts to resolve to loopback or private addresses, for services that run next to
     * the node.
     */
    readonly privateAddresses?: boolean;
    /** Allows the same for these hosts only. */
    readonly privateHosts?: readonly string[];
    /** Allows a workflow to send its tenant's secrets without requesting them, as a deployed one can. */
    readonly tenantSecrets?: boolean;
  };
  readonly fs?: 'read' | 'write';
  readonly kv?: boolean;
  readonly secret?: {
    readonly names: readonly string[];
    /** Allows a skill to read the values, in addition to using them in headers. */
    readonly reveal?: boolean;
  };
  readonly actor?: { readonly kinds: readonly string[] };
  readonly notify?: { readonly channels: readonly string[] };
  readonly llm?: {
    readonly models: readonly string[];
    /** The maximum number of tokens in one completion. */
    readonly maxTokens?: number;
  };
  readonly memory?: { readonly agents: readonly string[] };
  readonly random?: boolean;
  readonly clock?: boolean;
  readonly log?: boolean;
}

/** The schema of a set of resource limits. */
export const CeilingSchema = Type.Object(
  {
    name: Type.String({
      minLength: 1,
      maxLength: 100,
      description: 'Shown in the error when these limits deny something.',
    }),
    skills: Type.Optional(
      Type.Array(Type.String({ minLength: 1, maxLength: 64 }), {
        maxItems: 1_000,
        description: 'Names of the skills that may be called; default: all.',
      }),
    ),
    resources: Type.Optional(ResourceSchema),
    grants: Type.Optional(GrantSchema),
    guards: Type.Optional(GuardsSchema),
  },
  { additionalProperties: false, $id: 'https://skein.dev/schemas/ceiling.json', title: 'Ceiling' },
);
/**
 * Limits on skills, resources and grants that no run under them can exceed. An operator or a caller
 * sets them.
 */
export type ResourceLimits = Static<typeof CeilingSchema>;
/** An alias of `ResourceLimits`. */
export type Ceiling = ResourceLimits;

const READ_METHODS: readonly string[] = ['GET', 'HEAD'];

/** Fills in the defaults of grants as a user wrote them. */
export function grantsFrom(written: Static<typeof GrantSchema> | undefined): CapabilityGrants {
  const { http, kv = false, log = true, ...rest } = written ?? {};
  const granted = http && {
    ...http,
    methods: http.methods ?? READ_METHODS,
  };
  return { ...rest, log, kv, ...(granted ? { http: granted } : {}) } as CapabilityGrants;
}

/** Returns the intersection of two sets of grants. */
export function commonGrants(left: CapabilityGrants, right: CapabilityGrants): CapabilityGrants {
  const both = Object.entries(INTERSECTIONS).map(([name, intersect]) => {
    const [one, other] = [left, right].map((grants) => grants[name as keyof CapabilityGrants]);
    const common = one && other ? intersect(one as never, other as never) : false;
    return [name, common] as const;
  });
  return Object.fromEntries(both.filter(([name, common]) => common || name in BOOLEAN_GRANTS));
}

const inBoth = <T>(left: readonly T[], right: readonly T[]): readonly T[] =>
  left.filter((each) => right.includes(each));
const privateIn = (http: NonNullable<CapabilityGrants['http']>): readonly string[] =>
  http.privateAddresses ? http.hosts : (http.privateHosts ?? []);
/** Returns `{ [name]: minimum }` of the limits that are defined, or `{}` if none is. */
export function smaller<Name extends string>(
  name: Name,
  ...bounds: readonly (number | undefined)[]
): { readonly [N in Name]?: number } {
  const given = bounds.filter((bound) => bound !== undefined);
  return given.length === 0 ? {} : ({ [name]: Math.min(...given) } as { [N in Name]: number });
}
const YES = (): boolean => true;
/** The capabilities that are reported as `false`, instead of omitted, when they are denied. */
const BOOLEAN_GRANTS = { kv: YES, log: YES };

/** Intersects two grants of the same capability. */
const INTERSECTIONS: {
  readonly [C in keyof CapabilityGrants]-?: (
    left: NonNullable<CapabilityGrants[C]>,
    right: NonNullable<CapabilityGrants[C]>,
  ) => CapabilityGrants[C];
} = {
  http: (left, right) => ({
    hosts: inBoth(left.hosts, right.hosts),
    methods: inBoth(left.methods, right.methods),
    ...smaller('maxBytes', left.maxBytes, right.maxBytes),
    ...smaller('timeoutMs', left.timeoutMs, right.timeoutMs),
    ...(left.privateAddresses && right.privateAddresses ? { privateAddresses: true } : {}),
    ...(left.tenantSecrets && right.tenantSecrets ? { tenantSecrets: true } : {}),
    ...((left.privateHosts ?? right.privateHosts) && {
      privateHosts: inBoth(privateIn(left), privateIn(right)),
    }),
  }),
  fs: (left, right) => (left === 'write' && right === 'write' ? 'write' : 'read'),
  secret: (left, right) => ({
    names: inBoth(left.names, right.names),
    ...(left.reveal && right.reveal ? { reveal: true } : {}),
  }),
  actor: (left, right) => ({ kinds: inBoth(left.kinds, right.kinds) }),
  notify: (left, right) => ({ channels: inBoth(left.channels, right.channels) }),
  llm: (left, right) => ({
    models: inBoth(left.models, right.models),
    ...smaller('maxTokens', left.maxTokens, right.maxTokens),
  }),
  memory: (left, right) => ({ agents: inBoth(left.agents, right.agents) }),
  random: YES,
  clock: YES,
  ...BOOLEAN_GRANTS,
};
