/** Turns the stored code of a version into one package for each workflow and actor. */
import type { DeploymentSummary, PackageDeployment, SkillPackage } from '../../contracts/index.ts';
import { packageOf } from '../packages/content-hash.ts';
import { KIND_PLACEHOLDER } from './bundles.ts';
import type { DeployedCode } from './read-upload.ts';

/** The packages of one version, by name. */
export type DeployedPackages = ReadonlyMap<string, SkillPackage>;

/** The names that a version defines. */
export type DefinedNames = Pick<DeploymentSummary, 'workflows' | 'actors'>;

/** Returns the sorted names of a version's definitions. */
export function namesIn({ definitions }: DeployedCode): DefinedNames {
  const namesOf = (kind: 'workflow' | 'actor'): string[] =>
    definitions.flatMap(({ manifest }) => (manifest[kind] ? manifest.name : [])).sort();
  return { workflows: namesOf('workflow'), actors: namesOf('actor') };
}

/** Returns whether a version was built with `reuseContext`. */
export const reusesContext = ({ definitions }: DeployedCode): boolean =>
  definitions.some(({ manifest }) => manifest.workflow?.reuseContext);

/** Returns the packages of a version. */
export function packagesOf(
  id: Pick<PackageDeployment, 'name' | 'version' | 'access' | 'isLocked'>,
  code: DeployedCode,
): DeployedPackages {
  const deployment = { ...id, workflows: namesIn(code).workflows, grants: grantsOf(code) };
  const packages = hashed.getOrInsertComputed(code, hashAll);
  return new Map(packages.map((each) => [each.manifest.name, { ...each, deployment }]));
}

/** Hashing a large bundle takes milliseconds, and the nodes of a simulation all load the same code. */
const hashed = new WeakMap<DeployedCode, readonly SkillPackage[]>();

const hashAll = ({ definitions, sources }: DeployedCode): readonly SkillPackage[] =>
  definitions.map(({ manifest, source: at }) => {
    const source = sources[at] ?? '';
    const own = manifest.actor ? source.replace(KIND_PLACEHOLDER, manifest.name) : source;
    return packageOf(manifest, own);
  });

/**
 * Returns what the key could also grant to a plan that it submits, and the deployment's own actors. A child
 * inherits the grants, so they cover all definitions. Each one still gets only what it requests.
 */
function grantsOf(code: DeployedCode): PackageDeployment['grants'] {
  const requests = code.definitions.flatMap(({ manifest }) => manifest.capabilities?.http ?? []);
  const hosts = [...new Set(requests.flatMap((http) => http.hosts))];
  const methods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'] as const;
  const { actors: kinds } = namesIn(code);
  return {
    log: true,
    kv: true,
    random: true,
    clock: true,
    ...(hosts.length > 0 && { http: { hosts, methods } }),
    ...(kinds.length > 0 && { actor: { kinds } }),
  };
}
