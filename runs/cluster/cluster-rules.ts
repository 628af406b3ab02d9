/**
 * Compares this node's access rules with those of the others. A request executes under the rules of
 * its run's owner, so it is forwarded only if they cannot allow more than this node's would.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  type Failure,
  failure,
  type NodeId,
  type ResourceLimits,
  type Result,
  sleep,
  success,
  type TenantId,
  type Timers,
} from '../../contracts/index.ts';
import type { RunDefinition } from '../engine/run/run-args.ts';
import {
  type AccessRules,
  describeDifferences,
  differencesIn,
  LIMITS_RULE,
  POLICY_RULES,
  type RuleDifference,
  secretRule,
} from './access-rules.ts';
import { isUnknownMethod, type PeerCalls } from './peer-calls.ts';
import { ASK_MS, checkedReply, isAccessRules } from './peer-schemas.ts';

/** What the comparison needs from the node. */
export interface RuleSources {
  /** Returns the node's rules. With a tenant, they include what the node's limits grant to it. */
  readonly own: (tenant: TenantId | null) => Promise<AccessRules>;
  readonly ceilingOf: (tenant: TenantId) => ResourceLimits;
  readonly nameOf: (node: NodeId) => string;
  /** Returns whether the status of a node of an earlier release shows the same policy as this one's. */
  readonly hasSamePolicy: (node: NodeId) => Promise<boolean>;
}

export interface ClusterRulesParts {
  readonly node: NodeId;
  readonly calls: PeerCalls;
  readonly timers: Timers;
  readonly sources: RuleSources;
  /** Returns the other nodes that may be running. */
  readonly others: () => readonly NodeId[];
}

/** The rules that decide what a request may do, besides the policy of the node that was asked. */
export interface RuleScope {
  /** The names of the rules, or `all` for a plan that the owner prepares itself. */
  readonly rules: readonly string[] | 'all';
  readonly tenant?: TenantId;
}

/** A change of the cluster's policy reaches the nodes at slightly different times, so a request waits 2 s for them to agree. */
const TRIES = 9;
const RETRY_MS = 250;

export class ClusterRules {
  readonly #parts: ClusterRulesParts;

  constructor(parts: ClusterRulesParts) {
    this.#parts = parts;
  }

  /** Compares all nodes. One that does not answer in time, or is of an earlier release, is left out. */
  async differences(timeoutMs: number): Promise<readonly RuleDifference[]> {
    const { node: self, others, sources } = this.#parts;
    const answers = await Promise.all(
      [self, ...others()].map(async (node) => {
        const rules = await this.#rulesOf(node, null, timeoutMs);
        return rules.ok ? [[sources.nameOf(node), rules.value] as const] : [];
      }),
    );
    return differencesIn(new Map(answers.flat().sort(([one], [other]) => (one < other ? -1 : 1))));
  }

  /** Returns a run with its tenant's limits on this node, which the owner may not have. */
  withOwnLimits(definition: RunDefinition): RunDefinition {
    const { terms, tenant } = definition;
    const own = this.#parts.sources.ceilingOf(tenant);
    const isLimit = own.skills ?? own.resources ?? own.grants;
    if (!isLimit || terms.ceilings.some((each) => isDeepStrictEqual(each, own))) return definition;
    return { ...definition, terms: { ...terms, ceilings: [...terms.ceilings, own] } };
  }

  /** Returns the rules on which a new run depends. */
  scopeOf({ terms: { grants, ceilings }, tenant }: RunDefinition): RuleScope {
    if (grants !== 'to-policy') return { rules: (grants.secret?.names ?? []).map(secretRule) };
    // A run without grants has those of its limits, and the owner adds limits of its own.
    const secrets = ceilings.flatMap((ceiling) => ceiling.grants?.secret?.names ?? []);
    const isBounded = ceilings.some((ceiling) => ceiling.grants);
    return { rules: [...secrets.map(secretRule), ...(isBounded ? [] : [LIMITS_RULE])], tenant };
  }

  /**
   * Returns why a request must not go to an owner: POLICY_MISMATCH, or PEER_AWAY if the owner does
   * not answer.
   */
  async refusal(owner: NodeId, scope: RuleScope): Promise<Failure | undefined> {
    const { node, timers, sources } = this.#parts;
    if (owner === node) return undefined;
    for (let tries = 1; ; tries++) {
      const reason = await this.#mismatch(owner, scope);
      if (!reason.ok) return reason;
      if (reason.value === undefined) return undefined;
      const names = { node: sources.nameOf(node), owner: sources.nameOf(owner) };
      if (tries === TRIES) return failure('POLICY_MISMATCH', { ...names, reason: reason.value });
      await sleep(timers, RETRY_MS);
    }
  }

  /** Describes how a node's policy or approvers differ from this one's, unless they are known to be equal. */
  async policyMismatch(node: NodeId): Promise<string | undefined> {
    const reason = await this.#mismatch(node, { rules: [] });
    return reason.ok ? reason.value : 'it did not report its policy';
  }

  /** Describes how an owner differs in the rules that matter, if it does. Fails with PEER_AWAY. */
  async #mismatch(owner: NodeId, scope: RuleScope): Promise<Result<string | undefined>> {
    const { node, sources } = this.#parts;
    const { rules, tenant = null } = scope;
    const own = await sources.own(tenant);
    // Without a policy here, the run has only its grants, and the owner's policy can only narrow them.
    const compared = rules === 'all' ? rules : [...rules, ...(own.policy ? POLICY_RULES : [])];
    if (compared.length === 0) return success(undefined);
    const theirs = await this.#rulesOf(owner, tenant, ASK_MS);
    if (!theirs.ok)
      return isUnknownMethod(theirs)
        ? success(await this.#mismatchOfEarlierRelease(owner, own, scope))
        : failure('PEER_AWAY', { peer: owner });
    const both = new Map([
      [sources.nameOf(node), own],
      [sources.nameOf(owner), theirs.value],
    ]);
    const found = differencesIn(both).filter(
      ({ rule }) => compared === 'all' || compared.includes(rule),
    );
    return success(found.length > 0 ? `they differ in ${describeDifferences(found)}` : undefined);
  }

  /** An earlier release reports only its policy. A secret that this node has too gives the request nothing more. */
  async #mismatchOfEarlierRelease(
    owner: NodeId,
    own: AccessRules,
    { rules }: RuleScope,
  ): Promise<string | undefined> {
    const lacked =
      rules === 'all' ? [] : rules.filter((rule) => rule !== LIMITS_RULE && !own[rule]);
    const needsPolicy = rules === 'all' || own.policy !== undefined;
    const isPolicySafe = !needsPolicy || (await this.#parts.sources.hasSamePolicy(owner));
    const unknown = isPolicySafe ? lacked[0] : 'policy';
    return unknown && `the owner runs an earlier release, and may differ in ${unknown}`;
  }

  /** Fails as `PeerCalls.call` does. */
  async #rulesOf(
    node: NodeId,
    tenant: TenantId | null,
    timeoutMs: number,
  ): Promise<Result<AccessRules>> {
    const reply = await this.#parts.calls.call<AccessRules>(node, 'rules', tenant, timeoutMs);
    return checkedReply(node, reply, isAccessRules);
  }
}
