/** The class with which every folder of `cli/` and every feature declares its commands. */
import { existsSync, statSync } from 'node:fs';
import { Command, Option } from 'commander';
import type { Result } from '../../contracts/index.ts';
import { isCallerId } from '../../contracts/runs/caller-id.ts';
import { nearest } from '../../contracts/text/nearest.ts';
import { keepAlive } from '../../host/keep-alive.ts';
import {
  attributeOf,
  type FlagResponse,
  type FlagRule,
  foreignOptions,
  unusedFlags,
} from './flag-rules.ts';
import { type HintTarget, shellWord, withHintTarget } from './hints.ts';
import type { GlobalOptions } from './output.ts';
import { withRemote } from './remote.ts';

/** The headings of `skein help all`, in the order in which they are shown. */
export const HELP_GROUPS = {
  skills: 'Develop workflows, actors and skills:',
  runs: 'Start, replay and verify runs:',
  cluster: 'Operate a cluster:',
  gateway: 'Serve the HTTP API:',
  observe: 'Monitor:',
  troubleshoot: 'Troubleshoot:',
  policy: 'Control what code may do:',
  chaos: 'Test resilience:',
  federation: 'Work with other operators:',
  other: 'Other commands:',
} as const;

const REPORT_GROUPS: ReadonlySet<string> = new Set([
  HELP_GROUPS.observe,
  HELP_GROUPS.troubleshoot,
  HELP_GROUPS.federation,
]);

/** Commands of other groups that an operator would expect to act on the cluster at `SKEIN_URL`. */
const NEED_A_NODE =
  /^(redeploy|members|restore|accept-loss|dispute|skills remove|(actors|skills|workflows) add)( |$)/;

const HELP_FLAG = /^(-h|--help)$/;

export class CliCommand extends Command {
  /** A complete command line, shown in the help. */
  exampleLine = '';
  #hasUrlOption = false;
  #prefersData = false;
  #isLocal = false;
  #isOffline = false;
  readonly #inherited: string[] = [];
  readonly #rules: FlagRule[] = [];
  /** The positions of the arguments that name runs, each with a test for the texts that do not. */
  readonly #runArguments = new Map<number, (text: string) => boolean>();

  override createCommand(name?: string): CliCommand {
    return new CliCommand(name);
  }

  /** Adds a subcommand and returns it. */
  add(name: string, description: string): CliCommand {
    // Commander gives no `help` to a group that has a handler, which would get the word as an argument.
    if (this.parent) this.helpCommand(true);
    return this.command(name).description(description);
  }

  example(line: string): this {
    this.exampleLine = line;
    return this;
  }

  /**
   * Lets the command and its subcommands work on a remote cluster. `data` is then its URL. With `prefersData`,
   * a data directory that exists wins over the variable for the URL, which release 454d930a ignores in this command.
   */
  remote({ prefersData = false } = {}): this {
    this.#hasUrlOption = true;
    this.#prefersData = prefersData;
    const group = 'Remote cluster options:';
    const url = new Option(
      '--url <url>',
      'use the HTTP API at this URL (of a list, the first), not a data directory',
    );
    const key = new Option(
      '--key-file <file>',
      'file with the API key; default: $SKEIN_API_KEY, or the session of skein login',
    );
    return this.addOption(url.env('SKEIN_URL').helpGroup(group)).addOption(key.helpGroup(group));
  }

  /** Keeps a subcommand on the data directory although its parent takes `--url`. */
  local(): this {
    this.#isLocal = true;
    return this;
  }

  /** Marks a subcommand that reads no cluster, and so needs no key although its parent takes `--url`. */
  offline(): this {
    this.#isOffline = true;
    return this;
  }

  /** Accepts these flags of the parent command. A subcommand refuses those that it does not name. */
  inherits(...flags: readonly string[]): this {
    this.#inherited.push(...flags);
    return this;
  }

  get inheritedFlags(): readonly string[] {
    return this.#inherited;
  }

  /** These flags apply only if `subject` is given, which is a flag or the name of an argument. */
  onlyWith(subject: string, flags: readonly string[], response: FlagResponse = 'refuse'): this {
    this.#rules.push({ subject, needsSubject: true, flags, response });
    return this;
  }

  /** These flags do not apply if `subject` is given, which is a flag or the name of an argument. */
  notWith(subject: string, flags: readonly string[], response: FlagResponse = 'refuse'): this {
    this.#rules.push({ subject, needsSubject: false, flags, response });
    return this;
  }

