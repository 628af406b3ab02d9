/**
 * Evaluates requests against a set of Cedar policies. A request is denied unless a policy permits
 * it and none forbids it. Every error is a denial with a reason: an unparsable set, a request that
 * violates the schema, or a policy that fails during evaluation. Cedar would skip such a policy,
 * although it might be the one that forbids.
 */
import {
  checkedCanonicalJson,
  equivalentHashes,
  keepNewest,
  reasonOf,
} from '../../contracts/index.ts';
import { ACTIONS, cedarSchema } from './actions.ts';
import { DecisionCache } from './decision-cache.ts';
import { cedar } from './load-cedar.ts';
import { type Decision, decisionId, type PolicyRequest } from './policy-request.ts';
import type { NamedPolicy, PolicySource } from './policy-source.ts';
import { highestRisk, type Risk } from './risk.ts';

/** How many parsed policy sets are cached. The least recently used is evicted. */
const SETS_MAX = 32;
const SCHEMA = 'skein';
const RESOURCE_ID_MAX = 10_000;

interface ParsedSet {
  readonly slot: string;
  readonly policies: ReadonlyMap<string, NamedPolicy>;
}

/** Counts of evaluated and cached decisions. */
export interface EngineCounts {
  readonly decided: number;
  readonly cached: number;
}

const SHARED_MAX = 2_048;
const sharedVerdicts = new Map<string, Verdict>();
let isSharing = false;

/**
 * Lets the engines of this thread share their evaluations until the returned object is disposed of. A simulation starts
 * many nodes that get the same requests. Their decisions and counts stay the same.
 */
export function shareEvaluations(): Disposable {
  isSharing = true;
  return {
    [Symbol.dispose]: () => {
      isSharing = false;
    },
  };
}

/** Decides requests against a set of Cedar policies. */
export class PolicyEngine {
  readonly #cache: DecisionCache;
  #decided = 0;
  #cached = 0;

  /** A `decisionsMax` of 0 disables the decision cache. */
  constructor({ decisionsMax }: { readonly decisionsMax?: number } = {}) {
    this.#cache = new DecisionCache(decisionsMax);
    try {
      // Cedar is loaded now so that loading does not count against the first decision's timeout.
      cedar();
    } catch {
      // Each decision will report the load failure.
    }
  }

  get counts(): EngineCounts {
    return { decided: this.#decided, cached: this.#cached };
  }

  /** Never throws. */
  decide(source: PolicySource, request: PolicyRequest): Decision {
    // Equal requests rarely differ in the order of their keys, and sorting those costs more than the lookup.
    const key = JSON.stringify(request);
    const known = this.#cache.get(source.hash, key);
    if (known) {
      this.#cached++;
      return known;
    }
    this.#decided++;
    const shared = isSharing ? sharedVerdicts.get(`${source.hash} ${key}`) : undefined;
    const verdict = shared ?? this.#evaluate(source, request);
    const decision = {
      id: decisionId(source.hash, request),
      policyHash: source.hash,
      cached: false,
    };
    const { isTransient = false, ...rest } = verdict;
    const result: Decision = { ...decision, ...rest };
    if (isTransient) return result;
    this.#cache.set(source.hash, key, result);
    if (isSharing) keepNewest(sharedVerdicts, `${source.hash} ${key}`, verdict, SHARED_MAX);
    return result;
  }

  #evaluate(source: PolicySource, request: PolicyRequest): Verdict {
    const row = ACTIONS[request.action];
    if (!row) {
      const name = request.action.slice(0, 100);
      return denied('high', [], `the policy engine does not know the action ${name}`);
    }
    if (row.resource !== request.resource.type) {
      return denied(row.risk, [], `${request.action} requires a resource of type ${row.resource}`);
    }
    if (request.resource.id.length > RESOURCE_ID_MAX) {
      return denied(row.risk, [], 'the resource ID is too long');
    }
    const unreadable = whyUnreadable(request, 'request');
    if (unreadable !== undefined) return denied(row.risk, [], unreadable);
    try {
      const set = parsedSets.of(source);
      if (typeof set === 'string') return denied(row.risk, [], set);
      const answer = cedar().statefulIsAuthorized(authorizationCall(request, set.slot, row.risk));
      if (answer.type === 'failure') {
        return denied(
          row.risk,
          [],
          `the policy engine failed: ${answer.errors[0]?.message ?? 'no reason'}`,
        );
      }
      const { decision, diagnostics } = answer.response;
      const [error] = diagnostics.errors;
      if (error) {
        const reason = `policy ${error.policyId} failed: ${error.error.message}`;
        return denied(row.risk, [error.policyId], reason);
      }
      return verdictOf(decision === 'allow', diagnostics.reason, set.policies, request, row.risk);
    } catch (thrown) {
      return {
        ...denied(row.risk, [], `the policy engine failed: ${reasonOf(thrown)}`),
        isTransient: true,
      };
    }
  }
}

