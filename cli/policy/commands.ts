/** The commands for whoever answers for what skills may do. */
import { type Command, Option } from 'commander';
import { add, does } from '../shared/command.ts';
import { timeSince, wholeNumber } from '../shared/flags.ts';
import type { VoteOptions } from './approvals.ts';
import type { AuditOptions } from './audit.ts';
import type { ExplainOptions } from './policy.ts';

export function addPolicy(program: Command): void {
  const policies = () => import('./policy.ts');
  const policy = add(program, 'policy', 'the operator’s policy: check it, show it, explain it');
  add(policy, 'check', 'read a policy file and name every problem with line and column')
    .argument('<file>', 'policy.cedar')
    .action(
      does(async (options, file: string) => (await policies()).checkPolicyCommand(file, options)),
    );
  add(policy, 'show', 'the policy that is in force').action(
    does(async (options) => (await policies()).showPolicyCommand(options)),
  );
  add(policy, 'explain', 'which policies permit and forbid something, and what it would take')
    .argument('[decision]', 'its ID, from an error or from skein audit')
    .option('--skill <name>', 'instead of an ID: the skill, name or name@range')
    .option('--call <call>', 'what it would call: http.request, kv.set')
    .option('--args <json>', 'its arguments: a JSON array, or the only one')
    .option('--tenant <name>', 'for whom')
    .action(
      does(async (options: ExplainOptions, decision?: string) =>
        (await policies()).explainPolicyCommand(decision, options),
      ),
    );
  add(program, 'audit', 'what was denied and what was done, oldest first')
    .option('--since <time>', 'a span back (30m) or a time (2027-01-31T12:00)', timeSince)
    .option('--until <time>', 'before then: a span back (5m) or a time', timeSince)
    .option('--skill <name>', 'of one skill')
    .option('--tenant <name>', 'what concerns this tenant')
    .option('--denied', 'denials alone')
    .option('--report', 'what it adds up to, as md and json in the data directory')
    .addOption(
      new Option('--limit <n>', 'the latest so many').default(100).argParser(wholeNumber(1, 1_000)),
    )
    .action(
      does(async (options: AuditOptions) => (await import('./audit.ts')).auditCommand(options)),
    );
}

export function addApprovals(program: Command): void {
  const votes = () => import('./approvals.ts');
  const approvals = add(program, 'approvals', 'actions that wait for people');
  add(approvals, 'ls', 'those that wait and those that did, newest first').action(
    does(async (options) => (await votes()).listApprovalsCommand(options)),
  );
  add(approvals, 'show', 'the exact action, who approved it, when it expires')
    .argument('<approval>', 'its ID')
    .action(does(async (options, id: string) => (await votes()).showApprovalCommand(id, options)));
  for (const verdict of ['approve', 'deny'] as const) {
    const vote = add(approvals, verdict, `${verdict} exactly what is shown, with your key`)
      .argument('<approval>', 'its ID')
      .addOption(
        new Option('--key <file>', 'your key, as `skein skills keygen` makes it')
          .env('SKEIN_APPROVER_KEY')
          .makeOptionMandatory(),
      )
      .addOption(
        new Option('--as <name>', 'your name in approvers.yaml')
          .env('SKEIN_APPROVER')
          .makeOptionMandatory(),
      );
    if (verdict === 'deny') vote.requiredOption('--reason <text>', 'why, for the audit log');
    vote.action(
      does(async (options: VoteOptions, id: string) =>
        (await votes()).voteCommand(verdict, id, options),
      ),
    );
  }
}
