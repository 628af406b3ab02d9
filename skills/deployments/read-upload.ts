/**
 * Derives the manifests of an upload. Its report comes from untrusted code, so it can only request what
 * the options of a workflow or an actor can.
 */
import { isDeepStrictEqual } from 'node:util';
import Type, { type Static } from 'typebox';
import type { AnyDurableActor } from '../../contracts/authoring/actor/index.ts';
import {
  type BuiltDeployment,
  checker,
  type Failure,
  failure,
  keepNewest,
  LIMITS,
  type Mismatch,
  type Result,
  reasonOf,
  type SkillManifest,
  type SourceFiles,
  success,
} from '../../contracts/index.ts';
import { report } from '../packages/actor-file.ts';
import { manifestOfActor } from '../packages/actor-manifest.ts';
import { packageOf } from '../packages/content-hash.ts';
import type { DefinitionSandbox } from '../packages/definition-sandbox.ts';
import { manifestOfWorkflow } from '../packages/workflow-manifest.ts';
import { noDefinitions } from './build.ts';
import {
  type Bundles,
  type DefinitionKind,
  type DeploymentOrigin,
  decompress,
  type FileBundle,
  versionOf,
} from './bundles.ts';
import { type DefinitionName, DefinitionSiteSchema, positionIn } from './definition-sites.ts';
import type { UnpackUpload } from './unpack-upload.ts';

/** The code of a version, as a node stores it. `source` is a position in `sources`. */
export interface DeployedCode {
  readonly definitions: readonly { readonly manifest: SkillManifest; readonly source: number }[];
  readonly sources: readonly string[];
  /** What was uploaded, if a node has built the version. */
  readonly files?: SourceFiles | undefined;
  readonly origin?: DeploymentOrigin | undefined;
  /** The definitions that nothing can reach by name, although their author probably expects that. */
  readonly leftOut?: readonly Pick<DefinitionName, 'kind' | 'name'>[] | undefined;
}

const source = Type.String({ minLength: 1, maxLength: LIMITS.skillSourceBytes });
const file = Type.String({ maxLength: 300 });
const files = Type.Array(file, { maxItems: 1_000 });
const checkBundles = checker(
  Type.Object({
    reporter: source,
    files: Type.Array(Type.Object({ file, kind: Type.Enum(['workflow', 'actor']), source }), {
      maxItems: 1_000,
    }),
    origin: Type.Optional(Type.Object({ name: file, folder: file })),
    sites: Type.Optional(Type.Array(DefinitionSiteSchema)),
  }),
);
const ReportSchema = Type.Object({
  workflows: Type.Array(
    Type.Object({
      data: Type.Object({ name: Type.String() }),
      options: Type.Array(Type.Tuple([Type.String(), Type.Array(Type.String())])),
      /** An exported array or object has the workflow. */
      isCollected: Type.Optional(Type.Boolean()),
      files,
    }),
    { maxItems: LIMITS.deploymentWorkflows },
  ),
  actors: Type.Array(Type.Object({ data: Type.Object({ kind: Type.String() }), files }), {
    maxItems: LIMITS.deploymentActors,
  }),
  reuseContext: Type.Optional(Type.Literal(true)),
});
const checkReport = checker(ReportSchema);
type Report = Static<typeof ReportSchema>;

const FROZEN_ADVICE =
  'reuseContext freezes the built-in objects. Remove the code that changes one, or deploy without that option';

const GATES: readonly string[] = ['concurrency', 'rateLimit', 'debounce'];

/** A command or a simulation unpacks its user's own code, which needs no confinement. */
const unpackHere: UnpackUpload = (code) =>
  decompress(code).then(
    (value) => success({ value }),
    (thrown: unknown) => success({ problem: reasonOf(thrown) }),
  );

