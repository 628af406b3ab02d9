/**
 * The node's handle on a parser process, in which it unpacks, parses or bundles what a client has sent.
 * A bug in a parser could give the sender control of the process, so its time, memory and output are bounded.
 */
import {
  LIMITS,
  type ProcessHandle,
  type ProcessSpec,
  type TimerHandle,
  within,
} from '../../contracts/index.ts';
import {
  keepAlive,
  lineCollector,
  realProcesses,
  realTimers,
  treeMemoryBytes,
} from '../../host/index.ts';
import { startFailure } from '../hosts/start-failure.ts';

/** The answer to a job, or why there is none. The process is dead in the latter case. */
export type ParserReply<Answer> = { readonly answer: Answer } | 'late' | 'ended';

const MEMORY_CHECK_MS = 50;
/** The largest answer is an unpacked deployment. */
const ANSWER_BYTES_MAX = 2 * LIMITS.deploymentSourceBytes;
const STDERR_LENGTH_MAX = 4_096;

/** Serves one job at a time. While it is idle, it does not keep the node's process alive. */
export class ParserProcess<Job, Answer> {
  isAlive = true;
  /** Settles when the process has exited and `cleanUp` has run, with the reason for the exit. */
  readonly gone: Promise<string>;
  readonly #handle: ProcessHandle;
  readonly #memoryBytes: number;
  #watchdog: TimerHandle | undefined;
  #onLine: ((line: string | undefined) => void) | undefined;
  #receivedBytes = 0;

  constructor(spec: ProcessSpec, memoryBytes: number, cleanUp: () => Promise<void>) {
    const gone = Promise.withResolvers<string>();
    const collect = lineCollector();
    let stderr = '';
    this.gone = gone.promise.finally(cleanUp);
    this.#memoryBytes = memoryBytes;
    this.#handle = realProcesses.start({ ...spec, isExpendable: true, isBackground: true });
    this.#handle.onData((bytes) => {
      this.#receivedBytes += bytes.length;
      if (!this.#onLine || this.#receivedBytes > ANSWER_BYTES_MAX) return this.kill();
      const line = collect(bytes);
      if (line !== undefined) this.#onLine(line);
    });
    this.#handle.onStderr((bytes) => {
      if (stderr.length < STDERR_LENGTH_MAX) stderr += Buffer.from(bytes).toString();
    });
    this.#handle.onExit((exit) => {
      this.isAlive = false;
      gone.resolve(startFailure(exit, stderr));
      this.#onLine?.(undefined);
    });
  }

  ask(job: Job, timeoutMs: number): Promise<ParserReply<Answer>> {
    this.#handle.write(Buffer.from(`${JSON.stringify(job)}\n`));
    return this.next(timeoutMs);
  }

  /** Waits for the next line of the process. The first one reports that it is ready. */
  async next<Line = Answer>(timeoutMs: number): Promise<ParserReply<Line>> {
    if (!this.isAlive) return 'ended';
    const received = Promise.withResolvers<string | undefined>();
    const allowExit = keepAlive();
    this.#receivedBytes = 0;
    this.#onLine = received.resolve;
    this.#watchMemory();
    const line = await within(realTimers, timeoutMs, received.promise);
    this.#onLine = undefined;
    this.#watchdog?.cancel();
    allowExit();
    const reply = line === 'late' ? line : replyIn<Line>(line);
    if (typeof reply === 'string') this.kill();
    return reply;
  }

  kill(): void {
    if (this.isAlive) this.#handle.kill();
    this.isAlive = false;
  }

  /** Kills the process, and waits until it has exited and its scratch folder is removed. */
  async close(): Promise<void> {
    const allowExit = keepAlive();
    this.kill();
    await this.gone.finally(allowExit);
  }

  /** This covers a machine without a memory cgroup, and the processes that the parser starts. */
  #watchMemory(): void {
    this.#watchdog = realTimers.after(MEMORY_CHECK_MS, () => {
      if (treeMemoryBytes(this.#handle.pid) > this.#memoryBytes) this.kill();
      else this.#watchMemory();
    });
  }
}

function replyIn<Line>(line: string | undefined): ParserReply<Line> {
  try {
    const answer: unknown = JSON.parse(line ?? '');
    return typeof answer === 'object' && answer !== null ? { answer: answer as Line } : 'ended';
  } catch {
    return 'ended';
  }
}
