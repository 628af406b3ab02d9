/** What a skill call reports to its run, and the types that those messages carry. */

import type { Json, ResponsePart, Result, SkeinError } from '../contracts/index.ts';
import type { ActorRef } from '../kernel/index.ts';
import type { Checkpoint, Demand } from '../sandbox/index.ts';
import type { GuardRequest } from './effects/guard-requests.ts';

/** An amount to spend, or an amount that was spent. */
export type Cost = {
  readonly [Name in 'attempts' | 'cpuMs' | 'egressBytes' | 'tokens' | 'cost']?: number;
};

/**
 * The budget that was granted. If it is less than was requested, `short` is the error to report
 * should it run out.
 */
export type Granted = Cost & { readonly short?: SkeinError };

/** Identifies one call of a step. A `forEach` step has several, numbered from 0. */
export interface OfCall {
  readonly step: string;
  readonly call: number;
}
/** Identifies one attempt of a call. */
export interface OfAttempt extends OfCall {
  /** The number of the attempt, from 1. */
  readonly attempt: number;
}

/** An attempt, with the actor of its run. */
export interface AttemptOfRun extends OfAttempt {
  readonly run: ActorRef;
}

/** Items after an attempt's first `from`, a model's text after its first `at` characters, or a new start. */
export type CallOutput =
  | { readonly from: number; readonly items: readonly Json[] }
  | { readonly at: number; readonly text: string }
  | { readonly restart: 'execution' | 'answer' };

/** An event that only current listeners receive. It is not journaled. */
export type TransientEvent = SkillLogged | StepProgressed;

/** A chunk of a language model's streamed response. */
export type ModelStreamed = {
  readonly type: 'model.streamed';
  readonly text: string;
  /**
   * The number of characters before this chunk. 0 marks the start of a response, also after a
   * retry.
   */
  readonly at: number;
  /** Its position in the run's stream, and the attempt that it belongs to. Skein always sets both. */
  readonly sequence?: number;
  readonly attempt?: number;
} & OfCall;

/** A tool has reported new progress, or an attempt that the history omits has failed. */
export type StepProgressed = {
  readonly type: 'step.progressed';
  /** It is in the form of `encodeValue`. */
  readonly progress?: Json;
  readonly error?: SkeinError;
} & OfAttempt;

/** A log line of a skill. */
export type SkillLogged = {
  readonly type: 'skill.logged';
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly message: string;
  readonly fields?: Json;
} & OfCall;

/** A run actor, as seen by its calls. */
export type RunRef = ActorRef<{
  /** Reserves budget. Fails with BUDGET_EXCEEDED. */
  spend: { payload: { readonly call: string; readonly wanted: Cost }; reply: Result<Granted> };
  /** Releases the unused part of a reservation. */
  giveBack: {
    payload: { readonly call: string; readonly taken: Cost; readonly used: Cost };
    reply: unknown;
  };
  /** Records that an attempt is about to cause a side effect. Replies with an error if that was not recorded. */
  reach: { payload: OfAttempt; reply: SkeinError | undefined };
  /** Records the new effects of an attempt, and replies as `reach` does. */
  checkpoint: { payload: OfAttempt & Checkpoint; reply: SkeinError | undefined };
  /** Adds to the run's stream. */
  output: { payload: OfAttempt & { readonly output: CallOutput }; reply: unknown };
  /** Executes, records or recalls the decisions of a call's guards. */
  guard: { payload: OfAttempt & { readonly request: GuardRequest }; reply: unknown };
  /** Gives a workflow's code a part of a response. */
  part: { payload: OfAttempt & { readonly part: ResponsePart }; reply: Demand | undefined };
}>;