  /** Adds an argument that names runs. The handler gets the run ID in place of a caller's ID. */
  runArgument(name: string, description: string, isOther = (_text: string) => false): this {
    this.#runArguments.set(this.registeredArguments.length, isOther);
    return this.argument(name, description);
  }

  /** Keeps the former flag of the option that was added last working, without showing it in help. */
  formerly(flag: string): this {
    const current = this.options.at(-1) as Option;
    const former = new Option(current.flags.replace(/^\S+/, flag)).hideHelp();
    former.attributeName = () => current.attributeName();
    if (current.parseArg) former.parseArg = current.parseArg;
    return this.addOption(former);
  }

  /**
   * Sets the handler, whose result is the exit code. A handler imports its implementation lazily,
   * so that a command loads only the code that it needs.
   */
  handle<O extends GlobalOptions, A extends readonly unknown[]>(
    handler: (options: O, ...args: A) => Promise<number>,
  ): this {
    return this.action(async () => {
      const options = this.optsWithGlobals();
      if (statSync(options.data, { throwIfNoEntry: false })?.isDirectory() === false)
        this.error(`error: --data must be a directory, but ${options.data} is a file`);
      const typed = Object.keys(options).filter(
        (name) => this.getOptionValueSourceWithGlobals(name) === 'cli',
      );
      this.#checkFlags(typed);
      // Timers and connections may be unreferenced, which would let the process exit too early.
      const release = keepAlive();
      const run = async (data: string): Promise<number> => {
        const args = await this.#resolvedArguments({ data, tenant: options.tenant });
        if (!args.ok) return (await import('./output.ts')).reportError(args.error, options.json);
        return handler({ ...options, data, typed } as unknown as O, ...(args.value as [...A]));
      };
      const isRemote = this.#isRemote(typed);
      const exitCode = withHintTarget(this.#hintTarget(typed, isRemote), () =>
        isRemote ? this.#onRemote(run) : run(options.data),
      );
      process.exitCode = await exitCode.finally(release);
    });
  }

  /**
   * Replaces commander's method, which suggests by spelling alone, and so `--nats` for `--name`. An
   * option that ends with the unknown one, such as `--node-name`, is the better guess.
   */
  unknownOption(flag: string): void {
    const ending = flag.replace(/^-|=.*/gs, '');
    const meant = this.options.flatMap(({ long, hidden }) =>
      flag.startsWith('--') && !hidden && long?.endsWith(ending) ? long : [],
    );
    if (meant.length > 0)
      this.error(`error: unknown option '${flag}'\n(Did you mean ${meant.join(' or ')}?)`, {
        code: 'commander.unknownOption',
      });
    Reflect.get(Command.prototype, 'unknownOption').call(this, flag);
  }

  /** Replaces commander's method, which answers `--help` after an unknown command as if it existed. */
  _outputHelpIfRequested(flags: readonly string[]): void {
    const [word = '-'] = this.args;
    const names = this.commands.map((command) => command.name());
    if (names.length > 0 && !word.startsWith('-') && flags.some((flag) => HELP_FLAG.test(flag))) {
      // The argument of a group, such as the ID of a run, is a mistake only if it resembles a subcommand.
      const isArgument = this.registeredArguments.length > 0 && !nearest(word, names);
      if (!isArgument) Reflect.get(Command.prototype, 'unknownCommand').call(this);
    }
    Reflect.get(Command.prototype, '_outputHelpIfRequested').call(this, flags);
  }

