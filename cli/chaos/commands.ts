/** Declares the commands for live fault injection and for deterministic simulation. */
import { Argument, Option } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { seedRange, timeSpan, wholeNumber } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { ChaosOptions, ChaosStopOptions } from './options.ts';
import type { ChaosReportOptions } from './reports.ts';
import type { ReplayOptions, ShrinkOptions, SimOptions } from './sim.ts';

const SCENARIO = 'scenario file with your application, its load and its invariants';

export function addChaosCommands(program: CliCommand): void {
  addExperiments(program);
  addSimulator(program);
}

const namesIn = (text: string): readonly string[] => (text === 'none' ? [] : text.split(','));

function addExperiments(program: CliCommand): void {
  const module = () => import('./experiments.ts');
  const chaos = program
    .add('chaos', 'Inject faults into running nodes')
    .helpGroup(HELP_GROUPS.chaos)
    .remote()
    .example('skein chaos run disk-full --target n2');
  const profile = 'fault plan file, built-in profile, or single fault such as disk-full';
  const experiment = (command: CliCommand): CliCommand =>
    command
      .option(
        '--target <name>',
        'target of a single fault: n2, n2/t1, n1>n2, or a scope such as tool=charge,tenant=acme (default: random)',
      )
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
  chaos
    .add('ls', 'List the built-in fault profiles')
    .example('skein chaos ls')
    .handle(async (options: GlobalOptions) => (await module()).chaosListCommand(options));
  experiment(
    chaos
      .add('check', 'Show the fault schedule without injecting anything')
      .example('skein chaos check disk-full --target n2')
      .argument('<profile>', profile),
  ).handle(async (options: ChaosOptions, plan: string) =>
    (await module()).chaosCheckCommand(plan, options),
  );
  experiment(
    chaos
      .add('run', 'Inject faults under load and write a report')
      .example('skein chaos run disk-full --target n2 --for 1m')
      .argument('[profile]', `${profile} (default: the faults of --scenario)`),
  )
    .option('--scenario <file>', SCENARIO)
    .option('--run <target>', 'workload: a plan or skill, as for skein run', 'hello')
    .option('--input <json>', 'input of the workload, as JSON or @file')
    .option('--expect <json>', 'expected result; any other result counts as a failure')
    .option(
      '--rate <n>',
      'runs started per second; 0 judges the work that your application generates',
      wholeNumber(0, 1_000),
      5,
    )
    .option('--yes', "skip the confirmation prompts for the faults and for the workload's grants")
    .notWith('--scenario', ['--run', '--input', '--expect', '--rate'])
    .handle(async (options: ChaosOptions, plan: string | undefined) =>
      options.scenario === undefined
        ? (await module()).chaosRunCommand(plan, options)
        : (await import('./scenario-live.ts')).runScenarioLive(options.scenario, plan, options),
    );
  chaos
    .add('stop', 'Remove all faults now and block new ones')
    .example('skein chaos stop')
    .option('--unblock', 'allow fault injection again')
    .formerly('--lift')
    .handle(async (options: ChaosStopOptions) => (await module()).chaosStopCommand(options));
  chaos
    .add('report', 'Show or compare experiment reports')
    .example('skein chaos report --all')
    .argument('[names...]', 'full or partial report names (default: the newest)')
    .option('--all', 'compare all reports')
    .notWith('names', ['--all'])
    .handle(async (options: ChaosReportOptions, names: string[]) =>
      (await import('./reports.ts')).chaosReportCommand(names, options),
    );
}

function addSimulator(program: CliCommand): void {
  const simulator = () => import('./sim.ts');
  const scenarios = () => import('./scenario-sim.ts');
  const sim = program
    .add('sim', 'Run deterministic cluster simulations in virtual time')
    .helpGroup(HELP_GROUPS.chaos)
    .example('skein sim --seeds 1..500 --jobs 4');
  const withSimulationFlags = (command: CliCommand): CliCommand =>
    command
      .option('--scenario <file>', SCENARIO)
      .option(
        '--nodes <n>',
        'number of nodes, 1 to 1000 (default: from the profile or the scenario, or 3)',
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
      .option('--faults <names>', 'comma-separated faults to use, or none', namesIn)
      .option(
        '--profile <file>',
        'fault plan file, built-in profile, or single fault (default: random)',
      )
      .notWith('--profile', ['--faults']);
  const seed = () =>
    new Argument('<seed>', 'seed of the simulation').argParser(
      wholeNumber(0, Number.MAX_SAFE_INTEGER),
    );
  withSimulationFlags(sim)
    .addOption(
      new Option('--seeds <range>', 'a seed, or a range such as 1..500')
        .default([1, 100], '1..100')
        .argParser(seedRange),
    )
    .option('--twice', 'run each seed twice to check determinism', false)
    .option('--fail-fast', 'stop after the first failing seed', false)
    .formerly('--to-first')
    .addOption(
      new Option('--jobs <n>', 'number of seeds to run in parallel')
        .default(1)
        .argParser(wholeNumber(1, 256)),
    )
    .option('--list', 'list the available faults', false)
    .notWith('--list', ['--nodes', '--threads', '--for', '--faults', '--profile'], 'warn')
    .notWith('--list', ['--seeds', '--twice', '--fail-fast', '--jobs', '--scenario'], 'warn')
    .handle(async (options: SimOptions) =>
      options.scenario === undefined || options.list
        ? (await simulator()).simCommand(options)
        : (await scenarios()).sweepScenario(options.scenario, options),
    );
  withSimulationFlags(
    sim.add('replay', 'Replay one seed').example('skein sim replay 42 --until-violation --trace'),
  )
    .addArgument(seed())
    .option('--trace', "print every event; with --scenario, add the nodes' log lines", false)
    .option('--until-violation', 'stop printing events at the first violation', false)
    .option('--only <parts>', 'faults and clients that shrinking has kept, such as f2,c7', namesIn)
    .option('--inspect', 'wait for a debugger, and pause before the scenario starts')
    .onlyWith('--scenario', ['--only', '--inspect'])
    .handle(async (options: ReplayOptions, seed: number) =>
      options.scenario === undefined
        ? (await simulator()).replayCommand(seed, options)
        : (await scenarios()).replayScenario(options.scenario, seed, options),
    );
  withSimulationFlags(
    sim
      .add('shrink', 'Minimise the faults that make a seed fail')
      .example('skein sim shrink 42 --out minimal.yaml'),
  )
    .addArgument(seed())
    .option('--out <file>', 'write the result as a fault plan')
    .notWith('--scenario', ['--out'])
    .handle(async (options: ShrinkOptions, seed: number) =>
      options.scenario === undefined
        ? (await simulator()).shrinkCommand(seed, options)
        : (await scenarios()).shrinkScenario(options.scenario, seed, options),
    );
}
