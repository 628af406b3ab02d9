/**
 * Provides the APIs that skills can use beyond the language: the globals common to server runtimes
 * (WinterTC) and the Node modules that do no I/O. The bundler injects only what a skill references,
 * so unused APIs cost nothing and other code cannot reach them. An npm package that imports a Node
 * I/O module gets a placeholder whose functions throw.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { builtinModules, isBuiltin } from 'node:module';
import { dirname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { BuildOptions, Plugin } from 'esbuild';
import { indirectGlobalsIn } from './indirect-globals.ts';

/** The globals, grouped by the file in `platform/` that defines them. Those that libraries use while they load come first. */
export const GLOBALS: Readonly<Record<string, readonly string[]>> = {
  'dom-exception': ['DOMException'],
  language: [
    'navigator',
    'performance',
    'process',
    'queueMicrotask',
    'reportError',
    'structuredClone',
  ],
  timers: [
    'clearImmediate',
    'clearInterval',
    'clearTimeout',
    'setImmediate',
    'setInterval',
    'setTimeout',
  ],
  encoding: ['TextDecoder', 'TextEncoder'],
  base64: ['atob', 'btoa'],
  blob: ['Blob', 'File'],
  compression: ['CompressionStream', 'DecompressionStream'],
  crypto: ['CryptoKey', 'crypto'],
  events: [
    'AbortController',
    'AbortSignal',
    'CustomEvent',
    'ErrorEvent',
    'Event',
    'EventTarget',
    'MessageEvent',
  ],
  fetch: ['Request', 'Response', 'fetch'],
  'form-data': ['FormData'],
  headers: ['Headers'],
  'node-buffer': ['Buffer'],
  streams: [
    'ByteLengthQueuingStrategy',
    'CountQueuingStrategy',
    'ReadableByteStreamController',
    'ReadableStream',
    'ReadableStreamBYOBReader',
    'ReadableStreamBYOBRequest',
    'ReadableStreamDefaultController',
    'ReadableStreamDefaultReader',
    'TransformStream',
    'TransformStreamDefaultController',
    'WritableStream',
    'WritableStreamDefaultController',
    'WritableStreamDefaultWriter',
  ],
  'text-streams': ['TextDecoderStream', 'TextEncoderStream'],
  url: ['URL', 'URLSearchParams'],
  'url-pattern': ['URLPattern'],
};
const fileOf = new Map(
  Object.entries(GLOBALS).flatMap(([file, names]) => names.map((name) => [name, file] as const)),
);

/** The Node modules without I/O, taken from `@jspm/core`. */
const PURE: readonly string[] = [
  'assert',
  'constants',
  'events',
  'path',
  'punycode',
  'querystring',
  'stream',
  'string_decoder',
  'util',
];
/** Maps each supported module to the file that implements it. */
const REPLACEMENTS: Readonly<Record<string, string>> = {
  ...Object.fromEntries(PURE.map((name) => [name, `node-${name}.js`])),
  url: 'node-url.js',
  buffer: 'node-buffer.js',
  timers: 'timers.js',
  'stream/web': 'node-stream-web.js',
  process: 'node-process.js',
  // This package takes its classes from `self`, which the sandbox lacks.
  'abort-controller': 'events.js',
};
/** The files with the parts of other modules that work. Their remaining members throw. */
const PARTIAL: Readonly<Record<string, string>> = {
  async_hooks: 'node-async-hooks',
  crypto: 'node-crypto',
  http: 'node-http',
  https: 'node-http',
  os: 'node-os',
};
/** Aliases of supported modules. */
const ALIASES: Readonly<Record<string, string>> = {
  'assert/strict': 'assert',
  'path/posix': 'path',
  sys: 'util',
};

/** Small replacements for large dependencies of which little is used. */
const SMALLER: Readonly<Record<string, string>> = {
  '@exodus/bytes/encoding.js': '@exodus/bytes/encoding-lite.js',
  '@exodus/bytes/whatwg.js': 'percent-encoding.ts',
};

const FOLDER = fileURLToPath(new URL('../guest/platform/', import.meta.url));
export const NAMESPACE = 'skein';
const STUB_NAMESPACE = 'skein-outside';
const REQUIRED = 'required/';
const INDIRECT = 'indirect/';
const GLOBAL_PREFIX = '$skein_';
const PACKAGES = `${sep}node_modules${sep}`;

