/** The interface that every capability in this folder implements. */
import {
  type Capabilities,
  type CapabilityGrants,
  type Failure,
  type FetchTerms,
  failure,
  type Json,
  type Mismatch,
  outgoingHeaders,
  type Result,
  type TenantId,
  type TraceHeaders,
  withoutHops,
} from '../../contracts/index.ts';
import { printable } from '../printable.ts';
import type { Effects, HostEffects } from './backends.ts';
import type { CapabilityName } from './call-table.ts';
import type { LiveResponse } from './live-response.ts';

export interface CapabilityCall {
  readonly name: string;
  readonly args: readonly Json[];
  readonly tenant: TenantId;
  readonly skill: string;
  /** The identity that scopes the skill's stored data. Defaults to the skill's name. */
  readonly identity?: string;
  /** Identifies this call of this task across attempts and nodes. */
  readonly idempotencyKey?: string;
  /** Identifies a call that is repeated as it is after an interruption, as that of a workflow is. */
  readonly writer?: string;
  /** Set if `fetch` has made the request. */
  readonly fetch?: FetchTerms | undefined;
  /** Set if the code reads the response while it arrives. */
  readonly live?: LiveResponse | undefined;
  /** The W3C Trace Context headers to send with the request. */
  readonly traceHeaders?: TraceHeaders | undefined;
  /** @internal The same context, for work that stays in Skein. */
  readonly callerTrace?: TraceHeaders | undefined;
  /** Aborts in-flight work when the run ends. */
  readonly signal: AbortSignal;
  /** Reports the number of bytes sent or received. */
  readonly onEgress: (bytes: number) => void;
}

/** Flat attributes that a policy can refer to. */
export type ActionAttributes = Readonly<
  Record<string, string | number | boolean | readonly string[]>
>;

/**
 * The resource that a call would access, as input to the policy. It is derived from the arguments
 * alone, without I/O.
 */
export interface CapabilityAction {
  readonly resource: { readonly type: string; readonly id: string };
  readonly attributes: ActionAttributes;
}

type Asked<C extends CapabilityName> = Capabilities[C];
type Granted<C extends CapabilityName> = CapabilityGrants[C];

export interface Capability<C extends CapabilityName = CapabilityName> {
  /**
   * Intersects what the manifest requests with what is granted. Undefined or false means denied.
   */
  readonly effective: (asked: Asked<C>, granted: Granted<C>) => Granted<C>;
  /** Completes the message "this node has no …" when the backend is missing. */
  readonly lacks: string;
  /**
   * Rejects a call with malformed arguments or one that exceeds the grant, regardless of policy.
   * Performs no I/O.
   */
  readonly refuse: (
    call: Pick<CapabilityCall, 'name' | 'args' | 'fetch'>,
    grant: NonNullable<Granted<C>>,
    /** All grants, for a capability that depends on another. */
    grants: CapabilityGrants,
  ) => Failure | undefined;
  /**
   * Asks the backend whether its configuration rules out a call that `refuse` has accepted, so that
   * nobody is asked to approve it. It has no external effects, and never rejects.
   */
  readonly beforeApproval?: (
    call: CapabilityCall,
    effect: Effects[C],
  ) => Promise<Result<Json>> | undefined;
  /**
   * Performs a call that `refuse` has accepted. A rejection is a defect, and the call then fails
   * with INTERNAL.
   */
  readonly serve: (
    call: CapabilityCall,
    grant: NonNullable<Granted<C>>,
    effect: Effects[C],
    others: { readonly effects: HostEffects },
  ) => Promise<Result<Json>>;
  readonly actionOf: (call: Pick<CapabilityCall, 'name' | 'args'>) => CapabilityAction;
  /**
   * Returns the arguments of an accepted call as an approver sees and signs them, with hashes in
   * place of content that is too large to read. Default: the arguments themselves.
   */
  readonly forReview?: (args: readonly Json[]) => readonly Json[];
}

/** Returns the requested names that are also granted. `*` requests all granted names. */
export const grantedOf = (asked: readonly string[], granted: readonly string[]) =>
  asked.includes('*') ? granted : asked.filter((name) => granted.includes(name));

/** Creates the failure for a call with invalid arguments. */
export const malformed = (capability: CapabilityName, reason: string): Failure =>
  failure('HOST_CALL_INVALID', { capability, reason });

/** Describes where an argument differs from its schema. */
export const mismatchText = ({ pointer, found, expected }: Mismatch): string =>
  printable(`${pointer || '/'}: found ${found}, expected ${expected}`, 500);

/** Creates the failure for a call that exceeds its grant. */
export const denied = (capability: CapabilityName, reason: string): Failure =>
  failure('CAPABILITY_DENIED', { capability, reason });

/**
 * Longer than any capability accepts. An ID of this length may have been truncated, so it is never
 * submitted to the policy.
 */
export const RESOURCE_ID_MAX = 9_000;

/** Converts whatever a skill passed into a bounded string that a policy can match. */
export const resourceId = (given: unknown): string =>
  typeof given === 'string' ? given.slice(0, RESOURCE_ID_MAX) : '';

/** Returns the fields of a call that pass a trace on. */
export const tracingOfCall = (
  callerTrace: TraceHeaders | undefined,
): Pick<CapabilityCall, 'traceHeaders' | 'callerTrace'> => ({
  callerTrace,
  traceHeaders: callerTrace && withoutHops(outgoingHeaders(callerTrace)),
});
