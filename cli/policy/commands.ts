/**
 * Declares the commands that control what skills may do: policy, audit log, approvals and kill
 * switch.
 */
import { type Command, Option } from 'commander';
import { add, does } from '../shared/command.ts';
import { timeSince, wholeNumber } from '../shared/flags.ts';
import type { VoteOptions } from './approvals.ts';
import type { AuditOptions } from './audit.ts';
import type { ExplainOptions } from './policy.ts';

export function addPolicy(program: Command): void {
  const policies = () => import('./policy.ts');
  const policy = add(program, 'policy', 'Check, show and explain the access policy');
  add(policy, 'check', 'Validate a policy file')
    .argument('<file>', 'policy.cedar')
    .action(
      does(async (options, file: string) => (await policies()).checkPolicyCommand(file, options)),
    );
  add(policy, 'show', 'Show the active policy').action(
    does(async (options) => (await policies()).showPolicyCommand(options)),
  );
  add(policy, 'explain', 'Explain why a call is permitted or denied')
    .argument('[decision]', 'decision ID from an error or from skein audit')
    .option('--skill <name>', 'instead of a decision ID: the skill, as name or name@range')
    .option('--call <call>', 'host call to evaluate, e.g. http.request or kv.set')
    .option('--args <json>', 'call arguments: a JSON array, or a single value')
    .option('--tenant <name>', 'tenant to evaluate the call for')
    .action(
      does(async (options: ExplainOptions, decision?: string) =>
        (await policies()).explainPolicyCommand(decision, options),
      ),
    );
  add(program, 'audit', 'Show the audit log')
    .option(
      '--since <time>',
      'start time: a duration ago (30m) or a timestamp (2027-01-31T12:00)',
      timeSince,
    )
    .option('--until <time>', 'end time: a duration ago (5m) or a timestamp', timeSince)
    .option('--skill <name>', 'filter by skill')
    .option('--tenant <name>', 'filter by tenant')
    .option('--denied', 'only denials')
    .option('--report', 'write a summary to the data directory, as Markdown and JSON')
    .addOption(
      new Option('--limit <n>', 'maximum number of entries, counted from the newest')
        .default(100)
        .argParser(wholeNumber(1, 1_000)),
    )
    .action(
      does(async (options: AuditOptions) => (await import('./audit.ts')).auditCommand(options)),
    );
}

export function addApprovals(program: Command): void {
  const votes = () => import('./approvals.ts');
  const approvals = add(program, 'approvals', 'Review, approve or deny high-risk actions');
  add(approvals, 'ls', 'List pending and past approval requests').action(
    does(async (options) => (await votes()).listApprovalsCommand(options)),
  );
  add(approvals, 'show', 'Show the action, votes and expiry of a request')
    .argument('<approval>', 'its ID')
    .action(does(async (options, id: string) => (await votes()).showApprovalCommand(id, options)));
  for (const verdict of ['approve', 'deny'] as const) {
    const vote = add(
      approvals,
      verdict,
      `${verdict === 'approve' ? 'Approve' : 'Deny'} a request, signed with your key`,
    )
      .argument('<approval>', 'its ID')
      .addOption(
        new Option('--key <file>', 'your private key, from skein skills keygen')
          .env('SKEIN_APPROVER_KEY')
          .makeOptionMandatory(),
      )
      .addOption(
        new Option('--as <name>', 'your name in approvers.yaml')
          .env('SKEIN_APPROVER')
          .makeOptionMandatory(),
      );
    if (verdict === 'deny')
      vote.requiredOption('--reason <text>', 'reason to record in the audit log');
    vote.action(
      does(async (options: VoteOptions, id: string) =>
        (await votes()).voteCommand(verdict, id, options),
      ),
    );
  }
}
