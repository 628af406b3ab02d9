/**
 * Fault plans describe an experiment as data: the steady state, the blast radius, and the faults
 * with their targets. Names and numbers are validated before anything runs.
 */

import { readdirSync, statSync } from 'node:fs';
import Type, { type Static } from 'typebox';
import { Value } from 'typebox/value';
import {
  checker,
  closed,
  failure,
  isSystemActor,
  LIMITS,
  nearest,
  type Result,
  SCOPE_NAMES,
  SYSTEM_ACTOR_NAMES,
  success,
} from '../../contracts/index.ts';
import { FAULT_SCOPE_FIELDS, readDocument } from '../../contracts/schemas.ts';
import { packageFile, readTextFile } from '../../host/index.ts';
import { INVARIANTS } from '../checkers/checker.ts';
import { type Fault, targetOf } from '../faults/fault.ts';
import { FAULTS } from '../faults/fault-table.ts';
import { ALL_SOMETIMES } from '../marks/sometimes.ts';
import { WORKLOADS, type Workload } from '../workloads/names.ts';

const ms = (description: string) =>
  Type.Optional(Type.Integer({ minimum: 0, maximum: 86_400_000, description }));

export const TargetSchema = Type.Union([
  Type.Object(
    {
      names: Type.Array(Type.String({ maxLength: 100 }), {
        minItems: 1,
        maxItems: 1_000,
        description:
          'Targets of the kind that the fault takes: `n-1`, `n-1/t1`, `n-1>n-2` or `cluster`.',
      }),
    },
    closed,
  ),
  Type.Object(
    {
      any: Type.Integer({
        minimum: 1,
        maximum: 1_000,
        description: 'The number of targets, chosen from the seed.',
      }),
    },
    closed,
  ),
]);

export const PlannedFaultSchema = Type.Object(
  {
    fault: Type.String({
      maxLength: 100,
      description: 'The name of the fault. `skein sim --list` lists them.',
    }),
    atMs: ms('When the fault is first injected, from the start. Default: 0.'),
    everyMs: Type.Optional(
      Type.Integer({
        minimum: 100,
        maximum: 86_400_000,
        description: 'Repeats the fault at this interval.',
      }),
    ),
    forMs: ms('How long the fault lasts. Default: 0, which reverts it immediately.'),
    probability: Type.Optional(
      Type.Number({
        minimum: 0,
        maximum: 1,
        description: 'The probability of each injection. Default: 1.',
      }),
    ),
    target: Type.Optional(TargetSchema),
    service: Type.Optional(
      Type.String({
        pattern: '^[A-Za-z0-9._-]{1,90}(:[0-9]{1,5})?$',
        description:
          'Limits a service fault to one host, such as `api.example.com` or `localhost:8080`. Default: all hosts.',
      }),
    ),
    actor: Type.Optional(
      Type.String({
        maxLength: 100,
        description:
          'The system actor that `kill-actor` kills, such as `gossip`. Default: a random one.',
      }),
    ),
    ...FAULT_SCOPE_FIELDS,
    attributes: Type.Optional(Type.Record(Type.String(), Type.Number())),
  },
  closed,
);

export const WorkloadSchema = Type.Unsafe<Workload>({
  enum: [...WORKLOADS],
  description: 'The workload to run. Default: `actors`.',
});

const countFrom = (minimum: number) => Type.Integer({ minimum, maximum: 1_000 });
export const WorldSchema = Type.Object(
  {
    nodes: Type.Optional(
      Type.Object(
        { min: countFrom(1), max: countFrom(1) },
        { ...closed, description: 'The range from which the seed picks the number of nodes.' },
      ),
    ),
    threads: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: 16,
        description: 'The number of worker threads per node.',
      }),
    ),
  },
  closed,
);

