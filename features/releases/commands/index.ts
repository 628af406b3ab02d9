/** Declares the commands that verify and install releases. */
import { Option } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../../../cli/shared/command.ts';
import { timeSpan } from '../../../cli/shared/flags.ts';
import type { SelfVerifyOptions, UpgradeOptions } from './releases.ts';

export function addCommands(program: CliCommand): void {
  const commands = () => import('./releases.ts');
  program
    .add('self', 'Manage this installation of Skein')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein self verify')
    .add('verify', 'Verify the installation against its signature')
    .example('skein self verify ./skein-release')
    .argument('[release]', 'directory of a downloaded release (default: this installation)')
    .option('--key <key>', "required signing key (default: this installation's key)")
    .handle(async (options: SelfVerifyOptions, release?: string) =>
      (await commands()).selfVerifyCommand(release, options),
    );
  const upgrade = program
    .add('upgrade', 'Install a signed release and do a rolling upgrade')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein upgrade ./skein-release')
    .argument('[release]', 'directory of the release')
    .option('--rollback [version]', 'roll back to an installed version (default: the previous one)')
    .formerly('--back')
    .addOption(
      new Option('--timeout <time>', 'how long to wait for each drain and each start')
        .default(60_000, '60s')
        .argParser(timeSpan),
    )
    .handle(async (options: UpgradeOptions, release?: string) =>
      (await commands()).upgradeCommand(release, options),
    );
  upgrade
    .add('finalize', 'Switch an upgraded cluster to the new data format, for good')
    .remote()
    .example('skein upgrade finalize')
    .handle(async (options) => (await import('./finalize.ts')).finalizeCommand(options));
}
