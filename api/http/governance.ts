/** Operations of the HTTP API for approvals, the policy, the audit log and skill actors. */

import Type, { type Static } from 'typebox';
import type { ActorMessage } from '../../actors/index.ts';
import {
  closed,
  failure,
  type Json,
  LIMITS,
  mayBeProcessed,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { ActorTypes } from '../../runtime/index.ts';
import { type Explanation, policyToSkipApproval } from '../../runtime/index.ts';
import type { ApprovalView, Vote } from '../../sandbox/index.ts';
import { type AuditEntry, decisionIn } from '../../sandbox/index.ts';
import { viewerOf } from './actor-inspection.ts';
import { checkScope } from './actor-tokens.ts';
import { ACTOR_CALL_BYTES, type ApiRequest, type Operation, operation } from './operation.ts';
import { mayHaveActed } from './repeat-advice.ts';
import { refuseFile } from './tenant-runs.ts';
import { timeRangeOf } from './time-range.ts';

const text = Type.String();
const textOrNull = Type.Union([text, Type.Null()]);
const texts = Type.Array(text);
const time = Type.String({ format: 'date-time' });
const skillName = Type.String({ minLength: 1, maxLength: 200 });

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
async function ownApproval({ node, caller, name }: ApiRequest): Promise<Result<ApprovalView>> {
  const found = await node.get<ApprovalView>(`/v1/approvals/${encodeURIComponent(name)}`);
  const isOwn = !found.ok || found.value.request.principal.tenant === caller.tenant;
  return isOwn ? found : failure('APPROVAL_NOT_FOUND', { approval: name.slice(0, 100) });
}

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
      description: 'An Ed25519 signature in base64; see docs/reference/http.md.',
    }),
  },
  closed,
);

const ExplanationSchema = Type.Object(
  {
    decision: Type.String({
      description: 'The decision ID. Identical requests under the same policy share it.',
    }),
    allowed: Type.Boolean(),
    risk: text,
    reasons: texts,
    permits: Type.Array(text, { description: 'The policies that permit the call.' }),
    forbids: Type.Array(text, { description: 'The policies that forbid the call.' }),
    needed: Type.Array(text, { description: 'What the call still needs. Empty if it is allowed.' }),
  },
  closed,
);
const idsOf = (policies: Explanation['permits']): string[] => policies.map(({ id }) => id);
const explanationOf = (found: Explanation): Static<typeof ExplanationSchema> => ({
  decision: found.decision.id,
  allowed: found.decision.allowed,
  risk: found.decision.risk,
  reasons: [...found.decision.reasons],
  needed: [...found.needed],
  permits: idsOf(found.permits),
  forbids: idsOf(found.forbids),
});

const AuditSchema = Type.Object(
  {
    at: time,
    type: text,
    by: Type.String({ description: 'A skill, or the name of an API key.' }),
    action: text,
    on: text,
    decision: textOrNull,
    risk: textOrNull,
    code: textOrNull,
    count: Type.Integer({
      description: 'Identical events within one second are counted in one record.',
    }),
    correlationId: textOrNull,
    targets: Type.Optional(
      Type.Record(Type.String(), Type.Integer(), {
        description: 'The number of calls of each actor, in a record that covers several actors.',
      }),
    ),
  },
  closed,
);
function auditOf(entry: AuditEntry): Static<typeof AuditSchema> {
  const record = decisionIn(entry);
  // Other audit entries of a tenant use the same fields for the principal and the action.
  const facts = Object(entry.body) as Readonly<Record<string, Json | undefined>>;
  const { principal, action = facts.call, resource } = record?.request ?? Object(facts);
  const textOf = (value: unknown): string | null => (value ? String(value) : null);
  return {
    at: new Date(entry.atMs).toISOString(),
    type: entry.type,
    by: principal.name,
    action: String(action ?? ''),
    on: `${resource?.type ?? ''} ${resource?.id ?? ''}`,
    decision: textOf(facts.decision),
    risk: textOf(facts.risk),
    code: textOf(facts.code),
    count: record?.count ?? 1,
    correlationId: textOf(facts.correlationId),
    ...(record?.targets && { targets: record.targets }),
  };
}

const Audit = Type.Object(
  {
    since: Type.Optional(time),
    until: Type.Optional(time),
    skill: Type.Optional(skillName),
    denied: Type.Optional(Type.Literal('true', { description: 'Returns only denials.' })),
    limit: Type.Optional(Type.Integer({ minimum: 1, maximum: 1_000, description: 'Default 100.' })),
  },
  closed,
);

const Message = Type.Object(
  {
    key: Type.String({
      minLength: 1,
      maxLength: 512,
      description: `The key that identifies the actor. A node accepts up to ${LIMITS.stateKeyLength} characters.`,
    }),
    type: Type.String({
      minLength: 1,
      maxLength: 64,
      examples: ['list'],
      description: 'A message type that the skill declares.',
    }),
    payload: Type.Optional(Type.Unknown({ description: 'Any JSON.' })),
    timeoutMs: Type.Optional(Type.Integer({ minimum: 1, maximum: 600_000 })),
  },
  closed,
);

