/** Bundles a folder in a child process, so that the application never loads the bundler. */
import { type ChildProcess, spawn } from 'node:child_process';
import type { BuildSettings, BuiltDeployment, Result } from '../../contracts/index.ts';
import { SkeinHttpError } from '../client/http-error.ts';

/**
 * Finds the installed package from one of its arguments. It is text, because the bundler of an application
 * would rewrite such code, or follow it into the node.
 */
const LAUNCHER = `
const { existsSync } = require('node:fs');
const { pathToFileURL } = require('node:url');
const [manifest] = process.argv.slice(1).flatMap((from) => {
  try { return require('node:module').createRequire(from).resolve('skein/package.json'); } catch { return []; }
});
if (!manifest) { console.error('the package skein is not installed beside it'); process.exit(1); }
const entries = ['skills/deployments/build-process.ts', 'dist/skills/deployments/build-process.js'];
import(entries.map((entry) => new URL(entry, pathToFileURL(manifest))).find(existsSync));`;
const STDERR_MAX = 2_000;
/** A build shows its progress once it has taken this long. */
const QUIET_MS = 5_000;

const buildError = (code: string, detail: string): SkeinHttpError =>
  new SkeinHttpError({ code, status: 422, detail, retryable: false });

/** Its methods reject with SKILL_BUILD_FAILED or FILE_UNREADABLE. */
export class BundlerProcess {
  readonly #folder: string;
  readonly #settings: BuildSettings;
  readonly #child: ChildProcess;
  /** Resolves to what the process has written to stderr. */
  readonly #ended: Promise<string>;

  /** `folder` is an absolute path. */
  constructor(folder: string, settings: BuildSettings) {
    this.#folder = folder;
    this.#settings = settings;
    const bases = [import.meta.url ?? '', `${folder}/`, `${process.cwd()}/`];
    // The application's loaders, debugger and watcher must not apply to the bundler.
    const { NODE_OPTIONS: _, WATCH_REPORT_DEPENDENCIES: __, ...env } = process.env;
    const child = spawn(process.execPath, ['--no-warnings', '-e', LAUNCHER, ...bases], {
      env,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    let stderr = '';
    child.stderr?.on('data', (data) => {
      stderr = (stderr + data).slice(-STDERR_MAX);
    });
    this.#child = child;
    this.#ended = new Promise((resolve) => {
      child.on('error', ({ message }) => resolve(message));
      child.once('close', (code, signal) =>
        resolve(stderr.trim() || `it ended with ${signal ?? code}`),
      );
    });
  }

  /** Returns the default name and the version of the folder. Call it once. */
  scan(): Promise<Omit<BuiltDeployment, 'code'>> {
    return this.#ask([this.#folder, this.#settings]);
  }

  /** Call this at most once, after `scan`. */
  build(): Promise<BuiltDeployment> {
    return this.#ask('build');
  }

  async close(): Promise<void> {
    this.#child.kill();
    await this.#ended;
  }

  async #ask<T>(message: string | object): Promise<T> {
    const quietUntilMs = performance.now() + QUIET_MS;
    const answered = new Promise<Result<T>>((resolve) => {
      this.#child.removeAllListeners('message').on('message', (reply: string | Result<T>) => {
        if (typeof reply !== 'string') resolve(reply);
        else if (performance.now() > quietUntilMs) process.stderr.write(`skein: ${reply}\n`);
      });
    });
    this.#child.send(message, () => undefined);
    const answer = await Promise.race([answered, this.#ended]);
    if (typeof answer === 'string')
      throw buildError(
        'SKILL_BUILD_FAILED',
        `the bundler could not build ${this.#folder}: ${answer}. \`skein workflows pack\` builds a folder ahead of time`,
      );
    if (answer.ok) return answer.value;
    throw buildError(answer.error.code, answer.error.message);
  }
}
