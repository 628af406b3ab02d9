/** Declares the commands that start, inspect, control and replay runs. */
import { type Command, Option } from 'commander';
import type { MemoryOptions } from '../../features/ai/commands/memory.ts';
import type { ReceiptOptions, VerifyOptions } from '../../features/receipts/commands/receipt.ts';
import { add, does } from '../shared/command.ts';
import { oneLabel, timeSince, timeSpan, wholeNumber } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { FailuresOptions } from '../troubleshoot/failures.ts';
import type { ForkOptions, ReplayRunOptions } from './replay.ts';
import type { RunAction, RunActionOptions, RunsOptions } from './runs.ts';
import type { SimulateOptions } from './simulate.ts';

export function addSteering(program: Command): void {
  const steering = () => import('./runs.ts');
  const runs = add(program, 'runs', 'List, inspect and control runs')
    .argument('[ids...]', 'show these runs, by run ID or correlation ID')
    .addOption(
      new Option('--limit <n>', 'maximum number of runs')
        .default(20)
        .argParser(wholeNumber(1, 1_000)),
    )
    .addOption(
      new Option('--state <state>', 'filter by state').choices([
        'running',
        'interrupted',
        'waiting',
        'paused',
        'succeeded',
        'failed',
      ]),
    )
    .option('--plan <name>', 'filter by plan')
    .option('--skill <name>', 'filter by skill')
    .option('--label <key=value>', 'filter by label', oneLabel)
    .option('--tenant <name>', 'filter by tenant')
    .option(
      '--since <time>',
      'started after: a duration ago (12h) or a timestamp (2027-01-31T12:00)',
      timeSince,
    )
    .option('--until <time>', 'started before: a duration ago (5m) or a timestamp', timeSince)
    .option(
      '--longer <time>',
      'only runs that took, or have been running, longer than this',
      timeSpan,
    )
    .action(
      does(async (options: RunsOptions, ids: readonly string[]) => {
        const { runsCommand, showRuns } = await steering();
        const wishes = runs.commands.map((command) => command.name());
        return ids.length === 0 ? runsCommand(options) : showRuns(ids, wishes, options);
      }),
    );
  const one = (name: string, description: string): Command =>
    add(runs, name, description).argument('<id>', 'run ID or correlation ID');
  one('show', 'Show the state, steps and errors of a run')
    .option('--picture <file.svg>', 'also draw the run as an SVG graph')
    .option('--step <id>', 'show the input and output of each call of this step')
    .action(
      does(async (options: GlobalOptions & { picture?: string; step?: string }, id: string) =>
        options.step === undefined
          ? (await steering()).showCommand(id, options)
          : (await import('./step-calls.ts')).callsCommand(id, options.step, options),
      ),
    );
  one('follow', "Stream a run's progress and print its result")
    .option('--out <file>', 'write the result to a file')
    .option('--quiet', 'print only the result or the error')
    .action(does(async (options, id: string) => (await steering()).followCommand(id, options)));
  const steers = (wish: RunAction) =>
    does(async (options: RunActionOptions, ids: readonly string[]) =>
      (await steering()).runActionCommand(wish, ids, options),
    );
  const some = (name: string, description: string, argument = '<ids...>'): Command =>
    add(runs, name, description).argument(argument, 'run IDs or correlation IDs');
  some('cancel', 'Cancel runs and their active calls').action(steers('cancel'));
  some('pause', 'Pause runs until they are resumed, even across restarts').action(steers('pause'));
  some('resume', 'Resume paused runs').action(steers('resume'));
  one('signal', 'Send a signal to a run')
    .argument('<name>', 'signal name')
    .argument('[value]', 'payload as JSON, @file, or - for standard input')
    .action(
      does(async (options, id: string, name: string, value?: string) =>
        (await steering()).signalCommand(id, name, value, options),
      ),
    );
  some('retry', 'Retry failed runs from the failed step', '[ids...]')
    .option(
      '--since <time>',
      'instead of IDs: retry all failed runs started after this time',
      timeSince,
    )
    .option('--until <time>', 'with --since: only runs started before this time', timeSince)
    .option('--plan <name>', 'with --since: only runs of this plan')
    .option('--output <json>', 'treat the failed call as done, with this output (JSON, @file or -)')
    .option('--new-skills', 'use the current versions of the skills')
    .action(steers('retry'));
}

export function addSimulation(program: Command): void {
  add(program, 'simulate', 'Dry-run a plan: estimate permissions, time and cost')
    .argument('<plan>', 'plan file, skill folder, or name@range')
    .argument('[files...]', 'files to pass as input.files')
    .option('--input <json>', 'input as JSON, @file, or - for standard input')
    .option('--picture <file.svg>', 'also draw the plan as an SVG graph')
    .action(
      does(async (options: SimulateOptions, target: string, files: readonly string[]) =>
        (await import('./simulate.ts')).simulateCommand(target, files, options),
      ),
    );
}

