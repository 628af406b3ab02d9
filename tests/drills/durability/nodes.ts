/**
 * Skein nodes, operated with the commands of the cluster operator's guide. Each is a `skein up`
 * process with its own data directory, HTTP port and API key.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

export interface NodeOptions {
  readonly name: string;
  /** The Skein checkout to run. */
  readonly source: string;
  /** Receives the data directory and the log file. */
  readonly folder: string;
  readonly port: number;
  /** The folder of the skill package that the node loads. */
  readonly skill: string;
  /** What the tenant of the API key may be granted. */
  readonly grants: object;
  /** Called if the process exits without having been killed. */
  readonly onCrash: (what: string) => void;
}

export const TENANT = 'shop';
const READY_WITHIN_MS = 120_000;

export class DrillNode {
  readonly name: string;
  readonly url: string;
  apiKey = '';
  readonly #options: NodeOptions;
  readonly #data: string;
  readonly #launcher: string;
  #child: ChildProcess | undefined;
  #isClosed = false;

  constructor(options: NodeOptions) {
    this.name = options.name;
    this.url = `http://127.0.0.1:${options.port}`;
    this.#options = options;
    this.#data = join(options.folder, options.name);
    this.#launcher = join(options.source, 'bin/skein.js');
  }

  /** Prepares an empty data directory. API keys and tenant quotas belong to one directory. */
  async provision(): Promise<void> {
    mkdirSync(this.#data, { mode: 0o700 });
    this.apiKey = await this.#command('keys', 'create', 'drill', '--tenant', TENANT);
    const tenants = { [TENANT]: { grants: this.#options.grants } };
    writeFileSync(join(this.#data, 'tenants.yaml'), JSON.stringify({ tenants }));
  }

  invite(name: string): Promise<string> {
    return this.#command('invite', name);
  }

  /** Starts the node and waits until `/v1/health` reports it ready. */
  async start(natsUrl: string, invitation?: string): Promise<void> {
    if (this.#isClosed) throw new Error(`${this.name} is closed`);
    const { folder, port, skill, onCrash } = this.#options;
    const args = [
      ...['up', '--data', this.#data, '--nats', natsUrl, '--http-port', String(port)],
      ...['--threads', '1', '--skills', skill],
      ...(invitation === undefined ? [] : ['--join', invitation]),
    ];
    const logFile = join(folder, `${this.name}.log`);
    const log = openSync(logFile, 'a');
    // In its own process group, a signal reaches the node's gateway and sandboxes too.
    const child = spawn(process.execPath, [this.#launcher, ...args], {
      stdio: ['ignore', log, log],
      detached: true,
    });
    closeSync(log);
    this.#child = child;
    child.once('exit', (code, signal) => {
      if (this.#child !== child) return;
      this.signal('SIGKILL');
      this.#child = undefined;
      onCrash(`${this.name} exited with ${signal ?? `code ${code}`}; see ${logFile}`);
    });
    const endMs = performance.now() + READY_WITHIN_MS;
    while (!(await this.#isReady())) {
      if (this.#child !== child || performance.now() > endMs)
        throw new Error(`${this.name} did not become ready; see ${logFile}`);
      await delay(200);
    }
  }

  signal(signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
    const pid = this.#child?.pid;
    try {
      if (pid !== undefined) process.kill(-pid, signal);
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== 'ESRCH') throw thrown;
    }
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (!child) return;
    this.signal('SIGKILL');
    this.#child = undefined;
    await once(child, 'exit');
  }

  /** Kills the node and prevents a restart that is still being prepared. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.kill();
  }

  async wipe(): Promise<void> {
    await this.kill();
    rmSync(this.#data, { recursive: true, maxRetries: 10 });
  }

  async #isReady(): Promise<boolean> {
    try {
      const response = await fetch(`${this.url}/v1/health`, { signal: AbortSignal.timeout(3_000) });
      return ((await response.json()) as { readonly ready?: boolean }).ready === true;
    } catch {
      return false;
    }
  }

  async #command(...args: readonly string[]): Promise<string> {
    const all = [this.#launcher, ...args, '--data', this.#data];
    const ran = await promisify(execFile)(process.execPath, all, { timeout: READY_WITHIN_MS });
    return ran.stdout.trim();
  }
}
