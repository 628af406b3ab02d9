/** Summarises a node's policy, approvers and secrets, so that other nodes can compare them with their own. */
import { hash } from 'node:crypto';
import type { ResourceLimits } from '../../contracts/index.ts';
import { type AccessRules, LIMITS_RULE, type RuleSources, secretRule } from '../../runs/index.ts';
import type { SecretStore } from '../../sandbox/index.ts';
import type { ClusterNodes } from '../members/cluster-nodes.ts';
import type { NodeServices } from '../services/node-services.ts';
import type { NodePolicy } from './node-policy.ts';

const digestOf = (value: unknown): string => hash('sha256', JSON.stringify(value)).slice(0, 16);

type PolicySet = Extract<NodePolicy['inForce'], { kind: 'file' }>['set'];

const writtenIn = ({ policies }: PolicySet): PolicySet['policies'] =>
  policies.filter(({ line }) => line !== undefined);

const digests = new WeakMap<PolicySet, string>();

/** Identifies what the operator has written. The policy's own hash also covers the name of its file and the built-in permits of the release. */
export const policyDigestOf = (set: PolicySet): string =>
  digests.getOrInsertComputed(set, () =>
    digestOf(
      writtenIn(set)
        .map(({ text, risk = 'low' }) => `${risk} ${text}`)
        .sort(),
    ),
  );

/** Returns the rules that are in effect on a node now. `ceilings` are the limits that it applies to a run. */
export async function accessRulesOf(
  policy: Pick<NodePolicy, 'inForce' | 'approvalTerms'>,
  secrets: Pick<SecretStore, 'restrictions'>,
  ceilings: readonly (ResourceLimits | undefined)[] = [],
): Promise<AccessRules> {
  const rules: Record<string, string> = {};
  for (const [name, { hosts, skills, plain = false, bodyFields = [] }] of secrets.restrictions())
    rules[secretRule(name)] = digestOf([
      hosts.toSorted(),
      skills?.toSorted(),
      plain,
      ...bodyFields.toSorted(),
    ]);
  const grants = ceilings.flatMap((ceiling) => ceiling?.grants ?? []);
  if (grants.length > 0) rules[LIMITS_RULE] = digestOf(grants);
  const { inForce } = policy;
  if (inForce.kind === 'grants') return rules;
  if (inForce.kind === 'denied') return { ...rules, policy: 'denies everything' };
  rules.policy = policyDigestOf(inForce.set);
  const needsApprovers = writtenIn(inForce.set).some(({ risk = 'low' }) => risk !== 'low');
  const terms = needsApprovers ? await policy.approvalTerms() : undefined;
  if (terms?.ok && terms.value.approvers.length > 0) {
    const { approvers, allowsHigh, expiresAfterMs } = terms.value;
    const keys = approvers.map(({ name, keyText }) => `${name} ${keyText}`).sort();
    rules.approvers = digestOf([keys, allowsHigh, expiresAfterMs]);
  }
  return rules;
}

/** Connects the comparison of rules to a node. `limits` are the operator's resource limits. */
export const ruleSourcesOf = (
  { rules: policy, effects: { secrets, tenants } }: NodeServices,
  limits: ResourceLimits | undefined,
  members: () => Pick<ClusterNodes, 'names' | 'ask'>,
): RuleSources => ({
  own: (tenant) =>
    accessRulesOf(policy, secrets, tenant === null ? [] : [limits, tenants.ceilingOf(tenant)]),
  ceilingOf: (tenant) => tenants.ceilingOf(tenant),
  nameOf: (id) =>
    members()
      .names()
      .find(({ node }) => node === id)?.name ?? id,
  hasSamePolicy: async (node) => {
    const status = await members().ask(node, { kind: 'status' });
    const theirs = status.ok ? Object(status.value).policy : undefined;
    const { decidedBy, hash: own } = policy.status;
    return theirs?.decidedBy === decidedBy && theirs.hash === own;
  },
});
