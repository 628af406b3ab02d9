/** Reads the operator's policy file. */
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { readBounded } from '../../host/index.ts';
import { ownPolicies } from './grant-policies.ts';
import { type CheckedPolicies, checkPolicies } from './policy-file.ts';
import { type PolicySource, policySource } from './policy-source.ts';

/** The name of the policy file in a data directory. */
export const POLICY_FILE = 'policy.cedar';
const BYTES_MAX = 256 * 1024;

/** Whether the extension marks a Cedar policy file. Any other file holds resource limits. */
export const isPolicyFile = (file: string): boolean => file.endsWith('.cedar');

/**
 * Returns all problems in the file. Fails with FILE_UNREADABLE, or with POLICY_INVALID if the
 * engine itself fails.
 */
export async function checkPolicyFile(file: string): Promise<Result<CheckedPolicies>> {
  const text = await readBounded(file, BYTES_MAX);
  return text.ok ? checkPolicyText(text.value, file) : text;
}

function checkPolicyText(text: string, file: string): Result<CheckedPolicies> {
  try {
    return success(checkPolicies(text, file));
  } catch (thrown) {
    const reason = `the policy engine cannot read the file: ${reasonOf(thrown)}`;
    return failure('POLICY_INVALID', { file, line: 1, column: 1, reason });
  }
}

/**
 * Loads the file and adds the built-in permits. Fails with FILE_UNREADABLE, or with POLICY_INVALID
 * at the first error.
 */
export async function readPolicyFile(file: string): Promise<Result<PolicySource>> {
  const text = await readBounded(file, BYTES_MAX);
  return text.ok ? policyIn(text.value, file) : text;
}

/** Like `readPolicyFile`, for the text of a file. */
export function policyIn(text: string, file: string): Result<PolicySource> {
  const checked = checkPolicyText(text, file);
  if (!checked.ok) return checked;
  const { source, problems } = checked.value;
  if (source)
    return success(policySource([...source.policies, ...ownPolicies({ log: true })], 'file', file));
  const error = problems.find(({ severity }) => severity === 'error');
  const { line = 1, column = 1, message = 'the file cannot be read' } = error ?? {};
  return failure('POLICY_INVALID', { file, line, column, reason: message });
}
