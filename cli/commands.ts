/** Every command of `skein`, with its flags. What a command does is loaded when it is called, so that each costs only its own. */
import { Argument, Command, Option } from 'commander';
import { LIMITS } from '../contracts/limits.ts';
import { addAccounts, addDisputes } from '../features/accounts/commands/index.ts';
import type { ReportOptions } from '../features/accounts/commands/transparency-report.ts';
import type { SelfVerifyOptions, UpgradeOptions } from '../features/releases/commands/releases.ts';
import { VERSION } from '../host/package-file.ts';
import type { ChaosOptions, ChaosStopOptions } from './chaos/experiments.ts';
import type { ChaosReportOptions } from './chaos/reports.ts';
import type { ReplayOptions, ShrinkOptions, SimOptions } from './chaos/sim.ts';
import type { DrainOptions, RedeployOptions } from './cluster/drain-redeploy.ts';
import type { NodeCommandOptions } from './cluster/node.ts';
import type { NukeOptions } from './cluster/nuke.ts';
import type { StatusOptions } from './cluster/status.ts';
import type { UpOptions } from './cluster/up.ts';
import type { DemoOptions } from './demo/demo-options.ts';
import { addServing } from './gateway/commands.ts';
import type { LogsOptions } from './observe/logs.ts';
import type { ProfileOptions } from './observe/profile.ts';
import type { SloOptions } from './observe/slo.ts';
import type { TracesOptions } from './observe/trace.ts';
import { addApprovals, addPolicy } from './policy/commands.ts';
import type { HaltFlags } from './policy/halt.ts';
import {
  addFailures,
  addMemory,
  addReceipts,
  addReplays,
  addSchedules,
  addSimulation,
  addSteering,
} from './runs/commands.ts';
import type { PlanOptions } from './runs/plan.ts';
import type { RunOptions } from './runs/run.ts';
import { add, does } from './shared/command.ts';
import {
  ALL_SETTINGS,
  addSettings,
  labels,
  percentage,
  RULES,
  seedRange,
  timeSince,
  timeSpan,
  wholeNumber,
} from './shared/flags.ts';
import type { GlobalOptions } from './shared/output.ts';
import { addActors, addPackages, addPromotions, addSkills } from './skills/commands.ts';
import type { DevOptions } from './skills/dev.ts';
import type { DiagnoseOptions } from './troubleshoot/diagnose.ts';
import type { DoctorCommandOptions } from './troubleshoot/doctor.ts';
import type { DrillOptions } from './troubleshoot/drill.ts';
import type { ValidateOptions } from './troubleshoot/validate.ts';

/** With its variable, its default and what it may be. */
function describeOption(option: Option): string {
  const { description, argChoices, defaultValue, defaultValueDescription, envVar } = option;
  const usual = defaultValueDescription ?? (defaultValue || undefined);
  const isList = Array.isArray(usual);
  return [
    argChoices ? `${description}; one of ${argChoices.join(', ')}` : description,
    usual === undefined || isList ? '' : `; default ${usual}`,
    envVar ? ` (${envVar})` : '',
  ].join('');
}

export async function buildProgram(): Promise<Command> {
  const program = new Command('skein')
    .description('Durable execution for actors and workflows, with a sandbox for untrusted code.')
    .version(VERSION)
    .exitOverride()
    .showHelpAfterError('Run the command with --help for usage.')
    .configureHelp({
      showGlobalOptions: true,
      optionDescription: describeOption,
      minWidthToWrap: 20,
    })
    .addOption(
      new Option('--json', 'print JSON (one document per line for streams)')
        .env('SKEIN_JSON')
        .default(false),
    )
    .addOption(
      new Option('--data <dir>', 'data directory of the node or group')
        .env('SKEIN_DATA_DIR')
        .default('.skein'),
    );
  addNodes(program);
  addServing(program);
  addCare(program);
  addReleases(program);
  addRuns(program);
  addSimulation(program);
  addReplays(program);
  addReceipts(program);
  addAccounts(program);
  addDisputes(program);
  addFailures(program);
  addSchedules(program);
  addMemory(program);
  addHalt(program);
  const skills = add(program, 'skills', 'Create, test, publish and manage skills');
  addSkills(program, skills);
  addPackages(skills);
  addPromotions(skills);
  addActors(program);
  addRunbooks(program);
  addSimulator(program);
  addChaos(program);
  addChecks(program);
  addPolicy(program);
  addApprovals(program);
  add(program, 'completion', 'Print a shell completion script')
    .addArgument(new Argument('<shell>').choices(['bash', 'zsh', 'fish']))
    .action(
      does(async (_options, shell: string) => {
        const { completionScript } = await import('./completion.ts');
        process.stdout.write(`${completionScript(shell)}\n`);
        return 0;
      }),
    );
  return program;
}

