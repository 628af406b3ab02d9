/** The commands for skills, the packages that they come in, and the actors in those. */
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
  add(skills, 'ls', 'list the skills, where they come from and who signed them').action(
    does(async (options) => (await import('./registry.ts')).listSkillsCommand(options)),
  );
  add(skills, 'add', 'register a skill folder with the node, for good')
    .argument('<folders...>', 'folders with skill.json')
    .action(
      does(async (options, folders: string[]) =>
        (await import('./contract.ts')).addSkillsCommand(folders, options),
      ),
    );
  add(skills, 'import', 'make a skill of each tool of an MCP server')
    .argument('<url>', 'where it is: https://mcp.example.com/mcp')
    .argument('<folder>', 'for the skills; its name begins theirs')
    .option('--secret <name>', 'sent as a bearer token')
    .option('--secrets <file>', 'where it is, unless it is SKEIN_SECRET_NAME')
    .action(
      does(async (options: ImportOptions, url: string, folder: string) =>
        (await import('./testing.ts')).importCommand(url, folder, options),
      ),
    );
  add(skills, 'remove', 'forget a version that was added from a folder')
    .argument('<skill>', 'NAME@VERSION')
    .action(
      does(async (options, skill: string) =>
        (await import('./registry.ts')).removeCommand(skill, options),
      ),
    );
  add(skills, 'contract', 'show the limits and grants that a call is held to')
    .argument('<skill>', 'name, name@range or folder')
    .option('--profile <file>', 'YAML: the caller’s ceiling')
    .action(
      does(async (options: GlobalOptions & { readonly profile?: string }, skill: string) =>
        (await import('./contract.ts')).contractCommand(skill, options),
      ),
    );
  for (const [parent, name] of [
    [skills, 'describe'],
    [program, 'describe-skill'],
  ] as const) {
    add(parent, name, 'show a skill’s manifest and content hash')
      .argument('<skill>', 'name, name@range or folder')
      .action(
        does(async (options, skill: string) =>
          (await import('./describe.ts')).describeSkillCommand(skill, options),
        ),
      );
  }
}

/** For authors of skill packages, from an empty folder to a published version. */
export function addPackages(skills: Command): void {
  const testing = () => import('./testing.ts');
  const packing = () => import('./packing.ts');
  const signing = () => import('./signing.ts');
  const registry = () => import('./registry.ts');
  add(skills, 'init', 'make a folder with a skill that runs, its tests and its types')
    .argument('[folder]', 'its name is the name of the skill; default: here')
    .action(
      does(async (options, folder?: string) => (await testing()).initCommand(folder, options)),
    );
  add(skills, 'test', 'check types, run the examples of the manifest, tapes/ and *.test.ts')
    .argument('[folders...]', 'folders with skill.json; default: this one')
    .option('--record', 'write a tape of each example into tapes/')
    .action(
      does(async (options: TestOptions, folders: string[]) =>
        (await testing()).testCommand(folders, options),
      ),
    );
  add(skills, 'dev', 'test a folder again at each save, until Ctrl-C; `skein dev` also runs it')
    .argument('[folder]', 'folder with skill.json', '.')
    .action(
      does(async (options, folder: string) =>
        (await import('./watch.ts')).watchCommand(folder, options),
      ),
    );
  add(skills, 'types', 'write skill-types.d.ts from skill.json')
    .argument('[folder]', 'folder with skill.json', '.')
    .action(
      does(async (options, folder: string) => (await packing()).typesCommand(folder, options)),
    );
  add(skills, 'pack', 'bundle a folder into one package file, its types checked')
    .argument('[folder]', 'folder with skill.json', '.')
    .option('--out <file>', 'default: NAME-VERSION.skein.json here')
    .action(
      does(async (options, folder: string) => (await packing()).packCommand(folder, options)),
    );
  add(skills, 'keygen', 'make a key that signs packages')
    .argument('[file]', 'never overwritten', 'signer.key')
    .action(does(async (options, file: string) => (await signing()).keygenCommand(file, options)));
  add(skills, 'sign', 'add a signature to a package file')
    .argument('<file>', 'NAME-VERSION.skein.json')
    .requiredOption('--key <file>', 'made with skein skills keygen')
    .action(
      does(async (options: SignOptions, file: string) =>
        (await signing()).signCommand(file, options),
      ),
    );
  add(skills, 'publish', 'give a signed package to the node or to all nodes of its cluster')
    .argument('<file>', 'NAME-VERSION.skein.json')
    .option('--allow-older', 'though a higher version is published')
    .action(
      does(async (options: PublishOptions, file: string) =>
        (await registry()).publishCommand(file, options),
      ),
    );
  add(skills, 'yank', 'take a published version out of what ranges find')
    .argument('<skill>', 'NAME@VERSION')
    .option('--reason <text>', 'shown to who looks for it')
    .option('--undo', 'offer it again')
    .action(
      does(async (options: YankOptions, skill: string) =>
        (await registry()).yankCommand(skill, options),
      ),
    );
  add(skills, 'inspect', 'show what is in a package file, and whether it would be believed here')
    .argument('<file>', 'NAME-VERSION.skein.json')
    .option('--signers <file>', 'default: trusted-signers.yaml of the data directory')
    .action(
      does(async (options, file: string) => (await signing()).inspectPackageCommand(file, options)),
    );
}

/** Which version the name of a skill stands for. */
export function addPromotions(skills: Command): void {
  const commands = () => import('./promote.ts');
  add(skills, 'promote', 'let a name stand for a version, if receipts show that it is better')
    .argument('<skill>', 'NAME@VERSION')
    .option('--dry-run', 'compare, and change nothing')
    .option('--force <reason>', 'whatever the comparison says; the lineage keeps the reason')
    .action(
      does(async (options: PromoteOptions, skill: string) =>
        (await commands()).promoteCommand(skill, options),
      ),
    );
  add(skills, 'lineage', 'show which versions a name has stood for, and why')
    .argument('<name>', 'of the skill')
    .action(
      does(async (options, name: string) => (await commands()).lineageCommand(name, options)),
    );
  add(skills, 'rollback', 'let a name stand for the version of an earlier generation')
    .argument('<name>', 'of the skill')
    .argument('[generation]', 'its version, or the beginning of its hash; default: the one before')
    .action(
      does(async (options, name: string, to?: string) =>
        (await commands()).rollbackCommand(name, to, options),
      ),
    );
}

export function addActors(program: Command): void {
  const actors = add(program, 'actors', 'ask the actors of skill packages, and list them');
  add(actors, 'ask', 'send a message to an actor, wherever it lives, and print its reply')
    .argument('<skill>', 'the package that brings it')
    .argument('<key>', 'which of them')
    .argument('<type>', 'of the message, as its manifest lists it')
    .argument('[payload]', 'JSON; default null')
    .option('--tenant <name>', 'whose actor it is; default: default')
    .option('--timeout <time>', 'over all tries, as 10s, which is the default', timeSpan)
    .action(
      does(async (options: AskOptions, skill: string, key: string, type: string, text?: string) =>
        (await import('./actors.ts')).askCommand({ skill, key, type }, text, options),
      ),
    );
  add(actors, 'ls', 'list the actors that live on the node, or group of nodes, now').action(
    does(async (options) => (await import('./actors.ts')).listCommand(options)),
  );
}
