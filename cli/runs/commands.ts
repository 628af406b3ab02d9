/** The commands about runs: before they begin, while they go on, and afterwards. */
import { type Command, Option } from 'commander';
import type { MemoryOptions } from '../../features/ai/commands/memory.ts';
import type { ReceiptOptions, VerifyOptions } from '../../features/receipts/commands/receipt.ts';
import { add, does } from '../shared/command.ts';
import { oneLabel, timeSince, timeSpan, wholeNumber } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { FailuresOptions } from './failures.ts';
import type { ForkOptions, ReplayRunOptions } from './replay.ts';
import type { RunsOptions, RunWish, SteerOptions } from './runs.ts';
import type { SimulateOptions } from './simulate.ts';

/** What ran and runs, and what can be done with it. */
export function addSteering(program: Command): void {
  const steering = () => import('./runs.ts');
  const runs = add(
    program,
    'runs',
    'what ran, newest first; how one run stands; what to do with it',
  )
    .argument('[ids...]', 'run IDs or correlation IDs')
    .addOption(new Option('--limit <n>', 'how many').default(20).argParser(wholeNumber(1, 1_000)))
    .addOption(
      new Option('--state <state>', 'those alone').choices([
        'running',
        'interrupted',
        'waiting',
        'paused',
        'succeeded',
        'failed',
      ]),
    )
    .option('--plan <name>', 'of this plan alone')
    .option('--skill <name>', 'that use this skill')
    .option('--label <key=value>', 'that have this label', oneLabel)
    .option('--tenant <name>', 'of this tenant')
    .option('--since <time>', 'begun in the last 5m, 12h, or since 2027-01-31T12:00', timeSince)
    .option('--until <time>', 'before then: a span back (5m) or a time', timeSince)
    .option('--longer <time>', 'that took, or have taken, longer', timeSpan)
    .action(
      does(async (options: RunsOptions, ids: readonly string[]) => {
        const { runsCommand, showRuns } = await steering();
        const wishes = runs.commands.map((command) => command.name());
        return ids.length === 0 ? runsCommand(options) : showRuns(ids, wishes, options);
      }),
    );
  const one = (name: string, description: string): Command =>
    add(runs, name, description).argument('<id>', 'run ID or correlation ID');
  one('show', 'how a run stands: what failed, where, and with which input')
    .option('--picture <file.svg>', 'draw it, too')
    .option('--step <id>', 'what the calls of this step were given and gave')
    .action(
      does(async (options: GlobalOptions & { picture?: string; step?: string }, id: string) =>
        options.step === undefined
          ? (await steering()).showCommand(id, options)
          : (await import('./step-calls.ts')).callsCommand(id, options.step, options),
      ),
    );
  one('follow', 'show a run to its end, and its value')
    .option('--out <file>', 'write the value of the run to a file')
    .option('--quiet', 'the value alone, or why there is none')
    .action(does(async (options, id: string) => (await steering()).followCommand(id, options)));
  const steers = (wish: RunWish) =>
    does(async (options: SteerOptions, ids: readonly string[]) =>
      (await steering()).steerCommand(wish, ids, options),
    );
  const some = (name: string, description: string, argument = '<ids...>'): Command =>
    add(runs, name, description).argument(argument, 'run IDs or correlation IDs');
  some('cancel', 'end runs, and what their steps are doing').action(steers('cancel'));
  some('pause', 'begin nothing more of runs, over restarts too').action(steers('pause'));
  some('resume', 'let paused runs go on').action(steers('resume'));
  one('signal', 'send a run what one of its steps waits for')
    .argument('<name>', 'of the signal')
    .argument('[value]', 'what comes with it: JSON, @file or -')
    .action(
      does(async (options, id: string, name: string, value?: string) =>
        (await steering()).signalCommand(id, name, value, options),
      ),
    );
  some('retry', 'go on with failed runs from where they failed', '[ids...]')
    .option('--since <time>', 'instead of IDs: all that began since and failed', timeSince)
    .option('--until <time>', 'of those, the ones that began before', timeSince)
    .option('--plan <name>', 'of these those of one plan')
    .option('--output <json>', 'what failed was done after all, and gave this: JSON, @file or -')
    .option('--new-skills', 'with its skills as they are now')
    .action(steers('retry'));
}

/** What a plan would do. */
export function addSimulation(program: Command): void {
  add(
    program,
    'simulate',
    'what a plan would do: who may what, how long, how much; nothing is done',
  )
    .argument('<plan>', 'a plan file, a skill folder or name@range')
    .argument('[files...]', 'files that the plan reads')
    .option('--input <json>', 'JSON, @file or -')
    .option('--picture <file.svg>', 'draw it, too')
    .action(
      does(async (options: SimulateOptions, target: string, files: readonly string[]) =>
        (await import('./simulate.ts')).simulateCommand(target, files, options),
      ),
    );
}

