/** Declares the commands for developing, packaging and managing skills and their actors. */

import { LIMITS } from '../../contracts/limits.ts';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import {
  addSettings,
  labelFilters,
  oneValue,
  RULES,
  timeSpan,
  wholeNumber,
} from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import { addDeployments } from '../workflows/commands.ts';
import type { AskOptions } from './actors.ts';
import type { DevOptions } from './dev.ts';
import type { EvolveOptions } from './evolve.ts';
import type { InspectOptions, ListOptions, ShowOptions } from './inspect-actors.ts';
import type { PromoteOptions } from './promote.ts';
import type { PublishOptions, YankOptions } from './registry.ts';
import type { WorkOptions } from './repair-actors.ts';
import type { SignOptions } from './signing.ts';
import type { ImportOptions, TestOptions } from './testing.ts';

export function addSkillCommands(program: CliCommand): void {
  const dev = program
    .add('dev', 'Run and test a workflow, actor or skill on every save')
    .helpGroup(HELP_GROUPS.skills)
    .example('skein dev workflows/order.ts')
    .example('skein dev workflows/orders.ts#refund --tools tools.ts')
    .argument('[folder]', 'workflow or actor file, or skill folder', '.')
    .option('--input <json>', 'input as JSON or @file (default: the first example in skill.json)')
    .option(
      '--tools <file>',
      'module that exports `tools`, for when the application is not running',
    )
    .option(
      '--reuse-context',
      'run a workflow in a frozen context, as a deployment with this option does',
    )
    .option('--yes', 'grant the declared capabilities without asking', false);
  addSettings(dev, ...RULES).handle(async (options: DevOptions, folder: string) =>
    (await import('./dev.ts')).devCommand(folder, options),
  );
  const skills = program
    .add('skills', 'Create, test, publish and manage skills')
    .helpGroup(HELP_GROUPS.skills)
    .example('skein skills init greeter');
  addPackages(skills);
  addRegistry(program, skills);
  addPromotions(skills);
  addDeployments(skills, true);
  addActors(program);
}

function addPackages(skills: CliCommand): void {
  const testing = () => import('./testing.ts');
  const packing = () => import('./packing.ts');
  const signing = () => import('./signing.ts');
  const registry = () => import('./registry.ts');
  skills
    .add('init', 'Create a skill with tests and types')
    .example('skein skills init greeter')
    .argument('[folder]', 'folder to create, which also names the skill (default: .)')
    .handle(async (options, folder?: string) => (await testing()).initCommand(folder, options));
  skills
    .add('test', 'Check types and run examples, recordings and tests')
    .example('skein skills test ./greeter')
    .argument('[folders...]', 'skill folders, or actor or workflow files (default: .)')
    .option('--record', 'save a recording of each example in tapes/')
    .handle(async (options: TestOptions, folders: string[]) =>
      (await testing()).testCommand(folders, options),
    );
  skills
    .add('dev', 'Test a skill on every save, without a node')
    .example('skein skills dev ./greeter')
    .argument('[folder]', 'skill folder', '.')
    .handle(async (options, folder: string) =>
      (await import('./test-on-save.ts')).watchCommand(folder, options),
    );
  skills
    .add('types', 'Generate skill-types.d.ts from skill.json')
    .example('skein skills types ./greeter')
    .argument('[folder]', 'skill folder', '.')
    .handle(async (options, folder: string) => (await packing()).typesCommand(folder, options));
  skills
    .add('pack', 'Bundle a skill into a file')
    .example('skein skills pack ./greeter')
    .argument('[folder]', 'skill folder, actor or workflow file, or folder of such files', '.')
    .option(
      '--out <file>',
      'output file (default: NAME-VERSION.skein.json or NAME.deployment.json)',
    )
    .handle(async (options, folder: string) => (await packing()).packCommand(folder, options));
  skills
    .add('keygen', 'Generate a key for signing packages')
    .example('skein skills keygen signer.key')
    .argument('[file]', 'new key file', 'signer.key')
    .handle(async (options, file: string) => (await signing()).keygenCommand(file, options));
  skills
    .add('sign', 'Sign a package file')
    .example('skein skills sign greeter-0.1.0.skein.json --key signer.key')
    .argument('<file>', 'NAME-VERSION.skein.json')
    .requiredOption('--key <file>', 'private key from skein skills keygen')
    .handle(async (options: SignOptions, file: string) =>
      (await signing()).signCommand(file, options),
    );
  skills
    .add('publish', 'Publish a signed package to the node or cluster')
    .remote()
    .example('skein skills publish greeter-0.1.0.skein.json')
    .argument('<file>', 'NAME-VERSION.skein.json')
    .option('--allow-older', 'publish even if a higher version exists')
    .handle(async (options: PublishOptions, file: string) =>
      (await registry()).publishCommand(file, options),
    );
  skills
    .add('yank', 'Exclude a published version from version ranges')
    .remote()
    .example('skein skills yank greeter@0.1.0 --reason "wrong totals"')
    .argument('<skill>', 'NAME@VERSION')
    .option('--reason <text>', 'reason to show to users of the version')
    .option('--undo', 'restore a yanked version')
    .notWith('--undo', ['--reason'], 'warn')
    .handle(async (options: YankOptions, skill: string) =>
      (await registry()).yankCommand(skill, options),
    );
  skills
    .add('inspect', "Show a package file's contents and whether it is trusted")
    .example('skein skills inspect greeter-0.1.0.skein.json')
    .argument('<file>', 'NAME-VERSION.skein.json')
    .option(
      '--signers <file>',
      'trusted signers file (default: trusted-signers.yaml in the data directory)',
    )
    .handle(async (options, file: string) =>
      (await signing()).inspectPackageCommand(file, options),
    );
}

