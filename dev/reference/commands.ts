/** Generates the command reference from the same program that prints `skein --help`. */
import type { Argument, Command, Option } from 'commander';
import { buildProgram } from '../../cli/commands.ts';
import { CliCommand, HELP_GROUPS } from '../../cli/shared/command.ts';
import { type Scope, settingNames, settingOf } from '../../contracts/index.ts';
import { anchorOf, blocks, code, codeBlock, generatedPage, prose, table } from './markdown.ts';

const SCOPES: readonly Scope[] = ['rules', 'node', 'cluster'];
const SETTINGS = SCOPES.flatMap((scope) => settingNames(scope).map((name) => settingOf(name)));

const INTRODUCTION = `\`skein help COMMAND\` prints the same information. In a project that depends on Skein, use \`npx skein\`.

- A command works on one data directory (\`--data\`). Its policy, halt orders, journal and audit log apply to everything that
  runs there.
- \`skein run\` sends its work to the node or group that is running in that directory. If there is none, it starts a temporary
  node. In the directory of a stopped group, that needs \`--local\`.
- A flag that has no effect in the chosen mode is refused, such as a filter beside run IDs. One that is only superfluous gets a warning.
- Results go to stdout, and everything else to stderr.
- The exit code is 0 for success, 1 for a failed outcome, 2 for invalid usage or input, and 3 if no node was reached.`;

export async function commandsPage(): Promise<string> {
  const program = await buildProgram();
  const groups = Object.values(HELP_GROUPS).map((heading) => ({
    title: heading.replace(/:$/, ''),
    commands: subcommandsOf(program).filter((command) => command.helpGroup() === heading),
  }));
  const link = (command: Command): string => `[${command.name()}](#${anchorOf(nameOf(command))})`;
  return generatedPage(
    'Command reference',
    'the command definitions in cli/ and features/',
    INTRODUCTION,
    table(
      ['Task', 'Commands'],
      groups.map(({ title, commands }) => [title, commands.map(link).join(', ')]),
    ),
    '## Global options',
    inputsOf(program),
    ...groups.map(({ title, commands }) => blocks(`## ${title}`, ...commands.map(describe))),
  );
}

const subcommandsOf = (command: Command): readonly Command[] =>
  command
    .createHelp()
    .visibleCommands(command)
    .filter((each) => command.commands.includes(each));

const nameOf = (command: Command): string =>
  command.parent ? `${nameOf(command.parent)} ${command.name()}` : command.name();

function describe(command: Command): string {
  const name = nameOf(command);
  const example = command instanceof CliCommand ? command.exampleLine : '';
  const inherited = command instanceof CliCommand ? command.inheritedFlags : [];
  const aliases = command.aliases().map(code).join(', ');
  return blocks(
    `${command.parent?.parent ? '####' : '###'} ${name}`,
    `${code(`${name} ${command.usage()}`)}${aliases && ` (alias: ${aliases})`}`,
    prose(command.description().replace(/\.?$/, '.')),
    example && codeBlock('sh', example),
    inputsOf(command),
    inherited.length > 0 &&
      `It also takes these options of ${code(nameOf(command.parent ?? command))}: ${inherited.map(code).join(', ')}.`,
    ...subcommandsOf(command).map(describe),
  );
}

/** Node settings have their own page, so a command that takes them only names them. */
function inputsOf(command: Command): string {
  const isSetting = ({ flags, description }: Option): boolean =>
    SETTINGS.some(({ flag, help }) => flags === flag && description.startsWith(help));
  const options = command.options.filter(({ hidden }) => !hidden);
  const settings = options.filter(isSetting).map(({ long = '' }) => code(long));
  const rows = [
    ...command.registeredArguments.map((each) => [code(each.name()), '', detailsOf(each)]),
    ...options
      .filter((each) => !isSetting(each))
      .map((each) => [code(each.flags), each.envVar ? code(each.envVar) : '', detailsOf(each)]),
  ].filter(([, , details]) => details !== '');
  return blocks(
    rows.length > 0 && table(['Argument or option', 'Variable', 'Description'], rows),
    settings.length === SETTINGS.length
      ? 'It also takes all [settings](settings.md).'
      : settings.length > 0 &&
          `It also takes these [settings](settings.md): ${settings.join(', ')}.`,
  );
}

function detailsOf(input: Argument | Option): string {
  const { description, argChoices, defaultValue, defaultValueDescription } = input;
  const shownDefault = defaultValueDescription ?? (defaultValue || undefined);
  const details = [
    description,
    'mandatory' in input && input.mandatory && 'required',
    argChoices && `one of ${argChoices.map(code).join(', ')}`,
    shownDefault !== undefined && !Array.isArray(shownDefault) && `default ${shownDefault}`,
  ];
  return prose(details.filter(Boolean).join('; '));
}
