/**
 * Explains a decision: which policies permit and forbid it, and what it would take. Of one that was made, by its ID from the audit
 * log; of one that would be, by a dry decision on a call that nobody makes.
 */

import type { CallContract } from '../../actors/index.ts';
import type { CapabilityGrants, SkillPackage } from '../../contracts/index.ts';
import {
  DEFAULT_TENANT,
  failure,
  type Journal,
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
  type Pause,
  PolicyEngine,
  type PolicyRequest,
  type PolicySource,
  policySource,
  principalOf,
  readAudit,
  refusal,
  refuseCall,
  WHOLE_RUN,
  withinDecision,
} from '../../sandbox/index.ts';
import type { NodePolicy } from './node-policy.ts';

/** A decision that was made, or a call that might be. */
export type ExplainQuery =
  | { readonly decision: string }
  | {
      /** name, name@range. */
      readonly skill: string;
      readonly call: string;
      readonly args: readonly Json[];
      readonly tenant?: TenantId;
    };

/** A policy that had a part in a decision. */
export interface PolicyLine {
  readonly id: string;
  readonly effect: 'permit' | 'forbid';
  readonly risk: string | null;
  readonly line: number | null;
  readonly text: string;
}

/** Why something is permitted or denied, and what it would take. */
export interface Explanation {
  readonly request: PolicyRequest;
  /** As it would be made now. */
  readonly decision: Decision;
  readonly file: string | null;
  readonly permits: readonly PolicyLine[];
  readonly forbids: readonly PolicyLine[];
  /** What stands in the way, and what would be needed; empty: it passes. */
  readonly needed: readonly string[];
  /** It is denied as it is, and a policy would permit it with other attributes: a path, a method. */
  readonly isConditional: boolean;
  /** What the audit log has of it. */
  readonly recorded: AuditEntry | null;
}

export interface ExplainParts {
  readonly journal: Journal;
  readonly pause?: Pause | undefined;
  readonly rules: NodePolicy;
  readonly node: {
    readonly describe: (skill: string) => Promise<Result<SkillPackage>>;
    readonly resourceContract: (
      skill: string,
      terms?: { readonly grants?: CapabilityGrants },
    ) => Promise<Result<CallContract>>;
  };
}

/** Failures: DECISION_NOT_FOUND, SKILL_NOT_FOUND, ARGUMENT_INVALID, and those of the journal. */
export async function explain(
  query: ExplainQuery,
  parts: ExplainParts,
): Promise<Result<Explanation>> {
  return 'decision' in query ? explainMade(query.decision, parts) : explainDry(query, parts);
}

async function explainMade(
  id: string,
  { journal, pause, rules }: ExplainParts,
): Promise<Result<Explanation>> {
  const found = await readAudit(journal, { decision: id, limit: 1 }, pause);
  if (!found.ok) return found;
  const [entry] = found.value;
  const record = entry && decisionIn(entry);
  if (!record) return failure('DECISION_NOT_FOUND', { decision: id });
  const { inForce } = rules;
  // What a run was granted went with it: without a file the decision stands as it was made.
  if (inForce.kind !== 'file') {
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

async function explainDry(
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

/** A call that somebody might make. */
export interface LikelyCall {
  readonly principal: PolicyRequest['principal'];
  readonly contract: Omit<CallContract, 'resources'>;
  /** `run`, `log`, or a call such as `http.request`. */
  readonly name: string;
  readonly args: readonly Json[];
}

/** What would be decided about a call, and what stands in its way; nobody makes it. Failure: ARGUMENT_INVALID. */
export function explainCall(
  { principal, contract: { grants, withheld }, name, args }: LikelyCall,
  rules: Pick<NodePolicy, 'inForce'>,
): Result<Explanation> {
  const isOfWhole = name === 'run' || name === 'log';
  const action = isOfWhole ? WHOLE_RUN : actionOf({ name, args });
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
  if (isOfWhole) return success({ ...judged, ...own });
  const refused = refuseCall({ name, args }, withinDecision(grants, request));
  // A ceiling over every run is not lifted by a policy.
  const lacking = withheld[name.split('.', 1)[0] ?? ''];
  const why = lacking ? `of ${name}: ${lacking}` : refused?.error.message;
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

/** What it says of principal, action and resource alone. */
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

/** What in a policy file lets such actions pass without people: the permit of a risk leaves them out, and another one has them. */
export const passWithoutPeople = (request: PolicyRequest): string =>
  [
    '// at the end of the permit with @risk, before its semicolon:',
    `unless { ${scopeOf(request).join(' && ')} }`,
    '// and beside it:',
    narrowestPermit(request),
  ].join('\n');

function neededFor(
  request: PolicyRequest,
  { origin }: PolicySource,
  { allowed, risk, determining, reasons }: Decision,
): readonly string[] {
  if (allowed && risk === 'low') return [];
  if (allowed) {
    const people = risk === 'medium' ? 'one person' : 'two different people, and `release` for it';
    return [`it is of ${risk} risk: the approval of ${people}`];
  }
  if (determining.length > 0 || !reasons[0]?.startsWith('no policy permits')) return reasons;
  const [capability] = request.action.split('.', 1);
  const permit = narrowestPermit(request);
  return origin === 'grants'
    ? [
        `a grant of ${capability} in the plan, the ceiling and the manifest; or in a policy file`,
        permit,
      ]
    : [permit];
}