export const GOVERNANCE_OPERATIONS: readonly Operation[] = [
  operation('listApprovals', {
    method: 'GET',
    path: '/v1/approvals',
    role: 'reader',
    status: 200,
    summary: 'Lists approval requests, newest first.',
    answer: Type.Object({ approvals: Type.Array(ApprovalSchema) }, closed),
    handle: async ({ node, caller: { tenant } }) => {
      const path = `/v1/tenants/${encodeURIComponent(tenant)}/approvals`;
      const found = await node.get<readonly ApprovalView[]>(path);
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
  operation('evaluatePolicy', {
    method: 'POST',
    path: '/v1/policy/evaluate',
    role: 'reader',
    status: 200,
    summary: "Evaluates whether the policy would allow a skill's call, without making the call.",
    body: Type.Object(
      {
        skill: skillName,
        call: Type.String({ maxLength: 64, examples: ['http.request'] }),
        args: Type.Optional(Type.Array(Type.Unknown(), { maxItems: 5 })),
      },
      closed,
    ),
    answer: ExplanationSchema,
    isReadOnly: true,
    isCostly: true,
    handle: async ({ node, caller: { tenant }, body: { args = [], ...call } }) => {
      const wrong = refuseFile(call.skill);
      if (wrong) return wrong;
      const query = { kind: 'explain', ...call, args, tenant };
      const found = await node.post<Explanation>('/v1/queries', query);
      return found.ok ? success(explanationOf(found.value)) : found;
    },
  }),
  operation('explainDecision', {
    method: 'GET',
    path: '/v1/policy/decisions/{id}',
    role: 'reader',
    status: 200,
    summary: 'Explains a policy decision. Its ID comes from an error or the audit log.',
    answer: ExplanationSchema,
    isCostly: true,
    handle: async ({ node, caller, name: decision }) => {
      const found = await node.post<Explanation>('/v1/queries', { kind: 'explain', decision });
      if (!found.ok) return found;
      return found.value.request.principal.tenant === caller.tenant
        ? success(explanationOf(found.value))
        : failure('DECISION_NOT_FOUND', { decision: decision.slice(0, 100) });
    },
  }),
  operation('listAudit', {
    method: 'GET',
    path: '/v1/audit',
    role: 'reader',
    status: 200,
    query: Audit,
    summary:
      'Lists audit log records: denials, changes made by skills, and changes made through this API.',
    isCostly: true,
    answer: Type.Object({ records: Type.Array(AuditSchema) }, closed),
    handle: async ({ node, caller: { tenant }, query: { since, until, denied, ...filter } }) => {
      const range = timeRangeOf(since, until);
      if (!range.ok) return range;
      const found = await node.post<readonly AuditEntry[]>('/v1/queries', {
        kind: 'audit',
        tenant,
        ...filter,
        ...(denied ? { denied: true } : {}),
        ...range.value,
      });
      return found.ok ? success({ records: found.value.map(auditOf) }) : found;
    },
  }),
  operation('listActors', {
    method: 'GET',
    path: '/v1/actors',
    role: 'reader',
    status: 200,
    summary: 'Lists the active skill actors.',
    answer: Type.Object(
      { actors: Type.Array(Type.Object({ skill: text, key: text }, closed)) },
      closed,
    ),
    handle: async ({ node, caller }) => {
      type ActiveActor = { readonly skill: string; readonly key: string; readonly tenant: string };
      const found = await node.get<readonly ActiveActor[]>('/v1/actors');
      if (!found.ok) return found;
      const own = found.value.filter(({ tenant }) => tenant === caller.tenant);
      if (own.length === 0) return success({ actors: [] });
      const visible = await node.post<ActorTypes>('/v1/actor-queries/types', viewerOf(caller));
      if (!visible.ok) return visible;
      const kinds = new Set(visible.value.types.map(({ kind }) => kind));
      const shown = own.filter(({ skill }) => kinds.has(skill));
      return success({ actors: shown.map(({ skill, key }) => ({ skill, key })) });
    },
  }),
  operation('askActor', {
    method: 'POST',
    path: '/v1/actors/{id}',
    role: 'runner',
    status: 200,
    body: Message,
    maxBodyBytes: ACTOR_CALL_BYTES,
    bodyAdvice: 'a smaller payload: send large data in several calls, and keep it in `ctx.storage`',
    takesIdempotencyKey: true,
    takesToken: true,
    summary: 'Sends a message to a skill actor on any node and returns its reply.',
    answer: Type.Object({ reply: Type.Unknown() }, closed),
    handle: async ({
      node,
      caller,
      quotas,
      name: skill,
      body,
      idempotencyKey,
      askPermitted,
      callerTrace,
    }) => {
      const { tenant } = caller;
      const { key, type, payload, timeoutMs } = body;
      const refused =
        checkScope(caller, { kind: skill, key, method: type }) ??
        (await quotas.checkRate(tenant, node));
      if (refused) return refused;
      const message = { skill, tenant, key, type, payload, timeoutMs, idempotencyKey, callerTrace };
      const reply = await askPermitted(message as ActorMessage);
      if (!reply.ok && mayBeProcessed(reply.error))
        return mayHaveActed({ idempotencyKey }, reply.error);
      return reply.ok ? success({ reply: reply.value ?? null }) : reply;
    },
  }),
];
