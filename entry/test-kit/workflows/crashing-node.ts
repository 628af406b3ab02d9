/**
 * A node that can crash at any moment, and restarts at once from its journal. Its methods act as a
 * careful client does: a request that a crash cuts off is repeated, and takes effect once.
 */

import type { WorkflowSandbox } from '../../../actors/index.ts';
import { SimulatedLife, seededRandom } from '../../../chaos/environment/index.ts';
import {
  decodeStreamEvent,
  type Journal,
  type Json,
  type KeyValue,
  type Log,
  newRunId,
  type Result,
  type RunId,
  type StreamEvent,
  type StructuredOutcome,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import {
  type ExecuteRequest,
  isUnanswered,
  type RunEvent,
  RunIndex,
  UPDATE_TIMEOUT_MS_MAX,
} from '../../../runs/index.ts';
import { memoryKeyValue } from '../../../store/index.ts';
import { memoryCounters } from './memory-counters.ts';
import { MemoryEvents } from './memory-events.ts';
import { type Engine, type Surroundings, startEngine } from './node-incarnation.ts';
import type { SkippedTime } from './skipped-time.ts';

export interface CrashingNodeParts {
  readonly surroundings: Surroundings;
  readonly sandbox: WorkflowSandbox;
  readonly journal: Journal;
  readonly time: SkippedTime;
  readonly seed: string;
  readonly log: Log;
  /** Called after each write is stored, and before the engine learns of that. */
  readonly onWrite?: () => void;
}

interface Incarnation extends Engine {
  readonly life: SimulatedLife;
}

const BY = 'the test';
const CRASHED = Symbol('crashed');
const forever = (): Promise<never> => new Promise(() => undefined);

/** Returns a function that a dead node cannot call, and whose result does not reach a dead node. */
const whileAlive =
  <Args extends unknown[], T>(life: SimulatedLife, act: (...args: Args) => T | Promise<T>) =>
  async (...args: Args): Promise<T> => {
    if (!life.isAlive) return forever();
    try {
      return await act(...args);
    } finally {
      if (!life.isAlive) await forever();
    }
  };

export class CrashingNode {
  /** The stored events of each run, in the order in which the runs started. */
  readonly histories = new Map<RunId, RunEvent[]>();
  readonly events: MemoryEvents;
  readonly #parts: CrashingNodeParts;
  readonly #values: KeyValue;
  readonly #counters: ReturnType<typeof memoryCounters>;
  readonly #index: RunIndex;
  #current: Incarnation;
  #incarnations = 0;
  #signals = 0;
  #completion = Promise.withResolvers<void>();

  constructor(parts: CrashingNodeParts) {
    this.#parts = parts;
    this.#values = memoryKeyValue(parts.time.clock);
    this.#counters = memoryCounters(parts.time.clock);
    this.events = new MemoryEvents(parts.time, (delivery) =>
      this.#request(({ control }) => control.deliver(delivery)),
    );
    this.#index = new RunIndex(parts.journal, parts.time.timers);
    this.#current = this.#boot();
  }

  /** Loses everything but the journal, and resumes the unfinished runs as a starting node does. */
  crash(): void {
    this.#current.life.die();
    this.#current = this.#boot();
    void this.#request(async ({ runs }) => {
      runs.resume(valueIn(await this.#index.unfinished()));
      await runs.wakeDue();
    });
  }

  close(): void {
    this.#current.life.die();
    this.#index.close();
  }

  /** Resolves when the run's start is stored. Fails as a request that is refused does. */
  start(request: Omit<ExecuteRequest, 'runId'>): Promise<Result<RunId>> {
    const runId = newRunId(seededRandom(this.#parts.seed));
    const send = ({ runs }: Engine) =>
      new Promise<Result<RunId>>((resolve) => {
        const started = (): void => resolve(success(runId));
        if (this.histories.has(runId)) return started();
        const outcome = runs.execute({ ...request, runId }, started);
        void outcome.then((ended) => (ended.ok ? started() : resolve(ended)));
      });
    // Preparing a run reads files.
    return this.#parts.time.hold(() => this.#request(send));
  }

  /** Waits for the outcome of a run, or of its last continuation. */
  async outcomeOf(runId: RunId): Promise<StructuredOutcome> {
    for (;;) {
      const { promise } = this.#completion;
      const outcome = valueIn(await this.#request(({ runs }) => runs.related.outcomeOf(runId)));
      if (outcome) return outcome;
      await promise;
    }
  }

  /** Returns what a run and its continuations have emitted so far. */
  async streamOf(runId: RunId): Promise<readonly StreamEvent<unknown>[]> {
    const events: StreamEvent<unknown>[] = [];
    for (let run = runId; ;) {
      const poll = { run, after: events.length, waitMs: 0 };
      const page = valueIn(await this.#request(({ runs }) => runs.streams.read(poll)));
      if (page.events.length === 0) return events;
      for (const event of page.events) events.push(decodeStreamEvent(event));
      run = page.run;
    }
  }

  signal(runId: RunId, name: string, value: Json): Promise<Result<unknown>> {
    const idempotencyKey = `signal-${++this.#signals}`;
    return this.#request(({ control }) =>
      control.signal(runId, name, { by: BY, value, idempotencyKey }),
    );
  }

  async update(runId: RunId, name: string, value: Json, key?: string): Promise<Result<Json>> {
    const idempotencyKey = key ?? `update-${++this.#signals}`;
    const sent = { by: BY, value, idempotencyKey, timeoutMs: UPDATE_TIMEOUT_MS_MAX };
    for (;;) {
      const reply = await this.#request(({ control }) => control.update(runId, name, sent));
      if (!isUnanswered(reply)) return reply;
    }
  }

  completeCallback(url: string, body: Json): Promise<Result<unknown>> {
    return this.#request(({ control }) => control.completeCallback(url, body));
  }

  query(runId: RunId, name: string, input: Json): Promise<Result<Json>> {
    return this.#request(({ control }) => control.query(runId, name, input));
  }

  /** A second request would end the run without its clean-up, so one that was stored is not repeated. */
  async cancel(id: RunId): Promise<Result<unknown>> {
    const latest = await this.#request(({ runs }) => runs.related.latest(id));
    if (!latest.ok) return latest;
    const history = this.histories.get(latest.value.runId) ?? [];
    const { length } = history;
    return this.#request(async ({ control }) =>
      history.slice(length).some(({ type }) => type === 'run.cancelling')
        ? success(undefined)
        : control.cancel(id, BY),
    );
  }

  async #request<T>(send: (engine: Engine) => Promise<T>): Promise<T> {
    for (;;) {
      const incarnation = this.#current;
      const crashed = new Promise<typeof CRASHED>((resolve) =>
        incarnation.life.onDeath(() => resolve(CRASHED)),
      );
      const answer = await Promise.race([crashed, send(incarnation)]);
      if (answer !== CRASHED) return answer;
      if (incarnation === this.#current) return forever();
    }
  }

  #boot(): Incarnation {
    const { surroundings, sandbox, journal, time, seed, log } = this.#parts;
    const life = new SimulatedLife();
    const tools = [...surroundings.tools].map(
      ([name, tool]) => [name, { ...tool, run: whileAlive(life, tool.run) }] as const,
    );
    const engine = startEngine({
      surroundings: {
        registry: surroundings.registry,
        tools: new Map(tools),
        invoke: whileAlive(life, surroundings.invoke),
        askActor: whileAlive(life, surroundings.askActor),
      },
      values: this.#values,
      counters: whileAlive(life, this.#counters),
      events: {
        publish: whileAlive(life, this.events.publish),
        wait: whileAlive(life, this.events.wait),
        release: whileAlive(life, this.events.release),
      },
      journal: { ...journal, append: whileAlive(life, this.#append) },
      ports: {
        clock: time.clock,
        timers: {
          after: (delayMs, fire) => time.timers.after(delayMs, () => life.act(fire)),
          immediate: (fire) => time.timers.immediate(() => life.act(fire)),
        },
        random: seededRandom(`${seed}/${++this.#incarnations}`),
      },
      index: this.#index,
      sandbox,
      log,
    });
    return { ...engine, life };
  }

  readonly #append: Journal['append'] = async (stream, events, options) => {
    const appended = await this.#parts.journal.append(stream, events, options);
    if (!appended.ok) return appended;
    if (stream.startsWith('run/')) {
      const runId = stream.slice('run/'.length) as RunId;
      const history = this.histories.get(runId) ?? [];
      this.histories.set(runId, history);
      for (const { type, body } of events) history.push({ type, ...(body as object) } as RunEvent);
    }
    this.#parts.onWrite?.();
    if (events.some(({ type }) => type === 'run.completed')) {
      this.#completion.resolve();
      this.#completion = Promise.withResolvers();
    }
    return appended;
  };
}