export function addFailures(program: Command): void {
  const commands = () => import('../troubleshoot/failures.ts');
  add(program, 'failures', 'Group recent run failures by cause')
    .option(
      '--since <time>',
      'start time: a duration ago (12h) or a timestamp (default: 1d)',
      timeSince,
    )
    .option('--plan <name>', 'filter by plan')
    .option('--rules', 'print a draft failure-rules.yaml with one rule per cause')
    .addOption(
      new Option('--limit <n>', 'maximum number of failed runs to examine')
        .default(200)
        .argParser(wholeNumber(1, 1_000)),
    )
    .action(does(async (options: FailuresOptions) => (await commands()).failuresCommand(options)));
  add(program, 'explain', 'Explain an error code and what to do about it')
    .argument('<code>', 'as SKILL_THREW')
    .action(
      does(async (options: GlobalOptions, code: string) =>
        (await commands()).explainCommand(code, options),
      ),
    );
}

export function addReplays(program: Command): void {
  const commands = () => import('./replay.ts');
  add(program, 'replay', 'Replay a run from its history, without side effects')
    .argument('<run>', 'run ID, correlation ID, or a file from skein export')
    .option('--step <id>', 'replay only this step')
    .option('--with <folder>', 'use the skill in this folder instead of the recorded one')
    .option('--keep', 'with --with: save calls that now succeed as tests of the skill')
    .option('--inspect', 'with --with: break in a debugger at the line that threw')
    .action(
      does(async (options: ReplayRunOptions, run: string) =>
        (await commands()).replayRunCommand(run, options),
      ),
    );
  add(program, 'fork', 'Start a new run from a step of an earlier one')
    .argument('<run>', 'run ID or correlation ID')
    .option(
      '--from <step>',
      'first step to re-execute, or STEP/CALL for a tool call (default: the failed step)',
    )
    .option('--input <json>', 'merged over the original input (JSON, @file or -)')
    .option('--new-skills', 'use the current versions of the skills')
    .option('--plan <file>', 'use this plan; changed steps and their dependents are re-executed')
    .option('--yes', 'allow side effects to be repeated')
    .action(
      does(async (options: ForkOptions, run: string) =>
        (await commands()).forkCommand(run, options),
      ),
    );
  add(program, 'diff', 'Compare two runs')
    .argument('<one>', 'run ID, correlation ID, or a file from skein export')
    .argument('<other>', 'another')
    .action(
      does(async (options: GlobalOptions, one: string, other: string) =>
        (await import('./diff.ts')).diffCommand(one, other, options),
      ),
    );
  add(program, 'export', 'Export a run to a file for replay elsewhere')
    .argument('<run>', 'run ID or correlation ID')
    .argument('[file]', 'new file, or - for standard output (default: RUN_ID.json)')
    .action(
      does(async (options: GlobalOptions, run: string, file?: string) =>
        (await commands()).exportCommand(run, file, options),
      ),
    );
}

export function addReceipts(program: Command): void {
  const commands = () => import('../../features/receipts/commands/receipt.ts');
  add(program, 'receipt', 'Write a signed receipt for a run')
    .argument('<run>', 'run ID or correlation ID')
    .argument('[file]', 'new file, or - for standard output (default: RUN_ID.receipt)')
    .option('--step <id>', 'cover only this step')
    .action(
      does(async (options: ReceiptOptions, run: string, file?: string) =>
        (await commands()).receiptCommand(run, file, options),
      ),
    );
  add(program, 'verify', 'Verify a run receipt offline')
    .argument('<file>', 'file from skein receipt')
    .option('--run <file>', 'also compare it with this file from skein export')
    .option('--key <node>', 'require a signature by this node ID or public key')
    .action(
      does(async (options: VerifyOptions, file: string) =>
        (await commands()).verifyCommand(file, options),
      ),
    );
}

export function addSchedules(program: Command): void {
  const commands = () => import('./schedules.ts');
  const schedules = add(program, 'schedules', 'List, trigger, pause and resume schedules');
  schedules.action(does(async (options) => (await commands()).schedulesCommand(options)));
  const steers = {
    run: 'Trigger a schedule now',
    pause: 'Pause a schedule',
    resume: 'Resume a paused schedule',
  };
  for (const [wish, description] of Object.entries(steers))
    add(schedules, wish, description)
      .argument('<name>', 'schedule name')
      .action(
        does(async (options, name: string) =>
          (await commands()).scheduleActionCommand(wish as keyof typeof steers, name, options),
        ),
      );
}

export function addMemory(program: Command): void {
  add(program, 'memory', 'List, search and delete agent memories')
    .argument('[agent]', 'agent name (default: list all agents)')
    .argument('[goal]', 'show the facts most relevant to this text (default: the newest)')
    .option('--tenant <name>', 'tenant that owns the agent (default: default)')
    .option('--limit <facts>', 'maximum number of facts (default: 20)', wholeNumber(1, 1_000))
    .option(
      '--tokens <number>',
      'maximum total size of the facts, in tokens',
      wholeNumber(1, 100_000),
    )
    .addOption(
      new Option('--forget <ids...>', 'permanently delete these facts').conflicts('forgetAll'),
    )
    .option('--forget-all', "permanently delete all of the agent's facts")
    .action(
      does(async (options: MemoryOptions, agent?: string, goal?: string) =>
        (await import('../../features/ai/commands/memory.ts')).memoryCommand(agent, goal, options),
      ),
    );
}
