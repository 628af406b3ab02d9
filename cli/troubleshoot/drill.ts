/**
 * `skein drill`: tests a runbook on a temporary three-node cluster. It checks that the alert fires,
 * that the runbook's commands find the cause and fix it, and that no run is lost.
 */

import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clientWithFallback } from '../../api/control/fallback-client.ts';
import type { ExperimentReport } from '../../chaos/index.ts';
import { failure, type ProcessHandle, reasonOf, sleep, within } from '../../contracts/index.ts';
import {
  dyingWithParent,
  packageFile,
  realPorts,
  realProcesses,
  runProgram,
  signalProcess,
} from '../../host/index.ts';
import type { StandingAlert } from '../../runtime/index.ts';
import {
  bold,
  dim,
  formatDuration,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  red,
  reportError,
  wrap,
} from '../shared/output.ts';
import { withNodeNames } from '../shared/running.ts';
import { onStopSignal } from '../shared/stop-signals.ts';
import { printTable, type Row, timedLine } from '../shared/table.ts';
import {
  containsLine,
  loadRunbook,
  type Runbook,
  type RunbookStep,
  runbookNames,
} from './runbook.ts';

export interface DrillOptions extends GlobalOptions {
  readonly all?: boolean;
  /** The user fixes the problem instead of the runbook's commands. */
  readonly manual?: boolean;
}

interface DrillResult {
  readonly name: string;
  /** Time from injection to the alert, or null if none fired. */
  readonly toldAfterMs: number | null;
  /** Time from injection to recovery, or null if the cluster did not recover. */
  readonly wellAfterMs: number | null;
  /** Empty if the drill passed. */
  readonly problems: readonly string[];
}

/**
 * The data directory, relative to where the runbook's commands run. It is the default, as for a
 * reader.
 */
const DATA = '.skein';
const THREE_NODES = 'skein up --nodes 3 --threads 1 --unsupervised 5s';
/** A runbook that needs other settings starts the nodes itself. */
const STARTS_NODES = /^skein up\b.*&$/;
const PREFIX = 'skein-drill-';
const DAY_MS = 86_400_000;
const COMMAND_MS = 180_000;
const COMMAND_ATTEMPTS = 3;
const RETRY_DELAY_MS = 3_000;
const UNRESPONSIVE = /^error\s+NODE_UNRESPONSIVE/m;
const ALERT_TIMEOUT_MS = 180_000;
const POLL_MS = 500;
const END_MS = 60_000;
/** Matches the line that an experiment prints when it starts injecting faults. */
const FAULTS_STARTED = /\d+ faults? in /;

export async function drillCommand(
  { json, all = false, manual = false }: DrillOptions,
  wanted: readonly string[],
): Promise<number> {
  const names = all ? runbookNames() : wanted;
  if (names.length === 0 || (all && wanted.length > 0)) {
    const expected = `either --all or one or more of ${runbookNames().join(', ')}`;
    const none = { argument: 'runbook', found: all ? 'both' : 'none', expected };
    return reportError(failure('ARGUMENT_INVALID', none).error, json);
  }
  const runbooks: Runbook[] = [];
  for (const name of names) {
    const runbook = loadRunbook(name);
    if (!runbook.ok) return reportError(runbook.error, json);
    runbooks.push(runbook.value);
  }
  const results: DrillResult[] = [];
  for (const page of runbooks) {
    const drill = new Drill(page, json ? () => undefined : printLine);
    const removeHandler = onStopSignal(() => void drill.end().then(() => process.exit(130)));
    results.push(await drill.run(manual).finally(() => drill.end()));
    removeHandler();
  }
  if (json) printJson(results);
  else printTable(results.flatMap(rowsOf));
  return results.every(({ problems }) => problems.length === 0) ? 0 : 1;
}

function rowsOf({ name, toldAfterMs, wellAfterMs, problems }: DrillResult): readonly Row[] {
  const alerted = toldAfterMs === null ? 'no alert' : `alert after ${formatDuration(toldAfterMs)}`;
  const recovered =
    wellAfterMs === null ? 'not recovered' : `recovered after ${formatDuration(wellAfterMs)}`;
  const verdict = problems.length === 0 ? green('passed') : red('failed');
  return [
    [bold(name), verdict, `${alerted}, ${recovered}`],
    ...problems.map((problem) => `  ${wrap(problem, 2)}`),
  ];
}

