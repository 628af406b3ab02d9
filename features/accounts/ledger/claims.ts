/**
 * A claim is a node's signed statement about a job that it executed or verified. It serves as the
 * node's bill, and as evidence against it if the result is wrong.
 */
import { hash } from 'node:crypto';
import Type, { type Static } from 'typebox';
import { canonicalJson } from '../../../contracts/index.ts';
import { isSignedBy, keyText, type NodeKey, parseKeyText } from '../../../transport/index.ts';

export const NameSchema = Type.String({
  pattern: '^[A-Za-z0-9][A-Za-z0-9._/@+-]{0,299}$',
  takes: 'up to 300 letters, digits and ". _ / @ + -"',
});
/** A whole number of units. It is a string because JSON numbers lose precision above 2^53. */
export const AmountSchema = Type.String({
  pattern: '^(0|[1-9][0-9]{0,39})$',
  takes: 'a whole number of units, in digits only',
});
export const KeySchema = Type.String({ pattern: '^[A-Za-z0-9_-]{43}$' });

/** How far the signer's clock may be ahead. */
export const CLAIM_SKEW_MS = 30_000;

/** Validates a claim received from another node or read from a file. */
export const ClaimSchema = Type.Object(
  {
    /** For `commitment`, `result` comes from `commitmentOf` and the vote follows later. */
    role: Type.Enum(['work', 'vote', 'commitment']),
    /** The owner of the ledger that records the job. The claim is invalid in any other ledger. */
    keeper: NameSchema,
    job: NameSchema,
    node: NameSchema,
    /** The hash of everything that determines the result, followed by the hash of the result. */
    question: NameSchema,
    result: NameSchema,
    /**
     * The call hit a resource limit, possibly a lower local one, so it may give a different result
     * elsewhere.
     */
    limitTouched: Type.Optional(Type.Literal(true)),
    cost: AmountSchema,
    atMs: Type.Integer({ minimum: 0, maximum: 8e15 }),
    key: KeySchema,
    signature: Type.String({ maxLength: 100, pattern: '^[A-Za-z0-9_=+/-]*$' }),
  },
  { additionalProperties: false },
);
/** A node's signed statement about one job. */
export type Claim = Static<typeof ClaimSchema>;

const bytesOf = (fields: Omit<Claim, 'signature'>): Buffer =>
  Buffer.from(`skein claim 1\0${canonicalJson(fields)}`);

/** Signs a claim with a node's key. */
export function signClaim(
  fields: Omit<Claim, 'node' | 'key' | 'signature'>,
  { id, publicKey, sign }: NodeKey,
): Claim {
  const whole = { ...fields, node: id, key: keyText(publicKey) };
  return { ...whole, signature: Buffer.from(sign(bytesOf(whole))).toString('base64url') };
}

/** Checks the signature against the key in the claim. The caller must check who owns that key. */
export function hasValidSignature({ signature, ...fields }: Claim): boolean {
  const key = parseKeyText(fields.key);
  return key !== undefined && isSignedBy(key, bytesOf(fields), Buffer.from(signature, 'base64url'));
}

/**
 * Commits a verifier to a result without revealing it. The hash includes the node, so another
 * verifier cannot copy it.
 */
export const commitmentOf = (
  { job, node, result }: Pick<Claim, 'job' | 'node' | 'result'>,
  salt: string,
): string => hash('sha256', canonicalJson([job, node, result, salt]));