function addNodes(program: Command): void {
  const up = add(program, 'up', 'Start a node or a node group in the foreground')
    .option(
      '--nodes <n>',
      'start a supervised group of this many nodes',
      wholeNumber(1, LIMITS.groupNodes),
    )
    .option('-f, --file <cluster.yaml>', 'start the node groups defined in this file')
    .option('--take-over', 'adopt the running nodes from their current supervisor')
    .option('--forget-rules', 'discard rule flags remembered from the last start')
    .addOption(
      new Option('--http-port <port>', 'also serve the HTTP API on this port, like skein serve')
        .env('SKEIN_HTTP_PORT')
        .argParser(wholeNumber(0, 65_535)),
    );
  addSettings(up, ...ALL_SETTINGS).action(
    does(async (options: UpOptions) => (await import('./cluster/up.ts')).upCommand(options)),
  );
  const node = add(program, 'node', 'Start one node and join a cluster').addOption(
    new Option('--supervised', 'run under a group supervisor').hideHelp(),
  );
  addSettings(node, ...ALL_SETTINGS).action(
    does(async (options: NodeCommandOptions) =>
      (await import('./cluster/node.ts')).nodeCommand(options),
    ),
  );
  add(program, 'status', 'Show the status of the node or group')
    .option('--watch', 'refresh every second')
    .option('--wait <time>', 'wait up to this long for readiness; exit with 1 on timeout', timeSpan)
    .action(
      does(async (options: StatusOptions) =>
        (await import('./cluster/status.ts')).statusCommand(options),
      ),
    );
  add(program, 'invite', 'Create an invitation for a node or group to join')
    .argument('<name>', 'name of the new member')
    .action(
      does(async (options, name: string) =>
        (await import('./cluster/invite.ts')).inviteCommand(name, options),
      ),
    );
  const timeout = (forWhat: string): Option =>
    new Option('--timeout <time>', forWhat).default(60_000, '60s').argParser(timeSpan);
  add(program, 'drain', 'Let a node finish its runs and stop accepting new ones')
    .argument('[node]', 'node name or ID (default: the only node)')
    .addOption(timeout('how long to wait for active runs, e.g. 30s or 5m'))
    .option('--undo', 'accept new runs again')
    .action(
      does(async (options: DrainOptions, node?: string) =>
        (await import('./cluster/drain-redeploy.ts')).drainCommand(node, options),
      ),
    );
  add(program, 'redeploy', "Restart a group's nodes one by one, without failing runs")
    .argument('[node]', 'restart only this node, e.g. n2')
    .option('--group <name>', 'restart only the nodes of this group')
    .option('-f, --file <cluster.yaml>', 'apply the settings in this file')
    .option('--recover-journal', 'start nodes with a damaged journal from its valid part')
    .addOption(timeout('how long to wait for each drain and each start'))
    .action(
      does(async (options: RedeployOptions, node?: string) =>
        (await import('./cluster/drain-redeploy.ts')).redeployCommand(options, node),
      ),
    );
}

