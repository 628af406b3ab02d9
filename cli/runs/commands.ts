/** Declares the commands that start, inspect, control and replay runs. */

import { existsSync } from 'node:fs';
import { InvalidArgumentError, Option } from 'commander';
import { flagOf } from '../../contracts/config/settings.ts';
import { CALLER_ID_RULE, isCallerId } from '../../contracts/runs/caller-id.ts';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { addSettings, oneValue, RULES, runLabels, timeSpan, wholeNumber } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { PlanOptions } from './plan.ts';
import type { ForkOptions, ReplayRunOptions } from './replay.ts';
import type { RunOptions } from './run-options.ts';
import { addRuns } from './runs-commands.ts';
import type { SchedulesOptions } from './schedules.ts';
import type { SimulateOptions } from './simulate.ts';

export function addRunCommands(program: CliCommand): void {
  addRun(program);
  addRuns(program);
  addPlanning(program);
  addSchedules(program);
  addReplays(program);
}

function callerId(text: string, before?: string): string {
  if (before !== undefined && before !== text)
    throw new InvalidArgumentError(`A run has one ID, and it is already set to '${before}'.`);
  if (isCallerId(text)) return text;
  throw new InvalidArgumentError(`Expected ${CALLER_ID_RULE}.`);
}

function addRun(program: CliCommand): void {
  const run = program
    .add('run', 'Run a workflow, a plan, a skill or a goal')
    .remote()
    .helpGroup(HELP_GROUPS.runs)
    .example(`skein run hello --input '{"name":"Ada"}'`)
    .argument(
      '[target]',
      'name of a workflow or skill, workflow or plan file, or skill folder, which wins over a name',
    )
    .argument('[files...]', 'files to pass as input.files')
    .addOption(
      new Option(
        '--goal <text>',
        'plan this goal and run the result, instead of a target',
      ).conflicts(['each', 'idempotencyKey', 'signal', 'signalValue']),
    )
    .option('--input <json>', 'input as JSON, @file, or - for standard input')
    .option('--out <file>', 'write the result to a file')
    .option('--label <key=value...>', 'labels to attach to the run', runLabels)
    .option('--tenant <name>', 'tenant that owns the run (default: default)', oneValue)
    .addOption(
      new Option(
        '--key <key>',
        'use the workflow’s unfinished run with this business key, if any',
      ).conflicts(['each', 'goal']),
    )
    .option('--signal <name>', 'send this signal to the run of --key, atomically with its start')
    .option('--signal-value <json>', 'the value of --signal')
    .addOption(
      new Option('--id <id>', 'your own ID for the run, such as order-17; a repeat attaches to it')
        .argParser(callerId)
        .conflicts(['key', 'idempotencyKey', 'each', 'goal']),
    )
    .option('--idempotency-key <key>', 'start one run for this key; a repeat attaches to it')
    .addOption(
      new Option('--start-within <time>', 'expire the run if it is still queued after this time')
        .argParser(timeSpan)
        .conflicts(['key', 'goal']),
    )
    .option('--detach', 'start the run, print its ID and exit')
    .option('--each <file>', 'start one run per line of JSON, print the IDs and exit')
    .option(
      '--profile <file>',
      "YAML file that limits the run's skills, resources and grants; with --goal, an agent profile",
    )
    .option('--quiet', 'print only the result or the error')
    .option('--yes', 'skip confirmation prompts for grants, external plans and what a model plans')
    .option('--local', 'use a temporary node even if the directory belongs to a stopped group');
  // These start their runs on a running node, and do not wait for the results.
  for (const flag of ['--detach', '--each'])
    run.notWith(flag, ['--out', '--local', ...RULES.map(flagOf)]);
  addSettings(run, ...RULES).handle(
    async (options: RunOptions, target: string | undefined, files: string[]) => {
      if (options.goal !== undefined) {
        const all = target === undefined ? [] : [target, ...files];
        return (await import('./run-goal.ts')).runGoalCommand(options.goal, all, options);
      }
      if (target === undefined)
        return run.error("error: missing required argument 'target'", {
          code: 'commander.missingArgument',
        });
      return (await import('./run.ts')).runCommand(target, files, options);
    },
  );
}

