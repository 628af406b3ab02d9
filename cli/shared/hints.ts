/** Makes the commands that messages suggest address the same node as the command that printed them. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Command } from 'commander';

/** Quotes an argument for a shell, if it needs that. */
export const shellWord = (text: string): string =>
  /^[\w+./:=@-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;

/** The node that the user has named on the command line. A pasted hint inherits the variables anyway. */
export interface HintTarget {
  readonly program: Command;
  readonly flag: '--data' | '--url';
  /** What follows the flag, quoted for a shell. */
  readonly value: string;
  readonly appliesTo: (command: Command) => boolean;
}

const current = new AsyncLocalStorage<HintTarget | undefined>();

export const withHintTarget = <T>(target: HintTarget | undefined, command: () => T): T =>
  current.run(target, command);

/** These commands use no node of the user's. */
const NEED_NO_NODE = /^(help|completion|create|examples|explain|runbook|demo|sim|login|logout)$/;
/** Matches `skein`, a command, and the word that may be its subcommand. A hint may have been wrapped. */
const HINT = /(?<![\w./:@-])skein\s+([a-z][a-z-]*)(?![\w-])(?:\s+([a-z][a-z-]*)(?![\w-]))?/g;
const GENERATED_ID = /^ ([a-z]+-)?[0-9a-f]{12,32}(?![\w/-])/;

/**
 * Adds `--data` or `--url` to each `skein` command in a text. The flag follows the command's name and a
 * generated ID, because the end of a command cannot be told from the prose after it.
 */
export function addressed(text: string): string {
  const target = current.getStore();
  if (!target) return text;
  const { program, flag, value, appliesTo } = target;
  let result = text;
  for (const { 0: words, 1: name, 2: next, index } of [...text.matchAll(HINT)].reverse()) {
    const group = program.commands.find((each) => each.name() === name);
    if (!group || NEED_NO_NODE.test(group.name())) continue;
    const subcommand = group.commands.find((each) => each.name() === next);
    const end =
      index + (subcommand || !next ? words : words.slice(0, -next.length).trimEnd()).length;
    const [rest = ''] = text.slice(end).split(/`|\n(?! )|skein\s/, 1);
    if (!appliesTo(subcommand ?? group) || rest.includes(flag)) continue;
    const at = end + (GENERATED_ID.exec(rest)?.[0].length ?? 0);
    result = `${result.slice(0, at)} ${flag} ${value}${result.slice(at)}`;
  }
  return result;
}
