/**
 * The releases from 7ea7b46b to 60d2dff7 recorded no hash of a package's inputs. To compare files with
 * such a package, they are built with the options of that time, which therefore must not change.
 */
import { hash } from 'node:crypto';
import type { BuildOptions, Plugin } from 'esbuild';
import { canonicalJson, type SkillManifest, type SkillPackage } from '../../contracts/index.ts';
import { programBeside, realTimers, type TaskPool, taskPool } from '../../host/index.ts';
import { packageOf } from '../packages/content-hash.ts';
import type { HashedCode } from './code-hash.ts';
import type { StoredBundle } from './code-hash-thread.ts';
import { splitModule } from './inline-map.ts';

/** What identifies the package that those releases would build. */
export type LegacyBuild =
  /** An unsandboxed skill has no platform code, so its package can be reproduced exactly. */
  | { readonly contentHash: string }
  | {
      readonly codeHash: string;
      /** Whether the manifest follows from the code, and so may differ between releases. */
      readonly isDerived: boolean;
      /** The globals among the uses of platform variables, by the number of the use. */
      readonly globals: Readonly<Record<number, string>>;
    };

/** The globals of those releases, with the minified names that they had in bundles. */
const GLOBALS: Readonly<Record<string, readonly string[]>> = {
  crypto: ['Ut'],
  TextDecoder: ['W'],
  TextEncoder: ['X'],
  atob: ['jo'],
  btoa: ['Do'],
  AbortController: ['re'],
  AbortSignal: ['S'],
  CustomEvent: ['ne'],
  Event: ['u'],
  EventTarget: ['g'],
  Blob: ['o', 'a'],
  FormData: ['a', 'c'],
  Headers: ['i', 'y'],
  Request: ['f', 'U'],
  Response: ['y', 'B'],
  fetch: ['V', 'le'],
  DOMException: ['a'],
  navigator: ['M'],
  performance: ['f'],
  process: ['c'],
  queueMicrotask: ['k'],
  structuredClone: ['O'],
  Buffer: ['o'],
  ByteLengthQueuingStrategy: ['it'],
  CountQueuingStrategy: ['nt'],
  ReadableStream: ['v'],
  TransformStream: ['at'],
  WritableStream: ['N'],
  clearImmediate: ['p', 'I'],
  clearInterval: ['b', 'k'],
  clearTimeout: ['c', 'f'],
  setImmediate: ['k', 'p'],
  setInterval: ['M', 'T'],
  setTimeout: ['T', 'b'],
  URL: ['export_URL'],
  URLSearchParams: ['export_URLSearchParams'],
};
const NAMES = Object.keys(GLOBALS);
const PREFIX = '$legacy_';
const NAMESPACE = 'skein-globals';

export const LEGACY_PLATFORM: BuildOptions = {
  define: {
    'process.env.NODE_ENV': '"production"',
    global: 'globalThis',
    self: 'globalThis',
    ...Object.fromEntries(
      NAMES.flatMap((name) => [
        [`globalThis.${name}`, `${PREFIX}${name}`],
        [`self.${name}`, `${PREFIX}${name}`],
      ]),
    ),
  },
  inject: [NAMESPACE],
  mainFields: ['browser', 'module', 'main'],
  conditions: ['worker', 'browser', 'import', 'default'],
};

/** The build is never executed, so its globals are empty variables. */
export const legacyGlobals: Plugin = {
  name: 'legacy-globals',
  setup: ({ onResolve, onLoad }) => {
    const lines = NAMES.map(
      (name) => `export var ${PREFIX}${name}; export { ${PREFIX}${name} as ${name} };`,
    );
    onResolve({ filter: /^skein-globals$/ }, () => ({
      path: 'all',
      namespace: NAMESPACE,
      sideEffects: false,
    }));
    onLoad({ filter: /.*/, namespace: NAMESPACE }, () => ({ contents: lines.join('\n') }));
  },
};

/** `source` was built with the options above. Rejects if it cannot be parsed in time. */
export async function legacyBuildOf(
  manifest: SkillManifest,
  source: string,
  isDerived: boolean,
): Promise<LegacyBuild> {
  if (manifest.sandbox === false) return { contentHash: packageOf(manifest, source).contentHash };
  const { codeHash, uses } = await hashed(source, isDerived ? null : manifest);
  const globals = uses.flatMap((name, at) =>
    name.startsWith(PREFIX) ? [[at, name.slice(PREFIX.length)]] : [],
  );
  return { codeHash, isDerived, globals: Object.fromEntries(globals) };
}

/** Rejects if the stored package cannot be parsed in time. */
export async function isLegacyBuild(
  { manifest, source, contentHash }: SkillPackage,
  build: LegacyBuild,
): Promise<boolean> {
  if ('contentHash' in build) return build.contentHash === contentHash;
  const { codeHash, uses } = await hashed(source, build.isDerived ? null : manifest);
  const isSameGlobal = ([at, name]: [string, string]) =>
    GLOBALS[name]?.includes(uses[Number(at)] ?? '');
  return codeHash === build.codeHash && Object.entries(build.globals).every(isSameGlobal);
}

const THREAD_URL = programBeside(import.meta.url, 'code-hash-thread');
const IDLE_MS = 10_000;
const PARSE_MS_MAX = 60_000;

let threads: TaskPool<StoredBundle, HashedCode> | undefined;

async function hashed(source: string, manifest: SkillManifest | null): Promise<HashedCode> {
  const { text = source, map } = splitModule(source) ?? {};
  threads ??= taskPool(THREAD_URL, 1, { idleMs: IDLE_MS });
  const late = new AbortController();
  const timer = realTimers.after(PARSE_MS_MAX, () => late.abort());
  const { codeHash, uses } = await threads
    .run({ text, mappings: map?.mappings ?? '' }, late.signal)
    .finally(() => timer.cancel());
  const whole = canonicalJson([codeHash, manifest, map?.x_skein_lines ?? null]);
  return { codeHash: hash('sha256', whole), uses };
}