export const DrawSchema = Type.Object(
  {
    faults: Type.Array(Type.String({ maxLength: 100 }), {
      minItems: 1,
      maxItems: 100,
      description: 'The faults that a seed can draw. Their targets and attributes are random.',
    }),
    share: Type.Optional(
      Type.Number({
        minimum: 0,
        maximum: 1,
        description: 'The fraction of these faults that each seed enables. Default: 1.',
      }),
    ),
    everyMs: Type.Optional(
      Type.Integer({
        minimum: 100,
        maximum: 86_400_000,
        description: 'The mean interval between injections. Default: 2,500.',
      }),
    ),
  },
  closed,
);

export const FaultPlanSchema = Type.Object(
  {
    version: Type.Literal(1),
    title: Type.String({ minLength: 1, maxLength: 200 }),
    seed: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: 2 ** 32,
        description: 'Fixes the fault schedule. Default: the seed of the simulation or experiment.',
      }),
    ),
    steadyState: Type.Optional(
      Type.Object(
        {
          answersWithinMs: Type.Integer({
            minimum: 100,
            maximum: 600_000,
            description:
              'Every thread must answer every node within this time, before and after the faults.',
          }),
        },
        closed,
      ),
    ),
    blastRadius: Type.Optional(
      Type.Object(
        {
          nodes: Type.Integer({
            minimum: 0,
            maximum: 1_000,
            description: 'The maximum number of nodes affected at the same time.',
          }),
        },
        closed,
      ),
    ),
    workload: Type.Optional(WorkloadSchema),
    world: Type.Optional(WorldSchema),
    faults: Type.Optional(Type.Array(PlannedFaultSchema, { maxItems: 200 })),
    draw: Type.Optional(DrawSchema),
    sometimes: Type.Optional(
      Type.Array(Type.String({ maxLength: 100 }), {
        maxItems: 200,
        description: 'Coverage marks that a sweep of 150 seeds or more must reach. Default: none.',
      }),
    ),
    verify: Type.Optional(
      Type.Array(Type.String({ maxLength: 100 }), {
        maxItems: 50,
        description: 'The invariants to check. Default: all.',
      }),
    ),
    expect: Type.Optional(
      Type.Object(
        {
          failedShare: Type.Optional(
            Type.Number({
              minimum: 0,
              maximum: 1,
              description: 'The maximum fraction of runs that may fail. Default: no run may fail.',
            }),
          ),
          p99Ms: Type.Optional(
            Type.Integer({
              minimum: 1,
              maximum: 600_000,
              description: 'The maximum p99 latency of runs.',
            }),
          ),
        },
        {
          ...closed,
          description: 'What a live cluster must sustain while the faults are active.',
        },
      ),
    ),
    stopWhen: Type.Optional(
      Type.Object(
        {
          failedShare: Type.Number({
            minimum: 0,
            maximum: 1,
            description:
              'Stops a live experiment when more than this fraction of the runs in the last 5 s fail.',
          }),
        },
        closed,
      ),
    ),
    rollback: Type.Optional(
      Type.Object(
        {
          withinMs: Type.Integer({
            minimum: 4_000,
            maximum: 600_000,
            description:
              'The time allowed to regain the steady state after the last fault ends. Default: 40,000.',
          }),
        },
        closed,
      ),
    ),
  },
  { ...closed, $id: 'https://skein.dev/schemas/fault-plan.json', title: 'Skein fault plan' },
);
/** A validated fault plan: which faults are injected, where and when. */
export type FaultPlan = Static<typeof FaultPlanSchema>;
/** One entry of a plan's `faults`. */
export type PlannedFault = Static<typeof PlannedFaultSchema>;

const check = checker(FaultPlanSchema);

/** Reads a plan from a file. Fails with FILE_UNREADABLE or FAULT_PLAN_INVALID. */
export async function loadFaultPlan(file: string): Promise<Result<FaultPlan>> {
  const text = readTextFile(file);
  return text.ok ? readFaultPlan(text.value, file) : text;
}

/** The repeat interval of an instantaneous fault. */
const REPEAT_MS = 5_000;

