/** Reads the code of a request, and stores it as a version. Its methods reject with a `SkeinException`. */
import {
  type BuildSettings,
  type BuiltDeployment,
  canonicalJson,
  type DeploymentPart,
  type DeploymentVersion,
  type Failure,
  failure,
  type Ports,
  type Result,
  type SourceFiles,
  valueIn,
} from '../../contracts/index.ts';
import {
  compress,
  type DeployedCode,
  namesIn,
  reusesContext,
  versionOf,
} from '../../skills/index.ts';
import type { NodeTenants } from '../tenants/node-tenants.ts';
import {
  type Catalog,
  deploymentIn,
  existingDeployment,
  isStoredFor,
  notDeployed,
  type Rights,
  refuse,
  refused,
  refuseOtherService,
  refuseSharedNames,
  refuseWeakerKey,
  type Upload,
  versionIn,
} from './catalog.ts';
import { chunksIn, type DeploymentStore } from './deployment-store.ts';
import { makeCurrent, ramp } from './rollout.ts';
import { reserveParts, storePart } from './upload-parts.ts';
import { addKinds, refuseFull } from './upload-quotas.ts';

/** `DeployRequestSchema` describes its fields. */
export interface DeployRequest extends Rights, BuildSettings {
  readonly name: string;
  readonly version?: string;
  readonly files?: SourceFiles;
  readonly code?: string;
  readonly part?: DeploymentPart;
  readonly keepsCurrent?: boolean;
  readonly share?: number;
  readonly withdraws?: boolean;
  readonly dryRun?: boolean;
  /** Who has deployed, or decided on a ramp, a promotion or a withdrawal, for the audit log. */
  readonly by?: string;
  readonly isLocked?: boolean;
  /** The code is a customer's, so its new actor kinds go to the shared type. */
  readonly isHosted?: boolean;
}

export interface UploadParts {
  readonly store: DeploymentStore;
  readonly ports: Pick<Ports, 'clock' | 'timers' | 'random'>;
  readonly tenants?: Pick<NodeTenants, 'sharedKindsOf' | 'addSharedKinds' | 'guardAgainstDeletion'>;
  /** Bundles source files with the packages that the tenant is offered. */
  readonly build: (
    tenant: string,
    files: SourceFiles,
    settings: BuildSettings,
  ) => Promise<Result<BuiltDeployment>>;
  /** Reads an upload in the sandbox, and applies the operator's rules to it. */
  readonly admit: (tenant: string, upload: BuiltDeployment) => Promise<Result<DeployedCode>>;
}

/** The version that a request is about. It has `code` if that is new. */
export interface RequestedVersion extends DeploymentVersion {
  readonly code?: DeployedCode;
}

type ChangeCatalog = (tenant: string, change: (catalog: Catalog) => unknown) => Promise<Catalog>;

/** An upload that has not finished after this time is deleted. */
export const UPLOAD_MS_MAX = 600_000;

/** The parts of an upload are deleted this long after the latest one. */
const PARTS_KEPT_MS = 180_000;

export class Uploads {
  readonly #parts: UploadParts;
  readonly #change: ChangeCatalog;

  constructor(parts: UploadParts, change: ChangeCatalog) {
    this.#parts = parts;
    this.#change = change;
  }

  /** Builds and admits the code of a request, if it has any that is new. `guard` throws once the tenant is being deleted. */
  async read(tenant: string, given: DeployRequest, guard?: () => void): Promise<RequestedVersion> {
    const { store, build, admit } = this.#parts;
    const request = await this.#joined(tenant, given, guard);
    const { name, files, reuseContext } = request;
    if (files && (request.version ?? request.code) !== undefined) refuse(invalidUpload('both'));
    guard?.();
    const { version, code } = files
      ? valueIn(await build(tenant, files, { reuseContext }))
      : request;
    if (version === undefined) return valueIn<never>(invalidUpload('neither'));
    // An editor reads the files back, so even a change that leaves the bundles alike is a new version.
    const id = { name, version: files ? versionOf(canonicalJson([version, files])) : version };
    if (code === undefined || isStoredFor(await store.catalog(tenant), id, request)) return id;
    const admitted = valueIn(await admit(tenant, { name, version, code }));
    guard?.();
    return { ...id, code: { ...admitted, files } };
  }