/**
 * The build options for the platform files: one output per API, with shared code in chunks.
 * `dev/bundle.js` prebuilds them for the published package.
 */
export const platformBuild = (): BuildOptions => ({
  entryPoints: {
    ...Object.fromEntries(
      [
        ...Object.keys(GLOBALS),
        'node-url',
        'node-process',
        'node-stream-web',
        'web-socket',
        ...Object.values(PARTIAL),
      ].map((name) => [name, join(FOLDER, `${name}.ts`)]),
    ),
    ...Object.fromEntries(PURE.map((name) => [`node-${name}`, `@jspm/core/nodelibs/${name}`])),
  },
  absWorkingDir: FOLDER,
  bundle: true,
  splitting: true,
  minify: true,
  format: 'esm',
  platform: 'neutral',
  target: 'es2024',
  legalComments: 'none',
  chunkNames: 'shared-[hash]',
  logLevel: 'silent',
  mainFields: ['browser', 'module', 'main'],
  conditions: ['browser', 'import', 'default'],
  inject: [join(FOLDER, 'shared-memory.ts')],
  // An unused class refers to TransformStream and would pull in the whole streams polyfill.
  define: { TransformStream: 'undefined', IN_SANDBOX: 'true' },
  // This replacement is also imported directly. A plugin's result ignores tsconfig.json, so the output
  // would depend on which import esbuild resolved first.
  alias: { tr46: './domain-name.ts' },
  plugins: [portableUtf16, withoutNativeProbes, smaller],
});

/** The platform file that stands for `skein/workflow`. */
export const WORKFLOW_RUNTIME = { path: 'workflow.js', namespace: NAMESPACE } as const;

/** The platform file from which `shared-runtime.ts` makes the runtime of a deployment with `reuseContext`. */
export const SHARED_RUNTIME_FILE = 'shared-workflow.js';

/** The runtime is built alone, so that it cannot change the chunks that the other files share. */
export const workflowRuntimeBuild = (): BuildOptions => ({
  entryPoints: {
    workflow: join(FOLDER, '../workflow/index.ts'),
    'shared-workflow': join(FOLDER, '../workflow/shared-runtime.ts'),
  },
  absWorkingDir: FOLDER,
  bundle: true,
  minify: true,
  format: 'esm',
  platform: 'neutral',
  target: 'es2024',
  logLevel: 'silent',
});

/** The browser build of the encoding library would delegate UTF-16 to a native TextDecoder. */
export const portableUtf16: Plugin = {
  name: 'portable-utf16',
  setup: ({ onResolve, resolve }) => {
    onResolve({ filter: /^@exodus\/bytes\/utf16\.js$/ }, async ({ resolveDir, kind }) => {
      const found = await resolve('@exodus/bytes/utf8.js', { resolveDir, kind });
      return { path: join(dirname(found.path), 'utf16.native.js') };
    });
  },
};

/**
 * The encoding library probes globals for faster native implementations. In the sandbox it would find
 * those that are built on it, and tests must behave the same way.
 */
const withoutNativeProbes: Plugin = {
  name: 'without-native-probes',
  setup: ({ onLoad }) => {
    onLoad({ filter: /@exodus[\\/]bytes[\\/].*\.js$/ }, ({ path }) => {
      const text = readFileSync(path, 'utf8').replace(/\bglobalThis\b/g, '$realm');
      const isProbing = !text.includes('export class TextDecoder');
      const code = isProbing
        ? text.replace(/\bnew (?=Text(?:En|De)coder\b)/g, 'new $realm.')
        : text;
      return { contents: `const $realm = {};${code}` };
    });
  },
};

const smaller: Plugin = {
  name: 'smaller',
  setup: ({ onResolve, resolve }) => {
    onResolve({ filter: /^@exodus\/bytes\/utf8\.js$/ }, ({ importer, kind }) =>
      importer.endsWith(join('fallback', 'encoding.js'))
        ? resolve('./utf8.ts', { resolveDir: FOLDER, kind })
        : undefined,
    );
    onResolve({ filter: /^@exodus\/bytes\// }, ({ path, resolveDir, kind, pluginData }) => {
      const wanted = SMALLER[path];
      if (wanted === undefined || pluginData === NAMESPACE) return undefined;
      if (wanted.endsWith('.ts')) return { path: join(FOLDER, wanted) };
      return resolve(wanted, { resolveDir, kind, pluginData: NAMESPACE });
    });
  },
};