/** Why runs fail. */
export function addFailures(program: Command): void {
  const commands = () => import('./failures.ts');
  add(program, 'failures', 'what runs have failed of, the same causes together')
    .option(
      '--since <time>',
      'in the last 5m, 12h, or since 2027-01-31T12:00; default 1d',
      timeSince,
    )
    .option('--plan <name>', 'of this plan alone')
    .option('--rules', 'print a rule for each, to begin a failure-rules.yaml with')
    .addOption(
      new Option('--limit <n>', 'runs that are looked at, the newest first')
        .default(200)
        .argParser(wholeNumber(1, 1_000)),
    )
    .action(does(async (options: FailuresOptions) => (await commands()).failuresCommand(options)));
  add(program, 'explain', 'what an error code means, what to do, and how often it was met here')
    .argument('<code>', 'as SKILL_THREW')
    .action(
      does(async (options: GlobalOptions, code: string) =>
        (await commands()).explainCommand(code, options),
      ),
    );
}

/** Runs that were, once more. */
export function addReplays(program: Command): void {
  const commands = () => import('./replay.ts');
  add(program, 'replay', 'repeat what a run did, from its record, without asking anything outside')
    .argument('<run>', 'run ID, correlation ID, or a file that `skein export` has written')
    .option('--step <id>', 'the calls of this step alone')
    .option('--with <folder>', 'with the skill of this folder as it is now')
    .option('--keep', 'make tests of that skill out of what had failed and now succeeds')
    .option('--inspect', 'stop a debugger in that folder, at the line that threw')
    .action(
      does(async (options: ReplayRunOptions, run: string) =>
        (await commands()).replayRunCommand(run, options),
      ),
    );
  add(program, 'fork', 'begin a new run in the middle of one that was')
    .argument('<run>', 'run ID or correlation ID')
    .option(
      '--from <step>',
      'the first that is done again; default: the one that failed; STEP/CALL: within one that has tools',
    )
    .option('--input <json>', 'laid over the input that it had: JSON, @file or -')
    .option('--new-skills', 'with its skills as they are now')
    .option('--plan <file>', 'by this plan: what it changes is done again, and what waits for that')
    .option('--yes', 'also when something outside may change a second time')
    .action(
      does(async (options: ForkOptions, run: string) =>
        (await commands()).forkCommand(run, options),
      ),
    );
  add(program, 'diff', 'where two runs part, and what led to it')
    .argument('<one>', 'run ID, correlation ID, or a file that `skein export` has written')
    .argument('<other>', 'another')
    .action(
      does(async (options: GlobalOptions, one: string, other: string) =>
        (await import('./diff.ts')).diffCommand(one, other, options),
      ),
    );
  add(program, 'export', 'write all that it takes to replay a run into one file')
    .argument('<run>', 'run ID or correlation ID')
    .argument('[file]', 'a new one; default: the ID with .json')
    .action(
      does(async (options: GlobalOptions, run: string, file?: string) =>
        (await commands()).exportCommand(run, file, options),
      ),
    );
}

/** What runs did, signed. */
export function addReceipts(program: Command): void {
  const commands = () => import('../../features/receipts/commands/receipt.ts');
  add(program, 'receipt', 'write what a run did, in hashes, signed by its node')
    .argument('<run>', 'run ID or correlation ID')
    .argument('[file]', 'a new one, or - for standard output; default: the ID with .receipt')
    .option('--step <id>', 'of this step alone')
    .action(
      does(async (options: ReceiptOptions, run: string, file?: string) =>
        (await commands()).receiptCommand(run, file, options),
      ),
    );
  add(program, 'verify', 'check a receipt, without a node')
    .argument('<file>', 'that `skein receipt` has written')
    .option('--run <file>', 'compare it with the record that `skein export` has written')
    .option('--key <node>', 'refuse it unless this node signed it: its ID or its public key')
    .action(
      does(async (options: VerifyOptions, file: string) =>
        (await commands()).verifyCommand(file, options),
      ),
    );
}

/** Plans that run by themselves. */
export function addSchedules(program: Command): void {
  const commands = () => import('./schedules.ts');
  const schedules = add(
    program,
    'schedules',
    'plans that run by themselves: when, and what became of it',
  );
  schedules.action(does(async (options) => (await commands()).schedulesCommand(options)));
  const steers = {
    run: 'now, whatever its times',
    pause: 'begin none until it is resumed',
    resume: 'at its times again',
  };
  for (const [wish, description] of Object.entries(steers))
    add(schedules, wish, description)
      .argument('<name>', 'of the schedule')
      .action(
        does(async (options, name: string) =>
          (await commands()).steerScheduleCommand(wish as keyof typeof steers, name, options),
        ),
      );
}

/** What agents remember. */
export function addMemory(program: Command): void {
  add(
    program,
    'memory',
    'who remembers something; what an agent does: the newest, or what matters for a goal',
  )
    .argument('[agent]', 'as skills and plans name it')
    .argument('[goal]', 'a question, or what is to be done')
    .option('--tenant <name>', 'whose agent it is; default: default')
    .option('--limit <facts>', 'show at most so many; default 20', wholeNumber(1, 1_000))
    .option('--tokens <number>', 'show what fits in so many', wholeNumber(1, 100_000))
    .addOption(
      new Option('--forget <ids...>', 'delete these facts, for good').conflicts('forgetAll'),
    )
    .option('--forget-all', 'delete all that it remembers, for good')
    .action(
      does(async (options: MemoryOptions, agent?: string, goal?: string) =>
        (await import('../../features/ai/commands/memory.ts')).memoryCommand(agent, goal, options),
      ),
    );
}