/**
 * Returns a temporary directory short enough for socket paths (about 100 characters). It also
 * removes day-old leftovers of killed drills.
 */
function shortTemporary(): string {
  const folder = tmpdir().length > 40 ? '/tmp' : tmpdir();
  for (const name of readdirSync(folder).filter((each) => each.startsWith(PREFIX))) {
    const { mtimeMs = Number.POSITIVE_INFINITY } =
      statSync(join(folder, name), { throwIfNoEntry: false }) ?? {};
    if (realPorts.clock.wallMs() - mtimeMs > DAY_MS)
      rmSync(join(folder, name), { recursive: true, force: true });
  }
  return folder;
}

/** Runs one runbook on its own temporary cluster. */
class Drill {
  readonly #runbook: Runbook;
  readonly #print: (text: string) => void;
  readonly #folder = mkdtempSync(join(shortTemporary(), PREFIX));
  readonly #processes = dyingWithParent(realProcesses);
  readonly #startedMs = realPorts.clock.monotonicMs();
  readonly #problems: string[] = [];
  readonly #stop = new AbortController();
  #group: BackgroundCommand | undefined;
  /** The experiment that generates the load and any faults. */
  #load: BackgroundCommand | undefined;

  constructor(runbook: Runbook, print: (text: string) => void) {
    this.#runbook = runbook;
    this.#print = print;
    writeFileSync(join(this.#folder, 'skein'), launcher(this.#folder), { mode: 0o755 });
  }

  async run(isManual: boolean): Promise<DrillResult> {
    const { name, title, Look, Mend, Practise } = this.#runbook;
    const none = { name, toldAfterMs: null, wellAfterMs: null, problems: this.#problems };
    this.#print(`${bold(title)}`);
    const hasOwnCluster = Practise.some(
      (step) => 'command' in step && STARTS_NODES.test(step.command),
    );
    if (!hasOwnCluster && !(await this.#startNodes(THREE_NODES))) return none;
    if (!(await this.#inject(Practise))) return none;
    const injectedMs = this.#nowMs();
    const toldAfterMs = await this.#waitForAlert(injectedMs);
    if (isManual) await this.#waitForManualFix();
    else
      for (const step of [...Look, ...Mend])
        if (!this.#stop.signal.aborted) await this.#follow(step, Mend.includes(step));
    if (this.#stop.signal.aborted) {
      this.#problems.push('the drill was interrupted');
      return { ...none, toldAfterMs };
    }
    const recoveredMs = await this.#waitForRecovery();
    return {
      ...none,
      toldAfterMs,
      wellAfterMs: recoveredMs === null ? null : recoveredMs - injectedMs,
    };
  }

  /** Stops the cluster and deletes its files. */
  async end(): Promise<void> {
    this.#stop.abort();
    for (const started of [this.#load, this.#group]) await started?.end();
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /** @returns whether the nodes are ready */
  async #startNodes(command: string): Promise<boolean> {
    this.#log(`starting nodes in ${this.#folder}`);
    this.#group = this.#start(command);
    const isReady = (await this.#run('skein status --wait 2m')).exitCode === 0;
    if (!isReady) this.#problems.push(`the nodes did not start: ${this.#group.stderr()}`);
    return isReady;
  }

  /** @returns whether the problem was injected */
  async #inject(steps: readonly RunbookStep[]): Promise<boolean> {
    for (const step of steps) {
      if ('byHand' in step) continue;
      const { command } = step;
      this.#log(`cause: ${command}`);
      if (STARTS_NODES.test(command)) {
        if (await this.#startNodes(command.slice(0, -1))) continue;
        return false;
      }
      if (command.endsWith('&')) {
        this.#load = this.#start(`${command.slice(0, -1)} --json > load.json`);
        if (await this.#load.waitForOutput(FAULTS_STARTED)) continue;
        const report = this.#readLoad();
        const why = typeof report === 'string' ? report : report.reasons.join('; ');
        this.#problems.push(`the problem could not be injected: ${why}`);
        return false;
      }
      const { exitCode, output } = await this.#run(command);
      if (exitCode === 0) continue;
      this.#problems.push(`the problem could not be injected: ${command}: ${output.trim()}`);
      return false;
    }
    return true;
  }

  /**
   * Waits for the alert to be sent.
   * @returns how long that took
   */
  async #waitForAlert(sinceMs: number): Promise<number | null> {
    const { alert } = this.#runbook;
    const data = join(this.#folder, DATA);
    const client = clientWithFallback(data);
    const seen = new Set<string>();
    this.#log(`waiting for the alert: ${alert}`);
    while (this.#nowMs() - sinceMs < ALERT_TIMEOUT_MS && !this.#stop.signal.aborted) {
      const found = await client.get<readonly StandingAlert[]>('/v1/alerts');
      for (const { summary, isTold } of found.ok ? await withNodeNames(found.value, data) : []) {
        seen.add(summary);
        if (!isTold || !containsLine(summary, alert)) continue;
        const afterMs = this.#nowMs() - sinceMs;
        this.#log(`${red('alert')} after ${formatDuration(afterMs)}: ${summary}`);
        return afterMs;
      }
      await sleep(realPorts.timers, POLL_MS);
    }
    if (this.#stop.signal.aborted) return null;
    const others =
      seen.size > 0 ? `other alerts: ${[...seen].join('; ')}` : 'there were no other alerts';
    this.#problems.push(
      `the alert "${alert}" did not fire within ${formatDuration(ALERT_TIMEOUT_MS)}; ${others}`,
    );
    return null;
  }

  async #follow(step: RunbookStep, isRepair: boolean, attempt = 1): Promise<void> {
    if ('byHand' in step) {
      this.#log(`manual step: ${step.byHand}`);
      // In a drill, removing the injected fault stands in for a manual repair.
      await this.#endLoad();
      return;
    }
    const { command, expected } = step;
    this.#log(`$ ${command}`);
    const { exitCode, output, fault } = await this.#run(command);
    if (fault && !this.#stop.signal.aborted) {
      this.#problems.push(`"${command}" did not finish: ${fault}`);
      return;
    }
    // A diagnosis may exit with an error by design. A repair with no expected output has only its exit code to show that it worked.
    if (isRepair && expected.length === 0 && exitCode !== 0 && !this.#stop.signal.aborted) {
      this.#problems.push(`"${command}" failed with exit code ${exitCode}: ${output.trim()}`);
      return;
    }
    const missing = expected.filter((line) => !containsLine(output, line));
    // A diagnosis changes nothing, so it is repeated: a busy node may have been left out of its
    // output, or Skein may just have restarted the server that the fault keeps down.
    if (!isRepair && missing.length > 0 && attempt < COMMAND_ATTEMPTS) {
      await sleep(realPorts.timers, RETRY_DELAY_MS);
      return this.#follow(step, isRepair, attempt + 1);
    }
    for (const line of expected)
      if (!missing.includes(line)) this.#print(dim(`            ${line}`));
    if (missing.length === 0) return;
    this.#print(output.trimEnd());
    this.#problems.push(`"${command}" did not print: ${missing.join(' / ')}`);
  }

  async #waitForManualFix(): Promise<void> {
    this.#log('Your turn. To point `skein` at these nodes, run this in another terminal:');
    this.#print(`\n  cd '${this.#folder}' && PATH="$PWD:$PATH"\n`);
    this.#print(`            Find the problem and fix what you can with commands. If it needs an
            external fix (a disk, the network), press Enter here to apply it.`);
    const isThere = await new Promise<boolean>((answered) =>
      process.stdin.once('data', () => answered(true)).once('end', () => answered(false)),
    );
    process.stdin.pause();
    if (!isThere) this.#problems.push('standard input closed before the problem was fixed');
  }

  /**
   * Checks recovery with the report of the load experiment.
   * @returns the time of recovery
   */
  async #waitForRecovery(): Promise<number | null> {
    await this.#endLoad();
    const report = this.#readLoad();
    if (typeof report === 'string') {
      this.#problems.push(`the load produced no report: ${report}`);
      return null;
    }
    const { recoveredAfterMs, lost, verdict, reasons } = report;
    if (lost.length > 0 || verdict === 'failed') this.#problems.push(...reasons);
    else this.#log('the cluster recovered and no run was lost');
    return recoveredAfterMs === null ? null : this.#healedMs + recoveredAfterMs;
  }

  #healedMs = 0;

  async #endLoad(): Promise<void> {
    if (this.#healedMs > 0) return;
    this.#healedMs = this.#nowMs();
    await this.#load?.end();
  }

  #readLoad(): ExperimentReport | string {
    try {
      const parsed = JSON.parse(readFileSync(join(this.#folder, 'load.json'), 'utf8'));
      return 'error' in parsed ? String(parsed.error.message) : (parsed as ExperimentReport);
    } catch (thrown) {
      return this.#load?.stderr() || reasonOf(thrown);
    }
  }

  get #env(): Readonly<Record<string, string>> {
    return { PATH: `${this.#folder}:${process.env.PATH}`, NO_COLOR: '1' };
  }

  /** On a busy machine a healthy node can miss the liveness check of a command. An operator would repeat the command, so the drill does. */
  async #run(command: string) {
    const run = {
      file: 'sh',
      args: ['-c', `exec 2>&1; ${command}`],
      cwd: this.#folder,
      env: this.#env,
    };
    for (let attempt = 1; ; attempt++) {
      const ran = await runProgram({ ...run, timeoutMs: COMMAND_MS, signal: this.#stop.signal });
      const isUnresponsive =
        ran.exitCode !== 0 && command.startsWith('skein ') && UNRESPONSIVE.test(ran.output);
      if (!isUnresponsive || attempt === COMMAND_ATTEMPTS) return ran;
    }
  }

  #start(command: string): BackgroundCommand {
    const env = { ...process.env, ...this.#env } as Readonly<Record<string, string>>;
    const args = ['-c', `exec ${command}`];
    return new BackgroundCommand(
      this.#processes.start({ file: '/bin/sh', args, env, cwd: this.#folder }),
    );
  }

  #nowMs(): number {
    return realPorts.clock.monotonicMs() - this.#startedMs;
  }

  #log(what: string): void {
    this.#print(timedLine(this.#nowMs(), what));
  }
}

/**
 * A `skein` wrapper for the drill's cluster. It clears `SKEIN_*` variables, which could point at a
 * real one.
 */
const launcher = (folder: string): string => `#!/bin/sh
for name in $(env | sed -n 's/^\\(SKEIN_[A-Z_]*\\)=.*/\\1/p'); do unset "$name"; done
export SKEIN_DATA_DIR='${join(folder, DATA)}'
exec '${process.execPath}' --disable-warning=ExperimentalWarning '${packageFile('bin/skein.js')}' "$@"
`;

const STDERR_MAX = 4_000;

/** A command running in the background. */
class BackgroundCommand {
  readonly #handle: ProcessHandle;
  readonly #exited: Promise<void>;
  readonly #listeners = new Set<() => void>();
  #stderr = '';

  constructor(handle: ProcessHandle) {
    this.#handle = handle;
    handle.onStderr((bytes) => {
      this.#stderr = `${this.#stderr}${Buffer.from(bytes)}`.slice(-STDERR_MAX);
      for (const listener of this.#listeners) listener();
    });
    this.#exited = new Promise((exited) => handle.onExit(() => exited()));
  }

  stderr(): string {
    return this.#stderr.trim();
  }

  /**
   * Waits for matching output on stderr.
   * @returns false if the command exits first
   */
  async waitForOutput(what: RegExp): Promise<boolean> {
    const { promise: matched, resolve } = Promise.withResolvers<boolean>();
    const listener = () => what.test(this.#stderr) && resolve(true);
    this.#listeners.add(listener);
    const isMatched = await Promise.race([matched, this.#exited.then(() => false)]);
    this.#listeners.delete(listener);
    return isMatched;
  }

  /** Stops the command with SIGINT. */
  async end(): Promise<void> {
    const { pid } = this.#handle;
    if (pid !== undefined) signalProcess(pid, 'SIGINT');
    if ((await within(realPorts.timers, END_MS, this.#exited)) === 'late') this.#handle.kill();
  }
}