/** Whether a bundled file is platform code that the bundler injected. */
export const isPlatform = (file: string | undefined): boolean =>
  file?.startsWith(`${NAMESPACE}:`) === true;

let files: Promise<ReadonlyMap<string, string>> | undefined;

/**
 * Returns the platform files by name: prebuilt in the published package, or else built from source.
 */
async function platformFiles(): Promise<ReadonlyMap<string, string>> {
  if (existsSync(join(FOLDER, 'url.js')))
    return new Map(
      readdirSync(FOLDER).map((name) => [name, readFileSync(join(FOLDER, name), 'utf8')]),
    );
  const { build } = await import('esbuild');
  const built = await Promise.all(
    [platformBuild(), workflowRuntimeBuild()].map((options) =>
      build({ ...options, outdir: FOLDER, write: false }),
    ),
  );
  const outputs = built.flatMap(({ outputFiles = [] }) => outputFiles);
  return new Map(outputs.map(({ path, text }) => [path.slice(FOLDER.length), text]));
}

/** Returns the text of a platform file. */
export async function platformFile(name: string): Promise<string> {
  files ??= platformFiles();
  return (await files).get(name) ?? '';
}

/** The build options shared by all sandboxed skills. */
export const PLATFORM: Pick<BuildOptions, 'define' | 'inject' | 'mainFields' | 'conditions'> = {
  define: {
    'process.env.NODE_ENV': '"production"',
    global: 'globalThis',
    self: 'globalThis',
    // `globalThis.URL` must resolve to the injected `URL`, even where a local variable shadows that
    // name.
    ...Object.fromEntries(
      [...fileOf.keys()].flatMap((name) => [
        [`globalThis.${name}`, `${GLOBAL_PREFIX}${name}`],
        [`self.${name}`, `${GLOBAL_PREFIX}${name}`],
      ]),
    ),
  },
  inject: [`${NAMESPACE}:globals`],
  mainFields: ['browser', 'module', 'main'],
  conditions: ['worker', 'browser', 'import', 'default'],
};

/** Declares the injected names without their code. */
export const PLACEHOLDERS = Array.from(
  fileOf.keys(),
  (name) => `export let ${name}, ${GLOBAL_PREFIX}${name};`,
).join('\n');

/** One module has all globals, because esbuild adds a call for each injected module to every CommonJS file. */
const INJECTED = Array.from(
  fileOf,
  ([name, file]) => `export { ${name}, ${name} as ${GLOBAL_PREFIX}${name} } from './${file}.js';`,
).join('\n');

/** Other imports need no round trip from esbuild to this plugin. */
const REPLACED_IMPORT = new RegExp(
  `^(node:.*|${[...builtinModules, ...Object.keys(REPLACEMENTS)].join('|')})$`,
);