  #hintTarget(typed: readonly string[], isRemote: boolean): HintTarget | undefined {
    const { data, url, keyFile } = this.optsWithGlobals();
    let program: Command = this;
    while (program.parent) program = program.parent;
    if (typed.includes('data'))
      return { program, flag: '--data', value: shellWord(data), appliesTo: () => true };
    if (!isRemote || !(typed.includes('url') || typed.includes('keyFile'))) return undefined;
    const key = keyFile === undefined ? '' : ` --key-file ${shellWord(keyFile)}`;
    const appliesTo = (command: Command) => command instanceof CliCommand && command.#takesUrl();
    return { program, flag: '--url', value: `${shellWord(url)}${key}`, appliesTo };
  }

  /** A flag that is silently ignored could make a command act on more than was asked for. */
  #checkFlags(typed: readonly string[]): void {
    const foreign = foreignOptions(this, this.#inherited).find((option) =>
      typed.includes(option.attributeName()),
    );
    if (foreign) this.error(`error: ${foreign.long} has no effect on 'skein ${this.#path()}'`);
    const isTyped = (flag: string): boolean => typed.includes(attributeOf(this, flag));
    for (const rule of this.#rules)
      for (const problem of unusedFlags(rule, this.#isGiven(rule.subject), isTyped)) {
        if (rule.response === 'refuse') this.error(`error: ${problem}`);
        process.stderr.write(`warning: ${problem}\n`);
      }
  }

  /** `name` is an argument, or a flag, which may also come from its variable. */
  #isGiven(name: string): boolean {
    if (name.startsWith('--')) {
      const source = this.getOptionValueSourceWithGlobals(attributeOf(this, name));
      return source === 'cli' || source === 'env';
    }
    const at = this.registeredArguments.findIndex((argument) => argument.name() === name);
    const isOther = this.#runArguments.get(at) ?? (() => false);
    return [this.processedArgs[at] ?? []].flat().some((text) => !isOther(text));
  }

  async #resolvedArguments(scope: { data: string; tenant?: string }): Promise<Result<unknown[]>> {
    const args = [...this.processedArgs];
    for (const [at, isOther] of this.#runArguments) {
      const ids: string[] = [args[at]].flat();
      for (const [place, id] of ids.entries()) {
        if (isOther(id) || (!isCallerId(id) && scope.tenant === undefined)) continue;
        const run = await (await import('./caller-ids.ts')).resolveRun(id, scope);
        if (!run.ok) return run;
        ids[place] = run.value;
      }
      args[at] = Array.isArray(args[at]) ? ids : ids[0];
    }
    return { ok: true, value: args };
  }

  /** Returns the command's words after `skein`. */
  #path(): string {
    return this.parent instanceof CliCommand ? `${this.parent.#path()} ${this.name()}`.trim() : '';
  }

  #takesUrl(): boolean {
    if (this.#isLocal) return false;
    return this.#hasUrlOption || (this.parent instanceof CliCommand && this.parent.#takesUrl());
  }

  /** A command that is given only exported runs needs no key, although the variable for the URL is set. */
  #namesOnlyFiles(): boolean {
    const named = [...this.#runArguments].map(([at, isOther]) => {
      const text: unknown = this.processedArgs[at];
      return isOther === existsSync && typeof text === 'string' && existsSync(text);
    });
    return named.length > 0 && !named.includes(false);
  }

  /** A typed `--data` wins over the variable for the URL. */
  #isRemote(typed: readonly string[]): boolean {
    const { url, data, nats } = this.optsWithGlobals();
    const hasData = typed.includes('data');
    if ((this.#isOffline || this.#namesOnlyFiles()) && !typed.includes('url')) return false;
    if (!this.#takesUrl()) {
      if (this.#isLocal && typed.includes('url'))
        this.error("error: this command works only on a node's machine, with --data");
      // A report on an empty directory could be taken for one on the remote cluster.
      const path = this.#path();
      const needsNode = REPORT_GROUPS.has(this.helpGroup()) || NEED_A_NODE.test(path);
      const where = needsNode ? " To reach that cluster, run it on a node's machine." : '';
      if (
        process.env.SKEIN_URL &&
        !hasData &&
        nats === undefined &&
        !/^(runbook|login|logout)$/.test(path) &&
        (needsNode || existsSync(data))
      )
        process.stderr.write(
          `This command ignores SKEIN_URL. Its data directory is ${data}.${where}\n`,
        );
      return false;
    }
    if (hasData && typed.includes('url')) this.error('error: use either --url or --data');
    const isByVariable = Boolean(url) && !hasData && !typed.includes('url');
    const keepsData = isByVariable && this.#prefersData && existsSync(data);
    if (keepsData)
      process.stderr.write(`Using the data directory ${data}. For SKEIN_URL, pass it as --url.\n`);
    const isRemote = typed.includes('url') || (isByVariable && !keepsData);
    if (!isRemote && typed.includes('keyFile')) this.error('error: --key-file needs --url');
    return isRemote;
  }

  async #onRemote(run: (url: string) => Promise<number>): Promise<number> {
    const remote = (await import('./remote-options.ts')).openRemote(this.optsWithGlobals());
    return withRemote(remote, () => run(remote.url));
  }
}
