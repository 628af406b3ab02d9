/** Names what withholds a capability: the manifest, the plan, the resource limits or a test. */
import {
  failure,
  type Json,
  type Result,
  requesterOf,
  type SkillManifest,
} from '../../contracts/index.ts';
import { NOT_GRANTED } from '../capabilities/dispatch.ts';
import { explainEgressRefusal } from '../egress/egress.ts';
import type { Withheld } from './run-request.ts';

/** Adds the cause to the denial of a host call, and returns any other result unchanged. */
export function explainDenial(
  served: Result<Json>,
  manifest: SkillManifest,
  withheld: Withheld = {},
): Result<Json> {
  if (served.ok) return served;
  if (served.error.code === 'EGRESS_REFUSED') return explainEgressRefusal(served, manifest);
  if (served.error.code !== 'CAPABILITY_DENIED') return served;
  const { capability, reason: deniedBecause } = served.error.details as {
    readonly capability: string;
    readonly reason: string;
  };
  if (deniedBecause !== NOT_GRANTED) return served;
  const isAsked = Object.hasOwn(manifest.capabilities ?? {}, capability);
  const unasked = manifest.workflow?.sealed
    ? 'the code was submitted without it in `grants`'
    : `${requesterOf(manifest)} does not request it in \`capabilities\``;
  const reason = isAsked ? withheld[capability] : unasked;
  return reason === undefined ? served : failure('CAPABILITY_DENIED', { capability, reason });
}
