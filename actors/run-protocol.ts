/** What a skill call reports to its run, and the types that those messages carry. */

import type { Json, Result, SkeinError } from '../contracts/index.ts';
import type { ActorRef } from '../kernel/index.ts';

/** An amount to spend, or an amount that was spent. */
export type Cost = {
  readonly [Name in 'attempts' | 'cpuMs' | 'egressBytes' | 'tokens' | 'cost']?: number;
};

/** What may be spent. `short`: it is less than was wanted, and why, for whoever does not come out with it. */
export type Granted = Cost & { readonly short?: SkeinError };

/** One call of a step: a step with `forEach` has several, from 0. */
export interface OfCall {
  readonly step: string;
  readonly call: number;
}
/** Which attempt of which call. */
export interface OfAttempt extends OfCall {
  /** From 1. */
  readonly attempt: number;
}

/** What is heard by whoever listens then, and on no record. */
export type Passing = SkillLogged | ModelStreamed;

/** A piece of what a language model answers, as it comes. */
export type ModelStreamed = {
  readonly type: 'model.streamed';
  readonly text: string;
  /** How many characters came before; 0: it begins, perhaps once more. */
  readonly at: number;
} & OfCall;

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
}>;
