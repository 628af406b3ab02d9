/**
 * Reports the effect log of a skill while it executes, so that it resumes after a crash without
 * repeating its completed effects. A skill that ends after its only effect reports nothing,
 * unless that effect is keyed.
 */
import { type Result, success } from '../../contracts/index.ts';
import { WAIT } from '../capabilities/call-table.ts';
import { type EffectRecorder, revealsSecret, type TapedEffect } from './effect-log.ts';

/** The part of an effect log that is new since the previous checkpoint. */
export interface Checkpoint {
  /** The number of effects before these. */
  readonly from: number;
  readonly effects: readonly TapedEffect[];
  /** The size of the log lines that the skill has written. */
  readonly logBytes: number;
  /** The skill may from now on have caused an effect that the log lacks. */
  readonly isInDoubt: boolean;
}

/** Where the checkpoints of an execution go. */
export interface CheckpointSink {
  readonly isAtMostOnce: boolean;
  /** The first host call is announced, which puts an at-most-once skill in doubt. */
  readonly isAnnounced: boolean;
  /** The execution resumes, so its run already has an effect log, which may be empty. */
  readonly isResumed?: boolean;
  /** Settles when the checkpoint is durable. Never rejects. */
  readonly save: (checkpoint: Checkpoint) => Promise<Result<null>>;
}

/** The host calls that nothing outside the node can notice. Even a GET request may have an effect. */
const HARMLESS: ReadonlySet<string> = new Set([
  WAIT,
  'kv.get',
  'kv.entry',
  'secret.get',
  'clock.now',
  'random.bytes',
  'memory.recall',
  'memory.search',
]);
const isExternal = ({ name }: { readonly name: string }): boolean => !HARMLESS.has(name);

export class Checkpoints {
  readonly #sink: CheckpointSink;
  readonly #recorder: EffectRecorder;
  readonly #logBytes: () => number;
  /** The number of answers that have been sent to the sink, or that it had before. */
  #saved: number;
  /** The number of answers that may be stored. Those from the first secret on may contain it. */
  #storable: number;
  #examined: number;
  #hasUnsavedEffect = false;
  #hasUnstorableEffect = false;
  #isInDoubt: boolean;
  #hasLog: boolean;
  #latest: Promise<Result<null>> = Promise.resolve(success(null));
  #isSaving = false;
  #isStopped = false;

  constructor(sink: CheckpointSink, recorder: EffectRecorder, logBytes: () => number) {
    this.#sink = sink;
    this.#isInDoubt = sink.isAnnounced;
    this.#hasLog = sink.isResumed === true;
    this.#recorder = recorder;
    this.#logBytes = logBytes;
    this.#saved = this.#storable = this.#examined = recorder.answers.length;
  }

  /**
   * Notes a call that the recorder has. If it returns a promise, the call may be served only once that succeeds.
   * The receiver of a keyed call recognises only an exact repeat, so every answer that led to it is saved first.
   */
  beforeCall(name: string, isKeyed = false): Promise<Result<null>> | undefined {
    this.update();
    if (this.#sink.isAtMostOnce) return isExternal({ name }) ? this.#latest : undefined;
    if (!isKeyed || !this.#maySave) return undefined;
    if (!this.#hasLog || this.#saved < this.#storable) this.#save(true);
    return this.#latest;
  }

  /** Saves what is new, if the skill is waiting for a host call. */
  update(): void {
    const { open } = this.#recorder;
    if (open.length === 0 || !this.#maySave) return;
    this.#examine();
    if (!this.#sink.isAtMostOnce) {
      if (this.#hasUnsavedEffect && !this.#isSaving) this.#save(true);
      return;
    }
    const isInDoubt = this.#hasUnstorableEffect || open.some(isExternal);
    const hasChanged = isInDoubt ? !this.#isInDoubt : this.#hasUnsavedEffect;
    if (hasChanged) this.#save(isInDoubt);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** A skill cannot resume in the middle of a response, because the request may get another answer. */
  get #maySave(): boolean {
    return !this.#isStopped && !this.#recorder.isReceiving;
  }

  #examine(): void {
    for (const effect of this.#recorder.answers.slice(this.#examined)) {
      const isStorable = this.#storable === this.#examined++ && !revealsSecret(effect);
      if (isStorable) this.#storable++;
      if (isExternal(effect) && isStorable) this.#hasUnsavedEffect = true;
      else if (isExternal(effect)) this.#hasUnstorableEffect = true;
    }
  }

  #save(isInDoubt: boolean): void {
    const from = this.#saved;
    const effects = this.#recorder.answers.slice(from, this.#storable);
    this.#saved = this.#storable;
    this.#hasUnsavedEffect = false;
    this.#isInDoubt = isInDoubt;
    this.#hasLog = true;
    this.#isSaving = true;
    this.#latest = this.#sink.save({ from, effects, logBytes: this.#logBytes(), isInDoubt });
    void this.#latest.then(({ ok }) => {
      this.#isSaving = false;
      if (ok) this.update();
    });
  }
}