  /** The code counts as garbage until it is whole, so that a crash leaves nothing behind. */
  async add(
    tenant: string,
    built: Omit<DeployRequest, 'code'> & DeploymentVersion,
    code: DeployedCode,
  ): Promise<void> {
    const { store, ports, tenants } = this.#parts;
    const { name, version, access, keepsCurrent, share } = built;
    const lock = built.isLocked && ({ isLocked: true } as const);
    const [defines, text] = [namesIn(code), await compress(code)];
    const id = Buffer.from(ports.random.bytes(12)).toString('base64url');
    const upload: Upload = { id, chunks: chunksIn(text) };
    const deployedAtMs = Math.floor(ports.clock.wallMs());
    const before = await this.#change(tenant, (catalog) => {
      refuse(refuseUpload(catalog, built, code) ?? refuseFull(catalog, built, defines, upload));
      catalog.garbage.push({ ...upload, dueAtMs: deployedAtMs + UPLOAD_MS_MAX });
    });
    const known = before.deployments.flatMap((each) => each.defines.actors);
    const added = defines.actors.filter((kind) => !known.includes(kind));
    if (built.isHosted) await tenants?.addSharedKinds(tenant, added);
    const shared = tenants?.sharedKindsOf(tenant) ?? [];
    await store.changeKinds((kinds) => {
      const problem = addKinds(kinds, code, tenant, deployedAtMs, shared);
      if (problem) refuse(refused(built, problem));
    });
    await store.writeCode(tenant, upload, text, defines);
    await this.#change(tenant, (catalog) => {
      // Another node has stored the same version meanwhile, so this copy stays garbage.
      if (isStoredFor(catalog, built, built)) return;
      if (ports.clock.wallMs() - deployedAtMs > UPLOAD_MS_MAX / 2)
        refuse(failure('OVERLOADED', { reason: 'storing the deployment took too long' }));
      refuse(refuseUpload(catalog, built, code));
      catalog.garbage = catalog.garbage.filter((each) => each.id !== id);
      const weaker = versionIn(catalog, built);
      if (weaker) {
        catalog.garbage.push({
          id: weaker.id,
          chunks: weaker.chunks,
          dueAtMs: deployedAtMs + UPLOAD_MS_MAX,
        });
        return void Object.assign(weaker, upload, { access, ...lock });
      }
      if (!deploymentIn(catalog, name))
        catalog.deployments.push({
          name,
          current: version,
          defines,
          isPinned: false,
          versions: [],
        });
      const deployment = existingDeployment(catalog, name);
      const folder = code.origin?.name === name ? code.origin.folder : undefined;
      const record = {
        version,
        deployedAtMs,
        access,
        ...lock,
        ...upload,
        ...(folder && { folder }),
        ...(reusesContext(code) && { reuseContext: true as const }),
      };
      const isFirst = deployment.current === version;
      if (keepsCurrent && !isFirst) return void deployment.versions.push(record);
      deployment.versions.unshift(record);
      if (share !== undefined && !isFirst) return ramp(catalog, { name, version, defines }, share);
      deployment.isPinned = false;
      makeCurrent(catalog, { name, version, defines });
    });
  }

  /** Returns the request with the content of all its parts. Fails with DEPLOYMENT_NOT_FOUND while one is missing. */
  async #joined(
    tenant: string,
    { part, ...request }: DeployRequest,
    guard?: () => void,
  ): Promise<DeployRequest> {
    if (!part) return request;
    if ((request.code ?? request.files) !== undefined) refuse(invalidUpload('`part` as well'));
    const { store, ports } = this.#parts;
    const dueAtMs = Math.floor(ports.clock.wallMs()) + PARTS_KEPT_MS;
    guard?.();
    await this.#change(tenant, (catalog) => reserveParts(catalog, part, dueAtMs));
    const content = await storePart(store, tenant, part);
    if (!content) refuse(notDeployed({ name: request.name, version: request.version ?? '' }));
    return { ...request, ...content };
  }
}

/** Returns DEPLOYMENT_REFUSED if new code may not become a version of the deployment. */
export const refuseUpload = (
  catalog: Catalog,
  request: DeploymentVersion & Rights,
  code: DeployedCode,
): Failure | undefined =>
  refuseWeakerKey(catalog, request, request) ??
  refuseSharedNames(catalog, request, namesIn(code)) ??
  refuseOtherService(catalog, request, code);

const invalidUpload = (found: string): Failure =>
  failure('ARGUMENT_INVALID', {
    argument: 'body',
    found,
    expected: 'either `files`, or `version` with its `code`',
  });
