/**
 * Builds a package from one file that exports a result of `defineDurableActor` or `workflow`.
 * Only running the file yields its definition, so a second bundle reports it from a sandbox that grants nothing.
 */
import { existsSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { AnyDurableActor } from '../../contracts/authoring/actor/index.ts';
import type { Workflow } from '../../contracts/authoring/workflow/index.ts';
import {
  failure,
  type Json,
  keepNewest,
  LIMITS,
  type Result,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { packageFile, readBounded } from '../../host/index.ts';
import { type Bundle, bundleSkill, NO_DEFAULT_EXPORT } from '../bundler/bundle.ts';
import { ImportBoundary } from '../bundler/importable-paths.ts';
import { MANIFEST_FIELDS, manifestOfActor } from './actor-manifest.ts';
import { packageOf } from './content-hash.ts';
import { DefinitionSandbox } from './definition-sandbox.ts';
import {
  chooseExport,
  listerOf,
  splitDefinitionPath,
  withAllCapabilities,
} from './named-exports.ts';
import { manifestOfWorkflow, workflowEntry } from './workflow-manifest.ts';

/** Whether a path names the source file of an actor or a workflow instead of a skill folder. */
export function isActorFile(given: string): boolean {
  const { file: path } = splitDefinitionPath(given);
  if (!/\.([cm]?[jt]s|[jt]sx)$/.test(path)) return false;
  try {
    return !statSync(path).isDirectory();
  } catch {
    // Reading the file reports why it is missing.
    return true;
  }
}

/** The manifest of the bundle that reports a definition. */
export const REPORTER: SkillManifest = {
  name: 'definition',
  version: '1.0.0',
  description: 'Reports the definition of an actor.',
  input: true,
  output: true,
};
/** For callers outside a node, which have no sandbox settings and no kill switch. */
const DEFAULT_SANDBOX = new DefinitionSandbox();

const reporterOf = (specifier: string, binding: string): string => `
import ${binding} from ${specifier};
import { defineDurableActor } from 'skein/actor';
import { describeWorkflow } from 'skein/workflow';
export default () => {
  if (typeof definition !== 'object') throw new TypeError('the default export must be the result of defineDurableActor or workflow');
  if (typeof definition?.run === 'function') return { workflow: describeWorkflow(definition) };
  defineDurableActor(definition);
  const fields = ${JSON.stringify(MANIFEST_FIELDS)}.map((name) => [name, definition[name]]);
  const methods = Object.keys(definition.methods).map((name) => [name, true]);
  return { ...Object.fromEntries(fields), methods: Object.fromEntries(methods) };
};`;

/**
 * Bundles the file of an actor or a workflow, and derives its manifest. Fails with FILE_UNREADABLE, SKILL_BUILD_FAILED,
 * MANIFEST_INVALID, HALTED, or an error from starting the sandbox.
 */
export async function bundleActorFile(
  path: string,
  sandbox: DefinitionSandbox = DEFAULT_SANDBOX,
): Promise<Result<Bundle & { readonly manifest: SkillManifest }>> {
  const { file, name, reuseContext } = splitDefinitionPath(path);
  const folder = dirname(file);
  const boundary = await ImportBoundary.of(folder);
  const refused = await boundary.whyNotImportable(file);
  if (refused !== undefined) return failure('FILE_UNREADABLE', { file, reason: refused });
  const text = await readBounded(file, LIMITS.skillSourceBytes);
  if (!text.ok) return text;
  const specifier = JSON.stringify(`./${basename(file)}`);
  const build = async (entry: string) =>
    bundleSkill(folder, file, REPORTER, boundary, { entry, actorModule: await actorModule() });
  const choose = async (): Promise<Result<string>> => {
    const lister = await build(listerOf(specifier));
    const listed = lister.ok ? await report(lister.value.source, basename(file), sandbox) : lister;
    return listed.ok ? chooseExport(listed.value, basename(file), name) : listed;
  };
  const first = name === undefined ? await build(reporterOf(specifier, 'definition')) : undefined;
  const isDefault = first && (first.ok || !first.error.message.endsWith(NO_DEFAULT_EXPORT));
  const exported = isDefault ? success('default') : await choose();
  if (!exported.ok) return exported;
  const binding = isDefault ? 'definition' : `{ ${exported.value} as definition }`;
  const reporter = isDefault ? first : await build(reporterOf(specifier, binding));
  if (!reporter.ok) return reporter;
  const reported = await report(reporter.value.source, basename(file), sandbox);
  if (!reported.ok) return reported;
  const { workflow } = Object(reported.value) as { readonly workflow?: Workflow };
  const manifest = workflow
    ? manifestOfWorkflow(
        isDefault ? workflow : withAllCapabilities(workflow),
        reporter.value.source,
        file,
        reuseContext,
      )
    : manifestOfActor(Object(reported.value) as AnyDurableActor, file);
  if (!manifest.ok) return manifest;
  const bundle = await bundleSkill(folder, file, manifest.value, boundary, {
    entry: workflow
      ? workflowEntry(specifier, binding)
      : `export { ${exported.value} as actor } from ${specifier};`,
  });
  return bundle.ok ? success({ ...bundle.value, manifest: manifest.value }) : bundle;
}

/** Returns the text of `skein/actor`, which is TypeScript in a checkout. */
export function actorModule(): Promise<string> {
  const source = packageFile('contracts/authoring/actor/index.ts');
  return readFile(existsSync(source) ? source : packageFile('dist/actor.js'), 'utf8');
}

/** The reports of recent bundles, by content hash. One command loads a file several times. */
const reports = new Map<string, Json>();
const REPORTS_MAX = 50;

/** Runs a bundle that reports definitions. Fails with SKILL_BUILD_FAILED, or as the sandbox does. */
export async function report(
  source: string,
  file: string,
  sandbox: Pick<DefinitionSandbox, 'evaluate'>,
): Promise<Result<Json>> {
  const skill = packageOf(REPORTER, source);
  const known = reports.get(skill.contentHash);
  if (known !== undefined) return success(known);
  const evaluated = await sandbox.evaluate(skill);
  if (!evaluated.ok) return evaluated;
  const result = evaluated.value;
  if (result.ok) keepNewest(reports, skill.contentHash, result.value, REPORTS_MAX);
  if (result.ok) return result;
  const { message = result.error.message, at, stack } = Object(result.error.details);
  const isPlace = typeof at === 'string' && !/^(skein[\w-]*|skill\.js):/.test(at);
  const reason = isPlace ? `${message} (${at})` : String(message);
  return failure('SKILL_BUILD_FAILED', {
    file,
    reason: reason + packageAdviceFor(stack),
    ...(isPlace && { at }),
  });
}

/** A database driver or an SDK fails with an error that says nothing of the sandbox. */
function packageAdviceFor(stack: unknown): string {
  const names = [...String(stack).matchAll(/node_modules\/((?:@[\w.-]+\/)?\w[\w.-]*)\//g)];
  const name = names.map(([, each]) => each).findLast((each) => each !== 'skein');
  return name === undefined
    ? ''
    : `. The package ${name} threw this while the sandbox loaded it. If it needs sockets or files, use it in a tool, and import only its types here`;
}