function addRegistry(program: CliCommand, skills: CliCommand): void {
  skills
    .add('ls', 'List skills with their origin and signer')
    .remote()
    .example('skein skills ls')
    .handle(async (options) => (await import('./registry.ts')).listSkillsCommand(options));
  skills
    .add('add', 'Register skills with the node')
    .example('skein skills add ./greeter')
    .argument('<folders...>', 'skill folders, or actor or workflow files')
    .handle(async (options, folders: string[]) =>
      (await import('./add.ts')).addSkillsCommand(folders, options),
    );
  skills
    .add('import', 'Generate a skill for each tool of an MCP server')
    .example('skein skills import https://mcp.example.com/mcp ./crm')
    .argument('<url>', 'URL of the MCP server')
    .argument('<folder>', 'output folder; its name prefixes the skill names')
    .option('--secret <name>', 'secret to send as a bearer token')
    .option('--secrets <file>', 'secrets file (default: the variable SKEIN_SECRET_NAME)')
    .onlyWith('--secret', ['--secrets'], 'warn')
    .handle(async (options: ImportOptions, url: string, folder: string) =>
      (await import('./testing.ts')).importCommand(url, folder, options),
    );
  skills
    .add('remove', 'Remove a version that was added from a folder')
    .example('skein skills remove greeter@0.1.0')
    .argument('<skill>', 'NAME@VERSION')
    .handle(async (options, skill: string) =>
      (await import('./registry.ts')).removeCommand(skill, options),
    );
  skills
    .add('contract', 'Show the limits and grants that apply to a call')
    .example('skein skills contract hello')
    .argument('<skill>', 'name, name@range or folder')
    .option('--profile <file>', "YAML file with the caller's resource limits")
    .handle(async (options: GlobalOptions & { readonly profile?: string }, skill: string) =>
      (await import('./add.ts')).contractCommand(skill, options),
    );
  const describe = (command: CliCommand): CliCommand =>
    command
      .argument('<skill>', 'name, name@range or folder')
      .handle(async (options, skill: string) =>
        (await import('./describe.ts')).describeSkillCommand(skill, options),
      );
  describe(skills.add('describe', "Show a skill's manifest and content hash")).example(
    'skein skills describe hello',
  );
  describe(program.add('describe-skill', 'Same as skills describe'))
    .helpGroup(HELP_GROUPS.other)
    .example('skein describe-skill hello');
}

