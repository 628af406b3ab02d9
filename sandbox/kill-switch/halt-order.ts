/**
 * Halt orders and their releases. A release ends the order with the same ID permanently. The
 * issuing node signs each over its canonical JSON with a separate domain, so it can be stored
 * anywhere and relayed by any node.
 */

import Type from 'typebox';
import { canonicalJson, checker, closed, DATA_FORMAT, type NodeId } from '../../contracts/index.ts';
import { isSignedBy, type NodeKey, parseKeyText } from '../../transport/index.ts';
import { signatureOf } from './signature.ts';

/** What a halt order applies to. */
export type HaltScope =
  { readonly kind: 'all' } | { readonly kind: 'node' | 'skill' | 'tenant'; readonly name: string };

interface HaltStatement {
  /** `h-` followed by 16 hex characters. */
  readonly id: string;
  readonly reason: string;
  /** The operator's name, as supplied by the client. */
  readonly by: string;
  readonly atMs: number;
  /**
   * The issuer's signature. Null if the order was written directly into a node's data directory.
   */
  readonly signed: {
    readonly node: NodeId;
    readonly key: string;
    readonly signature: string;
  } | null;
}

/** A signed instruction to halt a scope, with its issuer and reason. */
export interface HaltOrder extends HaltStatement {
  readonly scope: HaltScope;
  /** A `local` order is not distributed to other nodes. */
  readonly reach: 'cluster' | 'local';
}

export type HaltRelease = HaltStatement;

/** The order and release known for one ID. A release may arrive before its order. */
export interface HaltRecord {
  readonly id: string;
  readonly order: HaltOrder | null;
  readonly release: HaltRelease | null;
}

const ORDER_DOMAIN = 'skein halt order 1\0';
const RELEASE_DOMAIN = 'skein halt release 1\0';
/**
 * The ID of the order that a node issues to itself while it cannot receive the cluster's orders. It
 * ends automatically.
 */
export const LEASE = 'lease';
/** The ID prefix of the synthetic order for an unreadable order file. */
export const DAMAGED = 'damaged-';

/** The ID of the order that halts older releases is this, followed by the number of a data format. */
export const FORMAT_ORDER_PREFIX = 'h-da7af0a7da7a';

const orderOfFormat = (format: number): string =>
  `${FORMAT_ORDER_PREFIX}${String(format).padStart(4, '0')}`;

/** Whether the order halts older releases. It cannot be released. */
export const isFormatOrder = (id: string): boolean => id.startsWith(FORMAT_ORDER_PREFIX);

/** Whether the node is halted because of its own condition, and not by an operator. Other nodes can then do its work. */
export const isOwnOrder = (id: string): boolean =>
  id === LEASE || id.startsWith(DAMAGED) || isFormatOrder(id);

/** The ID of the order that halts the releases of earlier data formats in an upgraded cluster. */
export const OLDER_RELEASES_ORDER = orderOfFormat(DATA_FORMAT);

/** A release ignores that order of its own format and of earlier ones, and obeys those of later formats. */
export const FORMAT_ORDERS: readonly string[] = Array.from({ length: DATA_FORMAT }, (_, at) =>
  orderOfFormat(at + 1),
);

/** The format of a halt order ID. */
export const HALT_ID = /^h-[0-9a-f]{16}$/;
/** The maximum length of a reason or an operator's name. */
export const HALT_TEXT_MAX = 500;

