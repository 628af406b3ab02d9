/** Assembles the `skein` program from the commands of each folder and each feature. */
import { Argument, Option } from 'commander';
import { FEATURE_COMMANDS } from '../features/commands.ts';
import { VERSION } from '../host/package-file.ts';
import { addChaosCommands } from './chaos/commands.ts';
import { addClusterCommands } from './cluster/commands.ts';
import { addConfigCommands } from './config/commands.ts';
import { addDemoCommand } from './demo/commands.ts';
import { addGatewayCommands } from './gateway/commands.ts';
import { addGettingStartedCommands } from './getting-started/commands.ts';
import { addHelpCommand, HELP } from './help.ts';
import { addObserveCommands } from './observe/commands.ts';
import { addPolicyCommands } from './policy/commands.ts';
import { addRunCommands } from './runs/commands.ts';
import { CliCommand, HELP_GROUPS } from './shared/command.ts';
import { addSkillCommands } from './skills/commands.ts';
import { addTroubleshootCommands } from './troubleshoot/commands.ts';
import { addWorkflowCommands } from './workflows/commands.ts';

/** Builds the program for a command line. Without one, it has the commands of every feature. */
export async function buildProgram(args: readonly string[] = []): Promise<CliCommand> {
  const program = new CliCommand('skein')
    .description('Durable execution for actors and workflows, with a sandbox for untrusted code.')
    .version(VERSION, '-V, --version', 'print the version')
    .helpOption('-h, --help', 'show help')
    .exitOverride()
    .showHelpAfterError('Run the command with --help for usage.')
    .configureHelp(HELP)
    .addOption(
      new Option('--json', 'print JSON, one document per line for streams')
        .env('SKEIN_JSON')
        .default(false),
    )
    .addOption(
      new Option('--data <dir>', 'data directory of the node or group')
        .env('SKEIN_DATA_DIR')
        .default('.skein'),
    );
  addRunCommands(program);
  addGettingStartedCommands(program);
  addWorkflowCommands(program);
  addSkillCommands(program);
  addClusterCommands(program);
  addConfigCommands(program);
  addGatewayCommands(program);
  addObserveCommands(program);
  addPolicyCommands(program);
  addChaosCommands(program);
  addTroubleshootCommands(program);
  addDemoCommand(program);
  program
    .add('completion', 'Print a shell completion script')
    .helpGroup(HELP_GROUPS.other)
    .example('skein completion bash')
    .addArgument(new Argument('<shell>').choices(['bash', 'zsh', 'fish']))
    .notWith('shell', ['--json'], 'warn')
    .handle(async (_options, shell: string) => {
      const { completionScript } = await import('./completion.ts');
      process.stdout.write(`${completionScript(shell)}\n`);
      return 0;
    });
  await addFeatureCommands(program, args);
  addHelpCommand(program);
  return program;
}

/**
 * Loads no feature for a core command, and one for a feature's command. Help, completion and the
 * suggestion for a misspelt command need all of them.
 */
async function addFeatureCommands(program: CliCommand, args: readonly string[]): Promise<void> {
  const name = args.find((arg, at) => !GLOBAL_OPTION.test(arg) && args[at - 1] !== '--data') ?? '';
  const coreNames = ['-V', '--version', ...program.commands.map((command) => command.name())];
  if (coreNames.includes(name)) return;
  const named = FEATURE_COMMANDS.filter(({ names }) => names.includes(name));
  for (const { load } of named.length > 0 ? named : FEATURE_COMMANDS)
    (await load()).addCommands(program);
}

const GLOBAL_OPTION = /^--(json$|data$|data=)/;
