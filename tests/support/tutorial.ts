/**
 * Follows a page of the manual as a reader would, in an empty directory. It reads these blocks:
 *
 * - A file: its first line is a comment with its path, or the paragraph before it is "`path`:".
 * - A `console` block: each `$` line is a command, and the lines below it must appear in its output,
 *   in that order. `…` matches any text. `<name>` matches one word, which replaces `<name>` from then
 *   on. A command must succeed unless it ends with `# fails`. A command that ends with `&` keeps
 *   running, and the next one starts when its lines have appeared.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freePortRange } from './ports.ts';
import { dataDir, root } from './skein-command.ts';
import { until } from './until.ts';

export type Action =
  | { readonly kind: 'file'; readonly path: string; readonly text: string }
  | { readonly kind: 'command'; readonly command: string; readonly expected: string };

export interface FollowOptions {
  /** A page that this one continues. It is followed first, in the same directory. */
  readonly after?: string;
  /** Texts of the page that a reader adapts, such as a database's address, and their values here. */
  readonly adapt?: Readonly<Record<string, string>>;
  /** Folders of the repository that the page expects in its working directory. */
  readonly copy?: readonly string[];
  readonly onOutput?: (command: string, output: string) => void;
  /** Further ports that the page listens on. Free ports replace them. */
  readonly ports?: readonly string[];
  /** Makes the directory a project in which Skein and these packages are installed. */
  readonly packages?: readonly string[];
  /** Is called after the last command, while the background commands still run. */
  readonly atEnd?: (running: Running) => Promise<void>;
}

export interface Running {
  readonly directory: string;
  /** The port that replaced each port of the page. */
  readonly ports: Readonly<Record<string, string>>;
}

interface Shell {
  readonly child: ChildProcess;
  output: string;
  isClosed: boolean;
}

/** The port that pages use for a local service. A free port replaces it. */
const PAGE_PORT = '8080';
const COMMAND_TIMEOUT_MS = 300_000;
const STOP_TIMEOUT_MS = 30_000;
const PLACEHOLDER = /<([a-z]+)>/g;

