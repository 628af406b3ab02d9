/** Finds the commands of `skein`, and the flags that a sweep tries on each. */
import type { Option } from 'commander';
import { buildProgram } from '../../../cli/commands.ts';
import type { CliCommand } from '../../../cli/shared/command.ts';
import { lineageOf } from '../../../cli/shared/flag-rules.ts';

export const program: CliCommand = await buildProgram();
/** These choose the node, print the version, or keep a command running. */
export const SKIPPED = [
  '--version',
  '--data',
  '--url',
  '--key-file',
  '--watch',
  '--follow',
  '--inspect',
];
/** These flags only waive a prompt, a check or some output, so they do nothing where there is none. */
const WAIVERS = ['--yes', '--force', '--quiet'];

export function commandOf(words: readonly string[], parent = program): CliCommand {
  const named = parent.commands.find((each) => each.name() === words[0]);
  return named ? commandOf(words.slice(1), named as CliCommand) : parent;
}

export const pathOf = (command: CliCommand): string =>
  lineageOf(command)
    .map((each) => each.name())
    .reverse()
    .slice(1)
    .join(' ');

/** Returns the visible flags that a command's line may have, including those of its ancestors. */
export function flagsOf(command: CliCommand): readonly Option[] {
  const options = lineageOf(command).flatMap((each) => each.options);
  return options.filter(
    ({ long, hidden }, at) =>
      !hidden &&
      ![...SKIPPED, ...WAIVERS].includes(long) &&
      options.findIndex((each) => each.long === long) === at,
  );
}
