/** Executes the unfinished jobs of one kind on one node of the cluster, and resumes those that were interrupted. */
import { errorOf, type Log, type Ports, reasonOf } from '../../contracts/index.ts';
import type { Job, JobStore, StoredJob } from './job-store.ts';

export interface JobLeaderParts<J extends Job> {
  readonly store: JobStore<J>;
  readonly ports: Pick<Ports, 'timers'>;
  readonly log: Pick<Log, 'warn' | 'debug'>;
  readonly stopping: AbortSignal;
  readonly isLeader: () => boolean;
}

const POLL_MS = 5_000;

export class JobLeader<J extends Job> {
  readonly #parts: JobLeaderParts<J>;
  readonly #noun: string;
  readonly #execute: (stored: StoredJob<J>) => Promise<void>;
  /** The names of the tasks in progress. */
  readonly #tasks = new Set<string>();

  /** `noun` names a job in the log. `execute` rejects if the job must be resumed later. */
  constructor(
    parts: JobLeaderParts<J>,
    noun: string,
    execute: (stored: StoredJob<J>) => Promise<void>,
  ) {
    this.#parts = parts;
    this.#noun = noun;
    this.#execute = execute;
  }

  /** Polls for work until the node stops. Every node calls `onPoll`, whether or not it leads. */
  start(onPoll?: () => void): void {
    const { ports, stopping } = this.#parts;
    if (stopping.aborted) return;
    const cancel = (): void => timer.cancel();
    const timer = ports.timers.after(POLL_MS, () => {
      stopping.removeEventListener('abort', cancel);
      onPoll?.();
      this.lead();
      this.start(onPoll);
    });
    stopping.addEventListener('abort', cancel);
  }

  /** Starts the jobs that are not in progress, if this node leads. */
  lead(): void {
    const { store, isLeader } = this.#parts;
    void this.once('list', async () => {
      for (const { tenant, report } of isLeader() ? await store.unfinished() : [])
        void this.once(report.id, async () => {
          const stored = await store.read(tenant, report.id);
          if (stored) await this.#execute(stored);
        });
    });
  }

  /** Starts a task unless it is in progress. After a failure, the next poll starts it again. */
  async once(task: string, work: () => Promise<void>): Promise<void> {
    const { log, stopping } = this.#parts;
    if (this.#tasks.has(task)) return;
    this.#tasks.add(task);
    try {
      await work();
    } catch (thrown) {
      // An outage has alerts of its own.
      const level = stopping.aborted || errorOf(thrown).retryable ? 'debug' : 'warn';
      log[level](`${this.#noun} interrupted; will retry`, { task, reason: reasonOf(thrown) });
    }
    this.#tasks.delete(task);
  }
}
