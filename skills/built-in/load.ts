/**
 * Loads the built-in skills. Each is an ordinary package whose content hash covers its manifest and
 * its source text, comments included.
 *
 * Editing a built-in skill changes its hash, which must then be added to contracts/skills/built-in-hashes.ts.
 */
import { existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  type Result,
  type SkillManifest,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { withoutTypes } from '../bundler/without-types.ts';
import { packageOf } from '../packages/content-hash.ts';
import { findEntry, readManifest } from '../packages/skill-package.ts';

const NAMES = [
  'ask_model',
  'file_parse',
  'forget',
  'hello',
  'http_call',
  'index_add',
  'index_remove',
  'json_transform',
  'mcp_call',
  'media_probe',
  'notify',
  'recall',
  'remember',
  'signal',
  'sleep',
  'summarize',
  'text_embed',
  'text_search',
  'vector_search',
];

const HERE = fileURLToPath(new URL('.', import.meta.url));

/** Returns each built-in skill, or the error that prevented loading it. */
export async function loadBuiltIns(): Promise<readonly Result<SkillPackage>[]> {
  return Promise.all(NAMES.map(loadOnce));
}

/** Returns the built-in skill `ask_model` alone. */
export const loadAskModel = (): Promise<Result<SkillPackage>> => loadOnce('ask_model');

/**
 * Returns the workflow that evaluates submitted code. It is in no registry, because a caller that ran
 * it by name would bypass the limit on its tools.
 */
export async function loadCodeRunner(): Promise<Result<SkillPackage>> {
  const loaded = await loadOnce('run_code');
  if (loaded.ok) codeRunner = loaded.value;
  return loaded;
}

let codeRunner: SkillPackage | undefined;

/** Returns the package of `loadCodeRunner`, if this thread has loaded it. */
export const loadedCodeRunner = (): SkillPackage | undefined => codeRunner;

/** The nodes of one process share these packages. */
const loading = new Map<string, Promise<Result<SkillPackage>>>();

/** Forgets a failure, because its cause may be temporary. */
async function loadOnce(name: string): Promise<Result<SkillPackage>> {
  const pending = loading.get(name) ?? loadBuiltIn(name);
  loading.set(name, pending);
  let loaded: Result<SkillPackage> | undefined;
  try {
    loaded = await pending;
    return loaded;
  } finally {
    if (!loaded?.ok) loading.delete(name);
  }
}

/** Skips validation, which would delay every start and which a test performs. `readManifest` describes a damaged file. */
async function builtInManifest(folder: string): Promise<Result<SkillManifest>> {
  try {
    return success(JSON.parse(readFileSync(join(folder, 'skill.json'), 'utf8')));
  } catch {
    return readManifest(folder);
  }
}

async function loadBuiltIn(name: string): Promise<Result<SkillPackage>> {
  const folder = join(HERE, name);
  const manifest = await builtInManifest(folder);
  if (!manifest.ok) return manifest;
  if (existsSync(join(folder, 'hash'))) return success(lazyPackage(manifest.value, folder));
  const entry = await findEntry(folder, manifest.value);
  if (!entry.ok) return entry;
  const text = await readFile(entry.value, 'utf8');
  // The published package ships JavaScript with the types already stripped.
  if (!entry.value.endsWith('.ts')) return success(packageOf(manifest.value, text));
  const { builtIn, MADE_OF_PACKAGES } = await import('./prebuild.ts');
  return success(
    MADE_OF_PACKAGES.includes(name)
      ? lazyPackage(manifest.value, await builtIn(name))
      : packageOf(manifest.value, withoutTypes(text)),
  );
}

/** Reads the source on first use, because a bundled skill is large and most nodes never run it. */
function lazyPackage(manifest: SkillManifest, folder: string): SkillPackage {
  let source: string | undefined;
  return {
    manifest,
    contentHash: readFileSync(join(folder, 'hash'), 'utf8'),
    get source() {
      source ??= readFileSync(join(folder, 'index.js'), 'utf8');
      return source;
    },
  };
}
