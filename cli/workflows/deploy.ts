/** `skein workflows deploy`: builds a folder on this machine, and makes it the current version of a deployment. */
import {
  type BuildSettings,
  DEFAULT_TENANT,
  type DeploymentResult,
  formatDeployment,
} from '../../contracts/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { defaultTenant } from '../shared/default-tenant.ts';
import {
  type GlobalOptions,
  green,
  printJson,
  printLine,
  reportError,
  wrap,
} from '../shared/output.ts';
import { printImpact } from '../shared/print-impact.ts';
import { userName } from '../shared/user-name.ts';
import { builtDeployment } from './built-deployment.ts';

export interface DeployOptions extends GlobalOptions, BuildSettings {
  readonly name?: string;
  readonly tenant?: string;
  readonly lock?: boolean;
}

export async function deployCommand(source: string, options: DeployOptions): Promise<number> {
  const { data, json } = options;
  const built = await builtDeployment(source, 'path', { reuseContext: options.reuseContext });
  if (!built.ok) return reportError(built.error, json);
  const { name = built.value.name, tenant = await defaultTenant() } = options;
  const { version, code } = built.value;
  const reuseContext = options.reuseContext ?? built.value.reuseContext;
  // As with `app.tenant(name).deploy`, code for a customer gets that tenant's permissions.
  const rights =
    tenant === DEFAULT_TENANT
      ? { access: 'all' }
      : { access: 'public', isHosted: true, isPlatform: true };
  const deployed = await askNode<DeploymentResult>(data, {
    path: `/v1/tenants/${encodeURIComponent(tenant)}/deployments`,
    body: { name, version, code, reuseContext, isLocked: options.lock, ...rights, by: userName() },
    isClusterWide: true,
  });
  if (!deployed.ok) return reportError(deployed.error, json);
  if (json) printJson(deployed.value);
  else {
    const { workflows, actors, impact } = deployed.value;
    const names = [...workflows, ...actors].join(', ');
    printLine(
      wrap(`${green('deployed')} ${formatDeployment(deployed.value)} to ${tenant}: ${names}`, 2),
    );
    printImpact(impact);
  }
  return 0;
}
