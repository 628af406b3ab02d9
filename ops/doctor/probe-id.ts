/**
 * Returns a node ID for probes that cannot collide with a real one: real IDs have 16 characters
 * after the prefix, and this one has 18.
 */
import type { NodeId, Random } from '../../contracts/index.ts';

export const probeId = (random: Random): NodeId =>
  `n-doctor${Buffer.from(random.bytes(6)).toString('hex')}` as NodeId;
