/**
 * The manifest of a skill package, `skill.json`: the skill's identity, input, output, capabilities
 * and resource limits.
 */

import Type, { type Static } from 'typebox';
import { ActorModuleSchema } from '../actors/durable-actor.ts';
import { LIMITS } from '../limits.ts';
import { BudgetSchema } from '../runs/budget.ts';
import type { PackageDeployment } from '../tenants/deployment.ts';
import { EVENT_NAME } from '../tenants/triggers.ts';
import { AuthorSchema } from '../validation/author-schema.ts';
import { closed } from '../validation/check.ts';
import { GuardsSchema } from './guard-schema.ts';

/** A host with an optional port, without a scheme or path. */
export const HostSchema = Type.String({
  minLength: 1,
  maxLength: 300,
  pattern: '^[^/?#@\\s\\\\]+$',
  examples: ['api.example.com', '127.0.0.1:8080'],
});

/** The fields that limit HTTP requests, in a manifest and in a grant. The lower value applies. */
export const HTTP_LIMITS = {
  maxBytes: Type.Optional(
    Type.Integer({
      minimum: 1,
      description: `Maximum size of one request body, and of one response body; default ${LIMITS.fetchBytes}.`,
    }),
  ),
  timeoutMs: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: LIMITS.fetchMsMax,
      description: `Maximum duration of one request; default ${LIMITS.fetchMs}.`,
    }),
  ),
};

const limited = (maximum: number, description: string) =>
  Type.Optional(Type.Integer({ minimum: 1, maximum, description }));

export const CapabilitySchema = Type.Object(
  {
    http: Type.Optional(
      Type.Object(
        {
          hosts: Type.Array(HostSchema, {
            maxItems: 50,
            description: 'Exact `host` or `host:port` names. Each must also be granted.',
          }),
          methods: Type.Optional(
            Type.Array(
              Type.Union([
                Type.Literal('GET'),
                Type.Literal('HEAD'),
                Type.Literal('POST'),
                Type.Literal('PUT'),
                Type.Literal('PATCH'),
                Type.Literal('DELETE'),
              ]),
              {
                description: 'Default: GET and HEAD.',
              },
            ),
          ),
          ...HTTP_LIMITS,
        },
        closed,
      ),
    ),
    fs: Type.Optional(
      Type.Union([Type.Literal('read'), Type.Literal('write')], {
        description: 'Access to files in the run’s workspace; `write` includes `read`.',
      }),
    ),
    kv: Type.Optional(
      Type.Boolean({ description: 'A key-value store that is private to the skill and tenant.' }),
    ),
    secret: Type.Optional(
      Type.Object(
        {
          names: Type.Array(Type.String({ minLength: 1, maxLength: 64 }), { maxItems: 20 }),
          reveal: Type.Optional(
            Type.Boolean({
              description:
                'Allows reading the values with ctx.secret.get. Using them in headers does not need this.',
            }),
          ),
        },
        { ...closed, description: 'The operator’s secrets that the skill uses, by name.' },
      ),
    ),
    actor: Type.Optional(
      Type.Object(
        { kinds: Type.Array(Type.String({ minLength: 1, maxLength: 64 }), { maxItems: 50 }) },
        { ...closed, description: 'Sending messages to virtual actors of these types.' },
      ),
    ),
    notify: Type.Optional(
      Type.Object(
        { channels: Type.Array(Type.String({ minLength: 1, maxLength: 64 }), { maxItems: 50 }) },
        {
          ...closed,
          description: 'Sending notifications to these channels, which the operator configures.',
        },
      ),
    ),
    llm: Type.Optional(
      Type.Object(
        {
          models: Type.Array(Type.String({ minLength: 1, maxLength: 64 }), { maxItems: 50 }),
          maxTokens: Type.Optional(
            Type.Integer({ minimum: 1, description: 'Maximum tokens in one completion.' }),
          ),
        },
        { ...closed, description: 'Calling these language models, which the operator configures.' },
      ),
    ),
    memory: Type.Optional(
      Type.Object(
        { agents: Type.Array(Type.String({ minLength: 1, maxLength: 64 }), { maxItems: 50 }) },
        { ...closed, description: 'Access to the memory of these agents.' },
      ),
    ),
    random: Type.Optional(
      Type.Boolean({
        description:
          'Randomness from the operating system. Math.random is seeded and needs no capability.',
      }),
    ),
    clock: Type.Optional(
      Type.Boolean({
        description: 'The node’s real clock. Date is frozen during a call and needs no capability.',
      }),
    ),
    log: Type.Optional(Type.Boolean({ description: 'Writing to the node’s log. Default: true.' })),
  },
  {
    ...closed,
    description: 'The capabilities that the skill requests. Each must also be granted.',
  },
);
/** The capabilities that a manifest requests. */
export type Capabilities = Static<typeof CapabilitySchema>;

