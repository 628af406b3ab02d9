/** Derives the manifest and the entry module of a workflow's package. */
import { isDeepStrictEqual } from 'node:util';
import Type from 'typebox';
import type { Workflow } from '../../contracts/authoring/workflow/index.ts';
import {
  CURRENT_BEHAVIOUR,
  checker,
  failure,
  LIMITS,
  type Mismatch,
  type Result,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { checkManifest } from '../../contracts/schemas.ts';

/** A call of a relative path, as esbuild prints it. */
const PATH_CALL = /\.(?:call|child|runs\s*\.start)\(\s*["`](\.\.?\/[^"`$\n]+)["`]\s*[,)]/g;
/** The places in a manifest whose options have other names. */
const OPTION_POINTERS = [
  [/^\/resources/, '/limits'],
  [/^\/workflow(\/members\/\d+)?/, ''],
] as const;

/** The default limits of a workflow. The input and the output are those of one activation. */
export const WORKFLOW_RESOURCES = {
  cpuMs: LIMITS.workflowCpuMs,
  memoryMiB: LIMITS.workflowMemoryMiB,
  inputBytes: LIMITS.workflowInputBytes,
  outputBytes: LIMITS.skillIoBytesMax,
} as const;

/**
 * Returns the entry module of a package, given the quoted specifier of the workflow's file and its import clause.
 * The runtime comes first, because the top level of any other module may call an async function.
 */
export const workflowEntry = (specifier: string, binding: string): string => `
import 'skein/workflow';
import ${binding} from ${specifier};
export { definition };
export { performHostCall as default, createInstance as workflow } from 'skein/workflow';`;

const OPTIONS: readonly string[] = [
  'description',
  'version',
  'input',
  'signals',
  'updates',
  'queries',
  'events',
  'on',
  'capabilities',
  'guards',
  'effects',
  'budget',
  'limits',
  'concurrency',
  'rateLimit',
  'debounce',
  'priority',
];
/** The manifest's schema checks the fields of the other options. */
const FLOW_FIELDS: ReadonlyMap<string, readonly string[]> = new Map([
  ['concurrency', ['limit', 'key']],
  ['rateLimit', ['limit', 'per', 'key']],
  ['debounce', ['for', 'maxWait', 'key']],
]);

const checkOptionNames = checker(
  Type.Array(
    Type.Tuple([Type.String(), Type.Array(Type.Tuple([Type.String(), Type.Array(Type.String())]))]),
  ),
);

/** Returns the first misspelt option of any workflow in a file, given the names of their options and fields. */
function unknownOption(names: unknown): Mismatch | undefined {
  const workflows = checkOptionNames(names);
  if (!workflows.ok) return workflows.mismatch;
  for (const [name, options] of workflows.value) {
    const mismatch = (pointer: string, known: readonly string[]): Mismatch => ({
      pointer,
      found: `an unknown option of workflow ${name}`,
      expected: `${known.slice(0, -1).join(', ')} or ${known.at(-1)}`,
    });
    for (const [option, fields] of options) {
      if (!OPTIONS.includes(option)) return mismatch(`/${option}`, OPTIONS);
      const known = FLOW_FIELDS.get(option);
      const field = known && fields.find((each) => !known.includes(each));
      if (field) return mismatch(`/${option}/${field}`, known);
    }
  }
  return undefined;
}

type Definition = Omit<Workflow, 'run' | 'input'> & { readonly hasIdlePriority?: boolean };

/** These options belong to the package, so only those of the default export apply. */
const SHARED_OPTIONS = ['capabilities', 'effects', 'limits', 'version'] as const;

function membersOf(main: Definition, all: unknown): readonly object[] {
  return (Array.isArray(all) ? all : []).flatMap((each: Definition | null) => {
    if (!each) return [];
    const differing = SHARED_OPTIONS.filter(
      (option) => each[option] !== undefined && !isDeepStrictEqual(each[option], main[option]),
    );
    const ignored = [...differing, ...(each.hasIdlePriority ? ['priority'] : [])];
    const { budget, guards } = each.name === main.name ? ({} as Definition) : each;
    return budget || guards || ignored.length > 0
      ? { name: each.name, ignored, ...(budget && { budget }), ...(guards && { guards }) }
      : [];
  });
}

/** Reads an option that has not been validated yet. */
const guardPathsOf = ({ guards }: { readonly guards?: unknown }): readonly string[] =>
  (Array.isArray(guards) ? guards : [])
    .map((guard) => String(guard?.name ?? guard))
    .filter((name) => /^\.\.?\//.test(name));

/**
 * Returns the manifest for the data of a definition and its bundled source. Fails with
 * MANIFEST_INVALID and a pointer to the option.
 */
export function manifestOfWorkflow(
  definition: Definition & {
    readonly all?: unknown;
    readonly hasGates?: boolean;
    readonly options?: unknown;
  },
  source: string,
  file: string,
  reuseContext?: true,
): Result<SkillManifest> {
  const { name, version, description, capabilities, effects, budget, limits, hasGates, options } =
    definition;
  const unknown = unknownOption(options);
  if (unknown) return failure('MANIFEST_INVALID', { file, ...unknown });
  const members = membersOf(definition, definition.all);
  const called = [...source.matchAll(PATH_CALL)].map(([, path]) => path);
  const uses = [...new Set([...called, ...[definition, ...members].flatMap(guardPathsOf)])].sort();
  const checked = checkManifest({
    name,
    version: version ?? '1.0.0',
    description: description ?? 'A workflow.',
    input: true,
    output: true,
    workflow: {
      runtime: CURRENT_BEHAVIOUR.runtime,
      ...(reuseContext && { reuseContext }),
      ...(budget && { budget }),
      ...(members.length > 0 && { members }),
      ...(definition.on !== undefined && { on: definition.on }),
      ...(hasGates && { flow: true }),
      ...(uses.length > 0 && { uses }),
    },
    resources: {
      ...WORKFLOW_RESOURCES,
      ...(capabilities?.http && { cpuMs: LIMITS.fetchCpuMs }),
      ...limits,
    },
    ...(capabilities && { capabilities }),
    ...(definition.guards !== undefined && { guards: definition.guards }),
    ...(effects && { effects }),
  });
  if (checked.ok) return success(checked.value);
  let { pointer } = checked.mismatch;
  for (const [place, option] of OPTION_POINTERS) pointer = pointer.replace(place, option);
  return failure('MANIFEST_INVALID', { ...checked.mismatch, pointer, file });
}
