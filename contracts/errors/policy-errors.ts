/** Authorization errors: policies, approvals, and control of a supervisor from another node. */
import { badInput, denied, missing, row } from './error-row.ts';

export const POLICY_ERRORS = {
  POLICY_INVALID: badInput<{ file: string; line: number; column: number; reason: string }>(
    (d) => `${d.file}:${d.line}:${d.column}: ${d.reason}`,
    'Correct the policy at that location; `skein policy check FILE` lists every problem. Until then the last valid policy stays in force. If there is none, everything is denied.',
  ),
  POLICY_DENIED: denied<{
    action: string;
    resource: string;
    reason: string;
    decision: string;
  }>(
    (d) => `policy denies ${d.action} on ${d.resource}: ${d.reason} (decision ${d.decision})`,
    '`skein policy explain DECISION` shows which policies were evaluated and what is missing.',
  ),
  GUARD_BLOCKED: denied<{
    guard: string;
    on: 'prompt' | 'result' | 'call' | 'answer';
    tool?: string;
    reason?: string;
    /** The tokens that the model used for the blocked answer. */
    usage?: { inputTokens: number; outputTokens: number };
  }>(
    (d) =>
      `the guard ${d.guard} blocked ${d.on === 'answer' ? 'an' : 'a'} ${d.on}${d.tool === undefined ? '' : ` of ${d.tool}`}${d.reason === undefined ? '' : `: ${d.reason}`}`,
    'If the guard has failed or is wrong, correct it and retry the run. Otherwise change the input. The run’s history lists each decision.',
  ),
  REMOTE_CONTROL_REFUSED: row(
    'supervision',
    403,
    1,
    'final',
  )<{ supervisor: string; node: string; type: string; reason: string }>(
    (d) => `supervisor ${d.supervisor} refused ${d.type} from node ${d.node}: ${d.reason}`,
    'Send the message from the supervisor’s own node, or list the module in the supervisor’s `remoteModules` (docs/internals/security.md).',
  ),
  DECISION_NOT_FOUND: missing<{ decision: string }>(
    (d) => `decision ${d.decision} was not found in this node’s audit log`,
    'List the recorded decisions with `skein audit`. Decisions that permit a read-only call are not recorded.',
  ),
  APPROVAL_REQUIRED: row(
    'capability',
    403,
    1,
    'retryable',
  )<{
    approval: string;
    action: string;
    actionHash: string;
    risk: string;
    approvers: number;
    expiresAtMs: number;
    /** The guard that holds the text, if it is not the policy that asks for approval. */
    guard?: string;
  }>(
    (d) =>
      `${d.action} has ${d.risk} risk and needs approval from ${d.approvers === 1 ? 'one approver' : `${d.approvers} approvers`}; the approval request is ${d.approval}`,
    'Review the action with `skein approvals show APPROVAL`, approve it with `skein approvals approve APPROVAL` and a key listed in approvers.yaml, and then repeat the call; for a failed run, use `skein runs retry ID`. An approval is valid for one execution.',
  ),
  APPROVAL_REFUSED: denied<{ approval: string; reason: string; guard?: string }>(
    (d) => `the decision on approval ${d.approval} was rejected: ${d.reason}`,
    'Nothing was approved. `skein approvals show APPROVAL` shows what the approval requires.',
  ),
  APPROVAL_DENIED: denied<{ approval: string; by: string; reason: string; guard?: string }>(
    (d) => `${d.by} denied approval ${d.approval}: ${d.reason}`,
    'An approver reviewed this exact action and denied it. Talk to them before you run it again.',
  ),
  APPROVAL_EXPIRED: row(
    'capability',
    403,
    1,
    'retryable',
  )<{ approval: string; expiresAtMs: number; guard?: string }>(
    (d) => `approval ${d.approval} expired before it was granted`,
    'Run the action again to request a new approval.',
  ),
  APPROVAL_NOT_FOUND: missing<{ approval: string }>(
    (d) => `approval ${d.approval} was not found`,
    'List the pending approvals with `skein approvals ls`.',
  ),
} as const;
