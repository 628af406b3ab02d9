/**
 * The orders that a ledger accepts. Each order has an identity, under which it is posted at most
 * once.
 */
import Type, { type Static } from 'typebox';
import {
  checker,
  failure,
  type LedgerRule,
  LIMITS,
  type Result,
  success,
} from '../../../contracts/index.ts';
import { AmountSchema, ClaimSchema, KeySchema, NameSchema } from './claims.ts';

/**
 * The source of deposits and the target of withdrawals. It is the only account with a negative
 * balance.
 */
export const OUTSIDE = 'outside';
/** Holds the funds reserved for jobs in progress. Transfers cannot name it. */
export const HELD = 'held';
/** Receives fees and fines. */
export const TREASURY = 'treasury';

const [name, amount, claim] = [NameSchema, AmountSchema, ClaimSchema];
const account = Type.String({
  pattern: '^(outside|treasury|(tenant|earned|stake):[A-Za-z0-9][A-Za-z0-9._-]{0,63})$',
  takes: 'tenant:NAME, earned:NODE, stake:NODE or treasury',
});
const note = Type.Optional(
  Type.String({
    maxLength: 300,
    pattern: '^[^\\p{Cc}\\p{Cs}]*$',
    takes: 'one line of up to 300 characters',
  }),
);
/** The tenant on whose behalf the order is placed. By default the operator places it. */
const as = Type.Optional(name);
const order = <K extends string, P extends Type.TProperties>(kind: K, fields: P) =>
  Type.Object({ kind: Type.Literal(kind), ...fields }, { additionalProperties: false });

const SCHEMAS = {
  transfer: order('transfer', { id: name, from: account, to: account, amount, note, as }),
  /** Registers a node's operator and the key that it signs with from now on. */
  enrol: order('enrol', { node: name, key: KeySchema, operator: name }),
  retire: order('retire', { node: name }),
  hold: order('hold', {
    job: name,
    from: account,
    amount,
    worker: name,
    note,
    as,
    forMs: Type.Integer({ minimum: 1, maximum: 1e12 }),
  }),
  /** Selects the verifiers. The job is then paid only if `quorum` of them agree with the worker. */
  draw: order('draw', {
    job: name,
    verifiers: Type.Array(name, { maxItems: LIMITS.verifyReplicas }),
    quorum: Type.Integer({ minimum: 1, maximum: LIMITS.verifyReplicas }),
  }),
  commit: order('commit', { claim }),
  vote: order('vote', { claim, salt: Type.Optional(name) }),
  /** `known` is the ledger owner's own result, which overrides all votes. */
  settle: order('settle', {
    claim,
    known: Type.Optional(name),
    feeBasisPoints: Type.Optional(Type.Integer({ minimum: 0, maximum: 10_000 })),
  }),
  release: order('release', { job: name, known: Type.Optional(name), note, as }),
  /** Opens a dispute. `isLate` means that the result was used before it was found to be wrong. */
  convict: order('convict', {
    claim,
    known: name,
    fine: amount,
    isLate: Type.Boolean(),
    skill: name,
    package: name,
    task: Type.String({ pattern: '^[!-~]{1,400}$' }),
  }),
  dismiss: order('dismiss', { dispute: name, note }),
};

export type OrderOf<K extends keyof typeof SCHEMAS> = Static<(typeof SCHEMAS)[K]>;
/** A request to change the ledger. Its `kind`, such as `transfer`, determines its other fields. */
export type Order = { [K in keyof typeof SCHEMAS]: OrderOf<K> }[keyof typeof SCHEMAS];

const CHECKS = new Map(Object.entries(SCHEMAS).map(([kind, schema]) => [kind, checker(schema)]));

export const refused = (rule: LedgerRule, reason: string) =>
  failure('ORDER_REFUSED', { rule, reason });

/** Validates an order from a program or a file. Fails with ORDER_REFUSED. */
export function readOrder(given: unknown): Result<Order> {
  const checked = CHECKS.get(Object(given).kind)?.(given);
  if (!checked)
    return refused('shape', `the kind of an order must be one of ${[...CHECKS.keys()].join(', ')}`);
  if (checked.ok) return success(checked.value as Order);
  const { pointer, found, expected } = checked.mismatch;
  const rule = /\/(amount|cost|fine)$/.test(pointer) ? 'amount' : 'shape';
  return refused(rule, `${pointer}: found ${found}, expected ${expected}`);
}
