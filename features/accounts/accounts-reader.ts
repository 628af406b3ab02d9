/** What can be read from the accounts of any node, whether it is this one, another or gone. */
import type { Result } from '../../contracts/index.ts';
import type { DisputeFile } from './dispute-file.ts';
import type { Ledger } from './ledger/ledger.ts';
import type { AnySeal } from './ledger/settlement.ts';
import type { ListedDispute } from './ledger/tables.ts';

/** The balance of one account in a node's ledger. */
export interface Balance {
  /** The account's name, such as `earned:NODE` or `stake:NODE`. */
  readonly account: string;
  /** A whole number of units, as a decimal string. */
  readonly balance: string;
  /** The operator of the node that owns the account, while that node is a member. */
  readonly operator?: string | undefined;
}

/** The queries on the accounts of any node. */
export interface AccountsReader {
  /** Reads the entries and the statements of accounts. */
  readonly ledger: Pick<Ledger, 'entries' | 'statement'>;
  /** Lists every account in the ledger with its balance. */
  balances(): Promise<Result<readonly Balance[]>>;
  /** Returns the owner's signature over the ledger, with which others can verify an export. */
  seal(): Promise<Result<AnySeal>>;
  /** Lists the disputes over wrong results from other nodes, including dismissed ones. */
  disputes(): Promise<Result<readonly ListedDispute[]>>;
  /** Returns the evidence for a dispute. Fails with DISPUTE_NOT_FOUND or TAPE_MISSING. */
  disputeFile(id: string): Promise<Result<DisputeFile>>;
}
