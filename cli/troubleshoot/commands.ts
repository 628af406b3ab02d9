/** Declares the commands that diagnose nodes and failed runs. */
import { Option } from 'commander';
import { GROUPINGS } from '../../contracts/index.ts';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { addSettings, oneValue, timeSince, wholeNumber } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import { DEAD_LETTERS_MAX } from './check-report.ts';
import type { DiagnoseOptions } from './diagnose.ts';
import type { DoctorCommandOptions } from './doctor.ts';
import type { DrillOptions } from './drill.ts';
import type { FailuresOptions } from './failures.ts';
import type { ValidateOptions } from './validate.ts';

export function addTroubleshootCommands(program: CliCommand): void {
  addChecks(program);
  addFailures(program);
  addRunbooks(program);
}

function addChecks(program: CliCommand): void {
  const doctor = program
    .add('doctor', 'Diagnose problems with the node, NATS and the cluster')
    .helpGroup(HELP_GROUPS.troubleshoot)
    .example('skein doctor')
    .option(
      '--production',
      'also check the production checklist: redundancy, access, monitoring, retention and backups',
    );
  addSettings(doctor, 'cluster', 'nats', 'natsCreds', 'natsCa').handle(
    async (options: DoctorCommandOptions) => (await import('./doctor.ts')).doctorCommand(options),
  );
  program
    .add('validate', 'Validate the data directory and its configuration')
    .helpGroup(HELP_GROUPS.troubleshoot)
    .example('skein validate --file cluster.yaml')
    .option('--policy <file>', 'also validate this Cedar policy or YAML limits file')
    .option('-f, --file <cluster.yaml>', 'also validate this cluster file')
    .addOption(
      new Option('--dead-letters <n>', 'maximum number of dead letters to tolerate')
        .default(DEAD_LETTERS_MAX)
        .argParser(wholeNumber(0, 1_000_000_000)),
    )
    .handle(async (options: ValidateOptions) =>
      (await import('./validate.ts')).validateCommand(options),
    );
  program
    .add('diagnose', 'Print a support bundle without inputs, names or secrets')
    .helpGroup(HELP_GROUPS.troubleshoot)
    .example('skein diagnose')
    .option('--send <url>', 'sign the bundle and post it to this URL, after confirmation')
    .option('--yes', 'skip the confirmation prompt')
    .handle(async (options: DiagnoseOptions) =>
      (await import('./diagnose.ts')).diagnoseCommand(options),
    );
}

function addFailures(program: CliCommand): void {
  program
    .add('failures', 'Group the recent failures of runs and actor turns by cause')
    .remote()
    .helpGroup(HELP_GROUPS.troubleshoot)
    .example('skein failures --since 12h')
    .option(
      '--since <time>',
      'only runs and turns that failed after this time: a duration ago (12h) or a timestamp (default: 1d)',
      timeSince,
    )
    .option('--workflow <name>', 'filter by workflow', oneValue)
    .formerly('--plan')
    .addOption(
      new Option('--actor <kind>', 'show only the failed turns of this actor type')
        .argParser(oneValue)
        .conflicts(['workflow', 'rules', 'limit']),
    )
    .addOption(
      new Option(
        '--group-by <what>',
        'likeness also groups other wordings of a message (default: likeness, but message with --json or --rules)',
      ).choices(GROUPINGS),
    )
    .option('--rules', 'print a draft failure-rules.yaml with one rule per cause')
    .addOption(
      new Option('--limit <n>', 'maximum number of failed runs to examine')
        .default(200)
        .argParser(wholeNumber(1, 1_000)),
    )
    .notWith('--json', ['--rules'], 'warn')
    .handle(async (options: FailuresOptions) =>
      (await import('./failures.ts')).failuresCommand(options),
    );
  program
    .add('explain', 'Explain an error code or a known failure, and what to do about it')
    .remote()
    .helpGroup(HELP_GROUPS.troubleshoot)
    .example('skein explain SKILL_THREW')
    .argument('<code>', 'error code, or the ID of a known failure')
    .handle(async (options: GlobalOptions, code: string) =>
      (await import('./explain.ts')).explainCommand(code, options),
    );
}

function addRunbooks(program: CliCommand): void {
  program
    .add('runbook', 'List runbooks, or show one')
    .helpGroup(HELP_GROUPS.troubleshoot)
    .example('skein runbook full-disk')
    .argument('[name]', 'runbook name or file')
    .handle(async (options: GlobalOptions, name?: string) =>
      (await import('./runbook.ts')).runbookCommand(options, name),
    );
  program
    .add('drill', 'Rehearse a runbook on a temporary three-node cluster')
    .helpGroup(HELP_GROUPS.chaos)
    .example('skein drill full-disk --manual')
    .argument('[runbooks...]', 'runbook names or files')
    .option('--all', 'rehearse every built-in runbook')
    .option('--manual', 'inject the problem and let you fix it yourself')
    .formerly('--by-hand')
    .handle(async (options: DrillOptions, names: string[]) =>
      (await import('./drill.ts')).drillCommand(options, names),
    );
}
