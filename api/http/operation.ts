/** Defines an operation of the HTTP API: its route, schemas, required role and handler. */
import type { Static, TObject, TSchema } from 'typebox';
import type { ActorMessage } from '../../actors/index.ts';
import type { CorrelationId, Failure, Json, Result, TraceHeaders } from '../../contracts/index.ts';
import { CALL_FRAME_BYTES } from '../client/connections/protocol.ts';
import type { ControlClient } from '../control/client.ts';
import type { ActorTokens } from './actor-tokens.ts';
import type { Caller, Role } from './api-keys.ts';
import type { GatewayTenants } from './gateway-tenants.ts';
import type { Quotas } from './quotas.ts';

/** The body limit of a request that carries a run's input. */
export const INPUT_BYTES = 16 * 1024 * 1024;
/** The body limit of a call of an actor: the largest value that it can store, and room for its escapes. */
export const ACTOR_CALL_BYTES = CALL_FRAME_BYTES;

/** Checks a read against the policy and records it in the audit log. Both methods fail with POLICY_DENIED. */
interface ReadChecks {
  check(session: Session, operation: string, target: string): Promise<Failure | undefined>;
  checkCommand(
    session: Session,
    command: {
      readonly route: string;
      readonly name: string;
      readonly body: Readonly<Record<string, unknown>> | undefined;
    },
  ): Promise<Failure | undefined>;
}

/** The authenticated caller of one request, and the services that its handler can use. */
export interface Session {
  readonly caller: Caller;
  readonly node: ControlClient;
  readonly quotas: Quotas;
  readonly dataDir: string;
  /** Set if reads are audited. The router checks those of operations, and a handler those of its own protocol. */
  readonly reads?: ReadChecks | undefined;
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
  /** The W3C Trace Context of the client that caused this work. */
  readonly callerTrace?: TraceHeaders | undefined;
  /** Collects the attributes of the request's span that name what it is about. */
  readonly subject?: Record<string, string> | undefined;
  /** The ID in the response, if the operation has `isCorrelated`. */
  readonly correlationId?: CorrelationId | undefined;
  /** Set if the client's connection can carry the output of a run after the response to its start. */
  readonly sendOutput?: ((output: Promise<Json | undefined>) => void) | undefined;
}

/** A validated request. */
export interface ApiRequest<Query = unknown, Body = unknown> extends Session {
  /** The value of `{id}` in the path. */
  readonly name: string;
  readonly query: Query;
  readonly body: Body;
  readonly idempotencyKey: string | undefined;
  /** The request has the header `Prefer: return=minimal` of RFC 7240. */
  readonly prefersMinimal?: boolean | undefined;
  readonly tokens: ActorTokens;
  readonly tenants: GatewayTenants;
  /**
   * Checks the policy for this operation on a run, approval or actor, and records the decision in
   * the audit log. Call it after finding the target and before changing anything. Fails with
   * POLICY_DENIED.
   */
  readonly permit: (on?: string, operation?: string) => Promise<Result<unknown>>;
  /** Calls `work` in turn with the tenant's costly operations. An operation with `isCostly` must not use it. */
  readonly inTurn: <T>(work: () => Promise<T>) => Promise<T>;
  /** Returns this operation and the implied ones, for a request with which the node checks them. */
  readonly deferPermit: (implied: readonly string[]) => readonly string[];
  /** Like `permit` on an actor, and then sends it the message and returns its reply. */
  readonly askPermitted: (message: ActorMessage) => Promise<Result<unknown>>;
}

/** One operation of the HTTP API. */
export interface Operation {
  readonly id: string;
  readonly method: 'GET' | 'POST';
  /** `{id}` matches one path segment. */
  readonly path: string;
  readonly summary: string;
  /** The lowest role that may call it. */
  readonly role: Role;
  /** The gateway gives each request a correlation ID, which the response has in a header and in any error. */
  readonly isCorrelated?: boolean;
  readonly query?: TObject;
  readonly body?: TSchema;
  /** The body limit. Defaults to 64 KiB. */
  readonly maxBodyBytes?: number;
  /** What the error for a larger body suggests, if the advice for a run's input does not apply. */
  readonly bodyAdvice?: string;
  readonly status: 200 | 201 | 202;
  /** The response schema, or null for an event stream. */
  readonly answer: TSchema | null;
  /** The named schema in the OpenAPI document that describes the data of each streamed event. */
  readonly eventSchema?: 'RunEvent' | 'SubscriptionMessage' | 'StreamMessage';
  /** The handler may return `EventData` instead of JSON. */
  readonly mayStream?: true;
  /** The operation is expensive for the node, so each tenant runs one such operation at a time. */
  readonly isCostly?: true;
  /** The operation is performed once for each `Idempotency-Key`. */
  readonly takesIdempotencyKey?: true;
  /** With `Prefer: return=minimal`, the response has only `id`. */
  readonly hasMinimalAnswer?: true;
  /** The operation accepts tokens, from any origin. Its handler must check their scope. */
  readonly takesToken?: true;
  /** A request socket carries the operation too. Its body limit must exceed that of the socket's frames. */
  readonly isOnSocket?: true;
  /** Marks a POST that changes nothing and so needs no policy check. */
  readonly isReadOnly?: true;
  /** Marks a POST that is also served for a tenant that is suspended, is being deleted or does not exist. */
  readonly ignoresTenantState?: true;
  readonly handle: (request: ApiRequest<never, never>) => Promise<Result<unknown>>;
}

/** A handler's result that is sent as server-sent events, one for each string. */
export class EventData {
  readonly lines: AsyncIterable<string>;

  constructor(lines: AsyncIterable<string>) {
    this.lines = lines;
  }
}

/** Defines an operation whose handler is typed by its query and body schemas. */
export const operation = <Q extends TObject, B extends TSchema>(
  id: string,
  definition: Omit<Operation, 'id' | 'does' | 'query' | 'body'> & {
    readonly query?: Q;
    readonly body?: B;
    readonly handle: (request: ApiRequest<Static<Q>, Static<B>>) => Promise<Result<unknown>>;
  },
): Operation => ({ id, ...definition, handle: definition.handle as Operation['handle'] });
