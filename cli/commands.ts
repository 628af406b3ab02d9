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
import type { HaltWishes } from './policy/halt.ts';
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
    .description('Runs actors you do not have to trust.')
    .version(VERSION)
    .exitOverride()
    .showHelpAfterError('  With --help the command shows what it takes.')
    .configureHelp({
      showGlobalOptions: true,
      optionDescription: describeOption,
      minWidthToWrap: 20,
    })
    .addOption(
      new Option('--json', 'one JSON document on stdout, or one a line where it streams')
        .env('SKEIN_JSON')
        .default(false),
    )
    .addOption(
      new Option('--data <dir>', 'data directory of the node')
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
  const skills = add(program, 'skills', 'make, test, pack, sign, publish and list skills');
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
  add(program, 'completion', 'print a completion script for the shell')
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
  const up = add(program, 'up', 'start a node, or a group of node processes, until Ctrl-C')
    .option('--nodes <n>', 'node processes under a supervisor', wholeNumber(1, LIMITS.groupNodes))
    .option('-f, --file <cluster.yaml>', 'the node groups to start')
    .option('--take-over', 'take the nodes from the supervisor that has them: they work on')
    .option('--forget-rules', 'drop the rules of the last start that are not said now')
    .addOption(
      new Option('--http-port <port>', 'let programs ask it by HTTP, as skein serve does')
        .env('SKEIN_HTTP_PORT')
        .argParser(wholeNumber(0, 65_535)),
    );
  addSettings(up, ...ALL_SETTINGS).action(
    does(async (options: UpOptions) => (await import('./cluster/up.ts')).upCommand(options)),
  );
  const node = add(program, 'node', 'start a node that joins a cluster, until Ctrl-C').addOption(
    new Option('--supervised', 'answer to a group supervisor').hideHelp(),
  );
  addSettings(node, ...ALL_SETTINGS).action(
    does(async (options: NodeCommandOptions) =>
      (await import('./cluster/node.ts')).nodeCommand(options),
    ),
  );
  add(program, 'status', 'what the running node, or group of nodes, is doing')
    .option('--watch', 'again each second, until Ctrl-C')
    .option('--wait <time>', 'first wait until it takes work; exit code 1 if it does not', timeSpan)
    .action(
      does(async (options: StatusOptions) =>
        (await import('./cluster/status.ts')).statusCommand(options),
      ),
    );
  add(program, 'invite', 'let a node or group of another data directory into the cluster')
    .argument('<name>', 'what it is called on the list of members')
    .action(
      does(async (options, name: string) =>
        (await import('./cluster/invite.ts')).inviteCommand(name, options),
      ),
    );
  const timeout = (forWhat: string): Option =>
    new Option('--timeout <time>', forWhat).default(60_000, '60s').argParser(timeSpan);
  add(program, 'drain', 'let a node finish its runs and take no more')
    .argument('[node]', 'name in the group, or node ID; default: the one node')
    .addOption(timeout('for the runs that are active: 500ms, 30s, 5m'))
    .option('--undo', 'let it take work again')
    .action(
      does(async (options: DrainOptions, node?: string) =>
        (await import('./cluster/drain-redeploy.ts')).drainCommand(node, options),
      ),
    );
  add(program, 'redeploy', 'replace the nodes of a group one by one, without failing a run')
    .argument('[node]', 'this one alone, as n2')
    .option('--group <name>', 'the nodes of this group alone')
    .option('-f, --file <cluster.yaml>', 'new settings for the nodes that run')
    .option('--recover-journal', 'start nodes that are down with damaged data, with what is sound')
    .addOption(timeout('for each drain, and for each start: 30s, 5m'))
    .action(
      does(async (options: RedeployOptions, node?: string) =>
        (await import('./cluster/drain-redeploy.ts')).redeployCommand(options, node),
      ),
    );
}

