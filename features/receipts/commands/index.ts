/** Declares the commands that write and verify run receipts. */

import { type CliCommand, HELP_GROUPS } from '../../../cli/shared/command.ts';
import type { ReceiptOptions, VerifyOptions } from './receipt.ts';

export function addCommands(program: CliCommand): void {
  const commands = () => import('./receipt.ts');
  program
    .add('receipt', 'Write a signed receipt for a run')
    .helpGroup(HELP_GROUPS.runs)
    .example('skein receipt RUN_ID order.receipt')
    .runArgument('<run>', "run ID, caller's ID or correlation ID")
    .argument('[file]', 'new file, or - for standard output (default: RUN_ID.receipt)')
    .option('--step <id>', 'cover only this step')
    .handle(async (options: ReceiptOptions, run: string, file?: string) =>
      (await commands()).receiptCommand(run, file, options),
    );
  program
    .add('verify', 'Verify a run receipt offline')
    .helpGroup(HELP_GROUPS.runs)
    .example('skein verify order.receipt')
    .argument('<file>', 'file from skein receipt')
    .option('--run <file>', 'also compare it with this file from skein export')
    .option('--key <node>', 'require a signature by this node ID or public key')
    .handle(async (options: VerifyOptions, file: string) =>
      (await commands()).verifyCommand(file, options),
    );
}
