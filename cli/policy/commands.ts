/** Declares the commands for the policy, the audit log, approvals and the kill switch. */
import { Option } from 'commander';
import { type CliCommand, HELP_GROUPS } from '../shared/command.ts';
import { oneValue, timeSince, timeSpan, wholeNumber } from '../shared/flags.ts';
import type { VoteOptions } from './approvals.ts';
import type { AuditOptions } from './audit.ts';
import type { HaltFlags } from './halt.ts';
import type { ExplainOptions } from './policy.ts';

export function addPolicyCommands(program: CliCommand): void {
  addPolicy(program);
  addApprovals(program);
  addHalt(program);
}

function addPolicy(program: CliCommand): void {
  const policies = () => import('./policy.ts');
  const policy = program
    .add('policy', 'Check, show and explain the access policy')
    .helpGroup(HELP_GROUPS.policy)
    .example('skein policy check policy.cedar');
  policy
    .add('check', 'Validate a policy file')
    .example('skein policy check policy.cedar')
    .argument('<file>', 'Cedar policy, or YAML file of resource limits')
    .handle(async (options, file: string) => (await policies()).checkPolicyCommand(file, options));
  policy
    .add('show', 'Show the active policy')
    .remote()
    .example('skein policy show')
    .handle(async (options) => (await policies()).showPolicyCommand(options));
  policy
    .add('explain', 'Explain why a call is permitted or denied')
    .example(`skein policy explain --skill hello --call kv.get --args '["a"]'`)
    .argument('[decision]', 'decision ID from an error or from skein audit')
    .option('--skill <name>', 'instead of a decision ID: the skill, as name or name@range')
    .option('--call <call>', 'host call to evaluate, e.g. http.request or kv.set')
    .option('--args <json>', 'call arguments: a JSON array, or a single value')
    .option('--tenant <name>', 'tenant to evaluate the call for', oneValue)
    .notWith('decision', ['--skill', '--call', '--args', '--tenant'])
    .handle(async (options: ExplainOptions, decision?: string) =>
      (await policies()).explainPolicyCommand(decision, options),
    );
  program
    .add('audit', 'Show the audit log')
    .remote()
    .helpGroup(HELP_GROUPS.policy)
    .example('skein audit --denied --since 1h')
    .option(
      '--since <time>',
      'start time: a duration ago (30m) or a timestamp (2027-01-31T12:00)',
      timeSince,
    )
    .option('--until <time>', 'end time: a duration ago (5m) or a timestamp', timeSince)
    .option('--skill <name>', 'filter by skill', oneValue)
    .option('--tenant <name>', 'filter by tenant', oneValue)
    .option('--denied', 'only denials')
    .option('--here', "only this data directory's nodes; works without NATS")
    .addOption(
      new Option(
        '--archive <address>',
        'verify and show the expired entries in this --audit-archive instead',
      )
        .argParser(oneValue)
        .conflicts('report'),
    )
    .option('--report', 'write a summary to the data directory, as Markdown and JSON')
    .addOption(
      new Option('--limit <n>', 'maximum number of entries, counted from the newest')
        .default(100)
        .argParser(wholeNumber(1, 1_000)),
    )
    .notWith('--report', ['--skill', '--tenant', '--denied', '--limit'])
    .handle(async (options: AuditOptions) => (await import('./audit.ts')).auditCommand(options));
}

function addApprovals(program: CliCommand): void {
  const votes = () => import('./approvals.ts');
  const approvals = program
    .add('approvals', 'Review, approve or deny high-risk actions')
    .remote()
    .helpGroup(HELP_GROUPS.policy)
    .example('skein approvals ls');
  approvals
    .add('ls', 'List pending and past approval requests')
    .example('skein approvals ls')
    .handle(async (options) => (await votes()).listApprovalsCommand(options));
  approvals
    .add('show', 'Show the action, votes and expiry of a request')
    .example('skein approvals show APPROVAL_ID')
    .argument('<approval>', 'approval ID')
    .handle(async (options, id: string) => (await votes()).showApprovalCommand(id, options));
  for (const verdict of ['approve', 'deny'] as const) {
    const vote = approvals
      .add(verdict, `${verdict === 'approve' ? 'Approve' : 'Deny'} a request, signed with your key`)
      .example(
        `skein approvals ${verdict} APPROVAL_ID --key ada.key --as ada${verdict === 'deny' ? ' --reason fraud' : ''}`,
      )
      .argument('<approval>', 'approval ID')
      .addOption(
        new Option('--key <file>', 'your private key, from skein skills keygen')
          .env('SKEIN_APPROVER_KEY')
          .makeOptionMandatory(),
      )
      .addOption(
        new Option('--as <name>', 'your name in approvers.yaml')
          .env('SKEIN_APPROVER')
          .makeOptionMandatory(),
      )
      .option('--idempotency-key <key>', 'vote once, however often this key is repeated');
    if (verdict === 'deny')
      vote.requiredOption('--reason <text>', 'reason to record in the audit log');
    vote.handle(async (options: VoteOptions, id: string) =>
      (await votes()).voteCommand(verdict, id, options),
    );
  }
}

function addHalt(program: CliCommand): void {
  program
    .add('halt', 'Stop sandboxed code immediately (kill switch)')
    .remote()
    .helpGroup(HELP_GROUPS.policy)
    .example('skein halt --skill mailer --reason "sends duplicates"')
    .option('--all', 'halt everything on all nodes')
    .option('--node <node>', 'halt everything on one node, by name or ID', oneValue)
    .option('--workflow <name>', 'halt one workflow on all nodes', oneValue)
    .option('--skill <name>', 'halt one skill on all nodes', oneValue)
    .option('--tenant <name>', 'halt one tenant on all nodes', oneValue)
    .option('--reason <text>', 'reason to record in the audit log', 'none given')
    .option('--by <name>', 'who issues the order (default: user@host)')
    .option('--local', 'apply only to this data directory, even if its node is hung or stopped')
    .addOption(
      new Option(
        '--timeout <time>',
        'how long each node has to acknowledge (default: 2s, or 10s with --release)',
      ).argParser(timeSpan),
    )
    .addOption(
      new Option(
        '--idempotency-key <key>',
        'issue one order for this key; a repeat does not halt again after its release',
      ).conflicts(['local', 'release', 'list']),
    )
    .option('--release <order>', 'release a halt order by ID, or all', oneValue)
    .option('--list', 'list active halt orders')
    .option('--force', 'halt the skill even if no node has it registered')
    .notWith('--list', ['--reason', '--by', '--local'], 'warn')
    .handle(async (options: HaltFlags) => (await import('./halt.ts')).haltCommand(options));
}
