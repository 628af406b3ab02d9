/**
 * Explains a policy decision: which policies permit or forbid it, and what a denied call would
 * need. It explains a past decision from the audit log, or a hypothetical call without making it.
 */

import type { CallContract } from '../../actors/index.ts';
import type { CapabilityGrants, SkillPackage } from '../../contracts/index.ts';
import {
  DEFAULT_TENANT,
  failure,
  type Json,
  type Result,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import {
  type AuditEntry,
  actionOf,
  type Decision,
  decisionIn,
  grantsSource,
  PolicyEngine,
  type PolicyRequest,
  type PolicySource,
  policySource,
  principalOf,
  refusal,
  refuseCall,
  WHOLE_RUN,
  withinDecision,
} from '../../sandbox/index.ts';
import type { NodePolicy } from './node-policy.ts';

/** The ID of a past decision, or a hypothetical call. */
export type ExplainQuery =
  | { readonly decision: string }
  | {
      /** `name` or `name@range`. */
      readonly skill: string;
      readonly call: string;
      readonly args: readonly Json[];
      readonly tenant?: TenantId;
    };

/** A policy that contributed to a decision. */
export interface PolicyLine {
  readonly id: string;
  readonly effect: 'permit' | 'forbid';
  readonly risk: string | null;
  readonly line: number | null;
  readonly text: string;
}

/** Why a call is permitted or denied, and what a denied call would need. */
export interface Explanation {
  readonly request: PolicyRequest;
  /** The decision under the current policy. */
  readonly decision: Decision;
  readonly file: string | null;
  readonly permits: readonly PolicyLine[];
  readonly forbids: readonly PolicyLine[];
  /** What the call lacks. Empty when it is permitted without approval. */
  readonly needed: readonly string[];
  /**
   * Whether the call is denied but would be permitted with other attributes, such as another path
   * or method.
   */
  readonly isConditional: boolean;
  /** The audit log entry of a past decision. */
  readonly recorded: AuditEntry | null;
}

export interface ExplainParts {
  readonly findDecision: (id: string) => Promise<Result<AuditEntry | undefined>>;
  readonly rules: NodePolicy;
  readonly node: {
    readonly describe: (skill: string) => Promise<Result<SkillPackage>>;
    readonly resourceContract: (
      skill: string,
      terms?: { readonly grants?: CapabilityGrants },
    ) => Promise<Result<CallContract>>;
  };
}

/** Fails with DECISION_NOT_FOUND, SKILL_NOT_FOUND, ARGUMENT_INVALID, CLUSTER_UNAVAILABLE or a journal error. */
export async function explain(
  query: ExplainQuery,
  parts: ExplainParts,
): Promise<Result<Explanation>> {
  return 'decision' in query
    ? explainPast(query.decision, parts)
    : explainHypothetical(query, parts);
}

async function explainPast(
  id: string,
  { findDecision, rules }: ExplainParts,
): Promise<Result<Explanation>> {
  const found = await findDecision(id);
  if (!found.ok) return found;
  const entry = found.value;
  const record = entry && decisionIn(entry);
  if (!record) return failure('DECISION_NOT_FOUND', { decision: id });
  const { inForce } = rules;
  // The grants of a finished run are not kept, so without a policy file the decision is reported as
  // it was made. So is that of a guard, which no policy has made.
  if (inForce.kind !== 'file' || record.request.resource.type === 'Guard') {
    const { allowed, risk, determining, reasons, policyHash } = record;
    const made = { id, allowed, risk, determining, reasons, policyHash, cached: false };
    const lines = determining.map((each) => lineOf({ id: each, text: '', effect: 'permit' }));
    const needed = allowed ? [] : reasons;
    const own = { file: null, forbids: [], isConditional: false };
    const what = { request: record.request, decision: made, ...own };
    return success({ ...what, permits: allowed ? lines : [], needed, recorded: entry });
  }
  return success({ ...judge(record.request, inForce.set), recorded: entry });
}

async function explainHypothetical(
  { skill, call: name, args, tenant = DEFAULT_TENANT }: Exclude<ExplainQuery, { decision: string }>,
  { rules, node }: ExplainParts,
): Promise<Result<Explanation>> {
  const found = await node.describe(skill);
  if (!found.ok) return found;
  const contract = await node.resourceContract(skill);
  if (!contract.ok) return contract;
  const principal = principalOf(found.value, tenant);
  return explainCall({ principal, contract: contract.value, name, args }, rules);
}

/** A hypothetical call. */
export interface HypotheticalCall {
  readonly principal: PolicyRequest['principal'];
  readonly contract: Omit<CallContract, 'resources'>;
  /** `run`, `log`, or a call such as `http.request`. */
  readonly name: string;
  readonly args: readonly Json[];
}

/** Explains a hypothetical call without making it. Fails with ARGUMENT_INVALID. */
export function explainCall(
  { principal, contract: { grants, withheld }, name, args }: HypotheticalCall,
  rules: Pick<NodePolicy, 'inForce'>,
): Result<Explanation> {
  const isRunLevel = name === 'run' || name === 'log';
  const action = isRunLevel ? WHOLE_RUN : actionOf({ name, args });
  if (!action) {
    const expected = 'run, log, or a call such as http.request';
    return failure('ARGUMENT_INVALID', { argument: 'call', found: name, expected });
  }
  const request = { principal, action: name, ...action };
  const { inForce } = rules;
  const own = { recorded: null };
  if (inForce.kind === 'denied') {
    const decision = refusal(request, inForce.reason);
    const none = {
      file: null,
      permits: [],
      forbids: [],
      isConditional: false,
      needed: decision.reasons,
    };
    return success({ request, decision, ...none, ...own });
  }
  const set = inForce.kind === 'grants' ? grantsSource(grants) : inForce.set;
  const judged = judge(request, set);
  if (isRunLevel) return success({ ...judged, ...own });
  const refused = refuseCall({ name, args }, withinDecision(grants, request));
  // A policy cannot grant what the operator's resource limits withhold.
  const lacking = withheld[name.split('.', 1)[0] ?? ''];
  const why = lacking ? `${name} is not available: ${lacking}` : refused?.error.message;
  const needed = [...judged.needed, ...(refused && why ? [why] : [])];
  return success({ ...judged, needed, ...own });
}

let engine: PolicyEngine | undefined;

function judge(request: PolicyRequest, set: PolicySource): Omit<Explanation, 'recorded'> {
  engine ??= new PolicyEngine();
  const decision = engine.decide(set, request);
  const permitting = set.policies.filter(({ effect }) => effect === 'permit');
  const permitted = engine.decide(policySource(permitting, set.origin), request);
  const byId = new Map(set.policies.map((policy) => [policy.id, policy]));
  const linesOf = (ids: readonly string[]) =>
    ids.flatMap((id) => {
      const policy = byId.get(id);
      return policy ? [lineOf(policy)] : [];
    });
  const permits = linesOf(permitted.determining);
  const forbids = decision.allowed ? [] : linesOf(decision.determining);
  const open = permitting.map((policy) => ({ ...policy, text: withoutConditions(policy.text) }));
  const isConditional =
    set.origin === 'file' &&
    !decision.allowed &&
    forbids.length === 0 &&
    engine.decide(policySource(open, set.origin), request).allowed;
  const needed = neededFor(request, set, decision);
  return { request, decision, file: set.file ?? null, permits, forbids, isConditional, needed };
}

/** Removes the `when` and `unless` clauses of a policy, which leaves only its scope. */
const withoutConditions = (text: string): string =>
  text.replace(/\)\s*(when|unless)\s*\{[\s\S]*$/, ');');

const lineOf = ({
  id,
  effect,
  risk,
  line,
  text,
}: PolicySource['policies'][number]): PolicyLine => ({
  id,
  effect,
  text,
  risk: risk ?? null,
  line: line ?? null,
});

const scopeOf = ({ principal, action, resource }: PolicyRequest): readonly string[] => [
  `principal == Skill::${JSON.stringify(principal.name)}`,
  `action == Action::${JSON.stringify(action)}`,
  `resource == ${resource.type}::${JSON.stringify(resource.id)}`,
];

const narrowestPermit = (request: PolicyRequest): string =>
  `permit (${scopeOf(request).join(', ')});`;

/**
 * Returns the policy change that lets such actions pass without approval: an exception in the
 * `@risk` permit, and a permit of their own.
 */
export const policyToSkipApproval = (request: PolicyRequest): string =>
  request.resource.type === 'Guard'
    ? `// The guard ${request.resource.id} holds this text. No policy can skip that, so change the guard.`
    : [
        '// Add to the permit with @risk, before its semicolon:',
        `unless { ${scopeOf(request).join(' && ')} }`,
        '// Then add this policy:',
        narrowestPermit(request),
      ].join('\n');

function neededFor(
  request: PolicyRequest,
  { origin }: PolicySource,
  { allowed, risk, determining, reasons }: Decision,
): readonly string[] {
  if (allowed && risk === 'low') return [];
  if (allowed) {
    const approvers =
      risk === 'medium'
        ? 'one approver'
        : 'two different approvers, with `release.high` enabled in the approvers file';
    return [`the action has ${risk} risk and needs ${approvers}`];
  }
  if (determining.length > 0 || !reasons[0]?.startsWith('no policy permits')) return reasons;
  const [capability] = request.action.split('.', 1);
  const permit = narrowestPermit(request);
  return origin === 'grants'
    ? [
        `a grant of ${capability} in the plan, the resource limits and the manifest, or this in a policy file:`,
        permit,
      ]
    : [permit];
}