/** Returns a plan that keeps one fault active throughout, or repeats it if it is instantaneous. */
const planOf = ({ name, title, lastsMs }: Fault, forMs: number): FaultPlan => ({
  version: 1,
  title,
  faults: [lastsMs ? { fault: name, forMs } : { fault: name, everyMs: REPEAT_MS }],
});

const NO_THROW = { throwIfNoEntry: false } as const;
const NAME = /^[A-Za-z0-9][A-Za-z0-9_-]*$/;
/** Scripts may name a bundled profile by the path that it had in releases up to 60d2dff7. */
const EARLIER_PATH = /^(?:\.\/|(?:.*\/)?skein\/)?profiles\/([\w-]+)\.yaml$/;

/** Returns the names of the bundled profiles. */
export const profileNames = (): readonly string[] =>
  readdirSync(packageFile('chaos/profiles')).map((name) => name.replace(/\.yaml$/, ''));

/**
 * Loads a fault profile from a file, by the name of a bundled profile, or by the name of a fault,
 * which then lasts `forMs`. Fails like `loadFaultPlan`, or with ARGUMENT_INVALID for an unknown
 * name.
 */
export async function loadProfile(fileOrName: string, forMs = 30_000): Promise<Result<FaultPlan>> {
  const name = EARLIER_PATH.exec(fileOrName)?.[1] ?? fileOrName;
  if (!NAME.test(name) || statSync(fileOrName, NO_THROW)?.isFile())
    return loadFaultPlan(fileOrName);
  const known = profileNames();
  if (known.includes(name)) return loadFaultPlan(packageFile(`chaos/profiles/${name}.yaml`));
  if (name !== fileOrName) return loadFaultPlan(fileOrName);
  if (Object.hasOwn(FAULTS, fileOrName)) return success(planOf(FAULTS[fileOrName] as Fault, forMs));
  const near = nearest(fileOrName, [...known, ...Object.keys(FAULTS)]);
  const expected = near ?? `a file, or one of ${known.join(', ')}`;
  return failure('ARGUMENT_INVALID', { argument: 'profile', found: fileOrName, expected });
}

/** Parses and validates a fault plan in YAML. Fails with FAULT_PLAN_INVALID. */
export function readFaultPlan(text: string, file: string): Result<FaultPlan> {
  if (text.length > LIMITS.manifestBytes) {
    const expected = `at most ${LIMITS.manifestBytes} characters`;
    return failure('FAULT_PLAN_INVALID', {
      file,
      pointer: '',
      found: `${text.length} characters`,
      expected,
    });
  }
  const read = readDocument(text, check);
  if (!read.ok) return failure('FAULT_PLAN_INVALID', { file, ...read.error });
  const problem = problemInPlan(read.value);
  return problem ? failure('FAULT_PLAN_INVALID', { ...problem, file }) : success(read.value);
}

function problemInPlan({
  faults,
  draw,
  world,
  sometimes = [],
  verify = [],
}: FaultPlan): Problem | undefined {
  if (!faults && !draw) return { pointer: '', found: 'neither', expected: 'faults, draw or both' };
  for (const [at, planned] of (faults ?? []).entries()) {
    const problem = problemInFault(planned);
    if (problem) return { ...problem, pointer: `/faults/${at}${problem.pointer}` };
  }
  for (const [at, name] of (draw?.faults ?? []).entries()) {
    const problem = problemInFault({ fault: name });
    if (problem) return { ...problem, pointer: `/draw/faults/${at}` };
  }
  const { min = 1, max = 1 } = world?.nodes ?? {};
  if (min > max) {
    return { pointer: '/world/nodes/min', found: `${min}`, expected: `at most max, ${max}` };
  }
  return (
    unknownNameIn('sometimes', sometimes, ALL_SOMETIMES) ??
    unknownNameIn('verify', verify, INVARIANTS)
  );
}

