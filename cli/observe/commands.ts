/** Declares the commands for logs, traces, alerts, SLOs and resource use. */
import { Option } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { oneValue, timeSince, timeSpan, wholeNumber } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { LogsOptions } from './logs.ts';
import type { ProfileOptions } from './profile.ts';
import type { SloOptions } from './slo.ts';
import { targetOptions } from './slo-flags.ts';
import type { TracesOptions } from './trace.ts';

export function addObserveCommands(program: CliCommand): void {
  program
    .add('logs', 'Show the logs of all nodes')
    .remote()
    .helpGroup(HELP_GROUPS.observe)
    .example('skein logs --level warn --since 30m')
    .option('--run <id>', "filter by run ID, caller's ID, correlation ID or trace ID", oneValue)
    .option('--skill <name>', 'filter by skill', oneValue)
    .option('--node <name>', 'filter by the name or ID of a node', oneValue)
    .addOption(
      new Option('--level <level>', 'minimum level').choices(['debug', 'info', 'warn', 'error']),
    )
    .option(
      '--since <time>',
      'start time: a duration ago (30m) or a timestamp (2027-01-31T12:00)',
      timeSince,
    )
    .option('--until <time>', 'end time: a duration ago (5m) or a timestamp', timeSince)
    .addOption(
      new Option('--limit <n>', 'maximum number of earlier lines, counted from the newest')
        .default(100)
        .argParser(wholeNumber(1, 1_000)),
    )
    .addOption(
      new Option('-f, --follow', 'stream all new lines, and reconnect if needed').conflicts(
        'until',
      ),
    )
    .handle(async (options: LogsOptions) => (await import('./logs.ts')).logsCommand(options));
  program
    .add('trace', 'Show a trace, and where its time went')
    .remote()
    .helpGroup(HELP_GROUPS.observe)
    .example('skein trace RUN_ID')
    .runArgument(
      '<id>',
      "run ID, caller's ID, correlation ID, trace ID, or - to read skein run --json from stdin",
      (text) => text === '-',
    )
    .option('--explain', 'print only a summary')
    .option('--all', 'show every span, including messages between actors')
    .notWith('--explain', ['--all'], 'warn')
    .handle(async (options, id: string) => (await import('./trace.ts')).traceCommand(id, options));
  program
    .add('traces', 'List recent, slow or failed traces')
    .remote()
    .helpGroup(HELP_GROUPS.observe)
    .example('skein traces --slow --since 1h')
    .option('--errors', 'only failed runs')
    .option('--slow', 'sort by duration, longest first')
    .option('--skill <name>', 'filter by skill', oneValue)
    .option(
      '--since <time>',
      'start time: a duration ago (30m) or a timestamp (2027-01-31T12:00)',
      timeSince,
    )
    .option('--until <time>', 'end time: a duration ago (5m) or a timestamp', timeSince)
    .addOption(
      new Option('--limit <n>', 'maximum number of traces')
        .default(20)
        .argParser(wholeNumber(1, 1_000)),
    )
    .handle(async (options: TracesOptions) => (await import('./trace.ts')).tracesCommand(options));
  program
    .add('top', 'Show live CPU and memory use by node, skill and actor')
    .remote()
    .helpGroup(HELP_GROUPS.observe)
    .example('skein top')
    .handle(async (options: GlobalOptions) => (await import('./top.ts')).topCommand(options));
  program
    .add('profile', 'Capture a CPU profile or heap snapshot of a node')
    .helpGroup(HELP_GROUPS.observe)
    .example('skein profile n2 --for 30s')
    .argument('[node]', 'node name or ID (default: the first node)')
    .option('--heap', 'capture a heap snapshot, which pauses the node')
    .option('--thread <name>', 'thread to profile: main, t1, t2, …', 'main')
    .addOption(
      new Option('--for <time>', 'how long to profile').default(10_000, '10s').argParser(timeSpan),
    )
    .option('--out <file>', 'output file (default: a new file in the current directory)')
    .notWith('--heap', ['--for'], 'warn')
    .handle(async (options: ProfileOptions, node?: string) =>
      (await import('./profile.ts')).profileCommand(node, options),
    );
  const alerts = program
    .add('alerts', 'List active alerts')
    .remote()
    .helpGroup(HELP_GROUPS.observe)
    .example('skein alerts')
    .handle(async (options) => (await import('./alerts.ts')).alertsCommand(options));
  alerts
    .add('test', 'Send a test notification')
    .example('skein alerts test')
    .handle(async (options) => (await import('./alerts.ts')).testAlertsCommand(options));
  const slo = program
    .add('slo', 'Show the service level objectives and their error budgets')
    .remote()
    .helpGroup(HELP_GROUPS.observe)
    .example('skein slo --objective 99.5')
    .handle(async (options: SloOptions) => (await import('./slo.ts')).sloCommand(options));
  const targets = targetOptions();
  for (const option of targets) slo.addOption(option);
  const targetFlags = targets.flatMap(({ long }) => long ?? []);
  slo
    .add('rules', 'Print Prometheus alerting rules')
    .offline()
    .example('skein slo rules --objective 99.5')
    .inherits(...targetFlags)
    .option('--legacy-names', 'name the alerts as release 7ea7b46b did, for existing routes')
    .handle(async (options: SloOptions) => (await import('./slo.ts')).rulesCommand(options));
  slo
    .add('dashboard', 'Print a Grafana dashboard')
    .offline()
    .example('skein slo dashboard')
    .inherits(...targetFlags)
    .handle(async (options: SloOptions) => (await import('./slo.ts')).dashboardCommand(options));
}
