/** Deploys, lists and rolls back the code of a tenant. */
import type {
  BuildSettings,
  BuiltDeployment,
  DeploymentResult,
  DeploymentVersion,
  RemovalResult,
  SourceFiles,
} from '../../contracts/index.ts';
import { queryOf } from '../client/request-parts.ts';
import type { DeploymentView } from '../http/deployments.ts';
import { checkFields, checkShare, checkText } from './options.ts';
import type { Requests } from './requests.ts';
import { isNotDeployed, uploadDeployment } from './upload.ts';

/** The options of a change of version. */
export interface RolloutOptions {
  /** Only reports the `impact` that the change would have. */
  readonly dryRun?: boolean;
}

/** The options of `deploy`. */
export interface DeployOptions extends RolloutOptions, BuildSettings {
  /** Ramps the version: it gets this share of new runs, events and actor keys, from 0 to 1, and does not become current. */
  readonly share?: number;
  /** Locks the deployment, so that the tenant's own keys cannot change, shadow or read it. It needs an admin key. */
  readonly isLocked?: boolean;
}

/** The deployed workflows and actors of a tenant. */
export interface TenantCode {
  /**
   * Makes source files, or the JSON of `skein workflows pack`, the current version of a deployment, which by default
   * is named `main`. Rejects with SKILL_BUILD_FAILED, whose `position` has the file and the line.
   */
  deploy(
    code: { readonly name?: string; readonly files: SourceFiles } | BuiltDeployment,
    options?: DeployOptions,
  ): Promise<DeploymentResult>;
  /** Manages what `deploy` has stored. */
  readonly deployments: {
    /** Returns each deployment with its versions, newest first. `outcomes` adds how their recent runs and actor turns have ended. */
    list(options?: { readonly include?: 'outcomes' }): Promise<readonly DeploymentView[]>;
    /** Returns the files of a version, by default the current one, or null if it was uploaded as a bundle. */
    files(name: string, version?: string): Promise<SourceFiles | null>;
    /** Makes an earlier version the current one, whichever replicas are connected. Open runs keep their own. */
    rollBack(
      name: string,
      version: string,
      options?: RolloutOptions,
    ): Promise<DeploymentResult & void>;
    /** Gives a stored version a share of new runs, events and actor keys, from 0 to 1. */
    ramp(
      name: string,
      version: string,
      share: number,
      options?: RolloutOptions,
    ): Promise<DeploymentResult>;
    /** Makes a ramped, withdrawn or other stored version the current one. */
    promote(name: string, version: string, options?: RolloutOptions): Promise<DeploymentResult>;
    /** Takes all new work from a version, also that of its own replicas. If it is current, the previous one returns. */
    withdraw(name: string, version: string, options?: RolloutOptions): Promise<DeploymentResult>;
    /** Deletes a deployment that has no unfinished runs, and keeps its data. `impact` lists the work that is left without code. */
    delete(name: string): Promise<RemovalResult & void>;
  };
  /** Returns the TypeScript declaration of `tools`, which describes what the tenant's code may call. */
  declarations(): Promise<string>;
}

const path = '/v1/deployments';
/** The builds of other tenants may come first. */
const BUILD_MS = 300_000;

/** Makes a result assignable to `void` too, because released programs declare some calls as `Promise<void>`. */
const ignorable = <Value>(value: Value): Value & void => value as Value & void;

function pathOf(name: string): string {
  checkText('name', name);
  return `${path}/${encodeURIComponent(name)}`;
}

async function change(
  requests: Pick<Requests, 'send'>,
  body: DeploymentVersion & { readonly share?: number; readonly withdraws?: true },
  options: RolloutOptions = {},
): Promise<DeploymentResult> {
  checkFields('a change of version', options, ['dryRun']);
  return uploadDeployment(requests, { ...body, ...options }, BUILD_MS);
}

export const tenantCode = (requests: Pick<Requests, 'send'>): TenantCode => ({
  deploy: async (code, options = {}) => {
    checkFields('deploy', code, ['name', 'files', 'version', 'code', 'reuseContext']);
    checkFields('deploy', options, ['share', 'dryRun', 'isLocked', 'reuseContext']);
    return uploadDeployment(requests, { ...code, ...options, name: code.name ?? 'main' }, BUILD_MS);
  },
  deployments: {
    list: async (options = {}) => {
      checkFields('list', options, ['include']);
      const request = { path: options.include ? `${path}?${queryOf(options)}` : path };
      return (await requests.send<{ deployments: DeploymentView[] }>(request)).deployments;
    },
    files: async (name, version) => {
      const request = { path: `${pathOf(name)}/files?${queryOf({ version })}` };
      return (await requests.send<{ files: SourceFiles | null }>(request)).files;
    },
    rollBack: async (name, version, options) =>
      ignorable(await change(requests, { name, version }, options)),
    promote: (name, version, options) => change(requests, { name, version }, options),
    ramp: async (name, version, share, options) => {
      // Without a share, the request would promote the version.
      checkShare(share);
      return change(requests, { name, version, share }, options);
    },
    withdraw: (name, version, options) =>
      change(requests, { name, version, withdraws: true }, options),
    delete: async (name) => {
      const request = { path: `${pathOf(name)}/delete`, body: {} };
      const removed = await requests
        .send<Partial<RemovalResult>>(request)
        .catch((thrown: unknown) => {
          if (!isNotDeployed(thrown)) throw thrown;
        });
      return ignorable({ impact: removed?.impact ?? [] });
    },
  },
  declarations: async () =>
    (await requests.send<{ declarations: string }>({ path: '/v1/tools' })).declarations,
});
