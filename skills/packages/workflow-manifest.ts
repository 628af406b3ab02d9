/** Derives the manifest and the entry module of a workflow's package. */
import {
  failure,
  LIMITS,
  type Result,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { checkManifest } from '../../contracts/schemas.ts';
import type { Workflow } from '../../workflow.ts';

/** A call of a relative path, as esbuild prints it. */
const PATH_CALL = /\.(?:call|child)\(\s*["`](\.\.?\/[^"`$\n]+)["`]\s*[,)]/g;
/** Packages often reach `crypto` through a variable for the global object, which the bundler cannot follow. */
const CRYPTO_PROPERTY = /\w\??\.crypto\b/;
/** The places in a manifest whose options have other names. */
const OPTION_POINTERS = [
  [/^\/resources/, '/limits'],
  [/^\/workflow/, ''],
] as const;

/** The default limits of a workflow. The input is that of one host call or activation, and the output that of one activation. */
export const WORKFLOW_RESOURCES = {
  cpuMs: LIMITS.workflowCpuMs,
  memoryMiB: LIMITS.workflowMemoryMiB,
  inputBytes: LIMITS.workflowInputBytes,
  outputBytes: LIMITS.skillIoBytesMax,
} as const;

/**
 * Returns the entry module of a package, given the quoted specifier of the workflow's file and its
 * bundled source. The runtime comes first, because the top level of any other module may call an async function.
 */
export const workflowEntry = (specifier: string, source: string): string => `
import 'skein/workflow';
${CRYPTO_PROPERTY.test(source) ? "import 'skein:global-crypto';" : ''}
import definition from ${specifier};
export { definition };
export { performHostCall as default, createInstance as workflow } from 'skein/workflow';`;

/**
 * Returns the manifest for the data of a definition and its bundled source. Fails with
 * MANIFEST_INVALID and a pointer to the option.
 */
export function manifestOfWorkflow(
  definition: Omit<Workflow, 'run' | 'input'> & { readonly hasGates?: boolean },
  source: string,
  file: string,
): Result<SkillManifest> {
  const { name, version, description, capabilities, effects, budget, limits, hasGates, ...rest } =
    definition;
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined) {
    const expected =
      'description, version, input, capabilities, effects, budget, limits, concurrency, rateLimit, debounce or priority';
    const found = 'an unknown option';
    return failure('MANIFEST_INVALID', { file, pointer: `/${unknown}`, found, expected });
  }
  const uses = [...new Set([...source.matchAll(PATH_CALL)].map(([, path]) => path))].sort();
  const checked = checkManifest({
    name,
    version: version ?? '1.0.0',
    description: description ?? 'A workflow.',
    input: true,
    output: true,
    workflow: {
      ...(budget && { budget }),
      ...(hasGates && { flow: true }),
      ...(uses.length > 0 && { uses }),
    },
    resources: { ...WORKFLOW_RESOURCES, ...limits },
    ...(capabilities && { capabilities }),
    ...(effects && { effects }),
  });
  if (checked.ok) return success(checked.value);
  let { pointer } = checked.mismatch;
  for (const [place, option] of OPTION_POINTERS) pointer = pointer.replace(place, option);
  return failure('MANIFEST_INVALID', { ...checked.mismatch, pointer, file });
}