const text = Type.String({ minLength: 1, maxLength: HALT_TEXT_MAX });
const name = Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' });
/** The schema of a halt scope: everything, or one node, skill or tenant. */
export const HaltScopeSchema = Type.Union([
  Type.Object({ kind: Type.Literal('all') }, closed),
  Type.Object(
    {
      kind: Type.Union([Type.Literal('node'), Type.Literal('skill'), Type.Literal('tenant')]),
      name,
    },
    closed,
  ),
]);
export const checkScope = checker(HaltScopeSchema);
const statementFields = {
  id: Type.String({ pattern: HALT_ID.source }),
  reason: text,
  by: text,
  atMs: Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER }),
  signed: Type.Union([
    Type.Null(),
    Type.Object(
      {
        node: name,
        key: Type.String({ pattern: '^[A-Za-z0-9_-]{43}$' }),
        signature: Type.String({ pattern: '^[A-Za-z0-9_-]{86}$' }),
      },
      closed,
    ),
  ]),
};
const OrderSchema = Type.Object(
  {
    ...statementFields,
    scope: HaltScopeSchema,
    reach: Type.Union([Type.Literal('cluster'), Type.Literal('local')]),
  },
  closed,
);
export const HaltRecordSchema = Type.Object(
  {
    id: statementFields.id,
    order: Type.Union([Type.Null(), OrderSchema]),
    release: Type.Union([Type.Null(), Type.Object(statementFields, closed)]),
  },
  closed,
);
const checkRecord = checker(HaltRecordSchema);

/** Returns the validated record, or a description of what is wrong with it. */
export function readHaltRecord(value: unknown): HaltRecord | string {
  const checked = checkRecord(value);
  if (!checked.ok) {
    const { pointer, found, expected } = checked.mismatch;
    return `${pointer}: found ${found}, expected ${expected}`;
  }
  const record = checked.value as HaltRecord;
  const idsMatch = [record.order, record.release].every((each) => !each || each.id === record.id);
  if (!idsMatch) return 'the ID of the order or release differs from that of the record';
  return record.order || record.release
    ? record
    : 'the record contains neither an order nor a release';
}

/** Signs an order with the issuing node's key. */
export const signOrder = (order: Omit<HaltOrder, 'signed'>, key: NodeKey): HaltOrder => ({
  ...order,
  signed: signatureOf(ORDER_DOMAIN, order, key),
});

/** Signs the release of an order. */
export const signRelease = (release: Omit<HaltRelease, 'signed'>, key: NodeKey): HaltRelease => ({
  ...release,
  signed: signatureOf(RELEASE_DOMAIN, release, key),
});

/** Whether the key belongs to the node and the node is trusted. */
export type TrustsKey = (key: string, node: string) => boolean;

/**
 * Verifies a record from another node: it must have `cluster` reach and valid signatures. Returns
 * the reason if it is rejected.
 */
export function verifyHaltRecord(
  { order, release }: HaltRecord,
  trusts: TrustsKey,
): string | undefined {
  if (order && order.reach !== 'cluster') return 'the order is local to one node';
  // A released order has no effect, so its issuer need not be a member any more.
  const trustsIssuer: TrustsKey = release ? () => true : trusts;
  return (
    (order && verifyStatement(ORDER_DOMAIN, order, trustsIssuer)) ??
    (release && verifyStatement(RELEASE_DOMAIN, release, trusts)) ??
    undefined
  );
}

function verifyStatement(
  domain: string,
  { signed, ...rest }: HaltStatement,
  trusts: TrustsKey,
): string | undefined {
  if (!signed) return 'the order or release is not signed';
  return verifySignature(domain, rest, signed, trusts);
}

/**
 * Verifies the signature of an order, release or acknowledgement. Returns the reason if it is
 * rejected.
 */
export function verifySignature(
  domain: string,
  what: object,
  { node, key, signature }: NonNullable<HaltStatement['signed']>,
  trusts: TrustsKey,
): string | undefined {
  const publicKey = parseKeyText(key);
  if (!publicKey || !trusts(key, node))
    return `${node} is not trusted, or the key does not belong to it`;
  const bytes = Buffer.from(domain + canonicalJson(what));
  const isValid = isSignedBy(publicKey, bytes, Buffer.from(signature, 'base64url'));
  return isValid ? undefined : `the signature of ${node} is not valid`;
}