function addCare(program: Command): void {
  add(program, 'top', 'Show live CPU and memory use by node, skill and actor').action(
    does(async (options: GlobalOptions) => (await import('./observe/top.ts')).topCommand(options)),
  );
  add(program, 'profile', 'Capture a CPU profile or heap snapshot of a node')
    .argument('[node]', 'node name or ID (default: the first node)')
    .option('--heap', 'capture a heap snapshot, which pauses the node')
    .option('--thread <name>', 'thread to profile: main, t1, t2, …', 'main')
    .addOption(
      new Option('--for <time>', 'how long to profile').default(10_000, '10s').argParser(timeSpan),
    )
    .option('--out <file>', 'output file (default: a new file in the current directory)')
    .action(
      does(async (options: ProfileOptions, node?: string) =>
        (await import('./observe/profile.ts')).profileCommand(node, options),
      ),
    );
  add(
    add(program, 'cohort', 'Manage staged admission of nodes to a cluster'),
    'status',
    'Show the open cohort and its progress',
  ).action(
    does(async (options: GlobalOptions) =>
      (await import('../features/cohorts/commands/cohort.ts')).cohortStatusCommand(options),
    ),
  );
  add(program, 'backup', 'Back up the data directory, even while it is in use')
    .argument('<folder>', 'new directory for the backup; usable as a data directory')
    .action(
      does(async (options: GlobalOptions, folder: string) =>
        (await import('./cluster/backup.ts')).backupCommand(folder, options),
      ),
    );
}

function addReleases(program: Command): void {
  const commands = () => import('../features/releases/commands/releases.ts');
  add(
    add(program, 'self', 'Manage this installation of Skein'),
    'verify',
    'Verify the installation against its signature',
  )
    .argument('[release]', 'directory of a downloaded release (default: this installation)')
    .option('--key <key>', "required signing key (default: this installation's key)")
    .action(
      does(async (options: SelfVerifyOptions, release?: string) =>
        (await commands()).selfVerifyCommand(release, options),
      ),
    );
  add(program, 'upgrade', 'Install a signed release and do a rolling upgrade')
    .argument('[release]', 'directory of the release')
    .option('--back [version]', 'roll back to an installed version (default: the previous one)')
    .addOption(
      new Option('--timeout <time>', 'how long to wait for each drain and each start')
        .default(60_000, '60s')
        .argParser(timeSpan),
    )
    .action(
      does(async (options: UpgradeOptions, release?: string) =>
        (await commands()).upgradeCommand(release, options),
      ),
    );
}

function addRuns(program: Command): void {
  const run = add(program, 'run', 'Run a plan or a skill')
    .argument('<target>', 'plan file, skill folder, or name@range')
    .argument('[files...]', 'files to pass as input.files')
    .option('--input <json>', 'input as JSON, @file, or - for standard input')
    .option('--out <file>', 'write the result to a file')
    .option('--label <key=value...>', 'labels to attach to the run', labels)
    .option('--tenant <name>', 'tenant that owns the run (default: default)')
    .option('--detach', 'start the run, print its ID and exit')
    .option('--each <file>', 'start one run per line of JSON, print the IDs and exit')
    .option('--profile <file>', "YAML file that limits the run's skills, resources and grants")
    .option('--quiet', 'print only the result or the error')
    .option('--yes', 'skip confirmation prompts for grants and external plans')
    .option('--local', 'use a temporary node even if the directory belongs to a stopped group');
  addSettings(run, ...RULES).action(
    does(async (options: RunOptions, target: string, files: string[]) =>
      (await import('./runs/run.ts')).runCommand(target, files, options),
    ),
  );
  const dev = add(program, 'dev', 'Run and test a skill on every save')
    .argument('[folder]', 'skill folder', '.')
    .option('--input <json>', 'input as JSON or @file (default: the first example in skill.json)')
    .option('--yes', "grant the skill's declared capabilities without asking", false);
  addSettings(dev, ...RULES).action(
    does(async (options: DevOptions, folder: string) =>
      (await import('./skills/dev.ts')).devCommand(folder, options),
    ),
  );
  addSteering(program);
  addObserving(program);
  const plan = add(program, 'plan', 'Generate a YAML plan from a goal or a module')
    .argument(
      '<goal>',
      'clauses separated by "then", free text with --model, or a file such as order.ts',
    )
    .option('--model <name>', 'generate the plan with this language model; the plan is not run');
  addSettings(plan, 'effects', 'secrets').action(
    does(async (options: PlanOptions, goal: string) =>
      (await import('./runs/plan.ts')).planCommand(goal, options),
    ),
  );
  add(program, 'demo', 'Start a node and run a demo against a flaky service')
    .option('--once', 'exit after the demo', false)
    .addOption(
      new Option('--nodes <n>', 'number of nodes, 1 to 16; with several, one is killed mid-run')
        .default(1)
        .argParser(wholeNumber(1, 16)),
    )
    .action(
      does(async (options: DemoOptions) => (await import('./demo/demo.ts')).demoCommand(options)),
    );
}