function addPromotions(skills: CliCommand): void {
  const lineage = () => import('./lineage.ts');
  skills
    .add('evolve', 'Score candidates against examples, and promote the best')
    .example('skein skills evolve slug ./fixes --examples slugs.jsonl')
    .argument('<name>', 'registered skill')
    .argument('[candidates...]', 'skill folders, folders of them, or NAME@VERSION')
    .option('--examples <file>', 'JSON Lines of inputs and results (default: those in skill.json)')
    .option('--oracle <skill>', 'skill or folder that judges each output')
    .option('--model <name>', 'have this language model write candidates')
    .option(
      '--rounds <n>',
      'most candidates to ask the model for (default: 5)',
      wholeNumber(1, 500),
    )
    .option(
      '--seed <n>',
      'chooses the examples that the model sees (default: 1)',
      wholeNumber(0, 2 ** 32),
    )
    .option('--out <folder>', "folder for the model's candidates (default: NAME-candidates)")
    .option(
      '--replicas <n>',
      'executions that must agree on each output (default: 3)',
      wholeNumber(2, LIMITS.verifyReplicas),
    )
    .option('--workers', 'have workers of different operators do the executions, and pay them')
    .option('--dry-run', 'score the candidates without promoting')
    .option('--yes', 'grant the declared capabilities without asking')
    .handle(async (options: EvolveOptions, name: string, candidates: string[]) =>
      (await import('./evolve.ts')).evolveCommand(name, candidates, options),
    );
  skills
    .add('promote', 'Make a version the default if run receipts show it is better')
    .example('skein skills promote greeter@0.2.0 --dry-run')
    .argument('<skill>', 'NAME@VERSION')
    .option(
      '--goals <file>',
      'compare planners by running their plans for these goals (JSON Lines)',
    )
    .option('--profile <file>', 'agent profile under which the goals are planned and run')
    .option('--yes', 'use the profile, and run what a model plans, without asking')
    .onlyWith('--goals', ['--profile', '--yes'])
    .option('--dry-run', 'compare the versions without promoting')
    .option('--force <reason>', 'promote regardless of the comparison, and record this reason')
    .handle(async (options: PromoteOptions, skill: string) =>
      (await import('./promote.ts')).promoteCommand(skill, options),
    );
  skills
    .add('lineage', 'Show the promotion history of a skill')
    .example('skein skills lineage greeter')
    .argument('<name>', 'skill name')
    .handle(async (options, name: string) => (await lineage()).lineageCommand(name, options));
  skills
    .add('rollback', 'Make an earlier promoted version the default again')
    .example('skein skills rollback greeter')
    .argument('<name>', 'skill name')
    .argument('[generation]', 'version or generation hash prefix (default: the previous one)')
    .handle(async (options, name: string, to?: string) =>
      (await lineage()).rollbackCommand(name, to, options),
    );
}

