/** Flags: those of a node's settings, made from the one list of them, and readers for what others take. */

import { type Command, InvalidArgumentError, Option } from 'commander';
import { failure, valueIn } from '../../contracts/errors.ts';
import * as kinds from '../../contracts/settings.ts';
import { realClock } from '../../host/clock.ts';

const { settingNames, settingOf, variableOf } = kinds;

/** A variable that says no is none: a flag without a value is on as soon as it is there. */
export function dropNo(env: NodeJS.ProcessEnv): void {
  const isFlag = (name: kinds.SettingName) => settingOf(name).kind.schema.type === 'boolean';
  for (const name of ['SKEIN_JSON', ...ALL_SETTINGS.filter(isFlag).map(variableOf)])
    if (/^(0|no|off|false)?$/i.test(env[name] ?? 'unset')) delete env[name];
}

/** Reads what a flag takes, and refuses the rest with what it takes. */
const taking =
  <T>(kind: kinds.Kind<T>) =>
  (text: string, before?: T): T => {
    const value = kind.read(text);
    if (value === undefined) throw new InvalidArgumentError(`It takes ${kind.takes}.`);
    return before === undefined || !kind.both ? value : kind.both(before, value);
  };

/** Commander would repeat what it refuses, with its password. */
const takingSecret = (name: kinds.SettingName) => (text: string) => {
  const { read, takes: expected } = settingOf(name).kind;
  const facts = { argument: kinds.flagOf(name), found: 'something else', expected };
  return read(text) ?? valueIn(failure('ARGUMENT_INVALID', facts));
};

export const wholeNumber = (min: number, max: number) => taking(kinds.wholeNumber(min, max));
export const timeSpan = taking(kinds.timeSpan);
export const labels = taking(
  settingOf('labels').kind as kinds.Kind<Readonly<Record<string, string>>>,
);

/** Below 100: nothing is always well. */
export function percentage(text: string): number {
  const percent = Number(text);
  if (text !== '' && percent >= 0 && percent < 100) return percent;
  throw new InvalidArgumentError('It takes a number from 0 to below 100, such as 99.5.');
}

/** As it is looked for: `team=a`. */
export function oneLabel(text: string): string {
  labels(text);
  return text;
}

export function seedRange(text: string): readonly [number, number] {
  const [, first, last] = /^(\d{1,15})(?:\.\.(\d{1,15}))?$/.exec(text) ?? [];
  const range = [Number(first), Number(last ?? first)] as const;
  if (first !== undefined && range[0] <= range[1]) return range;
  throw new InvalidArgumentError('It takes a seed, or two with the smaller first: 1..100.');
}

/** A span of time back from now, or a time. */
export function timeSince(text: string): number {
  const atMs = Date.parse(text);
  const [day] = /^\d{4}-\d\d-\d\d/.exec(text) ?? [];
  // The language takes the 30th of February for a day in March.
  const isOfCalendar = day === undefined || new Date(day).getUTCDate() === Number(day.slice(-2));
  if (!Number.isNaN(atMs) && /^\d{4}-/.test(text) && isOfCalendar) return atMs;
  try {
    return realClock.wallMs() - timeSpan(text);
  } catch {
    throw new InvalidArgumentError('It takes a span of time (30m) or a time (2027-01-31T12:00).');
  }
}

const HELP_GROUPS: Readonly<Record<kinds.Scope, string>> = {
  rules: 'What skills may do, and where values live:',
  node: 'The node:',
  cluster: 'The cluster:',
  start: 'This start:',
};

/** Its value is found under the name of the setting, whatever the flag is called. */
class SettingOption extends Option {
  readonly #name: kinds.SettingName;

  constructor(name: kinds.SettingName) {
    const { flag, help, kind, scope, isHidden = false, isSecret } = settingOf(name);
    super(flag, help);
    this.#name = name;
    this.env(variableOf(name)).hideHelp(isHidden).helpGroup(HELP_GROUPS[scope]);
    if (!this.isBoolean()) this.argParser(isSecret ? takingSecret(name) : taking(kind));
    if (Array.isArray(kind.schema.enum)) this.argChoices = [...kind.schema.enum];
  }

  override attributeName(): string {
    return this.#name;
  }
}

export function addSettings(command: Command, ...names: readonly kinds.SettingName[]): Command {
  for (const name of names) command.addOption(new SettingOption(name));
  return command;
}

export const RULES = settingNames('rules');
export const ALL_SETTINGS = settingNames('rules', 'node', 'cluster', 'start');

/** The settings among the options of a command. */
export const settingsAmong = (options: object): kinds.Settings =>
  kinds.settingsOf(options, 'rules', 'node', 'cluster', 'start');
