/** Declares `skein runs` and its subcommands. */
import { InvalidArgumentError, Option } from 'commander';
import { FILTER_STATES, JOB_RATE } from '../../contracts/runs/run-jobs.ts';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import {
  labelFilters,
  oneValue,
  someChoices,
  timeSince,
  timeSpan,
  wholeNumber,
} from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { FilterActionOptions } from './filter-actions.ts';
import type { JobsOptions } from './jobs.ts';
import type { RunAction } from './run-actions.ts';
import type { SelectionOptions } from './run-selection.ts';
import type { RunsOptions } from './runs.ts';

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
  '--deployment',
  '--error-code',
  '--ended-since',
  '--ended-until',
];
const JOB_FLAGS = ['--dry-run', '--rate', '--detach'];

function deployment(text: string, before?: string): string {
  if (/^[^@]+@[^@]+$/.test(text)) return oneValue(text, before);
  throw new InvalidArgumentError(
    'Expected NAME@VERSION, as `skein workflows deployments` lists it.',
  );
}

/** Lets a subcommand act on the runs that the filters select, unless the argument `ids` names runs. */
const withFilters = (command: CliCommand, ids = 'ids'): CliCommand =>
  command
    .inherits('--tenant', ...RUN_FILTERS)
    .option('--dry-run', 'list the runs that the filters select, and act on none')
    .option(
      '--rate <n>',
      `runs per second (default: ${JOB_RATE.usual})`,
      wholeNumber(1, JOB_RATE.max),
    )
    .option('--detach', 'start the job, print its ID and exit')
    .notWith('--dry-run', ['--rate'])
    .notWith(ids, [...RUN_FILTERS, ...JOB_FLAGS]);

const apply =
  (action: RunAction) => async (options: FilterActionOptions, ids: readonly string[]) => {
    const { outputOf, runActionCommand } = await import('./run-actions.ts');
    const values = await outputOf(options);
    if (!values.ok)
      return (await import('../shared/output.ts')).reportError(values.error, options.json);
    return ids.length > 0
      ? runActionCommand(action, ids, options, values.value)
      : (await import('./filter-actions.ts')).filterActionCommand(action, options, values.value);
  };

export function addRuns(program: CliCommand): void {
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
      someChoices('--state <state>', 'filter by state; repeat it to allow several', [
        ...FILTER_STATES,
        'interrupted',
      ]),
    )
    .option('--workflow <name>', 'filter by workflow; * stands for any text', oneValue)
    .formerly('--plan')
    .option('--skill <name>', 'filter by a skill that the run uses', oneValue)
    .option('--deployment <name@version>', 'filter by the version of the code', deployment)
    .option('--error-code <code>', 'filter by the error code of a failed run', oneValue)
    .option('--label <key=value>', 'filter by label; repeat it to require several', labelFilters)
    .option('--tenant <name>', 'filter by tenant', oneValue)
    .option(
      '--since <time>',
      'started after: a duration ago (12h) or a timestamp (2027-01-31T12:00)',
      timeSince,
    )
    .option('--until <time>', 'started before: a duration ago (5m) or a timestamp', timeSince)
    .option('--ended-since <time>', 'finished after: a duration ago or a timestamp', timeSince)
    .option('--ended-until <time>', 'finished before: a duration ago or a timestamp', timeSince)
    .option('--min-duration <time>', 'only runs that have taken longer than this', timeSpan)
    .formerly('--longer')
    .option('--cursor <cursor>', 'list the next page, with the cursor that the last one printed')
    .option('--count', 'print only the number of matching runs')
    .notWith('--count', ['--limit', '--cursor'])
    .notWith('ids', [...RUN_FILTERS, '--cursor', '--count'])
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
  const some = (name: string, description: string): CliCommand =>
    withFilters(
      runs
        .add(name, description)
        .runArgument(
          '[ids...]',
          "run IDs, callers' IDs or correlation IDs; without any, the filters select the runs",
        ),
    );
  some('cancel', 'Cancel runs and their active calls')
    .example(`skein runs cancel RUN_ID`)
    .handle(apply('cancel'));
  some('pause', 'Pause runs until they are resumed, even across restarts')
    .example(`skein runs pause RUN_ID`)
    .handle(apply('pause'));
  some('resume', 'Resume paused runs').example(`skein runs resume RUN_ID`).handle(apply('resume'));
  addSignal(runs);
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
  some('upgrade', 'Move unfinished workflows to their current code')
    .example(`skein runs upgrade --workflow order`)
    .option('--workflow <name>', 'instead of IDs: all unfinished runs of this workflow', oneValue)
    .formerly('--plan')
    .handle(apply('upgrade'));
  some('retry', 'Retry failed runs from the failed step')
    .example(`skein runs retry --ended-since 1h --new-code`)
    .option('--since <time>', 'instead of IDs: all failed runs started after this time', timeSince)
    .option('--until <time>', 'only runs started before this time', timeSince)
    .option('--workflow <name>', 'only runs of this workflow', oneValue)
    .formerly('--plan')
    .option('--output <json>', 'treat the failed call as done, with this output (JSON, @file or -)')
    .option('--new-code', 'use the current code of the workflow and of its skills')
    .formerly('--new-skills')
    .option('--idempotency-key <key>', 'retry each run once, however often this key is repeated')
    .notWith('--output', ['--rate', '--detach'])
    .handle(apply('retry'));
  runs
    .add('jobs', 'List, follow and cancel the jobs that act on a filter')
    .example('skein runs jobs --tenant acme')
    .argument('[job]', 'follow this job, and print what it has done with each run')
    .option('--cancel', 'stop the job')
    .inherits('--tenant')
    .onlyWith('job', ['--cancel'])
    .handle(async (options: JobsOptions, job?: string) =>
      (await import('./jobs.ts')).jobsCommand(job, options),
    );
}

function addSignal(runs: CliCommand): void {
  const signal = runs
    .add('signal', 'Send a signal to a run, or to all runs of a filter')
    .example(`skein runs signal RUN_ID paid '{"amount":42}'`)
    .runArgument('[id]', "run ID, caller's ID or correlation ID", (text) => text === undefined)
    .argument('[name]', 'signal name')
    .argument('[value]', 'payload as JSON, @file, or - for standard input')
    .option(
      '--name <name>',
      'instead of the arguments: send this signal to the runs that the filters select',
    )
    .option('--value <json>', 'with --name: the payload as JSON, @file, or - for standard input')
    .option('--idempotency-key <key>', 'send the signal once, however often this key is repeated')
    .notWith('id', ['--name', '--value']);
  withFilters(signal, 'id').handle(
    async (
      options: FilterActionOptions & { name?: string },
      id?: string,
      name?: string,
      value?: string,
    ) => {
      const { signalAllCommand, signalCommand } = await import('./messages.ts');
      if (id !== undefined && name !== undefined) return signalCommand(id, name, value, options);
      if (options.name !== undefined) return signalAllCommand(options.name, options);
      return signal.error(
        `error: missing required argument '${id === undefined ? 'id' : 'name'}'`,
        {
          code: 'commander.missingArgument',
        },
      );
    },
  );
}
