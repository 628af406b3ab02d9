/** Errors of accounts, of disputes and of promotions: rows of the one table in `error-table.ts`. */
import { badInput, missing, row, runFault } from './error-row.ts';

/** The rule of the books that an order breaks. */
export type LedgerRule =
  | 'shape'
  | 'amount'
  | 'overflow'
  | 'request-reused'
  | 'forbidden'
  | 'unknown-job'
  | 'closed'
  | 'expired'
  | 'over-hold'
  | 'domain'
  | 'signature'
  | 'key-retired'
  | 'clock'
  | 'not-member'
  | 'not-assigned'
  | 'not-drawn'
  | 'conflict'
  | 'commitment'
  | 'equivocation'
  | 'quorum';

const unpaid = row('run', 402, 1, 'final');

export const LEDGER_ERRORS = {
  ORDER_REFUSED: runFault<{ rule: LedgerRule; reason: string }>(
    (d) => `the books refuse it: ${d.reason}`,
    'Nothing was booked. An entry never changes: a new transfer with an ID of its own corrects a mistake.',
  ),
  FUNDS_SHORT: unpaid<{ keeper: string; account: string; has: string; needs: string }>(
    (d) => `${d.account} has ${d.has} in the books of ${d.keeper}, and this takes ${d.needs}`,
    '`skein accounts` shows who has what, and `skein accounts deposit ACCOUNT AMOUNT` adds to it.',
  ),
  ACCOUNT_NOT_FOUND: missing<{ account: string }>(
    (d) => `nothing was ever booked for ${d.account}`,
    '`skein accounts` lists the accounts; the first deposit opens one.',
  ),
  BOOKS_REFUSED: runFault<{ file: string; reason: string }>(
    (d) => `${d.file} does not add up: ${d.reason}`,
    'If these are the `.books` files that you meant, settle nothing by them, and keep them as evidence. A journal of your own has to come from a backup.',
  ),
  DISPUTE_NOT_FOUND: missing<{ id: string }>(
    (d) => `there is no dispute about ${d.id}`,
    '`skein dispute` lists them. An audit that finds a wrong answer opens one.',
  ),
  DISPUTE_INVALID: badInput<{ file: string; reason: string }>(
    (d) => `${d.file} proves nothing: ${d.reason}`,
    'It accuses nobody. `skein dispute ID` writes such a file where the dispute was opened.',
  ),
  PROMOTION_REFUSED: runFault<{ skill: string; reason: string }>(
    (d) => `${d.skill} is not promoted: ${d.reason}`,
    'No contradiction may be open. Mend the skill in a new version; `skein dispute` lists and dismisses disputes.',
  ),
  LINEAGE_BROKEN: runFault<{ skill: string; reason: string }>(
    (d) => `nobody knows which version ${d.skill} stands for: ${d.reason}`,
    'NAME@VERSION still runs. Roll back or promote another version. Take a damaged file from a backup: without it the name stands for the highest version, even one that was refused.',
  ),
  ANSWER_REVOKED: runFault<{ node: string; run: string; step: string; dispute: string }>(
    (d) =>
      `what node ${d.node} answered in step ${d.step} was taken, and a later audit found it wrong (${d.dispute})`,
    'Use nothing that this run gave. `skein fork RUN` does it again from that step.',
  ),
} as const;
