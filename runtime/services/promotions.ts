/**
 * Makes a version the default for a skill's name, and records that in the node's transparency log.
 */

import { hashOf } from '../../actors/index.ts';
import { type Clock, failure, type Result } from '../../contracts/index.ts';
import type { Generation, Promotion, SkillRegistry } from '../../skills/index.ts';
import { keyText, type NodeKey } from '../../transport/index.ts';
import type { ReceiptsHook } from '../features/hooks.ts';

export interface PromotionParts {
  readonly registry: SkillRegistry;
  readonly key: NodeKey;
  readonly clock: Clock;
  readonly receipts: Pick<ReceiptsHook, 'prove'>;
}

/** Fails with SKILL_NOT_FOUND, VERSION_REFUSED or a file error. */
export function promote(promotion: Promotion, parts: PromotionParts): Result<Generation> {
  const { registry, key, clock, receipts } = parts;
  const { name: skill, version, contentHash } = promotion;
  const refuse = (reason: string) => failure('VERSION_REFUSED', { skill, version, reason });
  if (!registry.lineages) return refuse('a node without a data directory cannot store promotions');
  const held = registry.offered(promotion);
  if (!held)
    return refuse(
      `the package with hash ${contentHash.slice(0, 12)} is yanked or not on this node`,
    );
  const said = { ...promotion, atMs: Math.floor(clock.wallMs()) };
  const hash = hashOf(said);
  const proof = receipts.prove(Buffer.from(hash, 'hex'));
  if (!proof.ok) return proof;
  const node = { id: key.id, publicKey: keyText(key.publicKey) };
  return registry.lineages.add({ said, hash, node, proof: proof.value });
}
