/** Declares the commands for accounts, disputes and the transparency report. */

import { type CliCommand, HELP_GROUPS } from '../../../cli/shared/command.ts';
import type { EachNodeOptions } from '../../../cli/shared/each-node.ts';
import { timeSince } from '../../../cli/shared/flags.ts';
import type { TransferOptions } from './balances.ts';
import type { CheckOptions } from './settlement.ts';
import type { ReportOptions } from './transparency-report.ts';

const NODE = [
  '--node <name>',
  "use only this node's ledger: a name in the group, or any node ID",
] as const;
const ACCOUNT = 'tenant:NAME, stake:NODE, earned:NODE or treasury';

export function addCommands(program: CliCommand): void {
  addAccounts(program);
  addDisputes(program);
  program
    .add('report', 'Print a transparency report in Markdown')
    .helpGroup(HELP_GROUPS.federation)
    .example('skein report --since 90d')
    .option(
      '--since <time>',
      'start time: a duration ago (90d) or a timestamp (default: 30d)',
      timeSince,
    )
    .handle(async (options: ReportOptions) =>
      (await import('./transparency-report.ts')).reportCommand(options),
    );
}

function addAccounts(program: CliCommand): void {
  const [balances, settlement] = [() => import('./balances.ts'), () => import('./settlement.ts')];
  const accounts = program
    .add('accounts', 'Show and manage the balances that pay for calls')
    .helpGroup(HELP_GROUPS.federation)
    .example('skein accounts tenant:default')
    .argument('[account]', 'show the latest entries of this account')
    .option(...NODE)
    .handle(async (options: EachNodeOptions, account?: string) =>
      (await balances()).accountsCommand(account, options),
    );
  const moves = [
    ['deposit', 'Record a deposit from outside', ['to']],
    ['withdraw', 'Record a payout', ['from']],
    ['transfer', 'Move units between accounts', ['from', 'to']],
  ] as const;
  for (const [name, description, ends] of moves) {
    const command = accounts
      .add(name, description)
      .example(`skein accounts ${name} ${ends.length > 1 ? 'treasury ' : ''}tenant:default 1000`);
    for (const end of ends) command.argument(`<${end}>`, ACCOUNT);
    command
      .argument('<amount>', 'whole units, split across the nodes of a group')
      .inherits('--node')
      .option('--id <id>', 'idempotency key of the transfer (default: random)')
      .option('--note <text>', 'note to store in the entry')
      .handle(async (options: TransferOptions, ...given: string[]) => {
        const named = Object.fromEntries(ends.map((end, at) => [end, given[at]]));
        const move = { from: 'outside', to: 'outside', ...named, amount: given.at(-1) ?? '' };
        return (await balances()).transferCommand(move, options);
      });
  }
  accounts
    .add('export', 'Export the ledger, its settlement and an hledger journal')
    .example('skein accounts export ./ledger')
    .argument('<folder>', 'new output directory')
    .option(...NODE)
    .handle(async (options: EachNodeOptions, folder: string) =>
      (await settlement()).exportCommand(folder, options),
    );
  accounts
    .add('check', 'Verify an exported ledger offline')
    .example('skein accounts check ledger/NODE_ID.books')
    .argument('<file>', 'ledger file from skein accounts export')
    .option('--after <file>', 'require the ledger to extend this earlier export')
    .option('--bills', "compare it with the bills sent by this data directory's nodes")
    .inherits('--node')
    .onlyWith('--bills', ['--node'])
    .handle(async (options: CheckOptions, file: string) =>
      (await settlement()).checkCommand(file, options),
    );
}

function addDisputes(program: CliCommand): void {
  const commands = () => import('./disputes.ts');
  const dispute = program
    .add('dispute', 'List disputed results, or export the evidence for one')
    .helpGroup(HELP_GROUPS.federation)
    .example('skein dispute DISPUTE_ID evidence.json')
    .argument('[id]', 'dispute ID or run ID')
    .argument('[file]', 'new file for the evidence (default: DISPUTE_ID.json)')
    .option(...NODE)
    .handle(async (options: EachNodeOptions, id?: string, file?: string) =>
      (await commands()).disputeCommand(id, file, options),
    );
  dispute
    .add('replay', 'Re-execute a disputed call from its evidence file')
    .example('skein dispute replay evidence.json')
    .argument('<file>', 'file from skein dispute ID')
    .handle(async (options, file: string) => (await commands()).replayCommand(file, options));
  dispute
    .add('dismiss', 'Dismiss a dispute: refund the node and use it again')
    .example('skein dispute dismiss DISPUTE_ID')
    .argument('<id>', 'dispute ID, or node ID for all of its disputes')
    .inherits('--node')
    .handle(async (options: EachNodeOptions, id: string) =>
      (await commands()).dismissCommand(id, options),
    );
}