function unknownNameIn(
  field: string,
  names: readonly string[],
  known: readonly string[],
): Problem | undefined {
  const at = names.findIndex((name) => !known.includes(name));
  const expected = `one of ${known.join(', ')}`;
  return at < 0
    ? undefined
    : { pointer: `/${field}/${at}`, found: JSON.stringify(names[at]), expected };
}

interface Problem {
  readonly pointer: string;
  readonly found: string;
  readonly expected: string;
}

function problemInFault(planned: PlannedFault): Problem | undefined {
  const { fault: name, target, attributes, service, actor } = planned;
  const fault = Object.hasOwn(FAULTS, name) ? FAULTS[name] : undefined;
  if (!fault) {
    const expected = `one of ${Object.keys(FAULTS).join(', ')}`;
    return { pointer: '/fault', found: JSON.stringify(name), expected };
  }
  if (service !== undefined && !name.endsWith('-services'))
    return {
      pointer: '/service',
      found: service,
      expected: `no service, because ${name} is not a service fault`,
    };
  if (actor !== undefined && name !== 'kill-actor')
    return {
      pointer: '/actor',
      found: actor,
      expected: 'no actor, because only kill-actor takes one',
    };
  if (actor !== undefined && !isSystemActor(actor))
    return { pointer: '/actor', found: actor, expected: `one of ${SYSTEM_ACTOR_NAMES}` };
  if (target && 'names' in target) {
    for (const [at, each] of target.names.entries()) {
      if (targetOf(fault.target, each)) continue;
      const expected = SHAPES[fault.target];
      return { pointer: `/target/names/${at}`, found: JSON.stringify(each), expected };
    }
  }
  return problemInScope(fault, planned) ?? (attributes && problemInAttributes(fault, attributes));
}

function problemInScope({ name, scopes = [] }: Fault, planned: PlannedFault): Problem | undefined {
  const refused = SCOPE_NAMES.find((each) => planned[each] !== undefined && !scopes.includes(each));
  if (refused !== undefined) {
    const limits =
      scopes.length > 0 ? `can be limited only by ${scopes.join(', ')}` : 'affects all work';
    const expected = `no ${refused}, because ${name} ${limits}`;
    return { pointer: `/${refused}`, found: String(planned[refused]), expected };
  }
  if (planned.tool === undefined || planned.actorKind === undefined) return undefined;
  const expected = 'either tool or actorKind, because a call goes to only one of them';
  return { pointer: '/actorKind', found: planned.actorKind, expected };
}

const SHAPES = {
  cluster: '`cluster`',
  node: 'a node, such as `n-1`',
  thread: 'a thread, such as `n-1/t1`',
  link: 'a link direction, such as `n-1>n-2`',
} as const;

function problemInAttributes(
  fault: Fault,
  attributes: Readonly<Record<string, number>>,
): Problem | undefined {
  const { properties = {} } = fault.attributes as { readonly properties?: object };
  const known = Object.keys(properties);
  for (const [name, value] of Object.entries(attributes)) {
    const pointer = `/attributes/${name}`;
    if (!known.includes(name)) {
      return {
        pointer,
        found: 'an unknown attribute',
        expected: `one of ${known.join(', ') || 'none'}`,
      };
    }
    const schema = (properties as Record<string, { minimum?: number; maximum?: number }>)[name];
    if (schema && Value.Check(schema as never, value)) continue;
    const { minimum, maximum } = schema ?? {};
    return { pointer, found: String(value), expected: `a number from ${minimum} to ${maximum}` };
  }
  return undefined;
}

/** Returns the first fault of a plan that needs an application's tools, replicas or clients. */
export function applicationFaultIn({
  faults = [],
  draw,
}: Pick<FaultPlan, 'faults' | 'draw'>): string | undefined {
  const names = [...faults.map(({ fault }) => fault), ...(draw?.faults ?? [])];
  return names.find((name) => FAULTS[name]?.scopes && FAULTS[name].target === 'cluster');
}
