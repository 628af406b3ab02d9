/** Declares the commands for accounts, disputes and the transparency report. */
import type { Command } from 'commander';
import { add, does } from '../../../cli/shared/command.ts';
import type { EachNodeOptions } from '../../../cli/shared/each-node.ts';
import type { TransferOptions } from './balances.ts';
import type { CheckOptions } from './settlement.ts';

const NODE = ['--node <name>', "use only this node's ledger"] as const;
const ACCOUNT = 'tenant:NAME, stake:NODE, earned:NODE or treasury';

export function addAccounts(program: Command): void {
  const [balances, books] = [() => import('./balances.ts'), () => import('./settlement.ts')];
  const accounts = add(program, 'accounts', 'Show and manage the balances that pay for calls')
    .argument('[account]', 'show the latest entries of this account')
    .option(...NODE)
    .action(
      does(async (options: EachNodeOptions, account?: string) =>
        (await balances()).accountsCommand(account, options),
      ),
    );
  const moves = [
    ['deposit', 'Record a deposit from outside', ['to']],
    ['withdraw', 'Record a payout', ['from']],
    ['transfer', 'Move units between accounts', ['from', 'to']],
  ] as const;
  for (const [name, description, ends] of moves) {
    const command = add(accounts, name, description);
    for (const end of ends) command.argument(`<${end}>`, ACCOUNT);
    command
      .argument('<amount>', 'whole units, split across the nodes of a group')
      .option('--id <id>', 'idempotency key of the transfer (default: random)')
      .option('--note <text>', 'note to store in the entry')
      .action(
        does(async (options: TransferOptions, ...given: string[]) => {
          const named = Object.fromEntries(ends.map((end, at) => [end, given[at]]));
          const move = { from: 'outside', to: 'outside', ...named, amount: given.at(-1) ?? '' };
          return (await balances()).transferCommand(move, options);
        }),
      );
  }
  add(accounts, 'export', 'Export the ledger, its settlement and an hledger journal')
    .argument('<folder>', 'new output directory')
    .action(
      does(async (options: EachNodeOptions, folder: string) =>
        (await books()).exportCommand(folder, options),
      ),
    );
  add(accounts, 'check', 'Verify an exported ledger offline')
    .argument('<file>', 'NODE.books')
    .option('--after <file>', 'require the ledger to extend this earlier export')
    .option('--bills', "compare it with the bills sent by this data directory's nodes")
    .action(
      does(async (options: CheckOptions, file: string) =>
        (await books()).checkCommand(file, options),
      ),
    );
}

export function addDisputes(program: Command): void {
  const commands = () => import('./disputes.ts');
  const dispute = add(program, 'dispute', 'List disputed results, or export the evidence for one')
    .argument('[id]', 'dispute ID or run ID')
    .argument('[file]', 'new file for the evidence (default: DISPUTE_ID.json)')
    .option(...NODE)
    .action(
      does(async (options: EachNodeOptions, id?: string, file?: string) =>
        (await commands()).disputeCommand(id, file, options),
      ),
    );
  add(dispute, 'replay', 'Re-execute a disputed call from its evidence file')
    .argument('<file>', 'file from skein dispute ID')
    .action(does(async (options, file: string) => (await commands()).replayCommand(file, options)));
  add(dispute, 'dismiss', 'Dismiss a dispute: refund the node and use it again')
    .argument('<id>', 'dispute ID, or node ID for all of its disputes')
    .action(
      does(async (options: EachNodeOptions, id: string) =>
        (await commands()).dismissCommand(id, options),
      ),
    );
}
