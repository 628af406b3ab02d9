import { type Result, success } from '../../contracts/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import type { SkillRegistry } from '../../skills/index.ts';
import type { Dispute } from './ledger/tables.ts';

/**
 * Rolls a skill back by one generation if the current one was promoted on the evidence of a run
 * that used a wrong result.
 */
export function revokePromotion(
  { id, skill, task }: Dispute,
  registry: SkillRegistry,
  node: Pick<SkeinNode, 'promote'>,
): Result<void> {
  const [[name = ''], [run = '']] = [skill.split('@'), task.split('/')];
  const lineage = registry.lineages?.of(name) ?? success([]);
  if (!lineage.ok) return lineage;
  const [before, last] = [lineage.value.at(-2), lineage.value.at(-1)];
  if (!before || !last || !Object.hasOwn(last.said.receipts, run)) return success(undefined);
  const { version, contentHash } = before.said;
  const why = `${id} contradicts a run receipt on which the promotion of ${last.said.version} was based`;
  const rollback = {
    name,
    version,
    contentHash,
    parent: last.hash,
    by: 'an audit',
    why,
    receipts: {},
  };
  const promoted = node.promote(rollback);
  return promoted.ok ? success(undefined) : promoted;
}