/** What operators do to nodes that run. */
function addCare(program: Command): void {
  add(
    program,
    'top',
    'what keeps the nodes busy, until Ctrl-C; once, where no terminal reads',
  ).action(
    does(async (options: GlobalOptions) => (await import('./observe/top.ts')).topCommand(options)),
  );
  add(program, 'profile', 'where the processor time, or the memory, of a running node goes')
    .argument('[node]', 'name in the group, or node ID; default: the first')
    .option('--heap', 'write what is in memory; the node stands still meanwhile')
    .option('--thread <name>', 'main, t1, t2 and so on', 'main')
    .addOption(
      new Option('--for <time>', 'how long to watch').default(10_000, '10s').argParser(timeSpan),
    )
    .option('--out <file>', 'a new file; default: one in this folder')
    .action(
      does(async (options: ProfileOptions, node?: string) =>
        (await import('./observe/profile.ts')).profileCommand(node, options),
      ),
    );
  add(
    add(program, 'cohort', 'a cluster that grows step by step'),
    'status',
    'who is let in, and what has really run',
  ).action(
    does(async (options: GlobalOptions) =>
      (await import('../features/cohorts/commands/cohort.ts')).cohortStatusCommand(options),
    ),
  );
  add(program, 'backup', 'copy the data directory into a new folder, while it is in use')
    .argument('<folder>', 'it is made, and is a data directory to start from')
    .action(
      does(async (options: GlobalOptions, folder: string) =>
        (await import('./cluster/backup.ts')).backupCommand(folder, options),
      ),
    );
}

