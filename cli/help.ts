/** The layout of `--help`: commands grouped by task, each with an example. */
import { type Command, Help, type HelpConfiguration, type Option } from 'commander';
import { CliCommand, HELP_GROUPS } from './shared/command.ts';

const GROUP_ORDER: readonly string[] = Object.values(HELP_GROUPS);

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

export const HELP: HelpConfiguration = {
  showGlobalOptions: true,
  minWidthToWrap: 20,
  optionDescription: describeOption,
  subcommandTerm: (command) => command.name(),
  // Only the overview has room for the examples of the commands that it lists.
  subcommandDescription: (command) =>
    command.parent?.parent === null && exampleOf(command) !== ''
      ? `${command.description()}\n$ ${exampleOf(command)}`
      : command.description(),
  groupItems(unsorted, visible, groupOf) {
    const groups = Help.prototype.groupItems(unsorted, visible, groupOf);
    const rank = (heading: string): number => GROUP_ORDER.indexOf(heading);
    return new Map([...groups].toSorted(([a], [b]) => rank(a) - rank(b)));
  },
  formatHelp(command, helper) {
    const footer = command.parent
      ? `Example:\n  ${exampleOf(command)}`
      : 'Run `skein COMMAND --help` for the options of a command.';
    return `${Help.prototype.formatHelp.call(helper, command, helper)}\n${footer}\n`;
  },
};