export const ResourceSchema = Type.Object(
  {
    cpuMs: limited(LIMITS.skillCpuMsMax, `CPU time per call; default ${LIMITS.skillCpuMs}.`),
    wallMs: limited(
      LIMITS.skillWallMsMax,
      `Time that one call may spend waiting for its host calls; default ${LIMITS.skillWallMs}.`,
    ),
    memoryMiB: limited(
      LIMITS.skillMemoryMiBMax,
      `Memory for heap and buffers; default ${LIMITS.skillMemoryMiB}.`,
    ),
    inputBytes: limited(
      LIMITS.skillInputBytesMax,
      `Size of the input as JSON; default ${LIMITS.skillInputBytes}.`,
    ),
    outputBytes: limited(
      LIMITS.skillIoBytesMax,
      `Size of the output as JSON; default ${LIMITS.skillOutputBytes}. A higher value also applies to the arguments of a host call.`,
    ),
    logBytes: limited(
      LIMITS.skillLogBytesMax,
      `Total size of the log lines of one call; default ${LIMITS.skillLogBytes}.`,
    ),
    hostCalls: limited(
      LIMITS.skillHostCallsMax,
      `Total host calls (calls through ctx); default ${LIMITS.skillHostCalls}.`,
    ),
    hostCallsPerSecond: limited(
      LIMITS.skillHostCallsMax,
      `Rate limit and burst size of host calls; default ${LIMITS.skillHostCallsPerSecond}.`,
    ),
  },
  { ...closed, description: 'The resource limits of one call.' },
);

/** The limits that the sandbox enforces on one call, with all defaults filled in. */
export interface ResourceContract {
  readonly cpuMs: number;
  readonly wallMs: number;
  readonly memoryMiB: number;
  readonly inputBytes: number;
  readonly outputBytes: number;
  readonly outputDepth: number;
  /** The objects and arrays in the output. Other values count only against `outputBytes`. */
  readonly outputNodes: number;
  readonly logBytes: number;
  readonly hostCalls: number;
  readonly hostCallsInFlight: number;
  /** The rate of a token bucket that holds one second's worth. */
  readonly hostCallsPerSecond: number;
}

/** The limits of a call whose manifest sets none. */
export const DEFAULT_RESOURCES: ResourceContract = {
  cpuMs: LIMITS.skillCpuMs,
  wallMs: LIMITS.skillWallMs,
  memoryMiB: LIMITS.skillMemoryMiB,
  inputBytes: LIMITS.skillInputBytes,
  outputBytes: LIMITS.skillOutputBytes,
  outputDepth: LIMITS.skillOutputDepth,
  outputNodes: LIMITS.skillOutputNodes,
  logBytes: LIMITS.skillLogBytes,
  hostCalls: LIMITS.skillHostCalls,
  hostCallsInFlight: LIMITS.skillHostCallsInFlight,
  hostCallsPerSecond: LIMITS.skillHostCallsPerSecond,
};

const NUMBER = '(0|[1-9]\\d{0,14})';
const IDENTIFIER = `(${NUMBER}|\\d*[A-Za-z-][0-9A-Za-z-]*)`;
/**
 * A version that the `semver` package can parse, so that any two can be compared. Build metadata is
 * not allowed.
 */
export const VersionSchema = Type.String({
  pattern: `^${NUMBER}\\.${NUMBER}\\.${NUMBER}(-${IDENTIFIER}(\\.${IDENTIFIER})*)?$`,
  maxLength: 100,
  description: 'Semantic version.',
  examples: ['1.0.0'],
});

/** An example call, which serves as documentation and is run by `skein skills test`. */
const ExampleSchema = Type.Object(
  {
    input: Type.Unknown(),
    output: Type.Optional(
      Type.Unknown({
        description: 'The expected output. If omitted, any output that matches the schema passes.',
      }),
    ),
  },
  closed,
);

const CostSchema = Type.Object(
  {
    amount: Type.Optional(
      Type.Number({
        minimum: 0,
        description: 'Money, such as the fee of a service that it calls.',
      }),
    ),
    tokens: Type.Optional(Type.Integer({ minimum: 0, description: 'Tokens of language models.' })),
    wallMs: Type.Optional(Type.Number({ minimum: 0, description: 'Elapsed time.' })),
  },
  {
    ...closed,
    description: 'What a typical call costs. Forecasts add it up. It is not charged or enforced.',
  },
);

