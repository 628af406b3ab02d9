/**
 * The effect log of a run: its random seed, its start time, and every host call with its answer, in
 * delivery order. The same input and effect log produce the same output bytes. The guest is
 * single-threaded and runs only when entered, so the order of answers determines everything else.
 */

import {
  canonicalJson,
  type FetchHint,
  isOutage,
  type Json,
  type SkeinError,
} from '../../contracts/index.ts';
import { WAIT } from '../capabilities/call-table.ts';
import { printable } from '../printable.ts';

export type EffectAnswer =
  { readonly ok: true; readonly value: Json } | { readonly ok: false; readonly error: SkeinError };

/** One recorded host call and its answer. */
export interface TapedEffect {
  /** The call's position in the order of calls, starting at 1. */
  readonly seq: number;
  readonly name: string;
  readonly args: readonly Json[];
  /**
   * Absent if the run ended before the answer arrived. A replay then does not deliver one either.
   */
  readonly answer?: EffectAnswer;
  /** The guest's virtual time after the answer was delivered. Absent for a call that was held for approval. */
  readonly atMs?: number;
}

/** The effect log: all external input of a run, which is enough to re-execute it byte for byte. */
export interface EffectTape {
  readonly seed: string;
  readonly startWallMs: number;
  readonly effects: readonly TapedEffect[];
  /** A replay delivers the input and the answers in their stored key order. By default it sorts their keys. */
  readonly keepsOrder?: true;
}

export interface HostCall {
  readonly seq: number;
  readonly name: string;
  readonly args: readonly Json[];
  readonly fetch?: FetchHint;
}

/** Returns the error of a call at which the run was held for approval or an outage. The guest never received it. */
const holdOf = ({ answer, atMs }: TapedEffect): SkeinError | undefined =>
  answer?.ok === false &&
  (answer.error.code === 'APPROVAL_REQUIRED' || isOutage(answer.error)) &&
  atMs === undefined
    ? answer.error
    : undefined;

const PART = 'http.part';

/** Returns whether an entry is no call, but a part of the response to the call with the same `seq`. */
export const isPart = ({ name }: Pick<TapedEffect, 'name'>): boolean => name === PART;

/** Returns whether a recorded call has an answer for the guest. */
export const isDelivered = (effect: TapedEffect): boolean =>
  effect.answer !== undefined && !holdOf(effect);

/**
 * Returns whether a host call gave the skill a secret, which may then appear anywhere later in its
 * effect log.
 */
export const revealsSecret = ({ name, answer }: TapedEffect): boolean =>
  name === 'secret.get' && answer?.ok === true;

/** Returns whether a failed run has reached nothing outside, because none of its requests has left. */
export const hasSentNothing = ({ effects }: EffectTape): boolean =>
  effects.some(isUnsent) && effects.every((effect) => effect.name === WAIT || isUnsent(effect));

const isUnsent = ({ answer }: TapedEffect): boolean =>
  answer?.ok === false && 'isUnsent' in answer.error.details;

export class EffectRecorder {
  readonly #answered: TapedEffect[];
  readonly #inherited: ReadonlyMap<number, TapedEffect>;
  readonly #open = new Map<number, HostCall>();
  readonly #receiving = new Set<number>();

  /** `inherited` are the answers that the run received before it was held for approval, or cut off. */
  constructor(inherited: readonly TapedEffect[] = []) {
    this.#answered = [...inherited];
    this.#inherited = new Map(inherited.map((effect) => [effect.seq, effect]));
  }

  /** The number of calls without an answer. */
  get openCalls(): number {
    return this.#open.size;
  }

