/**
 * Adds the output of a run's calls to its stream. What arrives during one write goes into the next.
 * These writes decide nothing, so they need neither a turn nor a place.
 */
import type { OfAttempt, OfCall } from '../../actors/index.ts';
import {
  type Json,
  LIMITS,
  type SkeinError,
  skeinError,
  type TimerHandle,
} from '../../contracts/index.ts';
import type { RunContext, RunStream } from '../engine/run/run-context.ts';
import type { RunEvent } from '../history/events.ts';
import { sequenceAfter, sourceKeyOf } from '../history/stream-record.ts';

type Written = Promise<SkeinError | undefined>;
type Output = { readonly by: OfAttempt } & (
  | { readonly items: Json[] }
  | { text: string; readonly at: number }
);

/** What waits for the next write. */
interface Batch {
  /** The output of each call, in its order. */
  readonly calls: Map<string, Output[]>;
  readonly written: PromiseWithResolvers<SkeinError | undefined>;
  bytes: number;
}

export interface WritingRun extends RunContext {
  /** Appends the events that `record` emits, between two turns. */
  writeAside(record: () => void): Written;
  /** Fails the run in a turn of its own. */
  halt(error: SkeinError): void;
}

/** Beyond this many writes, a run pauses between two, so that a stream of days keeps its history short. */
const PROMPT_WRITES = 10_000;
const WRITES_PER_PAUSE_MS = 25;
const PAUSE_MS_MAX = 2_000;
/** A batch of this size waits for no pause. */
const FULL_BYTES = 64 * 1024;

const ABANDONED = skeinError('RUN_CANCELLED', { reason: 'the call was abandoned' });

export class StreamWriter implements RunStream {
  readonly #run: WritingRun;
  #batch: Batch | undefined;
  #isWriting = false;
  #pause: TimerHandle | undefined;

  constructor(run: WritingRun) {
    this.#run = run;
  }

  add(source: OfAttempt, from: number, items: readonly Json[]): Written {
    const key = sourceKeyOf(source);
    let known = this.#run.record.stream.calls.get(key)?.items ?? 0;
    for (const output of this.#batch?.calls.get(key) ?? [])
      if ('items' in output) known += output.items.length;
    const fresh = items.slice(Math.max(0, known - from));
    const sizes = fresh.map((item) => JSON.stringify(item).length);
    if (sizes.some((bytes) => bytes > LIMITS.streamItemBytes))
      return Promise.resolve(this.#overLimit(LIMITS.streamItemBytes, 'bytes of one stream item'));
    const bytes = sizes.reduce((sum, each) => sum + each, 0);
    return this.#enqueue(source, bytes, (outputs) => {
      const last = outputs.at(-1);
      if (last && 'items' in last) for (const item of fresh) last.items.push(item);
      else if (fresh.length > 0) outputs.push({ by: source, items: fresh });
    });
  }

