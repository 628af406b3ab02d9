/**
 * Bundles the built-in skills that depend on npm packages. A build takes seconds, so a checkout
 * caches the result until an input changes. The published package ships them prebuilt.
 */
import { hash } from 'node:crypto';
import {
  existsSync,
  globSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import type { Plugin } from 'esbuild';
import { SkeinException } from '../../contracts/index.ts';
import { makeFolder, withEsbuild } from '../../host/index.ts';
import { PLATFORM, platform, portableUtf16, workflowTimers } from '../bundler/platform.ts';
import { packageOf } from '../packages/content-hash.ts';
import { readManifest } from '../packages/skill-package.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const CACHE_DIR = join(ROOT, 'node_modules/.cache/skein-skills');
const CACHED_BUILDS_MAX = 5;

/** The built-in skills that import more than types. */
export const MADE_OF_PACKAGES: readonly string[] = ['file_parse', 'media_probe', 'run_code'];

/**
 * Returns a cache directory with the bundled `index.js`, its content `hash`, and `packages`, the
 * list of bundled npm packages.
 */
export async function builtIn(name: string): Promise<string> {
  const own = ['package.json', 'skills/built-in/prebuild.ts', 'skills/bundler/platform.ts'];
  const workflows = [
    'skills/guest/workflow/*',
    'contracts/authoring/workflow/index.ts',
    'contracts/*/{causes,credentials,declaration-problem,plain-json,rich-values,thrown-values,timestamp,trimmed-value}.ts',
  ];
  const bundled = [
    `skills/{built-in/${name},guest/platform}/*`,
    ...(name === 'run_code' ? workflows : []),
  ];
  const files = [...own, ...globSync(bundled, { cwd: ROOT }).sort()];
  const texts = files.map((file) => readFileSync(join(ROOT, file), 'utf8'));
  const folder = join(CACHE_DIR, `${name}-${hash('sha256', texts.join('\0')).slice(0, 16)}`);
  if (existsSync(folder)) return folder;
  const { source, packages } = await bundleBuiltIn(name);
  const manifest = await readManifest(join(ROOT, 'skills/built-in', name));
  if (!manifest.ok) throw new SkeinException(manifest.error);
  const work = `${folder}.${process.pid}`;
  makeFolder(work);
  writeFileSync(join(work, 'index.js'), source);
  writeFileSync(join(work, 'hash'), packageOf(manifest.value, source).contentHash);
  writeFileSync(join(work, 'packages'), packages.join('\n'));
  try {
    renameSync(work, folder);
    // A few older builds are kept for nodes that still run them.
    const cached = readdirSync(CACHE_DIR).filter((each) => each.startsWith(`${name}-`));
    const ageOf = (each: string): number => statSync(join(CACHE_DIR, each)).mtimeMs;
    for (const old of cached.sort((a, b) => ageOf(b) - ageOf(a)).slice(CACHED_BUILDS_MAX))
      rmSync(join(CACHE_DIR, old), { recursive: true, force: true });
  } catch {
    // Another process finished the same build first.
    rmSync(work, { recursive: true });
  }
  return folder;
}

async function bundleBuiltIn(name: string) {
  const { outputFiles, metafile } = await withEsbuild(({ build }) =>
    build({
      absWorkingDir: ROOT,
      entryPoints: [`skills/built-in/${name}/index.ts`],
      bundle: true,
      minify: true,
      write: false,
      metafile: true,
      legalComments: 'none',
      platform: 'neutral',
      format: 'esm',
      target: 'es2024',
      logLevel: 'silent',
      ...PLATFORM,
      // `import.meta` exists only in modules and is not needed. These packages must not detect Node,
      // which the platform otherwise claims to be.
      define: { ...PLATFORM.define, 'import.meta': '{}', 'process.versions.node': 'undefined' },
      plugins: [
        embedAssets,
        portableUtf16,
        ...(name === 'run_code' ? [workflowTimers] : []),
        platform,
      ],
    }),
  );
  const folders = Object.keys(metafile.inputs).flatMap(
    (file) => /^node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? [],
  );
  // Format the export list as unminified esbuild does, because the sandbox compiles such a module
  // once for all calls.
  const source = (outputFiles[0]?.text ?? '')
    .replace(
      /export\{([^}]*)\};\s*$/,
      (_, names: string) => `\nexport {\n  ${names.split(',').join(',\n  ')}\n};\n`,
    )
    // A single non-ASCII character doubles the memory of the source and its load time.
    .replace(
      /[^\0-\x7f]/g,
      (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
    );
  return { source, packages: [...new Set(folders)].sort() };
}

/**
 * Embeds WebAssembly and data files gzipped and as base64, which is the smallest form. Drops the
 * fallback decoders for browsers without WebAssembly.
 */
const embedAssets: Plugin = {
  name: 'packed',
  setup: ({ onLoad }) => {
    onLoad({ filter: /\.(wasm|gz)$/ }, async ({ path }) => {
      const bytes = await readFile(path);
      return { contents: path.endsWith('.gz') ? bytes : gzipSync(bytes), loader: 'base64' };
    });
    onLoad({ filter: /_nowasm_fallback/ }, () => ({ contents: 'export default undefined' }));
  },
};