  /** The calls without an answer. */
  get open(): readonly HostCall[] {
    return [...this.#open.values()];
  }

  /** Returns whether the call at this position was answered before the run was held. */
  hasInherited(seq: number): boolean {
    return this.#inherited.has(seq);
  }

  /** Compares a call with the one that was made at its position before the run was held. */
  divergenceOf(call: HostCall): Divergence | undefined {
    const made = this.#inherited.get(call.seq);
    if (!made || textOf(made) === textOf(call)) return undefined;
    // The arguments are left out, because the skill may have read a secret by now.
    return {
      at: call.seq,
      found: `a different ${printable(call.name, 100)}`,
      expected: formatCall(made),
    };
  }

  called(call: HostCall): void {
    this.#open.set(call.seq, call);
  }

  answered(seq: number, answer: EffectAnswer, atMs: number): void {
    const call = this.#open.get(seq);
    if (!call) return;
    this.#open.delete(seq);
    this.#receiving.delete(seq);
    this.#answered.push({ seq, name: call.name, args: call.args, answer, atMs });
  }

  received(seq: number, part: EffectAnswer, atMs: number): void {
    if (!this.#open.has(seq)) return;
    this.#receiving.add(seq);
    this.#answered.push({ seq, name: PART, args: [], answer: part, atMs });
  }

  /** Whether the log has a part of a response, but not its end. */
  get isReceiving(): boolean {
    return this.#receiving.size > 0;
  }

  /** The answered calls and the parts before them, in delivery order. */
  get answers(): readonly TapedEffect[] {
    return this.#answered;
  }

  /** Whether this exact call has already been recorded. */
  knows(call: HostCall): boolean {
    const made = this.#open.get(call.seq) ?? this.#answered.findLast(({ seq }) => seq === call.seq);
    return made !== undefined && textOf(made) === textOf(call);
  }

  errorOf(seq: number): SkeinError | undefined {
    const answer = this.#answered.findLast((effect) => effect.seq === seq)?.answer;
    return answer && !answer.ok ? answer.error : undefined;
  }

  /** `held` is the call that needed approval, if the run ended for that reason. */
  tape(
    seed: string,
    startWallMs: number,
    held?: { readonly seq: number; readonly error: SkeinError },
  ): EffectTape {
    const open = [...this.#open.values()].map(
      ({ seq, name, args }): TapedEffect =>
        seq === held?.seq
          ? { seq, name, args, answer: { ok: false, error: held.error } }
          : { seq, name, args },
    );
    return { seed, startWallMs, effects: [...this.#answered, ...open] };
  }
}

export interface Divergence {
  readonly at: number;
  readonly found: string;
  readonly expected: string;
}

export interface DueAnswer {
  readonly seq: number;
  readonly answer: EffectAnswer;
  readonly atMs: number;
  readonly isPart?: true;
}

/** Answers a run's calls from an effect log and detects the first call that diverges. */
export class EffectReplayer {
  readonly #effects: ReadonlyMap<number, TapedEffect>;
  readonly #answers: readonly TapedEffect[];
  readonly #called = new Set<number>();
  #next = 0;

  constructor(tape: EffectTape) {
    this.#effects = new Map(tape.effects.map((effect) => [effect.seq, effect]));
    this.#answers = tape.effects.filter(isDelivered);
  }

  /** Returns the answers that are now due, in recorded order, or the point of divergence. */
  call(call: HostCall): readonly DueAnswer[] | Divergence {
    const recorded = this.#effects.get(call.seq);
    if (!recorded || textOf(recorded) !== textOf(call)) {
      const expected = recorded ? formatCall(recorded) : 'no further call';
      return { at: call.seq, found: formatCall(call), expected };
    }
    this.#called.add(call.seq);
    return this.#due();
  }

  /** Returns the error with which the recorded run was held for approval at this call, if it was. */
  heldAt(seq: number): SkeinError | undefined {
    const effect = this.#effects.get(seq);
    return effect && holdOf(effect);
  }

  /** Returns the first recorded call that the finished run did not make. */
  missing(): Divergence | undefined {
    for (const effect of this.#effects.values()) {
      if (this.#called.has(effect.seq)) continue;
      return { at: effect.seq, found: 'the end of the run', expected: formatCall(effect) };
    }
    return undefined;
  }

  #due(): DueAnswer[] {
    const due: DueAnswer[] = [];
    for (;;) {
      const next = this.#answers[this.#next];
      if (!next?.answer || !this.#called.has(next.seq)) return due;
      this.#next++;
      due.push({
        seq: next.seq,
        answer: next.answer,
        atMs: next.atMs ?? 0,
        ...(isPart(next) && { isPart: true }),
      });
    }
  }
}

type Called = Pick<HostCall, 'name' | 'args'>;

const textOf = ({ name, args }: Called): string => `${name} ${canonicalJson(args)}`;

/** Formats a call, whose arguments the skill controls, for safe display. */
const formatCall = (call: Called): string => printable(textOf(call), 300);
