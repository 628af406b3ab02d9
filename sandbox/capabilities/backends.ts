/** The interfaces through which capabilities reach the rest of the node. */
import type {
  CallerContext,
  Clock,
  CorrelationId,
  Json,
  KeyValue,
  Random,
  Result,
  TenantId,
  TraceHeaders,
} from '../../contracts/index.ts';
import type { MemoryVerb } from '../../contracts/schemas.ts';
import type { HttpClient } from '../../host/index.ts';
import type { FileRequest } from '../files/file-request.ts';
import type { Secrets } from '../secrets/secret-store.ts';
import type { Models } from '../services/models.ts';
import type { Notify } from '../services/note.ts';

/** A message from a skill to a virtual actor. */
export interface ActorCall {
  readonly kind: string;
  readonly key: string;
  readonly message: string;
  readonly body: Json;
  /** @internal The caller passed no body, which is then null. */
  readonly isBodyOmitted?: boolean;
  readonly tenant: TenantId;
  readonly timeoutMs: number;
  /** The sending actor, if the call is made during an actor turn. */
  readonly from?: string;
  /** @internal The `NAME@VERSION` of the sending code, if a tenant has deployed it. */
  readonly version?: string;
  /** @internal Set for an ask that is sent again after an outage. */
  readonly idempotencyKey?: string;
  /** @internal The idempotency key of a call that an actor's turn makes. */
  readonly turnKey?: string;
  /** @internal The span that makes the call. */
  readonly callerTrace?: TraceHeaders;
  /** The context of the work that makes the call. */
  readonly context?: CallerContext;
}

/** Delivers messages from skills to virtual actors. `callId` identifies a call in every attempt of its task. */
export interface Actors {
  /**
   * Resolves with the reply. Fails with the turn's error, VIRTUAL_* or ASK_TIMEOUT. Never rejects.
   */
  readonly ask: (call: ActorCall, callId?: string) => Promise<Result<Json>>;
  /**
   * Resolves with null once the message is sent; its outcome is not reported. Fails with
   * OVERLOADED. Never rejects.
   */
  readonly tell: (call: ActorCall, callId?: string) => Promise<Result<Json>>;
}

/** The workspace of one run. Never rejects. */
export interface Files {
  readonly serve: (request: FileRequest) => Promise<Result<Json>>;
}

/** A log line written by a skill. */
export interface LogLine {
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly message: string;
  readonly fields?: Json;
  /** The node sets the origin fields, so a skill cannot impersonate another. */
  readonly tenant: TenantId;
  readonly skill: string;
  readonly correlationId: CorrelationId;
  readonly attempt: number;
}

export type LogSink = (line: LogLine) => void;

/** The owner of an agent memory. No other tenant or agent can read it. */
export interface MemoryOwner {
  readonly tenant: TenantId;
  readonly agent: string;
}

/** A skill's request to an agent memory, in the form that `skein/skill` defines. */
export interface MemoryCall {
  readonly call: MemoryVerb;
  readonly owner: MemoryOwner;
  readonly asked: Json;
}

/** The backend that stores agent memories. */
export interface Memories {
  /**
   * Fails with ARGUMENT_INVALID, STATE_UNAVAILABLE or an error of the embedding model. Never
   * rejects.
   */
  readonly serve: (call: MemoryCall) => Promise<Result<Json>>;
}

/** The backend that performs each capability's calls. */
export interface Effects {
  readonly http: HttpClient;
  /** The workspace of this run. */
  readonly fs: Files;
  readonly kv: Omit<KeyValue, 'list'>;
  readonly secret: Secrets;
  readonly actor: Actors;
  readonly notify: Notify;
  readonly llm: Models;
  readonly memory: Memories;
  readonly random: Pick<Random, 'bytes'>;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly log: LogSink;
}

/**
 * The backends available to capabilities. A capability without a backend is unusable even if it is
 * granted.
 */
export type HostEffects = Partial<Effects>;