function addReleases(program: Command): void {
  const commands = () => import('../features/releases/commands/releases.ts');
  add(
    add(program, 'self', 'this installation of Skein'),
    'verify',
    'whether it is as it was signed',
  )
    .argument('[release]', 'the folder of one that is not installed yet; default: this one')
    .option('--key <key>', 'that has to have signed it; default: that of this installation')
    .action(
      does(async (options: SelfVerifyOptions, release?: string) =>
        (await commands()).selfVerifyCommand(release, options),
      ),
    );
  add(program, 'upgrade', 'check and install a release, and move the group to it while it works')
    .argument('[release]', 'its folder')
    .option('--back [version]', 'to one that is installed; default: the next older')
    .addOption(
      new Option('--timeout <time>', 'for each drain, and for each start')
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
  const run = add(
    program,
    'run',
    'run a plan file, a skill folder or name@range, on the running node or on one of its own',
  )
    .argument('<target>', 'plan.yaml, folder with skill.json, or name@range')
    .argument('[files...]', 'become input.files')
    .option('--input <json>', 'JSON, @file, or - for standard input')
    .option('--out <file>', 'write the value of the run to a file')
    .option('--label <key=value...>', 'what the run can be found by', labels)
    .option('--tenant <name>', 'whose run it is; default: default')
    .option('--detach', 'begin the run, print its ID, and leave')
    .option('--each <file>', 'begin a run for each line of JSON, print their IDs, and leave')
    .option('--profile <file>', 'YAML: skills, resources and grants that this run stays under')
    .option('--quiet', 'the value alone, or why there is none')
    .option('--yes', 'run a plan from outside this folder without asking')
    .option('--local', 'on a node of its own, though a group that is away has the data directory');
  addSettings(run, ...RULES).action(
    does(async (options: RunOptions, target: string, files: string[]) =>
      (await import('./runs/run.ts')).runCommand(target, files, options),
    ),
  );
  const dev = add(program, 'dev', 'run a skill’s folder and test it, again at each save')
    .argument('[folder]', 'folder with skill.json', '.')
    .option('--input <json>', 'JSON, or @file with JSON; default: the first example of skill.json')
    .option('--yes', 'grant what the skill asks for, without asking', false);
  addSettings(dev, ...RULES).action(
    does(async (options: DevOptions, folder: string) =>
      (await import('./skills/dev.ts')).devCommand(folder, options),
    ),
  );
  addSteering(program);
  addObserving(program);
  const plan = add(
    program,
    'plan',
    'print a plan as YAML: made from a goal in words, by rules or by a model, or by a module',
  )
    .argument(
      '<goal>',
      'clauses parted by "then": "http call then json transform"; in any words with --model; or a file: order.ts',
    )
    .option('--model <name>', 'a language model of the node writes it, and nothing of it is run');
  addSettings(plan, 'effects', 'secrets').action(
    does(async (options: PlanOptions, goal: string) =>
      (await import('./runs/plan.ts')).planCommand(goal, options),
    ),
  );
  add(program, 'demo', 'start a node and watch it get prices from a failing feed')
    .option('--once', 'end after the demonstration', false)
    .addOption(
      new Option('--nodes <n>', 'processes that meet through NATS, 1 to 16; one of them is killed')
        .default(1)
        .argParser(wholeNumber(1, 16)),
    )
    .action(
      does(async (options: DemoOptions) => (await import('./demo/demo.ts')).demoCommand(options)),
    );
}

/** For whoever wants to know what happened. */
function addObserving(program: Command): void {
  add(program, 'trace', 'show what happened in one request, and where its time went')
    .argument('<id>', 'correlation ID, run ID, or - for the output of skein run --json')
    .option('--explain', 'in a few sentences')
    .option('--all', 'every span, with the messages between actors')
    .action(
      does(async (options, id: string) =>
        (await import('./observe/trace.ts')).traceCommand(id, options),
      ),
    );
  const alerts = add(program, 'alerts', 'what is wrong now').action(
    does(async (options) => (await import('./observe/alerts.ts')).alertsCommand(options)),
  );
  add(alerts, 'test', 'send a note to whom alerts are sent').action(
    does(async (options) => (await import('./observe/alerts.ts')).testAlertsCommand(options)),
  );
  const objective = () =>
    new Option('--objective <percent>', 'of 100 runs so many are to end well')
      .default(99)
      .argParser(percentage);
  const slo = add(program, 'slo', 'how well runs end, against what was promised')
    .addOption(objective())
    .action(
      does(async (options: SloOptions) => (await import('./observe/slo.ts')).sloCommand(options)),
    );
  add(slo, 'rules', 'alerts for Prometheus, as a file of rules').action(
    does(async (options: SloOptions) => (await import('./observe/slo.ts')).rulesCommand(options)),
  );
  add(slo, 'dashboard', 'a dashboard for Grafana, as JSON').action(
    does(async () => (await import('./observe/slo.ts')).dashboardCommand()),
  );
  add(program, 'logs', 'what all nodes have said, oldest first')
    .option('--run <id>', 'about one run, by its ID or its correlation ID')
    .option('--skill <name>', 'by one skill')
    .addOption(
      new Option('--level <level>', 'at least as important').choices([
        'debug',
        'info',
        'warn',
        'error',
      ]),
    )
    .option('--since <time>', 'since a span (30m) or a time (2027-01-31T12:00)', timeSince)
    .option('--until <time>', 'before then: a span back (5m) or a time', timeSince)
    .addOption(
      new Option('--limit <n>', 'the latest so many').default(100).argParser(wholeNumber(1, 1_000)),
    )
    .addOption(new Option('-f, --follow', 'and what comes, until Ctrl-C').conflicts('until'))
    .action(
      does(async (options: LogsOptions) =>
        (await import('./observe/logs.ts')).logsCommand(options),
      ),
    );
  add(program, 'traces', 'find traces that are worth a look, newest first')
    .option('--errors', 'of runs that failed')
    .option('--slow', 'the longest first')
    .option('--skill <name>', 'of runs with this skill')
    .option('--since <time>', 'began since: a span (30m) or a time (2027-01-31T12:00)', timeSince)
    .option('--until <time>', 'before then: a span back (5m) or a time', timeSince)
    .addOption(new Option('--limit <n>', 'so many').default(20).argParser(wholeNumber(1, 1_000)))
    .action(
      does(async (options: TracesOptions) =>
        (await import('./observe/trace.ts')).tracesCommand(options),
      ),
    );
}

/** The kill switch. */
function addHalt(program: Command): void {
  add(program, 'halt', 'stop what skills do, now, until it is released; each node confirms')
    .option('--all', 'everything that skills do, on every node')
    .option('--node <node>', 'everything on one node: its ID, or its name in the group')
    .option('--skill <name>', 'one skill, on every node')
    .option('--tenant <name>', 'one tenant, on every node')
    .option('--reason <text>', 'for the receipts and the audit', 'none given')
    .option('--by <name>', 'who says so; default: the user and the machine')
    .option('--local', 'on the node of the data directory alone, though it hangs or does not run')
    .addOption(
      new Option(
        '--timeout <time>',
        'a node without a receipt by then has FAILED; default: 2s, for a release 10s',
      ).argParser(timeSpan),
    )
    .option('--release <order>', 'let what the order stopped run again; all: every order')
    .option('--list', 'orders that stand')
    .option('--force', 'though no node holds a skill of that name')
    .action(
      does(async (options: HaltWishes) => (await import('./policy/halt.ts')).haltCommand(options)),
    );
}

function addChaos(program: Command): void {
  const module = () => import('./chaos/experiments.ts');
  const chaos = add(program, 'chaos', 'faults on the nodes that run, undone by themselves');
  const profile = () =>
    new Argument(
      '<profile>',
      'a fault plan, the name of one that comes with Skein, or that of a fault: disk-full',
    );
  const experiment = (command: Command): Command =>
    command
      .addArgument(profile())
      .option('--target <name>', 'of a single fault: n2, n2/t1, n1>n2; default: by chance')
      .option('--with <figure=number...>', 'of a single fault, as status=429; default: by chance')
      .option('--seed <n>', 'decides all that is left to chance', wholeNumber(0, 2 ** 32))
      .addOption(
        new Option('--for <time>', 'time with faults: 30s, 5m')
          .default(30_000, '30s')
          .argParser(timeSpan),
      );
  add(chaos, 'ls', 'the fault plans that come with Skein').action(
    does(async (options: GlobalOptions) => (await module()).chaosListCommand(options)),
  );
  experiment(add(chaos, 'check', 'what a plan would do to whom; nothing is done')).action(
    does(async (options: ChaosOptions, plan: string) =>
      (await module()).chaosCheckCommand(plan, options),
    ),
  );
  experiment(add(chaos, 'run', 'break the nodes as a plan says, under a load, and report'))
    .option('--run <target>', 'what runs meanwhile, as `skein run` takes it', 'hello')
    .option('--input <json>', 'of these runs: JSON, or @file with JSON')
    .option('--expect <json>', 'their value: a run that gives another has failed')
    .option(
      '--rate <n>',
      'runs begun each second; 0: you have a load, and the faults begin at once',
      wholeNumber(0, 1_000),
      5,
    )
    .option('--yes', 'without asking')
    .action(
      does(async (options: ChaosOptions, plan: string) =>
        (await module()).chaosRunCommand(plan, options),
      ),
    );
  add(chaos, 'stop', 'end all faults on these nodes at once, and take no new ones')
    .option('--lift', 'take faults again')
    .action(does(async (options: ChaosStopOptions) => (await module()).chaosStopCommand(options)));
  add(chaos, 'report', 'what an experiment has shown')
    .argument('[names...]', 'parts of names; several are compared; default: the newest')
    .option('--all', 'a line for each that there is')
    .action(
      does(async (options: ChaosReportOptions, names: string[]) =>
        (await import('./chaos/reports.ts')).chaosReportCommand(names, options),
      ),
    );
}

function addRunbooks(program: Command): void {
  add(program, 'runbook', 'what an alert means and what to do')
    .argument('[name]', 'one of them, or a file; default: a list of all')
    .action(
      does(async (options: GlobalOptions, name?: string) =>
        (await import('./troubleshoot/runbook.ts')).runbookCommand(options, name),
      ),
    );
  add(program, 'drill', 'make three nodes of its own ill, and mend them as a runbook says')
    .argument('[runbooks...]', 'their names, or files')
    .option('--all', 'one after the other')
    .option('--by-hand', 'you are told of the alert, and mend it')
    .action(
      does(async (options: DrillOptions, names: string[]) =>
        (await import('./troubleshoot/drill.ts')).drillCommand(options, names),
      ),
    );
}

function addSimulator(program: Command): void {
  const simulator = () => import('./chaos/sim.ts');
  const sim = add(program, 'sim', 'run whole clusters on virtual time, one seed after the other');
  const world = (command: Command): Command =>
    command
      .option(
        '--nodes <n>',
        'nodes, 1 to 1000 (default: what the profile says, or 3)',
        wholeNumber(1, 1_000),
      )
      .option(
        '--threads <n>',
        'worker threads of each node (default: what the profile says, or 1)',
        wholeNumber(0, 16),
      )
      .addOption(
        new Option('--for <time>', 'virtual time with faults: 30s, 5m, 1h')
          .default(30_000, '30s')
          .argParser(timeSpan),
      )
      .option('--faults <names>', 'these faults alone, with commas; none for none', (text) =>
        text === 'none' ? [] : text.split(','),
      )
      .option(
        '--profile <file>',
        'a fault plan, or the name of one that comes with Skein or of a fault; default: by chance',
      );
  const seed = () => new Argument('<seed>').argParser(wholeNumber(0, Number.MAX_SAFE_INTEGER));
  world(sim)
    .addOption(
      new Option('--seeds <range>', 'A..B').default([1, 100], '1..100').argParser(seedRange),
    )
    .option('--twice', 'run each seed twice and compare what happened', false)
    .option('--to-first', 'end after the first seed that fails', false)
    .addOption(
      new Option('--jobs <n>', 'seeds at once, each on a thread')
        .default(1)
        .argParser(wholeNumber(1, 256)),
    )
    .option('--list', 'show the faults that there are', false)
    .action(does(async (options: SimOptions) => (await simulator()).simCommand(options)));
  world(add(sim, 'replay', 'run one seed again'))
    .addArgument(seed())
    .option('--trace', 'show every event', false)
    .option('--until-violation', 'no further than the first violation', false)
    .action(
      does(async (options: ReplayOptions, seed: number) =>
        (await simulator()).replayCommand(seed, options),
      ),
    );
  world(add(sim, 'shrink', 'find the fewest faults with which a seed still fails'))
    .addArgument(seed())
    .option('--out <file>', 'write them as a fault plan')
    .action(
      does(async (options: ShrinkOptions, seed: number) =>
        (await simulator()).shrinkCommand(seed, options),
      ),
    );
}

function addChecks(program: Command): void {
  const doctor = add(program, 'doctor', 'look for what is wrong, from the ground up, and name it');
  addSettings(doctor, 'cluster', 'nats', 'natsCreds', 'natsCa').action(
    does(async (options: DoctorCommandOptions) =>
      (await import('./troubleshoot/doctor.ts')).doctorCommand(options),
    ),
  );
  add(program, 'validate', 'gates with pass or fail, for the data directory and its node')
    .option('--policy <file>', 'a policy in Cedar, or a ceiling in YAML, that has to be sound too')
    .option('-f, --file <cluster.yaml>', 'node groups that have to be sound too')
    .addOption(
      new Option('--dead-letters <n>', 'how many are put up with')
        .default(100)
        .argParser(wholeNumber(0, 1_000_000_000)),
    )
    .action(
      does(async (options: ValidateOptions) =>
        (await import('./troubleshoot/validate.ts')).validateCommand(options),
      ),
    );
  add(program, 'diagnose', 'print what somebody needs who is to help: no input, name or secret')
    .option('--send <url>', 'and post it there, signed, if you agree')
    .option('--yes', 'without asking')
    .action(
      does(async (options: DiagnoseOptions) =>
        (await import('./troubleshoot/diagnose.ts')).diagnoseCommand(options),
      ),
    );
  add(program, 'report', 'a transparency report, from runs, audit log and accounts, as Markdown')
    .option('--since <time>', 'a span (90d) or a time (2027-01-31T12:00); default: 30d', timeSince)
    .action(
      does(async (options: ReportOptions) =>
        (await import('../features/accounts/commands/transparency-report.ts')).reportCommand(
          options,
        ),
      ),
    );
  add(program, 'nuke', 'remove what Skein made in the data directory, and nothing else')
    .option('--dry-run', 'say what would go, remove nothing', false)
    .option('--yes', 'do not ask', false)
    .option('--report <dir>', 'keep a report in this folder')
    .action(
      does(async (options: NukeOptions) =>
        (await import('./cluster/nuke.ts')).nukeCommand(options),
      ),
    );
}
