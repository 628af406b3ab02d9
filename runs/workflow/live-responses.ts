/**
 * Gives workflow code the parts of its responses as inputs. If a request is sent again, its answer may
 * differ, so the code is first rewound to where the response began. That is possible unless a recorded
 * command depends on the parts. The new answer must then begin as the previous one did.
 */
import type { OfAttempt } from '../../actors/index.ts';
import { type ResponsePart, type Result, success } from '../../contracts/index.ts';
import type { Demand } from '../../sandbox/index.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import type { WorkflowRecord } from '../history/workflow-record.ts';
import { isCutOff, type Rewound, rewindResponse } from '../history/workflow-stream.ts';
import type { WorkflowInstance } from './workflow-instance.ts';

export class LiveResponses {
  readonly #run: RunContext;
  readonly #history: WorkflowRecord;
  /** The requests that wait to be sent again. */
  readonly #waiting = new Map<string, (value: undefined) => void>();

  constructor(run: RunContext) {
    this.#run = run;
    this.#history = run.record.workflow as WorkflowRecord;
  }

  /** The next request for which the code must be rewound. */
  get next(): string | undefined {
    return this.#waiting.keys().next().value;
  }

  /** Returns undefined if no further part is wanted. */
  receive({ step, attempt }: OfAttempt, part: ResponsePart): Demand | undefined {
    const run = this.#run;
    const call = run.recordOf(step, 0);
    if (call?.attempt !== attempt || call.state !== 'running') return undefined;
    const { parts, inputs, activated } = this.#history;
    const backlog = inputs.length - activated;
    const head = 'status' in part && { isHead: true as const };
    run.emit({ type: 'workflow.received', request: step, part: run.log.store(part), ...head });
    return { hasEmitted: run.record.stream.last > 0, parts, backlog };
  }

  /** Returns a promise if a request must wait for a rewind. */
  hold(request: string): Promise<undefined> | undefined {
    if (!this.#history.received.has(request)) return undefined;
    return new Promise((release) => this.#waiting.set(request, release));
  }

  release(request: string): void {
    this.#waiting.get(request)?.(undefined);
    this.#waiting.delete(request);
  }

  /** Returns the furthest rewind with which the code issues its recorded commands. Fails as the sandbox does. */
  async findRewind(
    request: string,
    instanceOf: (history: WorkflowRecord) => WorkflowInstance,
  ): Promise<Result<Rewound | undefined>> {
    for (const keepsHead of [false, true]) {
      const event = this.#candidate({ request, keepsHead });
      if (!event) continue;
      const history = { ...this.#history, commands: new Map(this.#history.commands) };
      rewindResponse(history, event);
      const instance = instanceOf(history);
      const replayed = await instance.advance(history.activated);
      instance.close();
      if (!replayed.ok && replayed.error.retryable) return replayed;
      if (!replayed.ok) continue;
      // Without the head, a timeout that the code had cleared may abort the request.
      const { ending, aborted = [] } = replayed.value.status;
      if (!ending && !aborted.includes(history.commands.get(request)?.seq ?? 0))
        return success(event);
    }
    return success(undefined);
  }

  #candidate(wanted: Pick<Rewound, 'request' | 'keepsHead'>): Rewound | undefined {
    const { inputs, commands } = this.#history;
    const first = inputs.findIndex((input) => isCutOff(input, wanted));
    const later = first < 0 ? [] : inputs.slice(first);
    const issued = [...commands].slice(later[0]?.commands ?? commands.size);
    const dropped = issued
      .slice(issued.findLastIndex(([, { via }]) => via !== 'timer') + 1)
      .map(([step]) => step);
    // The code may have cancelled a step because of a part, and would not expect that failure.
    const hasCancelled = later.some(
      ({ cause }) =>
        cause.type === 'step.failed' &&
        cause.error.code === 'RUN_CANCELLED' &&
        !dropped.includes(cause.step) &&
        !this.#history.received.has(cause.step),
    );
    return hasCancelled ? undefined : { type: 'workflow.rewound', ...wanted, dropped };
  }
}