/** Returns the files and commands of a page, in order. */
export function actionsOf(page: string): readonly Action[] {
  const blocks = page.matchAll(/(?:^`(\S+)`:\n\n)?^```(\w+)\n(.*?)^```$/gms);
  return Array.from(blocks).flatMap(([, caption, language, text = '']): Action[] => {
    if (language === 'console')
      return Array.from(
        text.matchAll(/^\$ (.*)\n((?:(?!\$ ).*\n)*)/gm),
        ([, command = '', expected = '']) => ({ kind: 'command', command, expected }),
      );
    const [, path = caption] = /^(?:\/\/|#) (\S+)\n/.exec(text) ?? [];
    return path === undefined ? [] : [{ kind: 'file', path, text }];
  });
}

/** Returns the words that the placeholders matched, or undefined if the output differs. */
export function matchOutput(output: string, expected: string): Record<string, string> | undefined {
  const words: Record<string, string> = {};
  let rest = output;
  for (const line of expected.split('\n').filter((text) => text.trim() !== '')) {
    const match = patternOf(line).exec(rest);
    if (match === null) return undefined;
    Object.assign(words, match.groups);
    rest = rest.slice(match.index + match[0].length);
  }
  return words;
}

function patternOf(line: string): RegExp {
  const source = line
    .trim()
    .split(/(\s*…\s*|<[a-z]+>|\s+)/)
    .map((part, index) => {
      if (index % 2 === 0) return RegExp.escape(part);
      if (part.includes('…')) return '[^]*?';
      return part.startsWith('<') ? `(?${part}[\\w-]+(?:,[\\w-]+)*)` : '\\s+';
    })
    .join('');
  // Without the boundaries, an expected "2" would match the output "12".
  return new RegExp(`(?<!\\w)${source}${line.trim().endsWith('…') ? '' : '(?!\\w)'}`);
}

/** Throws at the first command that differs from the page. Returns the number of commands. */
export async function followPage(file: string, options: FollowOptions = {}): Promise<number> {
  const {
    after,
    adapt = {},
    copy = [],
    onOutput,
    ports: pagePorts = [],
    packages,
    atEnd,
  } = options;
  const ports = await freePorts([PAGE_PORT, ...pagePorts]);
  const anyPort = new RegExp(Object.keys(ports).join('|'), 'g');
  let page = (after ? [after, file] : [file])
    .map((each) => readFileSync(join(root, each), 'utf8'))
    .join('\n')
    .replace(anyPort, (port) => ports[port] ?? port);
  for (const [text, value] of Object.entries(adapt)) page = page.replaceAll(text, value);
  const directory = dataDir();
  const shells: Shell[] = [];
  const words: Record<string, string> = {};
  try {
    writeLauncher(directory.path);
    if (packages) linkPackages(directory.path, packages);
    for (const folder of copy)
      cpSync(join(root, folder), join(directory.path, folder), { recursive: true });
    for (const action of actionsOf(page)) {
      if (action.kind === 'file') {
        mkdirSync(dirname(join(directory.path, action.path)), { recursive: true });
        writeFileSync(join(directory.path, action.path), action.text);
        continue;
      }
      const command = fill(action.command, words);
      const expected = fill(action.expected, words);
      assert.equal(command.match(PLACEHOLDER), null, `${file}: ${command} has an unknown value`);
      const isBackground = command.endsWith('&');
      // With `exec`, the signal that stops a background command reaches it instead of its shell.
      const script = isBackground ? `exec ${command.slice(0, -1)}` : command;
      const shell = startShell(script, directory.path);
      shells.push(shell);
      const matched = () => matchOutput(shell.output, expected);
      await until(
        `${file}: ${command} has printed its output`,
        () => shell.isClosed || (isBackground && matched() !== undefined),
        COMMAND_TIMEOUT_MS,
      );
      onOutput?.(command, shell.output);
      const report = `${file}: $ ${command}\nexpected:\n${expected}\nfound:\n${shell.output}`;
      assert.ok(matched(), report);
      if (isBackground) assert.ok(!shell.isClosed, report);
      else assert.equal(shell.child.exitCode !== 0, command.endsWith('# fails'), report);
      Object.assign(words, matched());
    }
    await atEnd?.({ directory: directory.path, ports });
    return shells.length;
  } finally {
    await Promise.all(shells.map(stopShell));
    directory.remove();
  }
}

const fill = (text: string, words: Readonly<Record<string, string>>): string =>
  text.replaceAll(PLACEHOLDER, (placeholder, name: string) => words[name] ?? placeholder);

/** Makes `npx skein` start this repository's launcher. */
function writeLauncher(directory: string): void {
  const launcher = `'${process.execPath}' --disable-warning=ExperimentalWarning '${root}bin/skein.js'`;
  writeFileSync(join(directory, 'npx'), `#!/bin/sh\nshift\nexec ${launcher} "$@"\n`, {
    mode: 0o755,
  });
}

/** Links packages as `npm link` would. Programs that `node` runs import Skein's sources. */
function linkPackages(directory: string, names: readonly string[]): void {
  mkdirSync(join(directory, 'node_modules'));
  const dependencies: Record<string, string> = {};
  for (const name of ['skein', ...names]) {
    const folder = name === 'skein' ? root : join(root, 'node_modules', name);
    symlinkSync(folder, join(directory, 'node_modules', name));
    dependencies[name] = `file:${folder}`;
  }
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ type: 'module', dependencies }));
  const launcher = `#!/bin/sh\nexec '${process.execPath}' --conditions=skein-source "$@"\n`;
  writeFileSync(join(directory, 'node'), launcher, { mode: 0o755 });
}

function startShell(command: string, directory: string): Shell {
  const child = spawn('sh', ['-c', `exec 2>&1; ${command}`], {
    cwd: directory,
    stdio: ['ignore', 'pipe', 'ignore'],
    env: {
      PATH: `${directory}:${process.env.PATH}`,
      NO_COLOR: '1',
      SKEIN_UNSUPERVISED: '0s',
    },
  });
  const shell: Shell = { child, output: '', isClosed: false };
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    shell.output += chunk;
  });
  child.once('close', () => {
    shell.isClosed = true;
  });
  return shell;
}

async function stopShell(shell: Shell): Promise<void> {
  shell.child.kill('SIGINT');
  await until('the command has stopped', () => shell.isClosed, STOP_TIMEOUT_MS).catch(() =>
    shell.child.kill('SIGKILL'),
  );
}

/** Returns a different free port for each name. */
async function freePorts(names: readonly string[]): Promise<Record<string, string>> {
  const first = await freePortRange(names.length);
  return Object.fromEntries(names.map((name, at) => [name, String(first + at)]));
}