/** Fails with PACKAGE_INVALID, PACKAGE_TAMPERED, SKILL_BUILD_FAILED, MANIFEST_INVALID, or as the sandbox does. */
export async function readUpload(
  { name, version, code }: BuiltDeployment,
  sandbox: Pick<DefinitionSandbox, 'evaluate' | 'findUnloadable'>,
  unpack: UnpackUpload = unpackHere,
): Promise<Result<DeployedCode>> {
  const file = `deployment ${name}`;
  const invalid = (mismatch: Mismatch) => failure('PACKAGE_INVALID', { ...mismatch, file });
  const unpacked = await unpack(code);
  if (!unpacked.ok) return unpacked;
  if ('problem' in unpacked.value)
    return invalid({
      pointer: '/code',
      found: unpacked.value.problem,
      expected: 'a built deployment',
    });
  const bundles = checkBundles(unpacked.value.value);
  if (!bundles.ok) return invalid(bundles.mismatch);
  if (versionOf(bundles.value.reporter) !== version)
    return failure('PACKAGE_TAMPERED', { package: name, reason: `its version is not ${version}` });
  const reported = await report(bundles.value.reporter, file, sandbox);
  if (!reported.ok) return reported;
  const checked = checkReport(reported.value);
  if (!checked.ok) return invalid(checked.mismatch);
  const read = codeOf(checked.value, bundles.value, file);
  if (!read.ok || !checked.value.reuseContext) return read;
  return (await refuseUnloadable(read.value, bundles.value, sandbox)) ?? read;
}

/** The hashes of recent bundles that load in a frozen context. A scenario uploads its releases once for each seed. */
const loadable = new Map<string, true>();
const LOADABLE_MAX = 2_000;

/** The definitions were read in a fresh context, in which code can still change the built-in objects. */
async function refuseUnloadable(
  { definitions, sources }: DeployedCode,
  { files }: Bundles,
  sandbox: Pick<DefinitionSandbox, 'findUnloadable'>,
): Promise<Failure | undefined> {
  const workflows = sources.flatMap((text, at) => {
    const { manifest } = definitions.find((each) => each.source === at) ?? {};
    const skill = manifest?.workflow && packageOf(manifest, text);
    return skill && !loadable.has(skill.contentHash) ? [skill] : [];
  });
  if (workflows.length === 0) return undefined;
  const found = await sandbox.findUnloadable(workflows);
  if (!found.ok) return found;
  if (!found.value) {
    for (const { contentHash } of workflows) keepNewest(loadable, contentHash, true, LOADABLE_MAX);
    return undefined;
  }
  const { skill, message, at } = found.value;
  const { file = skill.manifest.name } = files.find((each) => each.source === skill.source) ?? {};
  const advice = message.includes('reuseContext') ? '' : `. ${FROZEN_ADVICE}`;
  const reason = `its top level${at ? ` (${at})` : ''} fails in a shared context, so every run would fail: ${message}${advice}`;
  return failure('SKILL_BUILD_FAILED', { file, reason, ...(at && { at }) });
}

function codeOf(reported: Report, bundles: Bundles, deployment: string): Result<DeployedCode> {
  const { sites = [] } = bundles;
  const hidden = reported.workflows.find(
    ({ files, options }) => files.length === 0 && options.some(([name]) => name === 'on'),
  );
  if (hidden) {
    const reason = `the workflow ${hidden.data.name.slice(0, 64)} subscribes to events, so a file must export it`;
    const position = positionIn(sites, nameOf(hidden));
    return failure('SKILL_BUILD_FAILED', { file: deployment, ...position, reason });
  }
  const byName = new Map<string, { manifest: SkillManifest; bundle: FileBundle }>();
  for (const [manifest, bundle, definition] of manifestsOf(reported, bundles)) {
    const refuse = (reason: string, pointer?: string) => {
      const position = positionIn(sites, definition, pointer);
      return failure('SKILL_BUILD_FAILED', { file: bundle.file, ...position, reason });
    };
    if (!manifest.ok) {
      if (!bundles.sites || manifest.error.code !== 'MANIFEST_INVALID') return manifest;
      const { pointer, found, expected } = manifest.error.details as Mismatch;
      return refuse(`${pointer}: found ${found}, expected ${expected}`, pointer);
    }
    const { name, workflow } = manifest.value;
    const twin = byName.get(name)?.bundle;
    if (twin)
      return refuse(`the ${bundle.kind} ${name} has the name of a ${twin.kind} in ${twin.file}`);
    if (workflow?.uses)
      return refuse(
        `a deployed workflow cannot call the path ${workflow.uses[0]}. Import the code, or call it by name`,
      );
    byName.set(name, { manifest: manifest.value, bundle });
  }
  const all = [...byName.values()];
  if (all.length === 0) {
    const [first] = [...reported.workflows, ...reported.actors];
    return noDefinitions(deployment, first && positionIn(sites, nameOf(first)));
  }
  if (reported.reuseContext && !all.some(({ manifest }) => manifest.workflow)) {
    const reason =
      'reuseContext applies only to workflows, and no file exports one. Leave the option out';
    return failure('SKILL_BUILD_FAILED', { file: deployment, reason });
  }
  // Each package is hashed and stored by itself, even if it shares its file with others.
  const length = all.reduce((sum, { bundle }) => sum + bundle.source.length, 0);
  if (length > LIMITS.deploymentSourceBytes) {
    const reason = `the packages have ${length} bytes, over the limit of ${LIMITS.deploymentSourceBytes} bytes`;
    return failure('SKILL_BUILD_FAILED', { file: deployment, reason });
  }
  const used = [...new Set(all.map(({ bundle }) => bundle))];
  return success({
    definitions: all.map(({ manifest, bundle }) => ({ manifest, source: used.indexOf(bundle) })),
    sources: used.map((bundle) => bundle.source),
    origin: bundles.origin,
    leftOut: leftOutOf(reported),
  });
}

