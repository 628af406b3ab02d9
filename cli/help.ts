/** The layout of the help: a first screen of common commands, and the list of all commands by task. */
import { type Command, Help, type HelpConfiguration, type Option } from 'commander';
import { CliCommand, HELP_GROUPS } from './shared/command.ts';
import { foreignOptions } from './shared/flag-rules.ts';

const GROUP_ORDER: readonly string[] = Object.values(HELP_GROUPS);

/** The commands that `skein --help` shows, in the order in which a new user needs them. */
const FIRST_SCREEN = [
  'demo',
  'create',
  'dev',
  'run',
  'runs',
  'workflows',
  'actors',
  'up',
  'node',
  'status',
  'logs',
  'trace',
  'doctor',
  'chaos',
  'help',
];

const exampleOf = (command: Command): string =>
  command instanceof CliCommand ? command.exampleLine : '';

function describeOption(option: Option): string {
  const { description, argChoices, defaultValue, defaultValueDescription, envVar } = option;
  const shownDefault = defaultValueDescription ?? (defaultValue || undefined);
  const details = [
    argChoices && `one of: ${argChoices.join(', ')}`,
    shownDefault !== undefined && !Array.isArray(shownDefault) && `default: ${shownDefault}`,
    envVar && `env: ${envVar}`,
  ].filter(Boolean);
  return details.length === 0 ? description : `${description} (${details.join('; ')})`;
}

/** Lists the options of a command's ancestors that apply to it, except those that it describes itself. */
function visibleGlobalOptions(this: Help, command: Command): Option[] {
  const inherited = command instanceof CliCommand ? command.inheritedFlags : [];
  const foreign = foreignOptions(command, inherited);
  return Help.prototype.visibleGlobalOptions
    .call(this, command)
    .filter((option) => !foreign.includes(option))
    .filter(({ long }) => !command.options.some((own) => own.long === long));
}

export const HELP: HelpConfiguration = {
  showGlobalOptions: true,
  visibleGlobalOptions,
  minWidthToWrap: 20,
  optionDescription: describeOption,
  subcommandTerm: (command) => command.name(),
  formatHelp(command, helper) {
    if (command.parent)
      return `${format(command, helper)}
Example:
  ${exampleOf(command)}
`;
    const common = FIRST_SCREEN.flatMap((name) =>
      command.commands.filter((each) => each.name() === name),
    );
    const overview = format(command, helper, {
      visibleCommands: () => common,
      groupItems: (_all, visible, groupOf) =>
        Help.prototype.groupItems(visible, visible, (item) =>
          item instanceof CliCommand ? 'Common commands:' : groupOf(item),
        ),
    });
    return `${overview}
\`skein help all\` lists every command, and \`skein help COMMAND\` describes one.
`;
  },
};

const format = (command: Command, helper: Help, changes: Partial<Help> = {}): string =>
  Help.prototype.formatHelp.call(Object.assign(helper, changes), command, helper);

/** Lists every command of the program by task, each with an example. */
export function fullHelp(program: Command): string {
  const helper = program.createHelp();
  helper.prepareContext({ helpWidth: process.stdout.columns });
  return format(program, helper, {
    subcommandDescription: (command) => `${command.description()}
$ ${exampleOf(command)}`,
    groupItems(unsorted, visible, groupOf) {
      const groups = Help.prototype.groupItems(unsorted, visible, groupOf);
      const rank = (heading: string): number => GROUP_ORDER.indexOf(heading);
      return new Map([...groups].toSorted(([a], [b]) => rank(a) - rank(b)));
    },
  });
}

/** Replaces commander's help command, which does not know `all`. */
export function addHelpCommand(program: CliCommand): void {
  const help: CliCommand = program
    .helpCommand(false)
    .add('help', 'Describe a command, or list all commands')
    .helpGroup(HELP_GROUPS.other)
    .example('skein help all')
    .argument('[command...]', 'a command, optionally with its subcommand, or `all`')
    .action((words: readonly string[]) => {
      if (words[0] === 'all') return void process.stdout.write(fullHelp(program));
      let named: Command = program;
      for (const word of words) {
        const next = named.commands.find((each) => [each.name(), ...each.aliases()].includes(word));
        if (next) named = next;
        // The word may be an argument, as in `skein help run hello`.
        else if (named !== program && named.registeredArguments.length > 0) break;
        else help.error(`error: unknown command '${word}'; \`skein help all\` lists them`);
      }
      named.help();
    });
}
