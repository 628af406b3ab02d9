/** Builds uploaded source files in a child process, whose time and memory are bounded. */
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  type BuildSettings,
  type BuiltDeployment,
  failure,
  LIMITS,
  limitConcurrency,
  type ProcessHandle,
  type Result,
  type SourceFiles,
  type TimerHandle,
  within,
} from '../../contracts/index.ts';
import { programBeside, realProcesses, realTimers, treeMemoryBytes } from '../../host/index.ts';
import { refuseFiles } from './source-imports.ts';

export interface SourceJob extends BuildSettings {
  readonly files: SourceFiles;
  /** The packages that the files may import. */
  readonly packages: readonly string[];
  /** The directory from which those are resolved. */
  readonly project: string;
}

const ENTRY = programBeside(import.meta.url, 'source-process');
const IDLE_MS = 30_000;
const MEMORY_CHECK_MS = 50;
const NEWLINE = 0x0a;

/** Starts its process on demand, and builds one upload at a time. */
export class SourceBuilder {
  readonly #oneAtATime = limitConcurrency(1);
  #child: BuildProcess | undefined;
  #idle: TimerHandle | undefined;
  #isClosed = false;

  /** Fails with SKILL_BUILD_FAILED, or with NODE_AWAY once it is closed. */
  async build(job: SourceJob): Promise<Result<BuiltDeployment>> {
    return refuseFiles(job.files) ?? this.#oneAtATime(() => this.#build(job));
  }

  close(): void {
    this.#isClosed = true;
    this.#idle?.cancel();
    this.#child?.kill();
  }

  async #build(job: SourceJob): Promise<Result<BuiltDeployment>> {
    const stopping = failure('NODE_AWAY', { reason: 'the node is stopping' });
    if (this.#isClosed) return stopping;
    this.#idle?.cancel();
    const child = this.#child?.isAlive ? this.#child : new BuildProcess();
    this.#child = child;
    const answer = await within(realTimers, LIMITS.sourceBuildMs, child.ask(job));
    if (this.#isClosed) return stopping;
    if (typeof answer === 'object' && (answer.ok || answer.error.code === 'SKILL_BUILD_FAILED')) {
      this.#idle = realTimers.after(IDLE_MS, () => child.kill());
      return answer;
    }
    child.kill();
    const reason =
      answer === 'late'
        ? `the build took more than ${LIMITS.sourceBuildMs / 1_000} s`
        : `the bundler crashed, or needed more than ${LIMITS.sourceBuildMiB} MiB of memory`;
    return failure('SKILL_BUILD_FAILED', { file: 'the upload', reason });
  }
}

class BuildProcess {
  isAlive = true;
  readonly #handle: ProcessHandle;
  #watchdog: TimerHandle | undefined;
  #onAnswer: (answer: Result<BuiltDeployment> | undefined) => void = () => undefined;

  constructor() {
    const cwd = mkdtempSync(join(tmpdir(), 'skein-build-'));
    this.#handle = realProcesses.start({
      file: process.execPath,
      args: [fileURLToPath(ENTRY)],
      cwd,
      env: {},
      isGroup: true,
      isExpendable: true,
    });
    const received: Uint8Array[] = [];
    this.#handle.onData((bytes) => {
      received.push(bytes);
      if (bytes.at(-1) === NEWLINE)
        this.#onAnswer(JSON.parse(Buffer.concat(received.splice(0)).toString()));
    });
    this.#handle.onStderr(() => undefined);
    this.#handle.onExit(async () => {
      this.isAlive = false;
      await rm(cwd, { recursive: true, force: true }).catch(() => undefined);
      this.#onAnswer(undefined);
    });
  }

  /** Resolves to undefined if the process ends first. */
  ask(job: SourceJob): Promise<Result<BuiltDeployment> | undefined> {
    // Node's `readline` also ends a line at these two characters.
    const line = JSON.stringify(job)
      .replaceAll('\u2028', '\\u2028')
      .replaceAll('\u2029', '\\u2029');
    const answered = Promise.withResolvers<Result<BuiltDeployment> | undefined>();
    this.#onAnswer = answered.resolve;
    this.#handle.write(Buffer.from(`${line}\n`));
    this.#checkMemory();
    return answered.promise.finally(() => this.#watchdog?.cancel());
  }

  /** A few lines can make esbuild, which has a process of its own, fold a string of any length. */
  #checkMemory(): void {
    if (treeMemoryBytes(this.#handle.pid) > LIMITS.sourceBuildMiB * 2 ** 20) this.kill();
    else this.#watchdog = realTimers.after(MEMORY_CHECK_MS, () => this.#checkMemory());
  }

  kill(): void {
    if (this.isAlive) this.#handle.kill();
    this.isAlive = false;
  }
}
