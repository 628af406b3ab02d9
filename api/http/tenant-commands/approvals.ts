/** The requests about approvals that a tenant's key may send. A vote counts by its signature, so a reader may send one. */
import { ownApproval, tenantApprovals } from '../approvals.ts';
import { reading, type TenantCommands } from './command.ts';

export const APPROVAL_COMMANDS: TenantCommands = {
  'GET /v1/approvals': reading(tenantApprovals),
  'GET /v1/approvals/:id': reading(ownApproval),
  'POST /v1/approvals': reading(async (request) => {
    const name = String(request.body.approval);
    const found = await ownApproval({ ...request, name });
    if (!found.ok) return found;
    const permitted = await request.permit(name, 'vote');
    return permitted.ok ? request.node.post('/v1/approvals', request.body) : permitted;
  }),
};
