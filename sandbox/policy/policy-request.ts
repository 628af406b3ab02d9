/** Policy requests and decisions, as plain data. */

import { createHash } from 'node:crypto';
import { canonicalJson, type SkillPackage, type TenantId } from '../../contracts/index.ts';
import type { CapabilityAction, CapabilityCall } from '../capabilities/capability.ts';
import { ACTIONS } from './actions.ts';
import type { Risk } from './risk.ts';

/** The skill or person for which a decision is made. */
export interface Principal {
  readonly name: string;
  readonly version: string;
  readonly contentHash: string;
  readonly tenant: string;
}

/**
 * Returns a skill's principal. A skill run from a folder is `./name`, so it cannot inherit the
 * permits of the registered skill with that name.
 */
export function principalOf(
  { manifest, contentHash, folder, deployment }: SkillPackage,
  tenant: TenantId,
): Principal {
  // Any tenant can upload any name, so a permit for one tenant's code must not match another's.
  const scope = deployment ? `${tenant}/` : folder === undefined ? '' : './';
  const name = scope + manifest.name;
  return { name, version: manifest.version, contentHash, tenant };
}

/**
 * A request for a decision. For a host call, the capability's `actionOf` supplies the resource and
 * attributes.
 */
export interface PolicyRequest extends CapabilityAction {
  readonly principal: Principal;
  readonly action: string;
}

/** Whether a request is permitted, by which policies, and at what risk. */
export interface Decision {
  /**
   * Derived from the policy and the request, so identical requests under one policy share an ID.
   */
  readonly id: string;
  readonly allowed: boolean;
  /** The highest risk among the determining permits, which default to the action's risk. */
  readonly risk: Risk;
  /** The IDs of the determining policies: the permits if allowed, the forbids if denied. */
  readonly determining: readonly string[];
  readonly reasons: readonly string[];
  readonly policyHash: string;
  readonly cached: boolean;
  /** An infrastructure fault kept the policy from deciding. The request is not allowed now, but is not denied. */
  readonly isUndecided?: true;
}

/** Hashes the policy and the canonical form of the request to 16 hex characters. */
export const decisionId = (policyHash: string, request: PolicyRequest): string =>
  createHash('sha256')
    .update(`${policyHash}\n${canonicalJson(request)}`)
    .digest('hex')
    .slice(0, 16);

/** Creates a denial that no policy made, for when the engine fails, times out or is missing. */
export const refusal = (request: PolicyRequest, reason: string, policyHash = ''): Decision => ({
  id: decisionId(policyHash, request),
  allowed: false,
  risk: ACTIONS[request.action]?.risk ?? 'high',
  determining: [],
  reasons: [reason],
  policyHash,
  cached: false,
});

/** Creates the answer to a request that must wait until an infrastructure fault has ended. */
export const undecided = (request: PolicyRequest, reason: string): Decision => ({
  ...refusal(request, reason),
  isUndecided: true,
});

/** Returns the hex SHA-256 hash that binds an approval to one exact action. */
export function actionHash(
  { name, args }: Pick<CapabilityCall, 'name' | 'args'>,
  { tenant, contentHash }: Principal,
): string {
  const action = canonicalJson({ args, call: name, contentHash, tenant });
  return createHash('sha256').update(`skein-action-1\n${action}`).digest('hex');
}
