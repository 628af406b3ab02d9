/** What the node asks the sandbox to do in one turn of a package's actor. */
import type { MessageReceipt } from '../../cluster/index.ts';
import type {
  CallerContext,
  Json,
  SkillPackage,
  TenantId,
  TraceContext,
  TraceHeaders,
  TurnCause,
  TurnInput,
  TurnOutput,
  Usage,
} from '../../contracts/index.ts';

/** The stored state of an actor: the skill's data, and the version of the skill that wrote it. */
export interface StoredActorState {
  /** Null until the actor has stored something. */
  data: Json;
  version: string | null;
  /** The `version` that the actor declared for its state, if any. */
  stateVersion?: number;
  /** The fields that the initial states of its code have had, and the latest code that was checked for new ones. */
  $fields?: { readonly code: string; readonly known: readonly string[] };
  /** The labels that the `summary` of its code has derived from the data. */
  $summary?: Readonly<Record<string, string>>;
  /** Written only by earlier releases. The next turn moves them to rows of their own. */
  receipts?: readonly MessageReceipt[];
  /** An earlier release has erased the actor, and its record remains only until its receipts expire. */
  isErased?: true;
}

/** A message that waits for an actor. */
export interface QueuedTurn {
  /** The object that the turn will have as its `message`. */
  readonly message: object;
  readonly cause: TurnCause;
}

/** The run that calls an actor. */
export interface CallingRun {
  readonly runId: string;
  readonly workflow: string;
}

/** The sender of a call. `version` is the `NAME@VERSION` of a workflow or an actor that a tenant has deployed. */
export type Caller =
  | { readonly kind: 'client' }
  | {
      readonly kind: 'code';
      readonly version?: string | undefined;
      /** It is sent only while faults are injected, for their scopes. */
      readonly run?: CallingRun;
    };

/** One turn, with what its code and its runner need to know about it. */
export interface DurableActorTurn {
  readonly skill: string;
  readonly tenant: TenantId;
  readonly key: string;
  /** The packages of the version that executes the turn, if the tenant has deployed the actor. */
  readonly deployed?: ReadonlyMap<string, SkillPackage> | undefined;
  /** Who has sent the message, if it is a call. Without it, the work has been accepted and must finish. */
  readonly caller?: Caller | undefined;
  /** The `knownFields` for a record of data format 5, which lists none. */
  readonly earlierFields?: readonly string[] | undefined;
  /** The actor's address, for error messages. */
  readonly address: string;
  readonly cause: TurnCause;
  /**
   * The idempotency key for the turn's side effects. It is the same for every retry of the turn.
   */
  readonly task: string;
  /** Looks up `Invocation.attemptId`. */
  readonly attemptId?: () => string | undefined;
  readonly trace: TraceContext | undefined;
  /** The W3C Trace Context of the client that caused this work. */
  readonly callerTrace?: TraceHeaders | undefined;
  /** The context of the client whose call has led to this turn. A reminder has none. */
  readonly context?: CallerContext | undefined;
  /** Resolves when the state that the turn starts from is durable. */
  readonly committed?: (() => Promise<void>) | undefined;
  /** The `NAME@VERSION` of the deployed code that has made the call or sent the durable message. */
  readonly senderVersion?: string | undefined;
  /** Identifies the message among those that `queued` has returned. */
  readonly message?: object | undefined;
  /** Returns the first messages that wait for the actor. */
  readonly queued?: ((max: number) => readonly QueuedTurn[]) | undefined;
  /** Receives the usage of each execution in the sandbox. */
  readonly onUsage?: ((usage: Usage) => void) | undefined;
  /** See `Invocation.startByMs`. */
  readonly startByMs?: number | undefined;
  readonly reads?: TurnInput['reads'];
  /** The ID of the open storage. Without it, the turn stops at an unanswered read. */
  readonly storage?: number;
}

/** The checked output of a turn, with the package that executed it. */
export type EndedTurn = TurnOutput & {
  readonly version: string;
  readonly code: SkillPackage;
  /** Default: that of `code`. */
  readonly codeId?: string;
};
