/**
 * Waits for the results of runs. The output of a short run follows the response to its start. A few other waits
 * hold a request each, and learn of the end at once. The rest share one poll, so any number of them hold nothing on a node.
 */
import { SkeinHttpError } from '../client/http-error.ts';
import { pause } from '../client/waiting.ts';
import type { RunResultView } from '../http/run-results.ts';
import type { RunAddress } from './node-sockets.ts';
import type { EarlyOutput } from './request-socket.ts';
import { appClosed, type Requests } from './requests.ts';
import { decodeValue, ownErrorOf } from './values.ts';

const HOLD_MS = 10_000;
const HELD_MAX = 64;
/** Long runs leave most of the held requests to new ones. */
const HELD_AGAIN_MAX = 16;
const POLL_MS = 100;
const POLL_MAX_MS = 1_000;
const RUNS_PER_POLL = 1_000;
const UNPROCESSABLE = 422;

export const isRunId = (id: string): boolean => /^run-[0-9a-f]{16}$/.test(id);
const addressOfRun = (id: string): RunAddress => (isRunId(id) ? { run: id } : { key: id });

const unlessAborted = <T>(work: Promise<T>, signal: AbortSignal): Promise<T> =>
  new Promise((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason));
    work.then(resolve, reject);
  });

export class Results {
  readonly #requests: Pick<Requests, 'send'>;
  readonly #waits = new Set<AbortController>();
  /** The functions that end the polled waits, each with the ID of its run. */
  readonly #polled = new Map<() => void, string>();
  #polling: AbortController | undefined;
  #held = 0;

  constructor(requests: Pick<Requests, 'send'>) {
    this.#requests = requests;
  }

  /** Implements `RunHandle.result`. `early` is the output that may follow the response to the run's start. */
  async of(id: string, signal?: AbortSignal, early?: Promise<EarlyOutput>): Promise<unknown> {
    signal?.throwIfAborted();
    const wait = new AbortController();
    const abort = (): void => wait.abort(signal?.reason);
    signal?.addEventListener('abort', abort);
    this.#waits.add(wait);
    try {
      const known = early && (await unlessAborted(early, wait.signal));
      if (known) return decodeValue(known.output);
      const { run, output, error } = await this.#finished(id, wait.signal);
      if (!error) return decodeValue(output);
      const problem = { ...error, run, status: UNPROCESSABLE, retryable: false };
      throw ownErrorOf(new SkeinHttpError(problem));
    } finally {
      signal?.removeEventListener('abort', abort);
      this.#waits.delete(wait);
    }
  }

  /** Rejects every wait with APP_CLOSED. */
  close(): void {
    for (const wait of this.#waits) wait.abort(appClosed());
  }

  async #finished(id: string, until: AbortSignal): Promise<RunResultView> {
    for (let heldMax = HELD_MAX; ; heldMax = HELD_AGAIN_MAX) {
      const holdMs = this.#held < heldMax ? HOLD_MS : 0;
      const path = `/v1/runs/${encodeURIComponent(id)}/result?waitMs=${holdMs}`;
      if (holdMs > 0) this.#held++;
      const answerIfMoved = holdMs > 0 ? { isFinished: false } : undefined;
      const onSocket = { address: addressOfRun(id), answerIfMoved };
      const request = { path, holdMs, until, onSocket };
      const view = await this.#requests.send<RunResultView>(request).finally(() => {
        if (holdMs > 0) this.#held--;
      });
      if (view.isFinished) return view;
      // A node that has lost the run answers a held request at once.
      await (holdMs > 0 ? pause(POLL_MS, until) : this.#untilPolled(view.run, until));
      until.throwIfAborted();
    }
  }

  /** Resolves when the run may have finished, or when `until` aborts. */
  #untilPolled(run: string, until: AbortSignal): Promise<void> {
    until.throwIfAborted();
    return new Promise((resolve) => {
      const end = (): void => {
        until.removeEventListener('abort', end);
        this.#polled.delete(end);
        if (this.#polled.size === 0) this.#polling?.abort();
        resolve();
      };
      until.addEventListener('abort', end);
      this.#polled.set(end, run);
      if (this.#polled.size > 1) return;
      this.#polling = new AbortController();
      void this.#poll(this.#polling.signal);
    });
  }

  async #poll(until: AbortSignal): Promise<void> {
    for (let delayMs = POLL_MS; !until.aborted; delayMs = Math.min(POLL_MAX_MS, delayMs * 1.5)) {
      await pause(delayMs, until);
      const waits = [...this.#polled];
      while (waits.length > 0 && !until.aborted) {
        const batch = waits.splice(0, RUNS_PER_POLL);
        const unfinished = await this.#unfinished(
          batch.map(([, run]) => run),
          until,
        );
        for (const [end] of batch.filter(([, run]) => !unfinished.has(run))) {
          delayMs = POLL_MS;
          end();
        }
      }
    }
  }

  /** After an error, such as a revoked key, each wait asks by itself and reports what it gets. */
  async #unfinished(runs: readonly string[], until: AbortSignal): Promise<ReadonlySet<string>> {
    const answer = await this.#requests
      .send<{ runs: string[] }>({ path: '/v1/unfinished-runs', body: { runs }, until })
      .catch(() => undefined);
    return new Set(answer?.runs);
  }
}
