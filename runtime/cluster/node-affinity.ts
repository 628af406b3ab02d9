/** Connects the choice of a tenant's nodes to a node's sandbox, policy and membership. */
import { hash } from 'node:crypto';
import { TenantAffinity } from '../../actors/index.ts';
import type { MemberReport } from '../../cluster/index.ts';
import { VERSION } from '../../host/index.ts';
import { OWN_OPERATOR } from '../../transport/index.ts';
import { policyDigestOf } from '../policy/access-rules.ts';
import type { NodeBase, NodeServices } from '../services/node-services.ts';
import { sandboxStatusOf } from '../services/sandbox-managers.ts';
import type { Cluster } from './open-cluster.ts';

interface Membership {
  readonly operatorOf: Cluster['operatorOf'];
  readonly members: () => readonly MemberReport[];
  readonly takesWork: () => boolean;
}

export function openAffinity(
  base: NodeBase,
  services: NodeServices,
  { operatorOf, members, takesWork }: Membership,
): TenantAffinity {
  let sandbox: string | undefined;
  return new TenantAffinity({
    system: base.main.system,
    pool: services.pool,
    members,
    // A temporary node serves one command, and would soon take its tenants' hosts with it.
    takesWork: () => base.options.resumesRuns !== false && takesWork(),
    isOwn: (node) => operatorOf(node) === OWN_OPERATOR,
    refusal: base.opened.skills.refusal,
    halted: services.halts.judge,
    terms: async () => {
      sandbox ??= await sandboxDigestOf(base, services);
      const { inForce } = services.rules;
      if (sandbox === undefined || inForce.kind === 'denied') return undefined;
      return `${sandbox} ${inForce.kind === 'file' ? policyDigestOf(inForce.set) : 'grants'}`;
    },
  });
}

/** Covers the release, the operator's settings and every layer that is in force, so that no node with the same digest confines code less. */
async function sandboxDigestOf(
  { options, main: { system, names } }: NodeBase,
  { keepers }: NodeServices,
): Promise<string | undefined> {
  const status = await sandboxStatusOf(system, keepers, names[0] ?? system.thread);
  if (!status.ok) return undefined;
  const { missing, ...layers } = status.value.level;
  const jitless = options.sandbox?.jitless?.toSorted() ?? [];
  const facts = [VERSION, layers, missing.map(({ layer }) => layer), jitless];
  return hash('sha256', JSON.stringify(facts), 'base64url');
}