function addPlanning(program: CliCommand): void {
  const plan = program
    .add('plan', 'Generate a YAML plan from a goal or a module')
    .helpGroup(HELP_GROUPS.runs)
    .example('skein plan "http call then json transform"')
    .argument(
      '<goal>',
      'clauses separated by "then", free text with --model, or a file such as order.ts',
    )
    .option('--model <name>', 'generate the plan with this language model; the plan is not run')
    .option('--profile <file>', 'agent profile that selects the planner, memory, budget and limits')
    .option('--input <json>', 'input to plan for, as JSON, @file, or - for standard input')
    .option(
      '--tenant <name>',
      'tenant whose history and memory the planner sees (default: default)',
      oneValue,
    )
    .option('--yes', 'skip the confirmation prompt for an external profile');
  addSettings(plan, 'effects', 'secrets').handle(async (options: PlanOptions, goal: string) =>
    (await import('./plan.ts')).planCommand(goal, options),
  );
  program
    .add('simulate', 'Dry-run a plan: estimate permissions, time and cost')
    .helpGroup(HELP_GROUPS.runs)
    .example('skein simulate order.yaml --input @order.json')
    .argument('<plan>', 'plan file, skill folder, or name@range')
    .argument('[files...]', 'files to pass as input.files')
    .option('--input <json>', 'input as JSON, @file, or - for standard input')
    .option(
      '--tenant <name>',
      'tenant whose limits and earlier runs apply (default: default)',
      oneValue,
    )
    .option('--picture <file.svg>', 'also draw the plan as an SVG graph')
    .handle(async (options: SimulateOptions, target: string, files: readonly string[]) =>
      (await import('./simulate.ts')).simulateCommand(target, files, options),
    );
}

function addSchedules(program: CliCommand): void {
  const commands = () => import('./schedules.ts');
  const schedules = program
    .add('schedules', 'List, trigger, pause and resume schedules')
    .remote()
    .helpGroup(HELP_GROUPS.runs)
    .example('skein schedules --tenant acme')
    .option(
      '--tenant <name>',
      'list the schedules that this tenant has set, not the configured ones',
      oneValue,
    )
    .option('--after <name>', 'with --tenant, list the schedules that follow this one')
    .option(
      '--limit <n>',
      'with --tenant, maximum number of schedules (default: 100)',
      wholeNumber(1, 500),
    );
  schedules.handle(async (options: SchedulesOptions) =>
    (await commands()).schedulesCommand(options),
  );
  const actions = {
    run: 'Trigger a schedule now, whatever its overlap',
    pause: 'Pause a schedule',
    resume: 'Resume a schedule',
  };
  for (const [action, description] of Object.entries(actions))
    schedules
      .add(action, description)
      .example(`skein schedules ${action} nightly`)
      .argument('<name>', 'schedule name')
      .option(
        '--tenant <name>',
        'select a schedule that this tenant has set, not a configured one',
        oneValue,
      )
      .handle(async (options: SchedulesOptions, name: string) =>
        (await commands()).scheduleActionCommand(action as keyof typeof actions, name, options),
      );
}

function addReplays(program: CliCommand): void {
  const commands = () => import('./replay.ts');
  program
    .add('replay', 'Replay a run from its history, without side effects')
    .remote({ prefersData: true })
    .helpGroup(HELP_GROUPS.runs)
    .example('skein replay RUN_ID --with ./greeter')
    .runArgument(
      '<run>',
      "run ID, caller's ID, correlation ID, or a file from skein export",
      existsSync,
    )
    .option('--step <id>', 'replay only this step')
    .option('--with <path>', 'use this skill folder or workflow file instead of the recorded one')
    .option('--keep', 'with --with: save calls that now succeed as tests of the skill')
    .option('--inspect', 'with --with: break in a debugger at the line that threw')
    .handle(async (options: ReplayRunOptions, run: string) =>
      (await commands()).replayRunCommand(run, options),
    );
  program
    .add('fork', 'Start a new run from a step of an earlier one')
    .remote({ prefersData: true })
    .helpGroup(HELP_GROUPS.runs)
    .example('skein fork RUN_ID --from charge')
    .runArgument('<run>', "run ID, caller's ID or correlation ID")
    .option(
      '--from <step>',
      'first step to re-execute, or STEP/CALL for a tool call (default: the failed step)',
    )
    .option('--input <json>', 'merged over the original input (JSON, @file or -)')
    .option('--new-code', 'use the current code of the workflow and of its skills')
    .formerly('--new-skills')
    .option('--plan <file>', 'use this plan; changed steps and their dependents are re-executed')
    .option('--yes', 'allow side effects to be repeated')
    .option('--idempotency-key <key>', 'create one fork for this key; a repeat attaches to it')
    .handle(async (options: ForkOptions, run: string) =>
      (await commands()).forkCommand(run, options),
    );
  program
    .add('diff', 'Compare two runs')
    .remote({ prefersData: true })
    .helpGroup(HELP_GROUPS.runs)
    .example('skein diff RUN_ID OTHER_RUN_ID')
    .runArgument(
      '<one>',
      "run ID, caller's ID, correlation ID, or a file from skein export",
      existsSync,
    )
    .runArgument('<other>', 'the run to compare it with', existsSync)
    .handle(async (options: GlobalOptions, one: string, other: string) =>
      (await import('./diff.ts')).diffCommand(one, other, options),
    );
  program
    .add('export', 'Export a run to a file for replay elsewhere')
    .remote({ prefersData: true })
    .helpGroup(HELP_GROUPS.runs)
    .example('skein export RUN_ID run.json')
    .runArgument('<run>', "run ID, caller's ID or correlation ID")
    .argument('[file]', 'new file, or - for standard output (default: RUN_ID.json)')
    .handle(async (options: GlobalOptions, run: string, file?: string) =>
      (await commands()).exportCommand(run, file, options),
    );
}