  /** Adds a piece of a model's answer, after its first `at` characters. */
  addText(source: OfAttempt, text: string, at: number): Written {
    return this.#enqueue(source, text.length, (outputs) => {
      const last = outputs.at(-1);
      if (last && 'text' in last && last.at + last.text.length === at) last.text += text;
      else outputs.push({ by: source, text, at });
    });
  }

  refusalOf(bytes: number): SkeinError | undefined {
    const total = this.#run.record.stream.bytes + (this.#batch?.bytes ?? 0) + bytes;
    return total > LIMITS.streamBytes
      ? this.#overLimit(LIMITS.streamBytes, 'bytes of stream items')
      : undefined;
  }

  /** Records what must precede an event of the run: waiting output, and that a call starts again. */
  before(event: RunEvent): void {
    this.#record();
    if (event.type === 'attempt.started') this.#abandon(event, 'first');
    if (event.type === 'attempt.recovered' || event.type === 'step.resumed')
      this.#abandon(event, 'firstUnsaved');
  }

  /** Records that an attempt executes again on another node, or asks a model again. */
  restart(source: OfAttempt, what: 'execution' | 'answer'): void {
    this.#record();
    if (this.#isOpen(source))
      this.#abandon(source, what === 'answer' ? 'firstOfAnswer' : 'firstUnsaved');
  }

  next(): number {
    this.#record();
    return this.#run.record.stream.last + 1;
  }

  #abandon({ step, call }: OfCall, since: 'first' | 'firstUnsaved' | 'firstOfAnswer'): void {
    const own = this.#run.record.stream.calls.get(sourceKeyOf({ step, call }));
    const { progress } = this.#run.recordOf(step, call) ?? {};
    // A tool continues from its progress, so the items before that still count.
    const from =
      own && progress && progress.attempt === own.attempt
        ? sequenceAfter(own, progress.emitted)
        : own?.[since];
    if (!own || from === undefined) return;
    const source = { step, call, attempt: own.attempt };
    this.#run.emit({
      type: 'stream.abandoned',
      sequence: this.next(),
      from,
      ...source,
      atMs: this.#run.nowMs,
    });
  }

  #isOpen({ step, call, attempt }: OfAttempt): boolean {
    const latest = this.#run.recordOf(step, call);
    return !this.#run.isOver && latest?.attempt === attempt && latest.state === 'running';
  }

  /** Refuses the output that an interrupted run has not written. */
  close(): void {
    this.#pause?.cancel();
    this.#batch?.written.resolve(ABANDONED);
    this.#batch = undefined;
  }

  #overLimit(limit: number, unit: string): SkeinError {
    const workflow = this.#run.record.started.plan;
    return skeinError('WORKFLOW_LIMIT_EXCEEDED', { workflow, limit, unit });
  }

  #enqueue(source: OfAttempt, bytes: number, append: (outputs: Output[]) => void): Written {
    const run = this.#run;
    if (!this.#isOpen(source)) return Promise.resolve(ABANDONED);
    const refusal = this.refusalOf(bytes);
    if (refusal) {
      run.halt(refusal);
      return Promise.resolve(refusal);
    }
    this.#batch ??= { calls: new Map(), written: Promise.withResolvers(), bytes: 0 };
    const batch = this.#batch;
    const outputs = batch.calls.getOrInsertComputed(sourceKeyOf(source), () => []);
    batch.bytes += bytes;
    append(outputs);
    void this.#write();
    return batch.written.promise;
  }

  async #write(): Promise<void> {
    const run = this.#run;
    if (this.#isWriting || !this.#batch) return;
    if (this.#pause && this.#batch.bytes < FULL_BYTES) return;
    this.#pause?.cancel();
    this.#pause = undefined;
    this.#isWriting = true;
    // Lets the current turn end first.
    await undefined;
    if (await run.writeAside(() => this.#record())) this.close();
    this.#isWriting = false;
    const pauseMs = (run.record.stream.entries - PROMPT_WRITES) / WRITES_PER_PAUSE_MS;
    if (pauseMs >= 1 && !run.isOver)
      this.#pause = run.system.timers.after(Math.min(pauseMs, PAUSE_MS_MAX), () => {
        this.#pause = undefined;
        void this.#write();
      });
    void this.#write();
  }

  #record(): void {
    const run = this.#run;
    const batch = this.#batch;
    if (!batch) return;
    this.#batch = undefined;
    for (const outputs of batch.calls.values())
      for (const output of outputs) run.emit(this.#eventOf(output));
    batch.written.resolve(run.durable());
  }

  #eventOf(output: Output): RunEvent {
    const { record, log, nowMs: atMs } = this.#run;
    const { step, call, attempt } = output.by;
    const sequence = record.stream.last + 1;
    if ('text' in output) {
      const { text, at } = output;
      return { type: 'model.streamed', sequence, step, call, attempt, atMs, text, at };
    }
    const [count, items] = [output.items.length, log.store(output.items)];
    return { type: 'stream.emitted', sequence, step, call, attempt, atMs, count, items };
  }
}
