/** Declares the commands that start, grow, restart, back up and remove nodes. */
import { Option } from 'commander';
import { LIMITS } from '../../contracts/limits.ts';
import { addHttpFlags } from '../gateway/http-flags.ts';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { ALL_SETTINGS, addSettings, timeSpan, wholeNumber } from '../shared/flags.ts';
import { addBackupCommands } from './backup-commands.ts';
import type { DrainOptions, RedeployOptions } from './drain-redeploy.ts';
import type { InviteOptions } from './invite.ts';
import { addMembershipCommands } from './membership-commands.ts';
import type { NodeCommandOptions } from './node.ts';
import type { NukeOptions } from './nuke.ts';
import type { StatusOptions } from './status.ts';
import type { UpOptions } from './up-options.ts';

export function addClusterCommands(program: CliCommand): void {
  const up = program
    .add('up', 'Start a node or a node group in the foreground')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein up --nodes 3')
    .option(
      '--nodes <n>',
      'start a supervised group of this many nodes',
      wholeNumber(1, LIMITS.groupNodes),
    )
    .option('-f, --file <cluster.yaml>', 'start the node groups defined in this file')
    .option('--take-over', 'adopt the running nodes from their current supervisor')
    .option('--reset-rules', 'discard rule flags remembered from the last start')
    .formerly('--forget-rules')
    .notWith('--file', ['--reset-rules'], 'warn');
  addHttpFlags(up);
  addSettings(up, ...ALL_SETTINGS).handle(async (options: UpOptions) =>
    (await import('./up.ts')).upCommand(options),
  );
  const node = program
    .add('node', 'Start one node and join a cluster')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein node --nats NATS_URL --join-secret-file secret')
    .addOption(new Option('--supervised', 'run under a group supervisor').hideHelp());
  addHttpFlags(node);
  node.onlyWith('--metrics-port', ['--metrics-host'], 'warn');
  addSettings(node, ...ALL_SETTINGS).handle(async (options: NodeCommandOptions) =>
    (await import('./node.ts')).nodeCommand(options),
  );
  program
    .add('status', 'Show the status of the cluster, or of one node')
    .remote()
    .argument('[node]', 'name or ID of a node to show in detail')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein status --watch')
    .option('--watch', 'refresh every second')
    .option(
      '--wait <time>',
      'wait up to this long for readiness and partition owners; exit with 1 on timeout',
      timeSpan,
    )
    .handle(async (options: StatusOptions, node?: string) =>
      (await import('./status.ts')).statusCommand(options, node),
    );
  const invite = program
    .add('invite', 'Create an invitation for a node or group to join')
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein invite rack-2')
    .argument('<name>', 'name of the new member');
  addSettings(invite, 'nats', 'natsCreds', 'natsCa').handle(
    async (options: InviteOptions, name: string) =>
      (await import('./invite.ts')).inviteCommand(name, options),
  );
  addMembershipCommands(program);
  const timeout = (forWhat: string): Option =>
    new Option('--timeout <time>', forWhat).default(60_000, '60s').argParser(timeSpan);
  program
    .add('drain', 'Let a node finish its runs and stop accepting new ones')
    .remote()
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein drain n2 --timeout 5m')
    .argument('[node]', 'node name or ID (default: the only node)')
    .addOption(timeout('how long to wait for active runs, e.g. 30s or 5m'))
    .option('--undo', 'accept new runs again')
    .notWith('--undo', ['--timeout'], 'warn')
    .handle(async (options: DrainOptions, node?: string) =>
      (await import('./drain-redeploy.ts')).drainCommand(node, options),
    );
  program
    .add('redeploy', "Restart a group's nodes one by one, without failing runs")
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein redeploy --file cluster.yaml')
    .argument('[node]', 'restart only this node, e.g. n2')
    .option('--group <name>', 'restart only the nodes of this group')
    .option('-f, --file <cluster.yaml>', 'apply the settings in this file')
    .option('--recover-journal', 'start nodes with a damaged journal from its valid part')
    .addOption(timeout('how long to wait for each drain and each start'))
    .handle(async (options: RedeployOptions, node?: string) =>
      (await import('./drain-redeploy.ts')).redeployCommand(options, node),
    );
  addBackupCommands(program);
  program
    .add('nuke', "Delete all of Skein's files in the data directory")
    .helpGroup(HELP_GROUPS.cluster)
    .example('skein nuke --dry-run')
    .option('--dry-run', 'list the files without deleting them', false)
    .option('--yes', 'skip the confirmation prompt', false)
    .option('--report <dir>', 'write a report to this directory')
    .notWith('--dry-run', ['--report'], 'warn')
    .handle(async (options: NukeOptions) => (await import('./nuke.ts')).nukeCommand(options));
}
