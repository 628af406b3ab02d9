/**
 * Checks host calls against grants and dispatches them to capabilities. The default is to deny: a
 * call is served only if the manifest requests the capability, the operator's policy grants it and
 * the node has a backend for it.
 */
import {
  type Capabilities,
  type CapabilityGrants,
  type Failure,
  failure,
  type Json,
  type Result,
} from '../../contracts/index.ts';
import { CAPABILITIES } from './all-capabilities.ts';
import type { HostEffects } from './backends.ts';
import { CALLS, CAPABILITY_NAMES, type CapabilityName, capabilityOf } from './call-table.ts';
import type { Capability, CapabilityAction, CapabilityCall } from './capability.ts';

export type { CapabilityCall, HostEffects };

/** Intersects the manifest's requests with the policy's grants, per capability. */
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
 * Turns the manifest's requests into grants, for use when the policy alone decides each call. A
 * host may be `*`, which stands for whichever host the policy permits. Secrets always need an
 * explicit grant.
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

/** The default reason for a denial. */
export const NOT_GRANTED = 'it was not granted';

const capabilityFor = (call: string): Capability | undefined => {
  const name = capabilityOf(call);
  return Object.hasOwn(CAPABILITIES, name)
    ? (CAPABILITIES[name as CapabilityName] as Capability)
    : undefined;
};

/**
 * Returns the resource that a call would access, or undefined for an unknown call. Never throws.
 */
export const actionOf = (
  call: Pick<CapabilityCall, 'name' | 'args'>,
): CapabilityAction | undefined => capabilityFor(call.name)?.actionOf(call);

/** Returns the arguments that an approver reviews for a call that `refuseCall` has accepted. */
export const reviewedArguments = ({
  name,
  args,
}: Pick<CapabilityCall, 'name' | 'args'>): readonly Json[] =>
  capabilityFor(name)?.forReview?.(args) ?? args;

/**
 * Returns why a call cannot be served on this node regardless of policy; without `effects`, on any
 * node. It has no side effects. The failure is CAPABILITY_DENIED, HOST_CALL_INVALID or
 * EGRESS_REFUSED.
 */
export function refuseCall(
  { name, args, fetch }: Pick<CapabilityCall, 'name' | 'args' | 'fetch'>,
  grants: CapabilityGrants,
  effects?: HostEffects,
): Failure | undefined {
  const capability = capabilityOf(name);
  const denied = (reason: string) => failure('CAPABILITY_DENIED', { capability, reason });
  const row = capabilityFor(name);
  if (!row) return denied('there is no such capability');
  const known = capability as CapabilityName;
  const grant = grants[known];
  if (!grant) return denied(NOT_GRANTED);
  if (effects && !effects[known]) return denied(`this node has no ${row.lacks}`);
  if (!Object.hasOwn(CALLS[known], name.slice(capability.length + 1)))
    return failure('HOST_CALL_INVALID', { capability, reason: `the call ${name} does not exist` });
  return row.refuse({ name, args, fetch }, grant as never, grants);
}

const ended = (): Failure => failure('RUN_CANCELLED', { reason: 'the run has ended' });

/** Returns why the backend would refuse a call that `refuseCall` has accepted. */
export async function refuseBeforeApproval(
  call: CapabilityCall,
  effects: HostEffects,
): Promise<Failure | undefined> {
  const backend = effects[capabilityOf(call.name) as CapabilityName];
  const checked = await capabilityFor(call.name)?.beforeApproval?.(call, backend as never);
  if (checked && call.signal.aborted) return ended();
  return checked?.ok === false ? checked : undefined;
}

/** Serves one host call. Never rejects; every refusal has an error code. */
export async function serveCall(
  call: CapabilityCall,
  grants: CapabilityGrants,
  effects: HostEffects,
): Promise<Result<Json>> {
  const refused = refuseCall(call, grants, effects);
  if (refused) return refused;
  // The run ended while the policy was deciding.
  if (call.signal.aborted) return ended();
  const name = capabilityOf(call.name) as CapabilityName;
  const { serve } = CAPABILITIES[name] as Capability;
  try {
    return await serve(call, grants[name] as never, effects[name] as never, { effects });
  } catch {
    return failure('INTERNAL', { reason: `host call ${call.name} failed` });
  }
}
