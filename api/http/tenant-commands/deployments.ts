/** The requests about deployments that a tenant's key may send. The key decides what its code may call. */
import { accessOf } from '../deployments.ts';
import { nameOf, skillsOf } from '../tenant-runs.ts';
import {
  changing,
  reading,
  refuseOtherTenant,
  type TenantCommand,
  type TenantCommands,
  type TenantRequest,
} from './command.ts';

const ROUTE = '/v1/tenants/:name/deployments';

const pathOf = ({ caller }: TenantRequest, ending: string): string =>
  `/v1/tenants/${caller.tenant}/deployments${ending}`;

const list = (ending: string): TenantCommand =>
  reading(
    async (request) =>
      refuseOtherTenant(request, request.name) ?? request.node.get(pathOf(request, ending)),
  );

/** The policy must permit each of `operations`. */
const change = (ending: string, ...operations: readonly string[]): TenantCommand =>
  changing(async (request) => {
    const { node, caller, name, body } = request;
    const refused = refuseOtherTenant(request, name);
    if (refused) return refused;
    const resource = body.version ? `${body.name}@${body.version}` : String(body.name);
    for (const operation of operations) {
      const permitted = await request.permit(resource, operation);
      if (!permitted.ok) return permitted;
    }
    const rights = {
      access: accessOf(caller),
      isPlatform: undefined,
      isOperator: caller.role === 'operator' || undefined,
      ...(ending === '' && { isHosted: caller.isHosted }),
    };
    return node.post(pathOf(request, ending), { ...body, ...rights, by: nameOf(caller) });
  });

export const DEPLOYMENT_COMMANDS: TenantCommands = {
  'GET /v1/skills': reading(skillsOf),
  [`GET ${ROUTE}`]: list(''),
  [`GET ${ROUTE}/outcomes`]: list('/outcomes'),
  [`POST ${ROUTE}`]: change('', 'createDeployment'),
  // On the public API, `createDeployment` is what chooses the current version.
  [`POST ${ROUTE}/pin`]: change('/pin', 'createDeployment', 'pinDeployment'),
  [`POST ${ROUTE}/remove`]: change('/remove', 'deleteDeployment'),
};
