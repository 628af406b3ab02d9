/** The failures that nothing awaits. They fail the run, as they would a Node.js process. */

import { CancelledError } from '../../../contracts/authoring/workflow/index.ts';
import type { WorkflowHost } from '../../../contracts/index.ts';
import { isFailureOfCall } from './errors.ts';
import { observeFailures, type Task } from './tasks.ts';

interface Failure {
  readonly task: Task;
  readonly reason: unknown;
}

interface FailingRun {
  readonly host: WorkflowHost;
  warn(message: string): void;
}

export class Failures {
  /** The code may have been given a `CancelledError`, and wrapped it in any other error. */
  isInterrupted = false;
  readonly #run: FailingRun;
  /** The promises that had no subscriber when they were rejected. */
  readonly #all: Failure[] = [];
  #judged = 0;

  constructor(run: FailingRun) {
    this.#run = run;
    observeFailures((task, reason) => {
      if (!task.hasSubscriber && this.counts(reason)) this.#all.push({ task, reason });
    });
  }

  /** The first failure that is still not handled. */
  get unhandled(): Failure | undefined {
    // The handler of an update that has failed never gets to await its other promises.
    return this.#all.find(({ task }) => !task.hasSubscriber && !task.scope.handling?.hasFailed);
  }

  /** Returns a new failure that can never be handled. The code may still await a promise that it has kept. */
  findFatal(): Failure | undefined {
    while (this.#judged < this.#all.length) {
      const failure = this.#all[this.#judged++] as Failure;
      const { task, reason } = failure;
      if (task.hasSubscriber) continue;
      if (task.isDropped) return failure;
      // A failed call is listed as a step.
      if (task.role === 'source' || task.scope.handling?.hasFailed) continue;
      const { name, message } = this.#run.host.describe(reason);
      this.#run.warn(
        `a background function has failed, and fails the run unless the code awaits it later: ${name}: ${message}`,
      );
    }
    return undefined;
  }

  /** Returns false for an error that only reports an interruption. */
  counts(reason: unknown): boolean {
    if (isFailureOfCall(reason)) return true;
    if (this.isInterrupted || reason instanceof CancelledError) return false;
    // The code has stopped that work itself.
    return !(reason instanceof Error && reason.name === 'AbortError');
  }
}
