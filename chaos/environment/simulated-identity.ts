/**
 * Keys for nodes with chosen names, as in simulations and tests. A node's only key is derived from
 * its name.
 */
import { createHash } from 'node:crypto';
import type { NodeId } from '../../contracts/index.ts';
import { type Identity, type NodeKey, nodeKeyOf } from '../../transport/index.ts';

const KEYS_MAX = 2_000;
const cache = new Map<string, NodeKey>();

export function simulatedKey(name: string): NodeKey {
  const known = cache.get(name);
  if (known) return known;
  const key = nodeKeyOf(createHash('sha256').update(`skein simulated node ${name}`).digest());
  if (cache.size >= KEYS_MAX) cache.clear();
  cache.set(name, key);
  return key;
}

export const simulatedIdentity = (name: NodeId): Identity => ({
  key: { ...simulatedKey(name), id: name },
  book: {
    accepts: (node, publicKey) => Buffer.compare(simulatedKey(node).publicKey, publicKey) === 0,
  },
});
