/**
 * A policy set as plain data for storage and for sending to threads: named policy texts and a hash
 * of the whole.
 */
import { createHash } from 'node:crypto';
import type { Risk } from './risk.ts';

/** One policy with its ID and source line. */
export interface NamedPolicy {
  /**
   * The `@id` annotation, or else `FILE:LINE`. A grant's policy has an ID such as
   * `grants.http.api.example.com`.
   */
  readonly id: string;
  readonly text: string;
  readonly effect: 'permit' | 'forbid';
  /** The `@risk` annotation. */
  readonly risk?: Risk;
  /** The line in the operator's file. */
  readonly line?: number;
}

/** Policies that are in force together. */
export interface PolicySource {
  /** The hex SHA-256 hash of the IDs, texts and risks. */
  readonly hash: string;
  /** Whether the permits come from the operator's file or from the run's grants. */
  readonly origin: 'file' | 'grants';
  readonly file?: string;
  readonly policies: readonly NamedPolicy[];
}

/** Builds a policy set and computes its hash. */
export function policySource(
  policies: readonly NamedPolicy[],
  origin: PolicySource['origin'],
  file?: string,
): PolicySource {
  const named = policies.map(({ id, text, risk = '' }) => [id, text, risk]);
  const hash = createHash('sha256').update(JSON.stringify(named)).digest('hex');
  return { hash, origin, file, policies };
}
