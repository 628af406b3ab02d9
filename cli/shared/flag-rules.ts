/** Decides which typed flags would have no effect on a command, so that it can refuse them. */
import type { Command, Option } from 'commander';

/** Flags that apply only while another flag or an argument is given, or only while it is not. */
export interface FlagRule {
  /** A flag such as `--report`, or the name of an argument. */
  readonly subject: string;
  readonly needsSubject: boolean;
  readonly flags: readonly string[];
}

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

/** Returns why a typed flag breaks one of the rules, if one does. */
export function brokenRule(
  rules: readonly FlagRule[],
  isGiven: (flagOrArgument: string) => boolean,
): string | undefined {
  for (const { subject, needsSubject, flags } of rules) {
    const flag = isGiven(subject) === needsSubject ? undefined : flags.find(isGiven);
    if (flag === undefined) continue;
    const named = subject.startsWith('--') ? subject : `the argument '${subject}'`;
    return `${flag} has no effect ${needsSubject ? 'without' : 'with'} ${named}`;
  }
  return undefined;
}
