/** A policy that permits exactly what is granted, for simulations, tests and the test kit. */
import type { CapabilityGrants } from '../../contracts/index.ts';
import { PolicyEngine } from './cedar-engine.ts';
import { grantsSource } from './grant-policies.ts';
import type { RunPolicy } from './policy-context.ts';

let engine: PolicyEngine | undefined;

/** Returns the policy for a run that is governed only by its grants. */
export function grantsPolicy(grants: CapabilityGrants): RunPolicy {
  engine ??= new PolicyEngine();
  const one = engine;
  const source = grantsSource(grants);
  return { decide: (request) => one.decide(source, request) };
}
