/** Reads the access rules of the other nodes, and compares them with this node's. */
import type { NodeId, Result } from '../../contracts/index.ts';
import { type AccessRules, differencesIn, type RuleDifference } from './access-rules.ts';
import type { PeerCalls } from './peer-calls.ts';
import { checkedReply, isAccessRules } from './peer-schemas.ts';

/** What the comparison needs from the node. */
export interface RuleSources {
  readonly own: () => Promise<AccessRules>;
  readonly nameOf: (node: NodeId) => string;
}

export interface ClusterRulesParts {
  readonly node: NodeId;
  readonly calls: PeerCalls;
  readonly sources: RuleSources;
  /** Returns the other nodes that may be running. */
  readonly others: () => readonly NodeId[];
}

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
        const rules = await this.#rulesOf(node, timeoutMs);
        return rules.ok ? [[sources.nameOf(node), rules.value] as const] : [];
      }),
    );
    return differencesIn(new Map(answers.flat().sort(([one], [other]) => (one < other ? -1 : 1))));
  }

  async #rulesOf(node: NodeId, timeoutMs: number): Promise<Result<AccessRules>> {
    const reply = await this.#parts.calls.call<AccessRules>(node, 'rules', null, timeoutMs);
    return checkedReply(node, reply, isAccessRules);
  }
}
