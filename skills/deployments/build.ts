/** Bundles a folder of workflows and actors. None of its code runs, so no sandbox is needed. */
import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { basename, join, relative, resolve, sep } from 'node:path';
import {
  type BuildSettings,
  type BuiltDeployment,
  type Failure,
  failure,
  LIMITS,
  limitConcurrency,
  type Result,
  resultOf,
  type SkillManifest,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { bundleSkill, type GeneratedModules } from '../bundler/bundle.ts';
import { ImportBoundary } from '../bundler/importable-paths.ts';
import { ancestorsOf } from '../bundler/npm-project.ts';
import { REPORTER } from '../packages/actor-file.ts';
import {
  type Bundles,
  compress,
  type DefinitionKind,
  type DeploymentOrigin,
  versionOf,
} from './bundles.ts';
import { definitionFiles } from './definition-files.ts';
import type { DefinitionSite } from './definition-sites.ts';
import { entryOf, reporterModules } from './entries.ts';
import type { SourcePosition } from './parse-sources.ts';

/** The bundler reads only the kind of package from these. The node derives the real manifests. */
const MANIFESTS: Readonly<Record<DefinitionKind, SkillManifest>> = {
  workflow: { ...REPORTER, workflow: {} },
  actor: { ...REPORTER, input: false, actor: { messages: {} } },
};

const SHARING_MANIFESTS: typeof MANIFESTS = {
  ...MANIFESTS,
  workflow: { ...REPORTER, workflow: { reuseContext: true } },
};

interface BuildOptions {
  readonly sites?: readonly DefinitionSite[];
  /** Receives a line after every tenth file. A file that imports a library takes about a second. */
  readonly onProgress?: (line: string) => void;
}

/** Each version's folder is stored in its tenant's catalog, which has a limit. */
const FOLDER_LENGTH_MAX = 40;
const FILES_PER_REPORT = 10;
/** A bundle is several times as large until it has been pruned. */
const FILES_AT_ONCE = 6;

/** A folder whose version is known, which takes one build. */
export interface ScannedFolder extends Omit<BuiltDeployment, 'code'> {
  /** Builds each file. Fails with SKILL_BUILD_FAILED. */
  readonly build: (options?: BuildOptions) => Promise<Result<BuiltDeployment>>;
}

export const noDefinitions = (file: string, position?: SourcePosition): Failure =>
  failure('SKILL_BUILD_FAILED', {
    file,
    ...position,
    reason:
      "no file exports a workflow or an actor. Write `export const order = workflow('order', …)`, with `workflow` from skein/workflow",
  });

/** Finds the default name and the version of a folder. Fails with FILE_UNREADABLE or SKILL_BUILD_FAILED. */
export async function scanDeployment(
  path: string,
  settings: BuildSettings = {},
): Promise<Result<ScannedFolder>> {
  const boundary = await ImportBoundary.of(resolve(path));
  const { folder } = boundary;
  const found = await definitionFiles(folder);
  if (!found.ok) return found;
  const names = [...new Set(found.value.map(({ file }) => file))];
  if (names[0] === undefined) return noDefinitions(folder);
  const bundle = (file: string, manifest: SkillManifest, generated: GeneratedModules) =>
    bundleSkill(folder, join(folder, file), manifest, boundary, generated);
  const reporter = await bundle(names[0], REPORTER, await reporterModules(names, settings));
  if (!reporter.ok) return reporter;
  const origin = await originOf(folder);
  const id = {
    name: origin.name,
    version: versionOf(reporter.value.source),
    ...(settings.reuseContext && { reuseContext: true as const }),
  };
  const manifests = settings.reuseContext ? SHARING_MANIFESTS : MANIFESTS;
  const build: ScannedFolder['build'] = ({ sites, onProgress } = {}) =>
    resultOf(async () => {
      const inTurn = limitConcurrency(FILES_AT_ONCE);
      let done = 0;
      const building = found.value.map(async (each) => {
        const generated = { entry: entryOf(each) };
        const { source } = valueIn(
          await inTurn(() => bundle(each.file, manifests[each.kind], generated)),
        );
        if (++done % FILES_PER_REPORT === 0)
          onProgress?.(`bundled ${done} of ${found.value.length} files of ${id.name}`);
        return { ...each, source };
      });
      const bundles = {
        reporter: reporter.value.source,
        files: await Promise.all(building),
        sites,
        // A node builds source files in a temporary folder.
        origin: sites ? undefined : origin,
      };
      return { ...id, code: valueIn(await encode(bundles, folder)) };
    });
  return success({ ...id, build });
}

async function encode(bundles: Bundles, file: string): Promise<Result<string>> {
  const bytes = Buffer.byteLength(JSON.stringify(bundles));
  const code = await compress(bundles);
  const { deploymentBytes, deploymentSourceBytes } = LIMITS;
  if (bytes <= deploymentSourceBytes && code.length <= deploymentBytes) return success(code);
  const reason = `the bundles have ${bytes} bytes, or ${code.length} compressed, and the limits are ${deploymentSourceBytes} and ${deploymentBytes}. Split the folder into several deployments`;
  return failure('SKILL_BUILD_FAILED', { file, reason });
}

/** The name is that in the nearest package.json that has one, or else that of the folder. */
async function originOf(folder: string): Promise<DeploymentOrigin> {
  const usable = (name: string): string =>
    name
      .replace(/[^\w.-]+/g, '-')
      .replace(/^[_.-]+/, '')
      .slice(0, 50) || 'app';
  let unnamed: string | undefined;
  for (const directory of ancestorsOf(folder)) {
    const fields: { readonly name?: unknown } | undefined = await readFile(
      join(directory, 'package.json'),
      'utf8',
    )
      .then((text) => JSON.parse(text.replace(/^\uFEFF/, '')))
      .catch(() => undefined);
    if (typeof fields?.name === 'string')
      return { name: usable(fields.name), folder: placeIn(directory, folder) };
    if (fields) unnamed = directory;
  }
  return { name: usable(basename(folder)), folder: placeIn(unnamed ?? folder, folder) };
}

/** Services often differ only at the start of their paths, so a hash stands for what is cut off. */
function placeIn(project: string, folder: string): string {
  const path = relative(project, folder).replaceAll(sep, '/') || '.';
  if (path.length <= FOLDER_LENGTH_MAX) return path;
  const prefix = `${hash('sha256', path).slice(0, 6)}...`;
  return prefix + path.slice(prefix.length - FOLDER_LENGTH_MAX);
}
