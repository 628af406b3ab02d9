/** Explains what an erasure leaves. */
import type { ErasureRemainder, ErasureReport } from '../../contracts/index.ts';

type Kind = ErasureRemainder['kind'];

const REASONS: Readonly<Record<Kind, string>> = {
  audit:
    'Audit records are tamper-evident, and stay for --keep-audit. They name the hosts and paths of requests, and approvals hold the arguments of their calls. The keys of actors and ctx.kv are hashed only for a tenant that was created at run time.',
  backups: 'Earlier backups have the data until the operator deletes them.',
  telemetry: 'Logs and traces that were exported or written to stderr are outside Skein.',
  usage: 'Usage totals are kept for billing. They hold only numbers.',
  shared:
    'A value that another run has too stays with that run. So does whatever an erased run has passed to a parent, an actor, ctx.kv, agent memory or a tool that is not erased, and the input of a schedule.',
  configuration:
    'Entries of tenants.yaml, schedules.yaml and the policy, and keys from `skein keys create`, stay until the operator removes them.',
  'server-files':
    'nats-server may keep deleted messages in its files, encrypted, until it compacts them.',
  node: 'The node is not running. It erases its copies when it starts again.',
  'actor-type':
    'No running node hosts this type, or its keys have no tenant, so it was not searched. Delete the tenant again once the type is hosted.',
  code: 'The copies of code that has run stay while many runs of an earlier release are retained.',
};

export const remainder = (kind: Kind, name?: string): ErasureRemainder => ({
  kind,
  ...(name && { name }),
  reason: REASONS[kind],
});

/** `shared` is always listed, because its presence would otherwise reveal that another tenant has the same value. */
export function usualRemainders(
  scope: ErasureReport['scope'],
  isInCluster: boolean,
): readonly ErasureRemainder[] {
  const kinds: Kind[] = ['audit', 'backups', 'telemetry', 'usage', 'shared'];
  if (scope === 'tenant') kinds.push('configuration');
  if (isInCluster) kinds.push('server-files');
  return kinds.map((kind) => remainder(kind));
}
