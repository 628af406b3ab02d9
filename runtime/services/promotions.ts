/** Lets the name of a skill stand for a version, and enters that into the log that the receipts of this node are in. */

import { hashOf } from '../../actors/index.ts';
import { failure, type Result, success } from '../../contracts/index.ts';
import type { Dispute } from '../../features/accounts/ledger/tables.ts';
import { openLog } from '../../features/receipts/run-receipt.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { Generation, Promotion } from '../../skills/index.ts';
import { keyText } from '../../transport/index.ts';
import type { NodeOptions } from '../node-options.ts';
import type { OpenedNode } from '../start-node.ts';

export interface PromotionParts {
  readonly system: ActorSystem;
  readonly options: NodeOptions;
  readonly opened: OpenedNode;
}

/** Failures: SKILL_NOT_FOUND, VERSION_REFUSED, and those of the files. */
export function promote(promotion: Promotion, parts: PromotionParts): Result<Generation> {
  const [{ registry }, { key }] = [parts.opened.skills, parts.opened.secret];
  const { name: skill, version, contentHash } = promotion;
  const refuse = (reason: string) => failure('VERSION_REFUSED', { skill, version, reason });
  if (!registry.lineages) return refuse('a node without a data directory keeps no lineage');
  const held = registry.offered(promotion);
  if (!held) return refuse(`content ${contentHash.slice(0, 12)} is yanked, or not held`);
  const said = { ...promotion, atMs: Math.floor(parts.system.clock.wallMs()) };
  const [hash, log] = [hashOf(said), openLog(parts.options.dataDir, key)];
  const proof = log.ok ? log.value.prove(Buffer.from(hash, 'hex')) : log;
  if (!proof.ok) return proof;
  const node = { id: key.id, publicKey: keyText(key.publicKey) };
  return registry.lineages.add({ said, hash, node, proof: proof.value });
}

/** Goes back one generation when the one in use was chosen by a run that has turned out to have a wrong answer. */
export function revokePromotion({ id, skill, task }: Dispute, parts: PromotionParts): Result<void> {
  const [[name = ''], [run = '']] = [skill.split('@'), task.split('/')];
  const lineage = parts.opened.skills.registry.lineages?.of(name) ?? success([]);
  if (!lineage.ok) return lineage;
  const [before, last] = [lineage.value.at(-2), lineage.value.at(-1)];
  if (!before || !last || !Object.hasOwn(last.said.receipts, run)) return success(undefined);
  const { version, contentHash } = before.said;
  const why = `${id} contradicts a receipt that ${last.said.version} was chosen by`;
  const back = { name, version, contentHash, parent: last.hash, by: 'an audit', why, receipts: {} };
  const promoted = promote(back, parts);
  return promoted.ok ? success(undefined) : promoted;
}
