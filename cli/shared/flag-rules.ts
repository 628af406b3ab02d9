/** Decides which typed flags would have no effect on a command, so that it can refuse them. */
import type { Command, Option } from 'commander';

/** Flags that apply only while another flag or an argument is given, or only while it is not. */
export interface FlagRule {
  /** A flag such as `--report`, or the name of an argument. */
  readonly subject: string;
  readonly needsSubject: boolean;
  readonly flags: readonly string[];
  readonly response: FlagResponse;
}

/**
 * A flag is refused if the command would otherwise do something else than was asked. One that is only
 * superfluous gets a warning, so that the scripts which pass it keep working.
 */
export type FlagResponse = 'refuse' | 'warn';

/** Returns the command and its ancestors, nearest first. */
export const lineageOf = (command: Command): readonly Command[] =>
  command.parent ? [command, ...lineageOf(command.parent)] : [command];

/** A former flag has the attribute of its successor, and so follows the same rules. */
export function attributeOf(command: Command, flag: string): string {
  const options = lineageOf(command).flatMap((each) => each.options);
  const option = options.find(({ long }) => long === flag);
  if (!option) throw new Error(`${command.name()} has no flag ${flag}`);
  return option.attributeName();
}

/**
 * Returns the options of a command's parent that do not apply to it. Commander accepts them all, also
 * after the subcommand's name.
 */
export function foreignOptions(command: Command, inherited: readonly string[]): readonly Option[] {
  const { parent } = command;
  if (!parent?.parent) return [];
  const applying = new Set([
    'url',
    'keyFile',
    ...command.options.map((option) => option.attributeName()),
    ...inherited.map((flag) => attributeOf(command, flag)),
  ]);
  return parent.options.filter((option) => !applying.has(option.attributeName()));
}

/** Returns a sentence for each typed flag that has no effect under a rule. */
export function unusedFlags(
  { subject, needsSubject, flags }: FlagRule,
  hasSubject: boolean,
  isTyped: (flag: string) => boolean,
): readonly string[] {
  if (hasSubject === needsSubject) return [];
  const named = subject.startsWith('--') ? subject : `the argument '${subject}'`;
  const mode = `${needsSubject ? 'without' : 'with'} ${named}`;
  return flags.filter(isTyped).map((flag) => `${flag} has no effect ${mode}`);
}
