/** How the guards of a host call are executed and remembered. A run provides this for its calls, and the node for all others. */
import type {
  ActiveGuard,
  GuardInput,
  GuardPoint,
  Json,
  Result,
  Usage,
} from '../../contracts/index.ts';

/** What a guard has decided. `approved` follows `hold` once people have agreed. */
export interface GuardDecision {
  readonly guard: string;
  readonly on: GuardPoint;
  readonly tool?: string;
  readonly verdict: 'pass' | 'rewrite' | 'block' | 'hold' | 'approved';
  readonly reason?: string;
  readonly approval?: string;
  /** What the guard has used, if it is a skill. */
  readonly usage?: Usage;
}

/** The output of a guard, which is not validated yet. */
export interface GuardReply {
  readonly result: Result<Json>;
  readonly usage?: Usage;
}

/** What later calls need in order not to ask the guards or the model again, by key. Null deletes a key. */
export type GuardMemos = Readonly<Record<string, Json>>;

/** What the guards have decided on one text or one answer. */
export interface GuardRecord {
  readonly decisions: readonly GuardDecision[];
  readonly memos?: GuardMemos;
  /** The answers that an actor's turn has received. They become memos if the turn is held later. */
  readonly answers?: GuardMemos;
  /** The turn is held, so it will be repeated from its start. */
  readonly isHeld?: true;
}

/** None of these rejects. */
export interface GuardLink {
  readonly ask: (guard: ActiveGuard, input: GuardInput) => Promise<GuardReply>;
  /** Returns the memo of each key, or null. */
  readonly recall: (keys: readonly string[]) => Promise<Result<readonly Json[]>>;
  readonly record: (record: GuardRecord) => Promise<Result<null>>;
}

/** The stream of a run, which receives a model's text once the guards have passed it. */
export interface TextSink {
  readonly addText: (text: string, at: number) => void;
  readonly abandonText: () => void;
}

/** The guards of a call. */
export interface CallGuards {
  readonly declared: readonly ActiveGuard[];
  readonly link: GuardLink;
  readonly stream?: TextSink | undefined;
}
