/** Deploys, lists and rolls back the code of a tenant. */
import type { BuiltDeployment, DeploymentSummary, SourceFiles } from '../../contracts/index.ts';
import { queryOf } from '../client/request-parts.ts';
import type { DeploymentView } from '../http/deployments.ts';
import { checkFields, checkText } from './options.ts';
import type { Requests } from './requests.ts';
import { isNotDeployed, uploadDeployment } from './upload.ts';

/** The deployed workflows and actors of a tenant. */
export interface TenantCode {
  /**
   * Makes source files, or the JSON of `skein workflows pack`, the current version of a deployment, which by default
   * is named `main`. Rejects with SKILL_BUILD_FAILED, whose `position` has the file and the line.
   */
  deploy(
    code: { readonly name?: string; readonly files: SourceFiles } | BuiltDeployment,
  ): Promise<DeploymentSummary>;
  /** Manages what `deploy` has stored. */
  readonly deployments: {
    /** Returns each deployment with its versions, newest first. */
    list(): Promise<readonly DeploymentView[]>;
    /** Returns the files of a version, by default the current one, or null if it was uploaded as a bundle. */
    files(name: string, version?: string): Promise<SourceFiles | null>;
    /** Makes a stored version the current one. Open runs keep their own. */
    rollBack(name: string, version: string): Promise<void>;
    /** Deletes a deployment that has no unfinished runs, and keeps its data. */
    delete(name: string): Promise<void>;
  };
  /** Returns the TypeScript declaration of `tools`, which describes what the tenant's code may call. */
  declarations(): Promise<string>;
}

const path = '/v1/deployments';
/** The builds of other tenants may come first. */
const BUILD_MS = 300_000;

function pathOf(name: string): string {
  checkText('name', name);
  return `${path}/${encodeURIComponent(name)}`;
}

export const tenantCode = (requests: Pick<Requests, 'send'>): TenantCode => ({
  deploy: async (code) => {
    checkFields('deploy', code, ['name', 'files', 'version', 'code']);
    return uploadDeployment(requests, { ...code, name: code.name ?? 'main' }, BUILD_MS);
  },
  deployments: {
    list: async () =>
      (await requests.send<{ deployments: DeploymentView[] }>({ path })).deployments,
    files: async (name, version) => {
      const request = { path: `${pathOf(name)}/files?${queryOf({ version })}` };
      return (await requests.send<{ files: SourceFiles | null }>(request)).files;
    },
    rollBack: async (name, version) =>
      void (await requests.send({ path, body: { name, version } })),
    delete: async (name) => {
      await requests.send({ path: `${pathOf(name)}/delete`, body: {} }).catch((thrown: unknown) => {
        if (!isNotDeployed(thrown)) throw thrown;
      });
    },
  },
  declarations: async () =>
    (await requests.send<{ declarations: string }>({ path: '/v1/tools' })).declarations,
});