function addActors(program: CliCommand): void {
  const actors = program
    .add('actors', 'Call, inspect and repair durable actors')
    .remote()
    .helpGroup(HELP_GROUPS.skills)
    .example('skein actors ls');
  actors
    .add('add', 'Register actor files with the node of the data directory')
    .local()
    .example('skein actors add counter.ts')
    .argument('<files...>', 'actor files')
    .handle(async (options, files: string[]) =>
      (await import('./add.ts')).addSkillsCommand(files, options),
    );
  actors
    .add('ask', 'Send a message to an actor and print its reply')
    .example('skein actors ask counter visits add 1')
    .argument('<kind>', 'kind of the actor')
    .argument('<key>', 'actor key')
    .argument('<type>', 'method, or message type')
    .argument('[payload]', 'input as JSON')
    .option('--tenant <name>', 'tenant that owns the actor (default: default)', oneValue)
    .option('--timeout <time>', 'total timeout, including retries (default: 10s)', timeSpan)
    .option('--idempotency-key <key>', 'process the message once; a repeat prints the first reply')
    .handle(async (options: AskOptions, skill: string, key: string, type: string, text?: string) =>
      (await import('./actors.ts')).askCommand({ skill, key, type }, text, options),
    );
  actors
    .add('ls', 'List the active actors, or the stored actors of one type')
    .example('skein actors ls counter --prefix vis')
    .argument('[kind]', 'actor type (default: the active actors of all types)')
    .option('--prefix <text>', 'only keys that start with this')
    .option(
      '--label <key=value>',
      'only actors whose summary has this label; repeat it to require several',
      labelFilters,
    )
    .option('--after <key>', 'only keys after this one')
    .option(
      '--limit <n>',
      'most actors to list (default with a type: 100)',
      wholeNumber(1, LIMITS.actorsPerPage),
    )
    .option(
      '--tenant <name>',
      'tenant that owns the actors (default with a type: default)',
      oneValue,
    )
    .handle(async (options: ListOptions, kind?: string) => {
      const { listActiveCommand, listStoredCommand } = await import('./inspect-actors.ts');
      return kind === undefined ? listActiveCommand(options) : listStoredCommand(kind, options);
    });
  actors
    .add('show', "Show an actor's state, reminders, turns and failures without activating it")
    .example('skein actors show counter visits')
    .argument('<kind>', 'actor type')
    .argument('<key>', 'actor key')
    .option('--tenant <name>', 'tenant that owns the actor (default: default)', oneValue)
    .option(
      '--follow [turns]',
      'print its turns as they finish, up to this many (default: 1000)',
      wholeNumber(1, 1_000_000),
    )
    .handle(async (options: InspectOptions, kind: string, key: string) =>
      (await import('./inspect-actors.ts')).showCommand(kind, key, options),
    );
  addActorRepairs(actors);
}

function addActorRepairs(actors: CliCommand): void {
  const load = () => import('./repair-actors.ts');
  actors
    .add('failing', 'List the reminders and durable messages that keep failing')
    .example('skein actors failing --tenant acme')
    .argument('[kind]', 'actor type (default: all)')
    .argument('[key]', 'actor key; lists everything of it that has failed at least once')
    .option('--tenant <name>', 'tenant that owns the actors (default: default)', oneValue)
    .handle(async (options: ShowOptions, kind?: string, key?: string) =>
      (await load()).failingCommand({ kind, key }, options),
    );
  const add = (name: string, summary: string, example = '') =>
    actors
      .add(name, summary)
      .example(`skein actors ${name} cart ada ${example}`.trim())
      .argument('<kind>', 'actor type')
      .argument('<key>', 'actor key')
      .option('--tenant <name>', 'tenant that owns the actor (default: default)', oneValue);
  for (const [action, summary] of [
    ['retry', "Retry an actor's failing reminders and messages now, or one of them"],
    ['discard', 'Discard a failed message, or the failing firing of a reminder'],
  ] as const)
    add(action, summary, '--reminder expire')
      .option('--reminder <name>', 'name of the reminder', oneValue)
      .option('--message <id>', 'ID of the durable message', oneValue)
      .handle(async (options: WorkOptions, kind: string, key: string) => {
        const { reminder, message } = options;
        return (await load()).repairCommand({ kind, key }, { action, reminder, message }, options);
      });
  for (const [action, summary] of [
    ['pause', 'Pause an actor: its reminders and messages wait, and calls fail'],
    ['resume', 'Resume a paused actor'],
  ] as const)
    add(action, summary).handle(async (options: ShowOptions, kind: string, key: string) =>
      (await load()).repairCommand({ kind, key }, { action }, options),
    );
  add('set-state', "Replace an actor's state", '@state.json')
    .argument('<state>', 'whole state as JSON, @FILE, or - for standard input')
    .handle(async (options: ShowOptions, kind: string, key: string, text: string) =>
      (await load()).setStateCommand({ kind, key }, text, options),
    );
}
