/** Declares the commands for live fault injection and for deterministic simulation. */
import { Argument, Option } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { seedRange, timeSpan, wholeNumber } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { ChaosOptions, ChaosStopOptions } from './options.ts';
import type { ChaosReportOptions } from './reports.ts';
import type { ReplayOptions, ShrinkOptions, SimOptions } from './sim.ts';

export function addChaosCommands(program: CliCommand): void {
  addExperiments(program);
  addSimulator(program);
}

function addExperiments(program: CliCommand): void {
  const module = () => import('./experiments.ts');
  const chaos = program
    .add('chaos', 'Inject faults into running nodes')
    .helpGroup(HELP_GROUPS.chaos)
    .remote()
    .example('skein chaos run disk-full --target n2');
  const profile = () =>
    new Argument(
      '<profile>',
      'fault plan file, built-in profile, or single fault such as disk-full',
    );
  const experiment = (command: CliCommand): CliCommand =>
    command
      .addArgument(profile())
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
      .example('skein chaos check disk-full --target n2'),
  ).handle(async (options: ChaosOptions, plan: string) =>
    (await module()).chaosCheckCommand(plan, options),
  );
  experiment(
    chaos
      .add('run', 'Inject faults under load and write a report')
      .example('skein chaos run disk-full --target n2 --for 1m'),
  )
    .option('--run <target>', 'workload: a plan or skill, as for skein run', 'hello')
    .option('--input <json>', 'input of the workload, as JSON or @file')
    .option('--expect <json>', 'expected result; any other result counts as a failure')
    .option(
      '--rate <n>',
      'runs started per second; 0 judges the work that your application generates',
      wholeNumber(0, 1_000),
      5,
    )
    .option('--yes', 'skip the confirmation prompt')
    .handle(async (options: ChaosOptions, plan: string) =>
      (await module()).chaosRunCommand(plan, options),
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
  const sim = program
    .add('sim', 'Run deterministic cluster simulations in virtual time')
    .helpGroup(HELP_GROUPS.chaos)
    .example('skein sim --seeds 1..500 --jobs 4');
  const withSimulationFlags = (command: CliCommand): CliCommand =>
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
    .notWith('--list', ['--seeds', '--twice', '--fail-fast', '--jobs'], 'warn')
    .handle(async (options: SimOptions) => (await simulator()).simCommand(options));
  withSimulationFlags(
    sim.add('replay', 'Replay one seed').example('skein sim replay 42 --until-violation --trace'),
  )
    .addArgument(seed())
    .option('--trace', 'print every event', false)
    .option('--until-violation', 'stop printing events at the first violation', false)
    .onlyWith('--trace', ['--until-violation'], 'warn')
    .handle(async (options: ReplayOptions, seed: number) =>
      (await simulator()).replayCommand(seed, options),
    );
  withSimulationFlags(
    sim
      .add('shrink', 'Minimise the faults that make a seed fail')
      .example('skein sim shrink 42 --out minimal.yaml'),
  )
    .addArgument(seed())
    .option('--out <file>', 'write the result as a fault plan')
    .handle(async (options: ShrinkOptions, seed: number) =>
      (await simulator()).shrinkCommand(seed, options),
    );
}