function addObserving(program: Command): void {
  add(program, 'trace', 'Show the trace of a run and where its time went')
    .argument('<id>', 'run ID, correlation ID, or - to read skein run --json from stdin')
    .option('--explain', 'print only a summary')
    .option('--all', 'show every span, including messages between actors')
    .action(
      does(async (options, id: string) =>
        (await import('./observe/trace.ts')).traceCommand(id, options),
      ),
    );
  const alerts = add(program, 'alerts', 'List active alerts').action(
    does(async (options) => (await import('./observe/alerts.ts')).alertsCommand(options)),
  );
  add(alerts, 'test', 'Send a test notification').action(
    does(async (options) => (await import('./observe/alerts.ts')).testAlertsCommand(options)),
  );
  const objective = () =>
    new Option('--objective <percent>', 'percentage of runs that should succeed')
      .default(99)
      .argParser(percentage);
  const slo = add(program, 'slo', 'Show the run success rate and error budget')
    .addOption(objective())
    .action(
      does(async (options: SloOptions) => (await import('./observe/slo.ts')).sloCommand(options)),
    );
  add(slo, 'rules', 'Print Prometheus alerting rules').action(
    does(async (options: SloOptions) => (await import('./observe/slo.ts')).rulesCommand(options)),
  );
  add(slo, 'dashboard', 'Print a Grafana dashboard').action(
    does(async () => (await import('./observe/slo.ts')).dashboardCommand()),
  );
  add(program, 'logs', 'Show the logs of all nodes')
    .option('--run <id>', 'filter by run ID or correlation ID')
    .option('--skill <name>', 'filter by skill')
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
      new Option('--limit <n>', 'maximum number of lines, counted from the newest')
        .default(100)
        .argParser(wholeNumber(1, 1_000)),
    )
    .addOption(new Option('-f, --follow', 'stream new lines').conflicts('until'))
    .action(
      does(async (options: LogsOptions) =>
        (await import('./observe/logs.ts')).logsCommand(options),
      ),
    );
  add(program, 'traces', 'List recent, slow or failed traces')
    .option('--errors', 'only failed runs')
    .option('--slow', 'sort by duration, longest first')
    .option('--skill <name>', 'filter by skill')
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
    .action(
      does(async (options: TracesOptions) =>
        (await import('./observe/trace.ts')).tracesCommand(options),
      ),
    );
}

function addHalt(program: Command): void {
  add(program, 'halt', 'Stop skill execution immediately (kill switch)')
    .option('--all', 'halt all skills on all nodes')
    .option('--node <node>', 'halt all skills on one node, by name or ID')
    .option('--skill <name>', 'halt one skill on all nodes')
    .option('--tenant <name>', 'halt one tenant on all nodes')
    .option('--reason <text>', 'reason to record in the audit log', 'none given')
    .option('--by <name>', 'who issues the order (default: user@host)')
    .option('--local', 'apply only to this data directory, even if its node is hung or stopped')
    .addOption(
      new Option(
        '--timeout <time>',
        'how long each node has to acknowledge (default: 2s, or 10s with --release)',
      ).argParser(timeSpan),
    )
    .option('--release <order>', 'release a halt order by ID, or all')
    .option('--list', 'list active halt orders')
    .option('--force', 'halt the skill even if no node has it registered')
    .action(
      does(async (options: HaltFlags) => (await import('./policy/halt.ts')).haltCommand(options)),
    );
}

