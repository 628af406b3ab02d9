/** Operations of the HTTP API that list approval requests and vote on them. */
import Type, { type Static } from 'typebox';
import { closed, failure, type Result, success } from '../../contracts/index.ts';
import { policyToSkipApproval } from '../../runtime/index.ts';
import type { ApprovalView, Vote } from '../../sandbox/index.ts';
import { type ApiRequest, type Operation, operation } from './operation.ts';

const text = Type.String();
const textOrNull = Type.Union([text, Type.Null()]);
const texts = Type.Array(text);
const time = Type.String({ format: 'date-time' });

const ApprovalSchema = Type.Object(
  {
    id: text,
    skill: text,
    call: text,
    arguments: Type.Array(Type.Unknown()),
    risk: text,
    state: Type.String({
      description: '`waiting`, `approved`, `denied`, `used` or `expired`.',
      examples: ['waiting'],
    }),
    correlationId: text,
    requestedAt: time,
    expiresAt: time,
    approversNeeded: Type.Integer(),
    approvedBy: texts,
    deniedBy: textOrNull,
    reason: textOrNull,
    tenant: text,
    contentHash: Type.String({ description: 'The content hash of the skill.' }),
    actionHash: Type.String({
      description: 'The hash that approvers sign together with their verdict.',
    }),
    withoutPeople: Type.String({
      description: 'A rule for policy.cedar that would allow such actions without approval.',
    }),
  },
  closed,
);
/** A skill's request for approval of an action, pending or decided. */
export type ApprovalOfCaller = Static<typeof ApprovalSchema>;

const approvalOf = (view: ApprovalView): ApprovalOfCaller => ({
  id: view.approval,
  state: view.state,
  call: view.call,
  arguments: [...view.args],
  skill: view.request.principal.name,
  risk: view.risk,
  correlationId: view.correlationId,
  approversNeeded: view.approversNeeded,
  approvedBy: [...view.approvedBy],
  deniedBy: view.deniedBy,
  reason: view.reason,
  actionHash: view.actionHash,
  tenant: view.request.principal.tenant,
  contentHash: view.request.principal.contentHash,
  withoutPeople: policyToSkipApproval(view.request),
  requestedAt: new Date(view.requestedAtMs).toISOString(),
  expiresAt: new Date(view.expiresAtMs).toISOString(),
});

/** Fails with APPROVAL_NOT_FOUND, also if the approval belongs to another tenant. */
export async function ownApproval({
  node,
  caller,
  name,
}: Pick<ApiRequest, 'node' | 'caller' | 'name'>): Promise<Result<ApprovalView>> {
  const found = await node.get<ApprovalView>(`/v1/approvals/${encodeURIComponent(name)}`);
  const isOwn = !found.ok || found.value.request.principal.tenant === caller.tenant;
  return isOwn ? found : failure('APPROVAL_NOT_FOUND', { approval: name.slice(0, 100) });
}

/** Lists the approvals of the caller's tenant. */
export const tenantApprovals = ({
  node,
  caller,
}: Pick<ApiRequest, 'node' | 'caller'>): Promise<Result<readonly ApprovalView[]>> =>
  node.get(`/v1/tenants/${encodeURIComponent(caller.tenant)}/approvals`);

const VoteSchema = Type.Object(
  {
    verdict: Type.Unsafe<Vote['verdict']>({ type: 'string', enum: ['approve', 'deny'] }),
    by: Type.String({
      minLength: 1,
      maxLength: 64,
      description: "An approver's name from approvers.yaml.",
    }),
    reason: Type.Optional(Type.String({ minLength: 1, maxLength: 500 })),
    signature: Type.String({
      maxLength: 100,
      description: 'An Ed25519 signature in base64; see docs/reference/policy.md.',
    }),
  },
  closed,
);

export const APPROVAL_OPERATIONS: readonly Operation[] = [
  operation('listApprovals', {
    method: 'GET',
    path: '/v1/approvals',
    role: 'reader',
    status: 200,
    summary: 'Lists approval requests, newest first.',
    answer: Type.Object({ approvals: Type.Array(ApprovalSchema) }, closed),
    handle: async (request) => {
      const found = await tenantApprovals(request);
      return found.ok ? success({ approvals: found.value.map(approvalOf) }) : found;
    },
  }),
  operation('getApproval', {
    method: 'GET',
    path: '/v1/approvals/{id}',
    role: 'reader',
    status: 200,
    summary: 'Returns one approval request.',
    answer: ApprovalSchema,
    handle: async (request) => {
      const found = await ownApproval(request);
      return found.ok ? success(approvalOf(found.value)) : found;
    },
  }),
  operation('vote', {
    method: 'POST',
    path: '/v1/approvals/{id}/vote',
    role: 'reader',
    status: 200,
    summary: "Approves or denies exactly this action, with an approver's signature.",
    body: VoteSchema,
    takesIdempotencyKey: true,
    answer: ApprovalSchema,
    handle: async (request) => {
      const found = await ownApproval(request);
      if (!found.ok) return found;
      const { body, idempotencyKey } = request;
      const vote = { approval: found.value.approval, ...body, idempotencyKey };
      const permitted = await request.permit(vote.approval);
      if (!permitted.ok) return permitted;
      const voted = await request.node.post<ApprovalView>('/v1/approvals', vote);
      return voted.ok ? success(approvalOf(voted.value)) : voted;
    },
  }),
];
