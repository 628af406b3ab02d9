/**
 * Capabilities: what a skill may do besides compute. The engine denies by default: a call is served only when the manifest
 * asked for the capability, the operator's policy granted it, and the node has a body for it.
 */
import {
  type Capabilities,
  type CapabilityGrants,
  type Failure,
  failure,
  type Json,
  type Result,
} from '../contracts/index.ts';
import { CALLS, CAPABILITY_NAMES, type CapabilityName, capabilityOf } from './call-table.ts';
import type {
  Capability,
  CapabilityAction,
  CapabilityCall,
  HostEffects,
} from './capabilities/capability.ts';
import { CAPABILITIES } from './capabilities/table.ts';

export type { CapabilityCall, HostEffects };

/** Manifest asks ∩ policy grants, capability by capability. */
export function effectiveGrants(
  asked: Capabilities | undefined,
  policy: CapabilityGrants,
): CapabilityGrants {
  const rows = CAPABILITY_NAMES.map((name) => {
    const { effective } = CAPABILITIES[name] as Capability;
    return [name, effective(asked?.[name] as never, policy[name] as never)] as const;
  });
  return Object.fromEntries(rows.filter(([, grant]) => grant !== undefined));
}

/**
 * What the manifest asks for, where it is left to the policy alone, which then decides about each call. Hosts may be `*` there: the one that the policy
 * permits. Secrets are had by grant only.
 */
export function askedGrants(asked: Capabilities = {}): CapabilityGrants {
  const { http, log, secret: _, ...others } = asked;
  const given = Object.entries(others).filter(([, ask]) => ask !== false);
  const reading = ['GET', 'HEAD'];
  return {
    ...Object.fromEntries(given),
    ...(http ? { http: { ...http, methods: http.methods ?? reading } } : {}),
    log: log !== false,
  };
}

/** What a refusal says where nobody says more. */
export const NOT_GRANTED = 'it was not granted';

const rowOf = (call: string): Capability | undefined => {
  const name = capabilityOf(call);
  return Object.hasOwn(CAPABILITIES, name)
    ? (CAPABILITIES[name as CapabilityName] as Capability)
    : undefined;
};

/** What a call would touch; undefined for a call that there is not. Never throws. */
export const actionOf = (
  call: Pick<CapabilityCall, 'name' | 'args'>,
): CapabilityAction | undefined => rowOf(call.name)?.actionOf(call);

/**
 * Why a call cannot be served here, whoever permits it; without `effects`, on any node. It asks nobody and changes nothing.
 * Failures: CAPABILITY_DENIED, HOST_CALL_INVALID, EGRESS_REFUSED.
 */
export function refuseCall(
  { name, args }: Pick<CapabilityCall, 'name' | 'args'>,
  grants: CapabilityGrants,
  effects?: HostEffects,
): Failure | undefined {
  const capability = capabilityOf(name);
  const denied = (reason: string) => failure('CAPABILITY_DENIED', { capability, reason });
  const row = rowOf(name);
  if (!row) return denied('there is no such capability');
  const known = capability as CapabilityName;
  const grant = grants[known];
  if (!grant) return denied(NOT_GRANTED);
  if (effects && !effects[known]) return denied(`this node has no ${row.lacks}`);
  if (!Object.hasOwn(CALLS[known], name.slice(capability.length + 1)))
    return failure('HOST_CALL_INVALID', { capability, reason: `there is no ${name}` });
  return row.refuse({ name, args }, grant as never, grants);
}

/** Serves one host call. Never rejects; every refusal has a code. */
export async function serveCall(
  call: CapabilityCall,
  grants: CapabilityGrants,
  effects: HostEffects,
): Promise<Result<Json>> {
  const refused = refuseCall(call, grants, effects);
  if (refused) return refused;
  // The policy took its time, and the run ended meanwhile.
  if (call.signal.aborted) return failure('RUN_CANCELLED', { reason: 'the run has ended' });
  const name = capabilityOf(call.name) as CapabilityName;
  const { serve } = CAPABILITIES[name] as Capability;
  try {
    return await serve(call, grants[name] as never, effects[name] as never, { effects });
  } catch {
    return failure('INTERNAL', { reason: `host call ${call.name} failed` });
  }
}
