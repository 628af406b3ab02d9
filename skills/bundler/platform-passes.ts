/**
 * Builds sandboxed code with as little of the platform as it needs. esbuild parses every injected file, used or not, which takes
 * three times as long as the rest of a small build.
 */
import type { BuildFailure, BuildOptions, Plugin } from 'esbuild';
import type { Built } from './bundle-output.ts';
import {
  indirectGlobalsFor,
  NAMESPACE,
  PLACEHOLDERS,
  platform,
  WORKFLOW_RUNTIME,
} from './platform.ts';

type Build = (options: BuildOptions) => Promise<Built>;

const NEEDS_PLATFORM = 'needs-platform';
const giveUp = () => ({ errors: [{ text: NEEDS_PLATFORM, detail: NEEDS_PLATFORM }] });

/** Gives up at the first npm package too, so that a large project is not bundled twice. */
const withoutPlatform: Plugin = {
  name: 'without-platform',
  setup: ({ onLoad }) => {
    onLoad({ filter: /[\\/]node_modules[\\/]/, namespace: 'file' }, giveUp);
    onLoad({ filter: /.*/, namespace: NAMESPACE }, ({ path }) => {
      if (path === WORKFLOW_RUNTIME.path) return undefined;
      return path === 'globals' ? { contents: PLACEHOLDERS } : giveUp();
    });
  },
};

/** Resolves to undefined if the code imports a package or uses anything of the platform. */
async function plainBuild(options: BuildOptions, build: Build): Promise<Built | undefined> {
  try {
    const plugins = [withoutPlatform, ...(options.plugins ?? [])];
    const built = await build({ ...options, plugins });
    const usesGlobal = Object.values(built.metafile.outputs).some(
      ({ inputs }) => inputs[`${NAMESPACE}:globals`]?.bytesInOutput,
    );
    return usesGlobal ? undefined : built;
  } catch (thrown) {
    const { errors = [] } = thrown as Partial<BuildFailure>;
    if (errors.some(({ detail }) => detail === NEEDS_PLATFORM)) return undefined;
    throw thrown;
  }
}

/**
 * If the code may read globals from a variable, as in `const { Request } = root`, the last pass
 * makes those globals real properties.
 */
export async function buildInPasses(options: BuildOptions, build: Build): Promise<Built> {
  if (!options.plugins?.includes(platform)) return build(options);
  const built = (await plainBuild(options, build)) ?? (await build(options));
  const bundle = built.outputFiles.find(({ path }) => path.endsWith('.js'))?.text ?? '';
  const indirect = indirectGlobalsFor(bundle);
  if (indirect === undefined) return built;
  return build({ ...options, inject: [indirect, ...(options.inject ?? [])] });
}