type ReportedWorkflow = Report['workflows'][number];

const nameOf = (reported: ReportedWorkflow | Report['actors'][number]): DefinitionName =>
  'options' in reported
    ? { kind: 'workflow', name: reported.data.name, files: reported.files }
    : { kind: 'actor', name: reported.data.kind, files: reported.files };

/** Any other workflow that is not exported is meant to be a child. */
const leftOutOf = ({ workflows, actors }: Report): DeployedCode['leftOut'] =>
  [...workflows.filter(({ isCollected }) => isCollected), ...actors]
    .filter(({ files }) => files.length === 0)
    .map(nameOf)
    .map(({ kind, name }) => ({ kind, name: name.slice(0, 64) }));

/** Yields each manifest with its bundle, and with the definition that an error in it belongs to. */
function* manifestsOf(
  { workflows, actors, reuseContext }: Report,
  bundles: Bundles,
): Generator<readonly [Result<SkillManifest>, FileBundle, DefinitionName]> {
  // A file that re-exports a definition contains more code than the one that makes it.
  const smallest = (kind: DefinitionKind, files: readonly string[]): FileBundle | undefined =>
    bundles.files
      .filter((each) => each.kind === kind && files.includes(each.file))
      .sort((a, b) => a.source.length - b.source.length)[0];
  // A workflow that no file exports runs as a child, from the package of its parent.
  const unexported = workflows.filter(({ files }) => files.length === 0);
  for (const workflow of workflows) {
    const bundle = smallest('workflow', workflow.files);
    if (!bundle) continue;
    const manifest = manifestOfPackage(workflow, unexported, bundle, reuseContext);
    const failsAlike = (member: ReportedWorkflow): boolean =>
      isDeepStrictEqual(manifestOfPackage(member, [], bundle), manifest);
    const culprit = manifest.ok ? undefined : [workflow, ...unexported].find(failsAlike);
    yield [manifest, bundle, nameOf(culprit ?? workflow)];
  }
  for (const actor of actors) {
    const bundle = smallest('actor', actor.files);
    if (!bundle) continue;
    yield [manifestOfActor(actor.data as AnyDurableActor, bundle.file), bundle, nameOf(actor)];
  }
}

function manifestOfPackage(
  workflow: ReportedWorkflow,
  children: readonly ReportedWorkflow[],
  { source, file }: FileBundle,
  reuseContext?: true,
): Result<SkillManifest> {
  const members = [workflow, ...children];
  const definition = {
    ...workflow.data,
    all: members.map(({ data }) => data),
    options: members.map(({ data, options }) => [data.name, options]),
    hasGates: members.some(({ options }) => options.some(([name]) => GATES.includes(name))),
  };
  return manifestOfWorkflow(definition, source, file, reuseContext);
}
