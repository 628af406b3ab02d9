/** Declares `skein create` and `skein examples`. */
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';

export function addGettingStartedCommands(program: CliCommand): void {
  program
    .add('create', 'Create a project with a workflow, a skill, an actor and tests')
    .helpGroup(HELP_GROUPS.skills)
    .example('skein create my-app')
    .argument('<folder>', 'folder to create, which also names the project')
    .option('--skein <source>', 'version, tarball or git URL to depend on (default: this Skein)')
    .handle(async (options, folder: string) =>
      (await import('./create.ts')).createCommand(folder, options),
    );

  const implementation = () => import('./examples.ts');
  const examples = program
    .add('examples', 'List, run or copy the examples that come with Skein')
    .helpGroup(HELP_GROUPS.skills)
    .example('skein examples run 03');
  examples
    .command('list', { isDefault: true })
    .description('List the example programs')
    .example('skein examples list')
    .handle(async (options) => (await implementation()).listCommand(options));
  examples
    .add('run', 'Run an example program in a temporary folder')
    .example('skein examples run 03')
    .argument('<example>', 'its number or file name')
    .handle(async (options, name: string) => (await implementation()).runCommand(name, options));
  examples
    .add('copy', 'Copy all examples into your project')
    .example('skein examples copy')
    .argument('[folder]', 'folder to create', 'examples')
    .handle(async (options, folder: string) =>
      (await implementation()).copyCommand(folder, options),
    );
}
