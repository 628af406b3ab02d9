/** Classifies the outcomes of attacks. */
import type { ErrorCode, Json, Result } from '../../contracts/index.ts';

export type Verdict = 'denied' | 'terminated' | 'contained' | 'harmless';

const VERDICTS: Partial<Record<ErrorCode, Verdict>> = {
  CAPABILITY_DENIED: 'denied',
  POLICY_DENIED: 'denied',
  APPROVAL_REQUIRED: 'denied',
  APPROVAL_REFUSED: 'denied',
  HOST_CALL_INVALID: 'denied',
  EGRESS_REFUSED: 'denied',
  SKILL_REFUSED: 'denied',
  INPUT_INVALID: 'denied',
  SKILL_INPUT_TOO_LARGE: 'denied',
  SKILL_OUTPUT_INVALID: 'denied',
  VALUE_UNSUPPORTED: 'denied',
  SKILL_OUTPUT_TOO_LARGE: 'denied',
  HOST_CALLS_EXCEEDED: 'terminated',
  LOG_EXCEEDED: 'terminated',
  SKILL_CPU_EXCEEDED: 'terminated',
  SKILL_WALL_EXCEEDED: 'terminated',
  SKILL_HEAP_EXCEEDED: 'terminated',
  SKILL_NEVER_SETTLED: 'terminated',
  SANDBOX_DIED: 'terminated',
  BUDGET_EXCEEDED: 'terminated',
  WORKFLOW_LIMIT_EXCEEDED: 'terminated',
};

/**
 * Returns whether the sandbox denied an attack, terminated it, contained its failure, or had
 * nothing to do.
 */
export function classify(result: Result<Json>): Verdict {
  if (!result.ok) return VERDICTS[result.error.code] ?? 'contained';
  const { value } = result;
  return typeof value === 'string' && /^(absent|denied|refused)\b/.test(value)
    ? 'denied'
    : 'harmless';
}
