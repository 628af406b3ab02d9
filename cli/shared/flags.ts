/** Generates flags from the list of node settings, and provides parsers for other flags. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import * as kinds from '../../contracts/config/settings.ts';
import { failure, valueIn } from '../../contracts/errors/errors.ts';
import { parseTimestamp } from '../../contracts/values/timestamp.ts';
import { realClock } from '../../host/clock.ts';

const { settingNames, settingOf, variableOf } = kinds;

/**
 * Removes boolean variables that are set to a false value, because commander treats any value as
 * true.
 */
export function dropFalseVariables(env: NodeJS.ProcessEnv): void {
  const isFlag = (name: kinds.SettingName) => settingOf(name).kind.schema.type === 'boolean';
  const settings = ALL_SETTINGS.filter(isFlag).map(variableOf);
  for (const name of ['SKEIN_JSON', 'SKEIN_BEHIND_PROXY', 'SKEIN_AUDIT_READS', ...settings])
    if (/^(0|no|off|false)?$/i.test(env[name] ?? 'unset')) delete env[name];
}

/** Turns a setting kind into a commander argument parser. */
const parserOf =
  <T>(kind: kinds.Kind<T>) =>
  (text: string, before?: T): T => {
    const value = kind.read(text);
    if (value === undefined) throw new InvalidArgumentError(`Expected ${kind.takes}.`);
    return before === undefined || !kind.both ? value : kind.both(before, value);
  };

/**
 * Throws its own error, because commander would echo the rejected value, including any password.
 */
const secretParserOf = (name: kinds.SettingName) => (text: string) => {
  const { read, takes: expected } = settingOf(name).kind;
  const facts = { argument: kinds.flagOf(name), found: 'an invalid value (not shown)', expected };
  return read(text) ?? valueIn(failure('ARGUMENT_INVALID', facts));
};

export const wholeNumber = (min: number, max: number) => parserOf(kinds.wholeNumber(min, max));
export const timeSpan = parserOf(kinds.timeSpan);
export const timeSpanOrNone = parserOf(kinds.timeSpanOrNone);
export const labels = parserOf(
  settingOf('labels').kind as kinds.Kind<Readonly<Record<string, string>>>,
);

/** Rejects 100, which would leave no error budget. */
export function percentage(text: string): number {
  const percent = Number(text);
  if (text !== '' && percent >= 0 && percent < 100) return percent;
  throw new InvalidArgumentError('Expected a number from 0 to less than 100, such as 99.5.');
}

/**
 * Collects labels such as `team=a` from repeated flags. A list such as `a=1,b=2` is split if each of its
 * labels is plain. In any other text a comma is part of the value, and so is `\,`.
 */
export function labelFilters(text: string, before: readonly string[] = []): readonly string[] {
  if (/^skein\/(business-key|started-by|id)=/.test(text)) return [...before, text];
  if (!/^[^=]+=/.test(text)) throw new InvalidArgumentError('Expected key=value.');
  const isList = settingOf('labels').kind.read(text) !== undefined;
  return [...before, ...(isList ? text.split(',') : [text.replaceAll('\\,', ',')])];
}

/** Collects the labels of a run, which are written as for `labelFilters`. */
export const runLabels = (
  text: string,
  before: Readonly<Record<string, string>> = {},
): Readonly<Record<string, string>> => ({
  ...before,
  ...Object.fromEntries(labelFilters(text).map((label) => label.split(/=(.*)/s, 2))),
});

/** Parses a filter that takes one value. Commander would silently keep the last of several. */
export function oneValue(text: string, before?: string): string {
  if (before === undefined || before === text) return text;
  throw new InvalidArgumentError(`This filter takes one value, and is already set to '${before}'.`);
}

/** Returns a filter that collects any of the given values, from repeated flags and from lists such as `a,b`. */
export function someChoices(
  flags: string,
  description: string,
  choices: readonly string[],
): Option {
  const option = new Option(flags, description).choices(choices);
  const { parseArg: check } = option;
  return option.argParser((text, before: readonly string[] = []) => [
    ...before,
    ...text.split(',').map((each) => check?.(each, each) ?? each),
  ]);
}

export function seedRange(text: string): readonly [number, number] {
  const [, first, last] = /^(\d{1,15})(?:\.\.(\d{1,15}))?$/.exec(text) ?? [];
  const range = [Number(first), Number(last ?? first)] as const;
  if (first !== undefined && range[0] <= range[1]) return range;
  throw new InvalidArgumentError('Expected a seed or an ascending range, such as 1..100.');
}

/** Parses a timestamp, or a duration counted back from now. */
export function timeSince(text: string): number {
  const atMs = parseTimestamp(text, { date: true, local: true });
  if (atMs !== undefined) return atMs;
  try {
    return realClock.wallMs() - timeSpan(text);
  } catch {
    throw new InvalidArgumentError('Expected a duration (30m) or a timestamp (2027-01-31T12:00).');
  }
}

const OPTION_GROUPS: Readonly<Record<kinds.Scope, string>> = {
  rules: 'Policy and storage options:',
  node: 'Node options:',
  cluster: 'Cluster options:',
  start: 'Startup options:',
};

/** Stores its value under the setting's name, which may differ from the flag's. */
class SettingOption extends Option {
  readonly #name: kinds.SettingName;

  constructor(name: kinds.SettingName) {
    const { flag, help, kind, scope, isHidden = false, isSecret } = settingOf(name);
    super(flag, help);
    this.#name = name;
    this.env(variableOf(name)).hideHelp(isHidden).helpGroup(OPTION_GROUPS[scope]);
    if (!this.isBoolean()) this.argParser(isSecret ? secretParserOf(name) : parserOf(kind));
    if (Array.isArray(kind.schema.enum)) this.argChoices = [...kind.schema.enum];
  }

  override attributeName(): string {
    return this.#name;
  }
}

export function addSettings<C extends Command>(
  command: C,
  ...names: readonly kinds.SettingName[]
): C {
  for (const name of names) command.addOption(new SettingOption(name));
  return command;
}

export const RULES = settingNames('rules');
export const ALL_SETTINGS = settingNames('rules', 'node', 'cluster', 'start');

/** Returns the flag of each setting, by the setting's name. */
export const settingFlags = (...names: readonly kinds.SettingName[]): Record<string, string> =>
  Object.fromEntries(names.map((name) => [name, kinds.flagOf(name)]));

/** Picks the node settings out of a command's options. */
export const settingsAmong = (options: object): kinds.Settings =>
  kinds.settingsOf(options, 'rules', 'node', 'cluster', 'start');
