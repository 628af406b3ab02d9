/** Declares the commands for developing, packaging and managing skills and their actors. */
import type { Command } from 'commander';
import { add, does } from '../shared/command.ts';
import { timeSpan } from '../shared/flags.ts';
import type { GlobalOptions } from '../shared/output.ts';
import type { AskOptions } from './actors.ts';
import type { PromoteOptions } from './promote.ts';
import type { PublishOptions, YankOptions } from './registry.ts';
import type { SignOptions } from './signing.ts';
import type { ImportOptions, TestOptions } from './testing.ts';

export function addSkills(program: Command, skills: Command): void {
  add(skills, 'ls', 'List skills with their origin and signer').action(
    does(async (options) => (await import('./registry.ts')).listSkillsCommand(options)),
  );
  add(skills, 'add', 'Register skill folders with the node')
    .argument('<folders...>', 'skill folders')
    .action(
      does(async (options, folders: string[]) =>
        (await import('./contract.ts')).addSkillsCommand(folders, options),
      ),
    );
  add(skills, 'import', 'Generate a skill for each tool of an MCP server')
    .argument('<url>', 'URL of the MCP server')
    .argument('<folder>', 'output folder; its name prefixes the skill names')
    .option('--secret <name>', 'secret to send as a bearer token')
    .option('--secrets <file>', 'secrets file (default: the variable SKEIN_SECRET_NAME)')
    .action(
      does(async (options: ImportOptions, url: string, folder: string) =>
        (await import('./testing.ts')).importCommand(url, folder, options),
      ),
    );
  add(skills, 'remove', 'Remove a version that was added from a folder')
    .argument('<skill>', 'NAME@VERSION')
    .action(
      does(async (options, skill: string) =>
        (await import('./registry.ts')).removeCommand(skill, options),
      ),
    );
  add(skills, 'contract', 'Show the limits and grants that apply to a call')
    .argument('<skill>', 'name, name@range or folder')
    .option('--profile <file>', "YAML file with the caller's resource limits")
    .action(
      does(async (options: GlobalOptions & { readonly profile?: string }, skill: string) =>
        (await import('./contract.ts')).contractCommand(skill, options),
      ),
    );
  for (const [parent, name] of [
    [skills, 'describe'],
    [program, 'describe-skill'],
  ] as const) {
    add(parent, name, "Show a skill's manifest and content hash")
      .argument('<skill>', 'name, name@range or folder')
      .action(
        does(async (options, skill: string) =>
          (await import('./describe.ts')).describeSkillCommand(skill, options),
        ),
      );
  }
}

export function addPackages(skills: Command): void {
  const testing = () => import('./testing.ts');
  const packing = () => import('./packing.ts');
  const signing = () => import('./signing.ts');
  const registry = () => import('./registry.ts');
  add(skills, 'init', 'Create a skill with tests and types')
    .argument('[folder]', 'folder to create, which also names the skill (default: .)')
    .action(
      does(async (options, folder?: string) => (await testing()).initCommand(folder, options)),
    );
  add(skills, 'test', 'Check types and run examples, recordings and tests')
    .argument('[folders...]', 'skill folders (default: .)')
    .option('--record', 'save a recording of each example in tapes/')
    .action(
      does(async (options: TestOptions, folders: string[]) =>
        (await testing()).testCommand(folders, options),
      ),
    );
  add(skills, 'dev', 'Test a skill on every save, without a node')
    .argument('[folder]', 'skill folder', '.')
    .action(
      does(async (options, folder: string) =>
        (await import('./watch.ts')).watchCommand(folder, options),
      ),
    );
  add(skills, 'types', 'Generate skill-types.d.ts from skill.json')
    .argument('[folder]', 'skill folder', '.')
    .action(
      does(async (options, folder: string) => (await packing()).typesCommand(folder, options)),
    );
  add(skills, 'pack', 'Type-check and bundle a skill into a package file')
    .argument('[folder]', 'skill folder', '.')
    .option('--out <file>', 'output file (default: NAME-VERSION.skein.json)')
    .action(
      does(async (options, folder: string) => (await packing()).packCommand(folder, options)),
    );
  add(skills, 'keygen', 'Generate a key for signing packages')
    .argument('[file]', 'new key file', 'signer.key')
    .action(does(async (options, file: string) => (await signing()).keygenCommand(file, options)));
  add(skills, 'sign', 'Sign a package file')
    .argument('<file>', 'NAME-VERSION.skein.json')
    .requiredOption('--key <file>', 'private key from skein skills keygen')
    .action(
      does(async (options: SignOptions, file: string) =>
        (await signing()).signCommand(file, options),
      ),
    );
  add(skills, 'publish', 'Publish a signed package to the node or cluster')
    .argument('<file>', 'NAME-VERSION.skein.json')
    .option('--allow-older', 'publish even if a higher version exists')
    .action(
      does(async (options: PublishOptions, file: string) =>
        (await registry()).publishCommand(file, options),
      ),
    );
  add(skills, 'yank', 'Exclude a published version from version ranges')
    .argument('<skill>', 'NAME@VERSION')
    .option('--reason <text>', 'reason to show to users of the version')
    .option('--undo', 'restore a yanked version')
    .action(
      does(async (options: YankOptions, skill: string) =>
        (await registry()).yankCommand(skill, options),
      ),
    );
  add(skills, 'inspect', "Show a package file's contents and whether it is trusted")
    .argument('<file>', 'NAME-VERSION.skein.json')
    .option(
      '--signers <file>',
      'trusted signers file (default: trusted-signers.yaml in the data directory)',
    )
    .action(
      does(async (options, file: string) => (await signing()).inspectPackageCommand(file, options)),
    );
}

export function addPromotions(skills: Command): void {
  const commands = () => import('./promote.ts');
  add(skills, 'promote', 'Make a version the default if run receipts show it is better')
    .argument('<skill>', 'NAME@VERSION')
    .option('--dry-run', 'compare the versions without promoting')
    .option('--force <reason>', 'promote regardless of the comparison, and record this reason')
    .action(
      does(async (options: PromoteOptions, skill: string) =>
        (await commands()).promoteCommand(skill, options),
      ),
    );
  add(skills, 'lineage', 'Show the promotion history of a skill')
    .argument('<name>', 'skill name')
    .action(
      does(async (options, name: string) => (await commands()).lineageCommand(name, options)),
    );
  add(skills, 'rollback', 'Make an earlier promoted version the default again')
    .argument('<name>', 'skill name')
    .argument('[generation]', 'version or generation hash prefix (default: the previous one)')
    .action(
      does(async (options, name: string, to?: string) =>
        (await commands()).rollbackCommand(name, to, options),
      ),
    );
}

export function addActors(program: Command): void {
  const actors = add(program, 'actors', 'Call and list the actors of skill packages');
  add(actors, 'ask', 'Send a message to an actor and print its reply')
    .argument('<skill>', 'package that defines the actor')
    .argument('<key>', 'actor key')
    .argument('<type>', 'message type from the manifest')
    .argument('[payload]', 'payload as JSON (default: null)')
    .option('--tenant <name>', 'tenant that owns the actor (default: default)')
    .option('--timeout <time>', 'total timeout, including retries (default: 10s)', timeSpan)
    .action(
      does(async (options: AskOptions, skill: string, key: string, type: string, text?: string) =>
        (await import('./actors.ts')).askCommand({ skill, key, type }, text, options),
      ),
    );
  add(actors, 'ls', 'List the active actors').action(
    does(async (options) => (await import('./actors.ts')).listCommand(options)),
  );
}