function addChaos(program: Command): void {
  const module = () => import('./chaos/experiments.ts');
  const chaos = add(program, 'chaos', 'Inject faults into running nodes');
  const profile = () =>
    new Argument(
      '<profile>',
      'fault plan file, built-in profile, or single fault such as disk-full',
    );
  const experiment = (command: Command): Command =>
    command
      .addArgument(profile())
      .option('--target <name>', 'target of a single fault: n2, n2/t1 or n1>n2 (default: random)')
      .option(
        '--with <figure=number...>',
        'parameters of a single fault, e.g. status=429 (default: random)',
      )
      .option('--seed <n>', 'seed for all random choices', wholeNumber(0, 2 ** 32))
      .addOption(
        new Option('--for <time>', 'how long to inject faults, e.g. 30s or 5m')
          .default(30_000, '30s')
          .argParser(timeSpan),
      );
  add(chaos, 'ls', 'List the built-in fault profiles').action(
    does(async (options: GlobalOptions) => (await module()).chaosListCommand(options)),
  );
  experiment(add(chaos, 'check', 'Show the fault schedule without injecting anything')).action(
    does(async (options: ChaosOptions, plan: string) =>
      (await module()).chaosCheckCommand(plan, options),
    ),
  );
  experiment(add(chaos, 'run', 'Inject faults under load and write a report'))
    .option('--run <target>', 'workload: a plan or skill, as for skein run', 'hello')
    .option('--input <json>', 'input of the workload, as JSON or @file')
    .option('--expect <json>', 'expected result; any other result counts as a failure')
    .option(
      '--rate <n>',
      'runs started per second; 0 if you generate the load yourself',
      wholeNumber(0, 1_000),
      5,
    )
    .option('--yes', 'skip the confirmation prompt')
    .action(
      does(async (options: ChaosOptions, plan: string) =>
        (await module()).chaosRunCommand(plan, options),
      ),
    );
  add(chaos, 'stop', 'Remove all faults now and block new ones')
    .option('--lift', 'allow fault injection again')
    .action(does(async (options: ChaosStopOptions) => (await module()).chaosStopCommand(options)));
  add(chaos, 'report', 'Show or compare experiment reports')
    .argument('[names...]', 'full or partial report names (default: the newest)')
    .option('--all', 'compare all reports')
    .action(
      does(async (options: ChaosReportOptions, names: string[]) =>
        (await import('./chaos/reports.ts')).chaosReportCommand(names, options),
      ),
    );
}

function addRunbooks(program: Command): void {
  add(program, 'runbook', 'List runbooks, or show one')
    .argument('[name]', 'runbook name or file')
    .action(
      does(async (options: GlobalOptions, name?: string) =>
        (await import('./troubleshoot/runbook.ts')).runbookCommand(options, name),
      ),
    );
  add(program, 'drill', 'Rehearse a runbook on a temporary three-node cluster')
    .argument('[runbooks...]', 'runbook names or files')
    .option('--all', 'rehearse every built-in runbook')
    .option('--by-hand', 'inject the problem and let you fix it yourself')
    .action(
      does(async (options: DrillOptions, names: string[]) =>
        (await import('./troubleshoot/drill.ts')).drillCommand(options, names),
      ),
    );
}