export const platform: Plugin = {
  name: 'platform',
  setup: ({ onResolve, onLoad }) => {
    const platformModule = (path: string) => ({ path, namespace: NAMESPACE, sideEffects: false });
    onResolve({ filter: /^skein:indirect\// }, ({ path }) => ({
      path: path.slice(NAMESPACE.length + 1),
      namespace: NAMESPACE,
    }));
    onResolve({ filter: /^skein:/ }, ({ path }) =>
      platformModule(path.slice(NAMESPACE.length + 1)),
    );
    onResolve({ filter: /.*/, namespace: NAMESPACE }, ({ path }) =>
      platformModule(path.replace(/^\.\//, '')),
    );
    onResolve({ filter: REPLACED_IMPORT }, ({ path, importer, kind }) => {
      const name = path.replace(/^node:/, '');
      const replacement = REPLACEMENTS[ALIASES[name] ?? name];
      if (replacement !== undefined)
        return platformModule(kind === 'require-call' ? `${REQUIRED}${replacement}` : replacement);
      if (!isBuiltin(path)) return undefined;
      // A skill's own import fails the build. Packages get a placeholder, because they often
      // import more than they use.
      return importer.includes(PACKAGES) || name === 'async_hooks'
        ? { path: name, namespace: STUB_NAMESPACE, sideEffects: false }
        : undefined;
    });
    onLoad({ filter: /.*/, namespace: NAMESPACE }, async ({ path }) => {
      // `require` returns the default export, as it does for Node's own modules.
      if (path.startsWith(REQUIRED)) {
        const file = `./${path.slice(REQUIRED.length)}`;
        return { contents: `const it = require('${file}'); module.exports = it.default ?? it;` };
      }
      if (path.startsWith(INDIRECT)) {
        const wanted = path.slice(INDIRECT.length).split(',');
        const module = lazyGlobals(INDIRECT_NAMES.filter((name) => wanted.includes(name)));
        return { contents: `${module.replace('export ', '')} defineGlobals();` };
      }
      if (path === 'lazy-globals') return { contents: lazyGlobals(PROPERTY_NAMES) };
      if (path === 'globals') return { contents: INJECTED };
      return { contents: await platformFile(path) };
    });
    onLoad({ filter: /.*/, namespace: STUB_NAMESPACE }, ({ path }) => ({
      contents: throwingStub(path),
    }));
  },
};

/** Gives a workflow the timers of its runtime. It must precede `platform`. */
export const workflowTimers: Plugin = {
  name: 'workflow-timers',
  setup: ({ onResolve, onLoad }) => {
    const path = 'timers.js';
    // The suffix makes it a module of its own.
    onResolve({ filter: /^skein:skill-timers$/ }, () => ({
      path,
      suffix: '?skill',
      namespace: NAMESPACE,
      sideEffects: false,
    }));
    onLoad({ filter: /^timers\.js$/, namespace: NAMESPACE }, ({ suffix }) =>
      suffix ? undefined : { contents: WORKFLOW_TIMERS },
    );
  },
};

/** A run that began with runtime version 1 has no `timers`, and keeps those of a skill. */
const WORKFLOW_TIMERS = `
import ofSkill from 'skein:skill-timers';
const timers = () => globalThis[Symbol.for('skein.platform')]?.timers ?? ofSkill;
${GLOBALS.timers?.map((name) => `export const ${name} = (...all) => timers().${name}(...all);`).join('\n')}
export default { ${GLOBALS.timers} };`;

/** Only npm packages need `process`, whose empty `env` would hide a mistake in other code. */
const PROPERTY_NAMES = [...fileOf.keys()].filter((name) => name !== 'process');
/** `WebSocket` only throws. It is not injected, so that `skein skills pack` still warns of its use. */
const INDIRECT_FILES = new Map([...fileOf, ['WebSocket', 'web-socket']]);
const INDIRECT_NAMES = [...PROPERTY_NAMES, 'WebSocket'];

/**
 * Returns a module whose `defineGlobals` makes these globals real properties of the global object.
 * esbuild evaluates a required module on first use, so a context pays only for those that its code
 * reads. The realm of a test keeps the globals that it has.
 */
const lazyGlobals = (names: readonly string[]): string => `
function define(name, load) {
  if (name in globalThis) return;
  if (name === 'fetch') {
    const set = (value) => load().replaceFetch(value);
    return Object.defineProperty(globalThis, name, { get: () => load().fetch, set, configurable: true });
  }
  const set = (value) => Object.defineProperty(globalThis, name, { value, writable: true });
  const get = () => set(load()[name])[name];
  Object.defineProperty(globalThis, name, { get, set, configurable: true });
}
export function defineGlobals() {
${names.map((name) => `define('${name}', () => require('./${INDIRECT_FILES.get(name)}.js'));`).join('\n')}
}`;

/** Returns the module to inject for code that may read globals from a variable that holds the global object. */
export function indirectGlobalsFor(bundle: string): string | undefined {
  const names = indirectGlobalsIn(bundle, INDIRECT_NAMES);
  return names.length === 0 ? undefined : `${NAMESPACE}:${INDIRECT}${names}`;
}

const throwingStub = (module: string): string => `
const no = (name) => new Proxy(
  function () { throw new Error(name + ' reaches outside, which a skill does by ctx alone'); },
  { get: (target, key) => (typeof key === 'symbol' || key in target ? target[key] : no(name + '.' + key)) },
);
const isAsked = (key) => typeof key === 'symbol' || key === '__esModule' || key === 'then';
module.exports = Object.create(
  new Proxy({}, { get: (_, key) => (isAsked(key) ? undefined : no('${module}.' + key)) }),
);
${PARTIAL[module] ? `Object.assign(module.exports, require('${NAMESPACE}:${PARTIAL[module]}.js'));` : ''}
`;
