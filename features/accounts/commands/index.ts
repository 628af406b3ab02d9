/** The commands for accounts, and for disputes. */
import type { Command } from 'commander';
import { add, does } from '../../../cli/shared/command.ts';
import type { EachNodeOptions } from '../../../cli/shared/each-node.ts';
import type { TransferOptions } from './balances.ts';
import type { CheckOptions } from './settlement.ts';

const NODE = ['--node <name>', 'of a group the books of this node alone'] as const;
const ACCOUNT = 'tenant:NAME, stake:NODE, earned:NODE or treasury';

export function addAccounts(program: Command): void {
  const [balances, books] = [() => import('./balances.ts'), () => import('./settlement.ts')];
  const accounts = add(program, 'accounts', 'who has what, of the units that pay for calls')
    .argument('[account]', 'its last entries')
    .option(...NODE)
    .action(
      does(async (options: EachNodeOptions, account?: string) =>
        (await balances()).accountsCommand(account, options),
      ),
    );
  const moves = [
    ['deposit', 'book units that have come from outside', ['to']],
    ['withdraw', 'book units that were paid out', ['from']],
    ['transfer', 'move units from one account to another', ['from', 'to']],
  ] as const;
  for (const [name, description, ends] of moves) {
    const command = add(accounts, name, description);
    for (const end of ends) command.argument(`<${end}>`, ACCOUNT);
    command
      .argument('<amount>', 'whole units; the nodes of a group share them')
      .option('--id <id>', 'what has the same ID is booked once; default: a new one')
      .option('--note <text>', 'stands in the entry')
      .action(
        does(async (options: TransferOptions, ...given: string[]) => {
          const named = Object.fromEntries(ends.map((end, at) => [end, given[at]]));
          const move = { from: 'outside', to: 'outside', ...named, amount: given.at(-1) ?? '' };
          return (await balances()).transferCommand(move, options);
        }),
      );
  }
  add(accounts, 'export', 'write the books, their settlement, and a journal for hledger')
    .argument('<folder>', 'a new one')
    .action(
      does(async (options: EachNodeOptions, folder: string) =>
        (await books()).exportCommand(folder, options),
      ),
    );
  add(accounts, 'check', 'book all entries of an export again, on any machine')
    .argument('<file>', 'NODE.books')
    .option('--after <file>', 'an earlier export, of which nothing may be taken back')
    .option('--bills', 'compare them with what the nodes of this data directory have billed')
    .action(
      does(async (options: CheckOptions, file: string) =>
        (await books()).checkCommand(file, options),
      ),
    );
}

export function addDisputes(program: Command): void {
  const commands = () => import('./disputes.ts');
  const dispute = add(program, 'dispute', 'list wrong answers; write the evidence of one')
    .argument('[id]', 'of a dispute, or of its run')
    .argument('[file]', 'a new one; default: the ID with .json')
    .option(...NODE)
    .action(
      does(async (options: EachNodeOptions, id?: string, file?: string) =>
        (await commands()).disputeCommand(id, file, options),
      ),
    );
  add(dispute, 'replay', 'judge it again from its file, on any machine')
    .argument('<file>', 'that `skein dispute ID` has written')
    .action(does(async (options, file: string) => (await commands()).replayCommand(file, options)));
  add(dispute, 'dismiss', 'give back what the node was charged, and give it calls again')
    .argument('<id>', 'of a dispute; of a node: all of its disputes')
    .action(
      does(async (options: EachNodeOptions, id: string) =>
        (await commands()).dismissCommand(id, options),
      ),
    );
}
