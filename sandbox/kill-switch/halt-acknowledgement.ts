/**
 * A halt acknowledgement states what a node stopped for an order, and when. It is signed so that a
 * relay cannot forge it.
 */

import Type from 'typebox';
import { checker, closed } from '../../contracts/index.ts';
import { type NodeKey, nodeIdOf } from '../../transport/index.ts';
import { type TrustsKey, verifySignature } from './halt-order.ts';
import { type Signed, signatureOf } from './signature.ts';

/** Counts of what a halt order stopped on one node. */
export interface Stopped {
  readonly runs: number;
  /** In-flight host calls that were aborted. */
  readonly hostCalls: number;
  /** Host processes that were killed. */
  readonly sandboxHosts: number;
  /** Skill actors and virtual actors. */
  readonly actors: number;
}

/** The counts for a node that was idle when the order arrived. */
export const NOTHING_STOPPED: Stopped = { runs: 0, hostCalls: 0, sandboxHosts: 0, actors: 0 };

/** Adds two sets of counts. */
export const addStopped = (a: Stopped, b: Stopped): Stopped => ({
  runs: a.runs + b.runs,
  hostCalls: a.hostCalls + b.hostCalls,
  sandboxHosts: a.sandboxHosts + b.sandboxHosts,
  actors: a.actors + b.actors,
});

/** A node's signed acknowledgement that it has applied a halt order or release. */
export interface HaltReceipt {
  readonly order: string;
  readonly act: 'halt' | 'release';
  /** The node's wall-clock time. */
  readonly atMs: number;
  /** The time from the order's arrival until everything it covers had stopped. */
  readonly elapsedMs: number;
  readonly stopped: Stopped;
  readonly signed: Signed;
}

const DOMAIN = 'skein halt receipt 1\0';
const count = Type.Integer({ minimum: 0 });
const checkReceipt = checker(
  Type.Object(
    {
      order: Type.String({ maxLength: 100 }),
      act: Type.Union([Type.Literal('halt'), Type.Literal('release')]),
      atMs: Type.Number(),
      elapsedMs: Type.Number(),
      stopped: Type.Object(
        { runs: count, hostCalls: count, sandboxHosts: count, actors: count },
        closed,
      ),
      signed: Type.Object(
        {
          node: Type.String({ maxLength: 64 }),
          key: Type.String({ maxLength: 43 }),
          signature: Type.String({ maxLength: 86 }),
        },
        closed,
      ),
    },
    closed,
  ),
);

/** Signs a halt acknowledgement with the node's key. */
export const signReceipt = (receipt: Omit<HaltReceipt, 'signed'>, key: NodeKey): HaltReceipt => ({
  ...receipt,
  signed: signatureOf(DOMAIN, receipt, key),
});

/** A node ID is derived from its key, so acknowledgements can be verified without a member list. */
const isItsKey: TrustsKey = (key, node) => nodeIdOf(Buffer.from(key, 'base64url')) === node;

/**
 * Validates `value` as the acknowledgement by `node` of that act and order. Returns the reason if
 * it is not.
 */
export function readReceipt(
  value: unknown,
  { node, order, act }: { readonly node: string } & Pick<HaltReceipt, 'order' | 'act'>,
  trusts = isItsKey,
): HaltReceipt | string {
  const checked = checkReceipt(value);
  if (!checked.ok) return `${checked.mismatch.pointer}: found ${checked.mismatch.found}`;
  const receipt = checked.value as HaltReceipt;
  const { signed, ...rest } = receipt;
  if (receipt.order !== order || receipt.act !== act)
    return 'the acknowledgement is for another order';
  if (signed.node !== node) return `the acknowledgement is from ${signed.node}`;
  return verifySignature(DOMAIN, rest, signed, trusts) ?? receipt;
}
