/** The content and timing of the leases on the partitions of runs. */
import Type, { type Static } from 'typebox';
import { checker, type NodeId } from '../../contracts/index.ts';
import type { NodeLeasesParts } from './node-leases.ts';

const NodeLeaseSchema = Type.Object({
  /** A `standby` node owns partitions only while no node is `ready`. A `stopping` node takes none. */
  state: Type.Union([Type.Literal('ready'), Type.Literal('standby'), Type.Literal('stopping')]),
  partitions: Type.Array(Type.Integer({ minimum: 0 })),
  /** Partitions that the node needs for a moment, wherever they are assigned. */
  borrows: Type.Optional(Type.Array(Type.Integer({ minimum: 0 }))),
  /** The node may have data that the partitions lack, and is handing it to their owners. */
  isRestoring: Type.Boolean(),
  /** The node is filling its catalog for the partitions that are assigned to it, so rebalancing waits. */
  isPreloading: Type.Optional(Type.Boolean()),
});
/** What a node announces in its lease. */
export type NodeLease = Static<typeof NodeLeaseSchema>;
const check = checker(NodeLeaseSchema);

/** How long a lease must stay unchanged to expire, if gossip has lost the node and if it has not. */
const EXPIRE_MS = 4_000;
const EXPIRE_ALIVE_MS = 8_000;

/** The key of a node's lease is this, followed by its ID. */
export const LEASE_PREFIX = 'lease.';

/** `isAlive` returns whether gossip considers a node alive. */
export const runLeases = (
  isAlive: (node: NodeId) => boolean,
): Pick<NodeLeasesParts<NodeLease>, 'prefix' | 'timing' | 'parse' | 'isAlive'> => ({
  prefix: LEASE_PREFIX,
  isAlive,
  timing: {
    renewMs: 1_000,
    validMs: 3_500,
    expireMs: (node) => (isAlive(node) ? EXPIRE_ALIVE_MS : EXPIRE_MS),
  },
  parse: (value) => {
    const checked = check(value);
    return checked.ok ? checked.value : undefined;
  },
});
