/** Declares the commands that start, inspect, control and replay runs. */
import { existsSync } from 'node:fs';
import { Option } from 'commander';
import { flagOf } from '../../contracts/config/settings.ts';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import {
  addSettings,
  labelFilters,
  oneChoice,
  oneValue,
  RULES,
  runLabels,
  timeSince,
  timeSpan,
  wholeNumber,
} from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { PlanOptions } from './plan.ts';
import type { ForkOptions, ReplayRunOptions } from './replay.ts';
import type { RunOptions } from './run.ts';
import type { RunAction, RunActionOptions } from './run-actions.ts';
import type { SelectionOptions } from './run-selection.ts';
import type { RunsOptions } from './runs.ts';
import type { SchedulesOptions } from './schedules.ts';
import type { SimulateOptions } from './simulate.ts';

export function addRunCommands(program: CliCommand): void {
  addRun(program);
  addRuns(program);
  addPlanning(program);
  addSchedules(program);
  addReplays(program);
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

/** The filters of `skein runs` that also select the runs of a bulk action. */
const RUN_FILTERS = [
  '--limit',
  '--state',
  '--workflow',
  '--skill',
  '--label',
  '--since',
  '--until',
  '--min-duration',
];

function addRuns(program: CliCommand): void {
  const commands = () => import('./runs.ts');
  const runs: CliCommand = program
    .add('runs', 'List, inspect and control runs')
    .remote()
    .helpGroup(HELP_GROUPS.runs)
    .example('skein runs --state failed --since 1h')
    .runArgument(
      '[ids...]',
      "show these runs, by run ID, caller's ID or correlation ID",
      (text) => text === 'ls' || text === 'list',
    )
    .addOption(
      new Option('--limit <n>', 'maximum number of runs')
        .default(20, '20 in a list')
        .argParser(wholeNumber(1, 1_000)),
    )
    .addOption(
      oneChoice('--state <state>', 'filter by state', [
        'running',
        'interrupted',
        'waiting',
        'paused',
        'succeeded',
        'failed',
        'cancelled',
      ]),
    )
    .option('--workflow <name>', 'filter by workflow', oneValue)
    .formerly('--plan')
    .option('--skill <name>', 'filter by a skill that the run uses', oneValue)
    .option('--label <key=value>', 'filter by label; repeat it to require several', labelFilters)
    .option('--tenant <name>', 'filter by tenant', oneValue)
    .option(
      '--since <time>',
      'started after: a duration ago (12h) or a timestamp (2027-01-31T12:00)',
      timeSince,
    )
    .option('--until <time>', 'started before: a duration ago (5m) or a timestamp', timeSince)
    .option('--min-duration <time>', 'only runs that have taken longer than this', timeSpan)
    .formerly('--longer')
    .option('--cursor <cursor>', 'list the next page, with the cursor that the last one printed')
    .notWith('ids', [...RUN_FILTERS, '--cursor'])
    .handle(async (options: RunsOptions, ids: readonly string[]) => {
      const { runsCommand, showRuns } = await commands();
      const subcommands = runs.commands.map((command) => command.name());
      // Other commands list with `ls`, so this one accepts it too.
      const isList = ['', 'ls', 'list'].includes(ids.join(' '));
      return isList ? runsCommand(options) : showRuns(ids, subcommands, options);
    });
  const one = (name: string, description: string): CliCommand =>
    runs
      .add(name, description)
      .inherits('--tenant')
      .runArgument('<id>', "run ID, caller's ID or correlation ID");
  one('show', 'Show the state, steps and errors of a run')
    .example(`skein runs show RUN_ID`)
    .option('--picture <file.svg>', 'also draw the run as an SVG graph')
    .option('--step <id>', 'show the input and output of each call of this step')
    .notWith('--step', ['--picture'])
    .handle(async (options: GlobalOptions & { picture?: string; step?: string }, id: string) =>
      options.step === undefined
        ? (await commands()).showCommand(id, options)
        : (await import('./step-calls.ts')).callsCommand(id, options.step, options),
    );
  one('follow', "Stream a run's progress and print its result")
    .example(`skein runs follow RUN_ID`)
    .option('--out <file>', 'write the result to a file')
    .option('--quiet', 'print only the result or the error')
    .handle(async (options, id: string) => (await commands()).followCommand(id, options));
  const apply = (action: RunAction) => async (options: RunActionOptions, ids: readonly string[]) =>
    (await import('./run-actions.ts')).runActionCommand(action, ids, options);
  const some = (name: string, description: string, argument = '<ids...>'): CliCommand =>
    runs
      .add(name, description)
      .inherits('--tenant')
      .runArgument(argument, "run IDs, callers' IDs or correlation IDs");
  some('cancel', 'Cancel runs and their active calls')
    .example(`skein runs cancel RUN_ID`)
    .handle(apply('cancel'));
  some('pause', 'Pause runs until they are resumed, even across restarts')
    .example(`skein runs pause RUN_ID`)
    .handle(apply('pause'));
  some('resume', 'Resume paused runs').example(`skein runs resume RUN_ID`).handle(apply('resume'));
  one('signal', 'Send a signal to a run')
    .example(`skein runs signal RUN_ID paid '{"amount":42}'`)
    .argument('<name>', 'signal name')
    .argument('[value]', 'payload as JSON, @file, or - for standard input')
    .option('--idempotency-key <key>', 'send the signal once, however often this key is repeated')
    .handle(async (options, id: string, name: string, value?: string) =>
      (await import('./messages.ts')).signalCommand(id, name, value, options),
    );
  one('update', 'Call a handler of a workflow and print its reply')
    .example(`skein runs update RUN_ID add '"tea"'`)
    .argument('<name>', 'name that the workflow passed to ctx.on')
    .argument('[value]', 'payload as JSON, @file, or - for standard input')
    .option('--idempotency-key <key>', 'handle the update once; a repeat prints the first reply')
    .option('--timeout <time>', 'how long to wait for the reply (default: 30s)', timeSpan)
    .handle(async (options, id: string, name: string, value?: string) =>
      (await import('./messages.ts')).updateCommand(id, name, value, options),
    );
  one('query', "Read a workflow's state through one of its queries")
    .example(`skein runs query RUN_ID progress`)
    .argument('<name>', 'name that the workflow passed to ctx.query')
    .argument('[input]', 'input as JSON, @file, or - for standard input')
    .handle(async (options, id: string, name: string, input?: string) =>
      (await import('./messages.ts')).queryCommand(id, name, input, options),
    );
  runs
    .add('check', 'Check new workflow code against all unfinished runs')
    .example('skein runs check order.ts')
    .argument('<file>', 'the new version of the workflow; exits with 1 if a run cannot move to it')
    .inherits('--tenant', '--label', '--since', '--until')
    .handle(async (options: SelectionOptions, file: string) =>
      (await import('./check-runs.ts')).checkRunsCommand(file, options),
    );
  some('upgrade', 'Move unfinished workflows to their current code', '[ids...]')
    .example(`skein runs upgrade --workflow order`)
    .option('--workflow <name>', 'instead of IDs: all unfinished runs of this workflow', oneValue)
    .formerly('--plan')
    .inherits('--limit', '--state', '--skill', '--label', '--since', '--until', '--min-duration')
    .notWith('ids', RUN_FILTERS)
    .handle(async (options: SelectionOptions, ids: readonly string[]) =>
      (await import('./upgrade-runs.ts')).upgradeRunsCommand(ids, options),
    );
  some('retry', 'Retry failed runs from the failed step', '[ids...]')
    .example(`skein runs retry --since 1h --new-code`)
    .option(
      '--since <time>',
      'instead of IDs: retry all failed runs started after this time',
      timeSince,
    )
    .option('--until <time>', 'with --since: only runs started before this time', timeSince)
    .option('--workflow <name>', 'with --since: only runs of this workflow', oneValue)
    .formerly('--plan')
    .option('--output <json>', 'treat the failed call as done, with this output (JSON, @file or -)')
    .option('--new-code', 'use the current code of the workflow and of its skills')
    .formerly('--new-skills')
    .option('--idempotency-key <key>', 'retry each run once, however often this key is repeated')
    .inherits('--limit', '--state', '--skill', '--label', '--min-duration')
    .notWith('ids', RUN_FILTERS)
    .handle(apply('retry'));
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
    run: 'Trigger a configured schedule now',
    pause: 'Pause a configured schedule',
    resume: 'Resume a configured schedule',
  };
  for (const [action, description] of Object.entries(actions))
    schedules
      .add(action, description)
      .example(`skein schedules ${action} nightly`)
      .argument(
        '<name>',
        'schedule name; for one that a tenant has set, use the HTTP API or the console',
      )
      .handle(async (options: SchedulesOptions, name: string) =>
        (await commands()).scheduleActionCommand(action as keyof typeof actions, name, options),
      );
}

function addReplays(program: CliCommand): void {
  const commands = () => import('./replay.ts');
  program
    .add('replay', 'Replay a run from its history, without side effects')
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
    .helpGroup(HELP_GROUPS.runs)
    .example('skein export RUN_ID run.json')
    .runArgument('<run>', "run ID, caller's ID or correlation ID")
    .argument('[file]', 'new file, or - for standard output (default: RUN_ID.json)')
    .handle(async (options: GlobalOptions, run: string, file?: string) =>
      (await commands()).exportCommand(run, file, options),
    );
}
