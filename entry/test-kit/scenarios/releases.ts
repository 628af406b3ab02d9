/** Builds the releases of a scenario, with the bundler and the checks of a real deploy. */
import { join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  type BuildSettings,
  type BuiltDeployment,
  type ErrorDetails,
  failure,
  valueIn,
} from '../../../contracts/index.ts';
import {
  DefinitionSandbox,
  type DeployedCode,
  readUpload,
  scanDeployment,
} from '../../../skills/index.ts';
import type { Scenario } from './types.ts';

export interface Release {
  readonly folder: string;
  readonly upload: BuiltDeployment;
  readonly code: DeployedCode;
}

/** All releases are versions of one deployment, whatever their packages are called. */
export const DEPLOYMENT = 'scenario';

/** @throws SkeinException with FILE_UNREADABLE, SKILL_BUILD_FAILED or MANIFEST_INVALID. */
export async function buildReleases({
  workflows,
  reuseContext,
}: Scenario): Promise<readonly Release[]> {
  const sandbox = new DefinitionSandbox();
  const releases: Release[] = [];
  for (const given of [workflows].flat()) {
    const folder = resolve(given instanceof URL ? fileURLToPath(given) : given);
    const built = await build(folder, { reuseContext });
    const upload = { ...built, name: DEPLOYMENT };
    // The process remembers what this finds, so a simulated node starts no real sandbox for the upload.
    releases.push({ folder, upload, code: valueIn(await readUpload(upload, sandbox)) });
  }
  return releases;
}

/** The bundler names a file relative to its folder, which would not tell the releases apart. */
async function build(folder: string, settings: BuildSettings): Promise<BuiltDeployment> {
  const scanned = await scanDeployment(folder, settings);
  const built = scanned.ok ? await scanned.value.build() : scanned;
  if (built.ok || built.error.code !== 'SKILL_BUILD_FAILED') return valueIn(built);
  const details = built.error.details as ErrorDetails['SKILL_BUILD_FAILED'];
  const file = relative('.', resolve(folder, details.file));
  return valueIn(failure('SKILL_BUILD_FAILED', { ...details, file }));
}

/** Returns the names of the releases' workflows and actor kinds. */
export function definedNames(releases: readonly Release[]) {
  const manifests = releases.flatMap(({ code }) => code.definitions.map((each) => each.manifest));
  const namesOf = (isActor: boolean): readonly string[] => [
    ...new Set(manifests.flatMap(({ name, actor }) => (Boolean(actor) === isActor ? name : []))),
  ];
  return { workflow: namesOf(false), actorKind: namesOf(true) };
}

/** Returns the workflows that an event starts in any of the releases. */
export const subscribersIn = (releases: readonly Release[], event: string): readonly string[] =>
  releases
    .flatMap(({ code }) => code.definitions)
    .flatMap(({ manifest }) => (manifest.workflow?.on?.includes(event) ? manifest.name : []));

/** Returns a place in a release as a path from the working directory. */
export const placeIn = ({ folder }: Release, at: string): string => relative('.', join(folder, at));