function addSimulator(program: Command): void {
  const simulator = () => import('./chaos/sim.ts');
  const sim = add(program, 'sim', 'Run deterministic cluster simulations in virtual time');
  const world = (command: Command): Command =>
    command
      .option(
        '--nodes <n>',
        'number of nodes, 1 to 1000 (default: from the profile, or 3)',
        wholeNumber(1, 1_000),
      )
      .option(
        '--threads <n>',
        'worker threads per node (default: from the profile, or 1)',
        wholeNumber(0, 16),
      )
      .addOption(
        new Option('--for <time>', 'virtual time with faults, e.g. 30s, 5m or 1h')
          .default(30_000, '30s')
          .argParser(timeSpan),
      )
      .option('--faults <names>', 'comma-separated faults to use, or none', (text) =>
        text === 'none' ? [] : text.split(','),
      )
      .option(
        '--profile <file>',
        'fault plan file, built-in profile, or single fault (default: random)',
      );
  const seed = () => new Argument('<seed>').argParser(wholeNumber(0, Number.MAX_SAFE_INTEGER));
  world(sim)
    .addOption(
      new Option('--seeds <range>', 'A..B').default([1, 100], '1..100').argParser(seedRange),
    )
    .option('--twice', 'run each seed twice to check determinism', false)
    .option('--to-first', 'stop after the first failing seed', false)
    .addOption(
      new Option('--jobs <n>', 'number of seeds to run in parallel')
        .default(1)
        .argParser(wholeNumber(1, 256)),
    )
    .option('--list', 'list the available faults', false)
    .action(does(async (options: SimOptions) => (await simulator()).simCommand(options)));
  world(add(sim, 'replay', 'Replay one seed'))
    .addArgument(seed())
    .option('--trace', 'print every event', false)
    .option('--until-violation', 'stop printing events at the first violation', false)
    .action(
      does(async (options: ReplayOptions, seed: number) =>
        (await simulator()).replayCommand(seed, options),
      ),
    );
  world(add(sim, 'shrink', 'Minimise the faults that make a seed fail'))
    .addArgument(seed())
    .option('--out <file>', 'write the result as a fault plan')
    .action(
      does(async (options: ShrinkOptions, seed: number) =>
        (await simulator()).shrinkCommand(seed, options),
      ),
    );
}

function addChecks(program: Command): void {
  const doctor = add(program, 'doctor', 'Diagnose problems with the node, NATS and the cluster');
  addSettings(doctor, 'cluster', 'nats', 'natsCreds', 'natsCa').action(
    does(async (options: DoctorCommandOptions) =>
      (await import('./troubleshoot/doctor.ts')).doctorCommand(options),
    ),
  );
  add(program, 'validate', 'Validate the data directory and its configuration')
    .option('--policy <file>', 'also validate this Cedar policy or YAML limits file')
    .option('-f, --file <cluster.yaml>', 'also validate this cluster file')
    .addOption(
      new Option('--dead-letters <n>', 'maximum number of dead letters to tolerate')
        .default(100)
        .argParser(wholeNumber(0, 1_000_000_000)),
    )
    .action(
      does(async (options: ValidateOptions) =>
        (await import('./troubleshoot/validate.ts')).validateCommand(options),
      ),
    );
  add(program, 'diagnose', 'Print a support bundle without inputs, names or secrets')
    .option('--send <url>', 'sign the bundle and post it to this URL, after confirmation')
    .option('--yes', 'skip the confirmation prompt')
    .action(
      does(async (options: DiagnoseOptions) =>
        (await import('./troubleshoot/diagnose.ts')).diagnoseCommand(options),
      ),
    );
  add(program, 'report', 'Print a transparency report in Markdown')
    .option(
      '--since <time>',
      'start time: a duration ago (90d) or a timestamp (default: 30d)',
      timeSince,
    )
    .action(
      does(async (options: ReportOptions) =>
        (await import('../features/accounts/commands/transparency-report.ts')).reportCommand(
          options,
        ),
      ),
    );
  add(program, 'nuke', "Delete all of Skein's files in the data directory")
    .option('--dry-run', 'list the files without deleting them', false)
    .option('--yes', 'skip the confirmation prompt', false)
    .option('--report <dir>', 'write a report to this directory')
    .action(
      does(async (options: NukeOptions) =>
        (await import('./cluster/nuke.ts')).nukeCommand(options),
      ),
    );
}