const WorkflowSchema = Type.Object(
  {
    budget: Type.Optional(BudgetSchema),
    uses: Type.Optional(
      Type.Array(Type.String({ maxLength: 200 }), {
        maxItems: LIMITS.planSteps,
        description: 'The relative paths of the skills and workflows that the code calls.',
      }),
    ),
    on: Type.Optional(
      Type.Array(
        Type.String({ pattern: EVENT_NAME, takes: 'the name of an event, such as order.paid' }),
        { maxItems: 50, description: 'The events that start the workflow while it is deployed.' },
      ),
    ),
    flow: Type.Optional(Type.Literal(true, { description: 'The code uses flow control.' })),
    members: Type.Optional(
      Type.Array(
        Type.Object(
          {
            name: Type.String({ maxLength: 200 }),
            budget: Type.Optional(BudgetSchema),
            guards: Type.Optional(GuardsSchema),
            ignored: Type.Array(Type.String({ maxLength: 20 }), { maxItems: 10 }),
          },
          closed,
        ),
        {
          maxItems: 1_000,
          description:
            'The workflows in the file that have a budget or guards of their own, or options without effect.',
        },
      ),
    ),
    runtime: Type.Optional(
      Type.Integer({
        minimum: 1,
        description: 'The behaviour version of the bundled runtime. Default 1.',
      }),
    ),
    reuseContext: Type.Optional(
      Type.Literal(true, {
        description:
          'Its deployment was built with `reuseContext`, so new runs share a frozen context.',
      }),
    ),
    sealed: Type.Optional(
      Type.Literal(true, {
        description:
          'The code is submitted text. It has no children, continuations or signals, and cannot resist a cancellation.',
      }),
    ),
  },
  { ...closed, description: 'Marks a workflow. Skein derives it from the workflow’s file.' },
);

/** The schema of `skill.json`. */
export const ManifestSchema = Type.Object(
  {
    $schema: Type.Optional(Type.String()),
    name: Type.Union(
      [
        Type.String({ pattern: '^[a-z][A-Za-z0-9_-]{0,63}$', examples: ['word_count'] }),
        // The pattern of earlier releases shows a schema comparison that their names stay valid.
        Type.String({ pattern: '^[a-z][a-z0-9_-]{0,63}$' }),
      ],
      {
        description: 'Starts with a lowercase letter; unique in a registry.',
        examples: ['word_count'],
      },
    ),
    version: VersionSchema,
    description: Type.String({ minLength: 1, maxLength: 500, description: 'What the skill does.' }),
    entry: Type.Optional(
      Type.String({ description: 'The entry module; default index.ts, or else index.js.' }),
    ),
    input: AuthorSchema,
    output: AuthorSchema,
    actor: Type.Optional(ActorModuleSchema),
    workflow: Type.Optional(WorkflowSchema),
    capabilities: Type.Optional(CapabilitySchema),
    guards: Type.Optional(GuardsSchema),
    resources: Type.Optional(ResourceSchema),
    cost: Type.Optional(CostSchema),
    effects: Type.Optional(
      Type.Union(
        [
          Type.Literal('none'),
          Type.Literal('read'),
          Type.Literal('idempotent'),
          Type.Literal('once'),
        ],
        {
          description:
            'The side effects of a call, which decide whether it is safe to repeat; default none, or `once` without the sandbox. Only `once` is never retried.',
        },
      ),
    ),
    sandbox: Type.Optional(
      Type.Literal(false, {
        description:
          'Run as a plain Node.js module, with access to files, sockets and drivers. An operator must allow this for the skill by name.',
      }),
    ),
    webAssembly: Type.Optional(
      Type.Literal(true, {
        description:
          'The skill uses WebAssembly. Its memory counts towards memoryMiB. It needs V8’s compilers, so it cannot run with --jitless.',
      }),
    ),
    reuseContext: Type.Optional(
      Type.Boolean({
        description:
          'Calls of one tenant may share a V8 context, so that the module and its libraries are not evaluated for each call. The output and the host calls must not depend on module variables. Default false.',
      }),
    ),
    examples: Type.Optional(
      Type.Array(ExampleSchema, {
        maxItems: 50,
        description: 'Calls that `skein skills test` runs, and that `skein skills evolve` scores.',
      }),
    ),
    license: Type.Optional(Type.String({ maxLength: 100, description: 'Such as Apache-2.0.' })),
    author: Type.Optional(Type.String({ maxLength: 200, description: 'Who wrote the skill.' })),
  },
  {
    ...closed,
    $id: 'https://skein.dev/schemas/skill-manifest.json',
    title: 'Skein skill manifest',
  },
);
/** The contents of `skill.json`. */
export type SkillManifest = Static<typeof ManifestSchema>;

/** A loaded skill as plain data: its manifest, its bundled JavaScript and their hash. */
export interface SkillPackage {
  readonly manifest: SkillManifest;
  /** Empty if only other nodes have the skill. */
  readonly source: string;
  /** The SHA-256, in hex, of the canonical manifest and the source. */
  readonly contentHash: string;
  /** Identifies the folder of a skill that runs from a folder without being registered. */
  readonly folder?: string;
  /** The peer cluster that has the skill. Only the skill's name is known locally. */
  readonly peer?: string;
  /** Set if a tenant has uploaded the code. */
  readonly deployment?: PackageDeployment;
}

/**
 * Returns the namespace of a skill's stored data. A registered skill uses its name. A skill run
 * from a folder gets its own namespace, whatever name it claims.
 */
export const identityOf = ({ manifest: { name }, folder }: SkillPackage): string =>
  folder === undefined ? name : `${name}.${folder}`;

/** Returns whether this node has the skill's source and can run it. */
export const isHeldHere = ({ source }: SkillPackage): boolean => source !== '';
