/** Runs `skein` commands in a temporary folder and prints them with their output, as a terminal would. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type ProcessHandle, sleep, within } from '../../../contracts/index.ts';
import {
  dyingWithParent,
  makeFolder,
  packageFile,
  realPorts,
  realProcesses,
  runProgram,
  signalProcess,
} from '../../../host/index.ts';
import { bold, dim } from '../../shared/output.ts';

/** Something that the demo was to show has not happened. */
export class DemoFailure extends Error {}

export interface CommandOptions {
  /** Prints neither the command nor its output. */
  readonly isQuiet?: boolean;
  /** Prints the command without its output. */
  readonly hidesOutput?: boolean;
  readonly exitCode?: number;
}

const WAIT_MS = 180_000;
const POLL_MS = 200;
const STOP_MS = 15_000;
const STDERR_CHARACTERS = 2_000;

export class Shell {
  readonly folder = mkdtempSync(join(tmpdir(), 'skein-demo-'));
  readonly #print: (text?: string) => void;
  readonly #signal: AbortSignal;
  readonly #background: { readonly child: ProcessHandle; readonly exited: Promise<unknown> }[] = [];
  /** Why a background command has ended. None ends by itself. */
  #fault: string | undefined;

  constructor(print: (text?: string) => void, signal: AbortSignal) {
    this.#print = print;
    this.#signal = signal;
  }

  pathOf(name: string): string {
    return join(this.folder, name);
  }

  write(name: string, content: string): void {
    makeFolder(dirname(this.pathOf(name)));
    writeFileSync(this.pathOf(name), content, { mode: 0o600 });
  }

  heading(text: string): void {
    this.#print(`\n${bold(text)}`);
  }

  say(text: string): void {
    this.#print(text);
  }

  /**
   * Returns the command's standard output. The arguments in `line` contain no spaces.
   * @throws DemoFailure if the command has another exit code than `exitCode`
   */
  async run(line: string, options: CommandOptions = {}): Promise<string> {
    const { isQuiet = false, hidesOutput = isQuiet, exitCode = 0 } = options;
    if (!isQuiet) this.#print(dim(`$ skein ${line}`));
    let [all, unprinted] = ['', ''];
    const ended = await runProgram({
      ...commandOf(line),
      cwd: this.folder,
      timeoutMs: WAIT_MS,
      signal: this.#signal,
      onText: (text) => {
        all += text;
        const lines = (unprinted + text).split('\n');
        unprinted = lines.pop() ?? '';
        for (const each of hidesOutput ? [] : lines) this.#print(`  ${each}`.trimEnd());
      },
    });
    if (ended.exitCode === exitCode) return ended.output;
    const why = ended.fault ?? `its exit code is ${ended.exitCode}`;
    const unseen = hidesOutput ? `\n${all.slice(-STDERR_CHARACTERS)}` : '';
    throw new DemoFailure(`\`skein ${line}\` failed: ${why}${unseen}`);
  }

  /** Starts a command that runs until `close`. It has its own process group, so only `close` stops it. */
  start(line: string): void {
    this.#print(dim(`$ skein ${line} &`));
    const { file, args, env } = commandOf(line);
    const variables = Object.entries({ ...process.env, ...env }).filter(([, value]) => value);
    const child = dyingWithParent(realProcesses, 'TERM').start({
      file,
      args,
      env: Object.fromEntries(variables) as Record<string, string>,
      cwd: this.folder,
      isGroup: true,
    });
    let stderr = '';
    child.onStderr((bytes) => {
      stderr = `${stderr}${Buffer.from(bytes)}`.slice(-STDERR_CHARACTERS);
    });
    const exited = new Promise((resolve) => child.onExit(resolve)).then(() => {
      this.#fault ??= `\`skein ${line}\` has exited\n${stderr}`;
    });
    this.#background.push({ child, exited });
  }

  /** @throws DemoFailure on a timeout, or if a background command exits first */
  async until<T>(what: string, read: () => Promise<T | undefined | false>): Promise<T> {
    const { clock, timers } = realPorts;
    for (const untilMs = clock.monotonicMs() + WAIT_MS; ; await sleep(timers, POLL_MS)) {
      const value = await read();
      if (value) return value;
      if (this.#fault !== undefined) throw new DemoFailure(this.#fault);
      if (this.#signal.aborted || clock.monotonicMs() > untilMs)
        throw new DemoFailure(`gave up waiting until ${what}`);
    }
  }

  /** Stops the background commands, and deletes the folder. */
  async close(): Promise<void> {
    for (const { child } of this.#background) if (child.pid) signalProcess(child.pid, 'SIGINT');
    const all = Promise.all(this.#background.map(({ exited }) => exited));
    if ((await within(realPorts.timers, STOP_MS, all)) === 'late')
      for (const { child } of this.#background) child.kill();
    await all;
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** The user's `SKEIN_` variables are removed, because they could direct a command to a real cluster. */
function commandOf(line: string) {
  const isSetting = (name: string): boolean =>
    name.startsWith('SKEIN_') && name !== 'SKEIN_SANDBOX_LEVEL';
  const settings = Object.keys(process.env).filter(isSetting);
  const flags = process.execArgv.filter((flag) => !flag.startsWith('--inspect'));
  return {
    file: process.execPath,
    args: [...flags, packageFile('bin/skein.js'), ...line.split(' ')],
    env: Object.fromEntries(settings.map((name) => [name, undefined])),
  };
}
