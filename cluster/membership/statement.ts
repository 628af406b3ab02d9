/**
 * Signed statements about members. A member signs its own status and metadata. A suspicion or a
 * declaration of death is a claim signed by the node that makes it. Statements are relayed
 * unchanged, so no node can speak for another. The bytes of a statement are its msgpack body,
 * followed by a signature over a domain tag, the cluster name and that body.
 */

import Type from 'typebox';
import {
  checker,
  closed,
  failure,
  LABEL,
  LIMITS,
  type NodeId,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import {
  decodeForeign,
  encodeForeign,
  type Identity,
  isSignedBy,
  nodeIdOf,
  PUBLIC_KEY_BYTES,
  SIGNATURE_BYTES,
} from '../../transport/index.ts';
import type { MemberFacts, MemberReport } from './member.ts';

/** A node's signed statement about itself. */
export interface SelfStatement {
  readonly kind: 'self';
  readonly node: NodeId;
  readonly status: 'alive' | 'left';
  readonly incarnation: number;
  readonly facts: MemberFacts;
  /** The node's public key. It is checked against the node ID when the statement is verified. */
  readonly key: Uint8Array;
  readonly bytes: Uint8Array;
}

/** A node's signed statement about another member. */
export interface Claim {
  readonly kind: 'claim';
  readonly node: NodeId;
  readonly status: 'suspect' | 'dead';
  /**
   * The member's latest announced incarnation. A claim about an incarnation that it never announced
   * is ignored.
   */
  readonly incarnation: number;
  /** The claim's author. Claims from independent authors shorten a suspicion. */
  readonly by: NodeId;
  readonly bytes: Uint8Array;
}

/** A statement about a member, by itself or by another. */
export type Statement = SelfStatement | Claim;

export const reportOf = ({ node, status, incarnation, facts }: SelfStatement): MemberReport => ({
  node,
  status,
  incarnation,
  by: node,
  facts,
});

/** Signs one node's statements and verifies those of others. */
export interface StatementSigner {
  readonly self: (fields: Pick<SelfStatement, 'status' | 'incarnation' | 'facts'>) => SelfStatement;
  readonly claim: (what: Pick<Claim, 'node' | 'status' | 'incarnation'>) => Claim;
  /** Returns whether the key belongs to the node but is not on the member list. */
  readonly isUnlisted: (node: NodeId, key: Uint8Array) => boolean;
  /** Verifies a statement against the public key of its claimed author. */
  readonly isAuthentic: (statement: Statement, key: Uint8Array) => boolean;
}

const DOMAIN = 'skein member 1\0';
/** Labels account for most of this size. */
export const STATEMENT_BYTES_MAX = 6 * 1024;

export const nodeSchema = Type.String({ pattern: '^n-[a-z0-9]{1,64}$' });
const count = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER - 1 });
const version = Type.Integer({ minimum: 0, maximum: 65_535 });
const oneOf = (...names: string[]) => Type.Unsafe<string>({ enum: names });

const checkFacts = checker(
  Type.Object(
    {
      labels: Type.Record(
        Type.String({ pattern: `^${LABEL}$` }),
        Type.String({ maxLength: LIMITS.nodeLabelLength }),
        { maxProperties: LIMITS.nodeLabels },
      ),
      load: Type.Number({ minimum: 0, maximum: 1e6 }),
      wire: Type.Array(version, { minItems: 2, maxItems: 2 }),
      state: oneOf('ready', 'draining'),
      skills: Type.String({ pattern: '^[0-9a-f]{0,16}$' }),
    },
    closed,
  ),
);
const common = { node: nodeSchema, incarnation: count };
const checkSelf = checker(Type.Object({ ...common, status: oneOf('alive', 'left') }, closed));
const checkClaim = checker(
  Type.Object({ ...common, status: oneOf('suspect', 'dead'), by: nodeSchema }, closed),
);

/** Creates the statement signer and verifier of a node. */
export function statementSignerOf(
  self: NodeId,
  { key, book }: Identity,
  cluster: string,
): StatementSigner {
  const prefix = Buffer.from(`${DOMAIN}${cluster}\0`);
  const signed = (body: Uint8Array): Uint8Array =>
    Buffer.concat([body, key.sign(Buffer.concat([prefix, body]))]);
  return {
    self: ({ status, incarnation, facts }) => {
      const fields = { node: self, status, incarnation, facts, key: key.publicKey };
      return { kind: 'self', ...fields, bytes: signed(encodeForeign(fields)) };
    },
    claim: ({ node, status, incarnation }) => {
      const fields = { node, status, incarnation, by: self };
      return { kind: 'claim', ...fields, bytes: signed(encodeForeign(fields)) };
    },
    isUnlisted: (node, publicKey) => nodeIdOf(publicKey) === node && !book.accepts(node, publicKey),
    isAuthentic: (statement, publicKey) => {
      const author = statement.kind === 'self' ? statement.node : statement.by;
      if (!book.accepts(author, publicKey)) return false;
      const end = statement.bytes.byteLength - SIGNATURE_BYTES;
      const [body, signature] = [statement.bytes.subarray(0, end), statement.bytes.subarray(end)];
      return isSignedBy(publicKey, Buffer.concat([prefix, body]), signature);
    },
  };
}

/** Parses a statement without verifying its signature. Fails with FRAME_INVALID. */
export function readStatement(bytes: unknown): Result<Statement> {
  const refuse = (reason: string) => failure('FRAME_INVALID', { reason: `statement: ${reason}` });
  if (!(bytes instanceof Uint8Array)) return refuse('the value is not a byte array');
  const size = bytes.byteLength;
  if (size > STATEMENT_BYTES_MAX || size <= SIGNATURE_BYTES)
    return refuse(`the size of ${size} bytes is out of range`);
  try {
    const fields = decodeForeign(bytes, 0, size - SIGNATURE_BYTES);
    if (typeof fields !== 'object' || fields === null || Array.isArray(fields))
      return refuse('the body is not a map');
    if ('by' in fields) {
      const checked = checkClaim(fields);
      if (!checked.ok) return refuse(`${checked.mismatch.pointer}: ${checked.mismatch.expected}`);
      return success({ kind: 'claim', ...checked.value, bytes } as Claim);
    }
    const { key, facts, ...rest } = fields as Record<string, unknown>;
    if (!(key instanceof Uint8Array) || key.byteLength !== PUBLIC_KEY_BYTES)
      return refuse('the public key is missing or invalid');
    for (const checked of [checkSelf(rest), checkFacts(facts)]) {
      if (!checked.ok) return refuse(`${checked.mismatch.pointer}: ${checked.mismatch.expected}`);
    }
    return success({ kind: 'self', ...rest, facts, key, bytes } as unknown as SelfStatement);
  } catch (thrown) {
    return refuse(reasonOf(thrown));
  }
}
