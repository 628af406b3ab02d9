/** What a node signs of a job that it did or verified: its bill, and the evidence against it if the result is wrong. */
import { hash } from 'node:crypto';
import Type, { type Static } from 'typebox';
import { canonicalJson } from '../../../contracts/index.ts';
import { isSignedBy, keyText, type NodeKey, parseKeyText } from '../../../transport/index.ts';

export const NameSchema = Type.String({
  pattern: '^[A-Za-z0-9][A-Za-z0-9._/@+-]{0,299}$',
  takes: 'up to 300 letters, digits and ". _ / @ + -"',
});
/** Whole units, as text: JSON numbers round beyond 2^53. */
export const AmountSchema = Type.String({
  pattern: '^(0|[1-9][0-9]{0,39})$',
  takes: 'whole units, in digits alone',
});
export const KeySchema = Type.String({ pattern: '^[A-Za-z0-9_-]{43}$' });

/** How far the clock of who signs may be ahead. */
export const CLAIM_SKEW_MS = 30_000;

/** A claim as it comes from another node, or from a file. */
export const ClaimSchema = Type.Object(
  {
    /** `commitment`: `result` is that of `commitmentOf`, and the vote comes later. */
    role: Type.Enum(['work', 'vote', 'commitment']),
    /** The node whose books have the job: the claim is good in no others. */
    keeper: NameSchema,
    job: NameSchema,
    node: NameSchema,
    /** Hashes: of all that decides the result, and of the result. */
    question: NameSchema,
    result: NameSchema,
    /** The node has met a limit, perhaps a lower one of its own: elsewhere the call may give something else. */
    limitTouched: Type.Optional(Type.Literal(true)),
    cost: AmountSchema,
    atMs: Type.Integer({ minimum: 0, maximum: 8e15 }),
    key: KeySchema,
    signature: Type.String({ maxLength: 100, pattern: '^[A-Za-z0-9_=+/-]*$' }),
  },
  { additionalProperties: false },
);
/** The signed word of a node about one job. */
export type Claim = Static<typeof ClaimSchema>;

const bytesOf = (said: Omit<Claim, 'signature'>): Buffer =>
  Buffer.from(`skein claim 1\0${canonicalJson(said)}`);

/** Gives the word of the node that has this key. */
export function signClaim(
  said: Omit<Claim, 'node' | 'key' | 'signature'>,
  { id, publicKey, sign }: NodeKey,
): Claim {
  const whole = { ...said, node: id, key: keyText(publicKey) };
  return { ...whole, signature: Buffer.from(sign(bytesOf(whole))).toString('base64url') };
}

/** Whether the key that it names has signed it. Whose key that is the caller has to know. */
export function isGenuine({ signature, ...said }: Claim): boolean {
  const key = parseKeyText(said.key);
  return key !== undefined && isSignedBy(key, bytesOf(said), Buffer.from(signature, 'base64url'));
}

/** Binds a verifier to a result that nobody can read yet. It is of no use to another who copies it. */
export const commitmentOf = (
  { job, node, result }: Pick<Claim, 'job' | 'node' | 'result'>,
  salt: string,
): string => hash('sha256', canonicalJson([job, node, result, salt]));