/**
 * The policy sets that Cedar holds in its memory. Cedar frees a set only when its slot is reused, so
 * all engines of a thread share one bounded cache.
 */
class ParsedSets {
  readonly #sets = new Map<string, ParsedSet | string>();
  #hasSchema = false;
  #slots = 0;

  /** Returns the parsed set or the parse error. Errors are cached too. */
  of(source: PolicySource): ParsedSet | string {
    const known = this.#sets.get(source.hash);
    if (known !== undefined) {
      this.#sets.delete(source.hash);
      this.#sets.set(source.hash, known);
      return known;
    }
    const slot = this.#freeSlot();
    const parsed = this.#parse(source, slot);
    this.#sets.set(source.hash, parsed);
    return parsed;
  }

  #freeSlot(): string {
    if (this.#sets.size < SETS_MAX) return `set-${++this.#slots}`;
    const [[hash, oldest] = ['', '']] = this.#sets;
    this.#sets.delete(hash);
    return typeof oldest === 'string' ? `set-${++this.#slots}` : oldest.slot;
  }

  #parse({ policies }: PolicySource, slot: string): ParsedSet | string {
    if (!this.#hasSchema) {
      const read = cedar().preparseSchema(SCHEMA, cedarSchema() as never);
      if (read.type === 'failure') return `the Cedar schema is invalid: ${read.errors[0]?.message}`;
      this.#hasSchema = true;
    }
    const staticPolicies = Object.fromEntries(
      policies.map(({ id, text }) => [id, withCanonicalHashes(text)]),
    );
    const unreadable = whyUnreadable(staticPolicies, 'policies');
    if (unreadable !== undefined) return unreadable;
    const read = cedar().preparsePolicySet(slot, { staticPolicies });
    if (read.type === 'failure') return `the policies cannot be parsed: ${read.errors[0]?.message}`;
    return { slot, policies: new Map(policies.map((policy) => [policy.id, policy])) };
  }
}

const parsedSets = new ParsedSets();

/** A policy that names a built-in skill by its hash keeps matching it after an upgrade. */
const canonicalHash = (contentHash: string): string =>
  equivalentHashes(contentHash)[0] ?? contentHash;
const withCanonicalHashes = (policy: string): string =>
  policy.replace(/(?<=")[0-9a-f]{64}(?=")/g, canonicalHash);

/**
 * Cedar throws from inside WebAssembly on text with a lone surrogate, and every such throw leaks part of its stack. After about 1,500
 * of them it fails all decisions of the thread, so such values must never reach it.
 */
function whyUnreadable(value: object, argument: string): string | undefined {
  const checked = checkedCanonicalJson(value, argument);
  return checked.ok ? undefined : `the policy engine failed: ${checked.error.message}`;
}

type Verdict = Pick<Decision, 'allowed' | 'risk' | 'determining' | 'reasons'> & {
  /** The failure is transient, so the verdict must not be cached. */
  readonly isTransient?: boolean;
};

const denied = (risk: Risk, determining: readonly string[], reason: string): Verdict => ({
  allowed: false,
  risk,
  determining,
  reasons: [reason.slice(0, 500)],
});

function verdictOf(
  allowed: boolean,
  reason: readonly string[],
  policies: ReadonlyMap<string, NamedPolicy>,
  { action, resource }: PolicyRequest,
  ownRisk: Risk,
): Verdict {
  const determining = [...reason].sort();
  if (!allowed) {
    return determining.length === 0
      ? denied(ownRisk, [], `no policy permits ${action} on ${resource.type} ${resource.id}`)
      : {
          ...denied(ownRisk, determining, ''),
          reasons: determining.map((id) => `${id} forbids it`),
        };
  }
  const risks = determining.map((id) => policies.get(id)?.risk ?? ownRisk);
  const reasons = determining.map((id) => `${id} permits it`);
  return { allowed: true, risk: highestRisk(risks), determining, reasons };
}

function authorizationCall(request: PolicyRequest, slot: string, risk: Risk) {
  const { principal, action, resource, attributes } = request;
  const uid = { type: ACTIONS[action]?.principal ?? 'Skill', id: principal.name };
  const { name, version, contentHash, tenant } = principal;
  const attrs = { name, version, contentHash: canonicalHash(contentHash), tenant };
  return {
    principal: uid,
    action: { type: 'Action', id: action },
    resource,
    context: {
      ...contextOf({ ...ACTIONS[action]?.defaults, ...attributes }),
      target: resource.id,
      risk,
    },
    preparsedSchemaName: SCHEMA,
    validateRequest: true,
    preparsedPolicySetId: slot,
    entities: [{ uid, attrs, parents: [{ type: 'Tenant', id: tenant }] }],
  };
}

const contextOf = (attributes: PolicyRequest['attributes']) =>
  Object.fromEntries(
    Object.entries(attributes).map(([name, value]) => [
      name,
      typeof value === 'object' ? [...value] : value,
    ]),
  );
