/** `skein members` and `skein members remove`. */
import { counted, type Result, type Settings, skeinError, sleep } from '../../contracts/index.ts';
import { realTimers } from '../../host/index.ts';
import {
  type ClusterAccess,
  type DataKeyStatus,
  dataKeyStatus,
  listMembers,
  removeMembers,
  withClusterAccess,
} from '../../ops/index.ts';
import { groupDirOf } from '../../runtime/data-directory/index.ts';
import type { MembershipChange } from '../../runtime/index.ts';
import { settingsAmong } from '../shared/flags.ts';
import {
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { clientOf, findRunning } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';

export interface MembersOptions extends GlobalOptions, Settings {}

export interface RemoveOptions extends MembersOptions {
  readonly stopped?: boolean;
  readonly force?: boolean;
}

/** Nodes poll their member lists and do not confirm a change, so a following command could still see the member. */
const TAKES_EFFECT_MS = 2_000;

/** Reaches the cluster that the flags name, or else that of the data directory. */
export async function inCluster<T>(
  options: MembersOptions,
  work: (access: ClusterAccess) => Promise<T>,
): Promise<Result<T>> {
  const dataDir = groupDirOf(options.data) ?? options.data;
  const managedNats = (await findRunning(dataDir))?.nats;
  return withClusterAccess({ ...settingsAmong(options), dataDir, managedNats }, work);
}

/** These commands work without a node, but only a node can write to the audit log. */
export async function recordChanges(
  { data, json }: MembersOptions,
  changes: readonly Omit<MembershipChange, 'by'>[],
): Promise<void> {
  const client = clientOf(data);
  for (const change of changes) {
    const recorded = await client.post('/v1/membership-changes', { ...change, by: userName() });
    if (recorded.ok) continue;
    if (!json)
      printNote(
        `warning: the audit log has no record of this, because no node on ${data} has answered`,
      );
    return;
  }
}

export function describeDataKey(status: DataKeyStatus): string {
  const { number, id, stage, startedAt, percent, problem } = status;
  const state = {
    announced: 'is being passed to the members',
    active: `is in use, and ${percent}% of the stored messages are done`,
    finished: `of ${startedAt} encrypts all stored messages`,
  }[stage];
  return `Data key ${number} (${id}) ${state}.${problem ? ` The rotation is held up: ${problem}.` : ''}`;
}

export async function membersCommand(options: MembersOptions): Promise<number> {
  const found = await inCluster(options, async (access) => ({
    members: await listMembers(access),
    dataKey: await dataKeyStatus(access),
  }));
  if (!found.ok) return reportError(found.error, options.json);
  const { members, dataKey } = found.value;
  if (options.json) printJson(found.value);
  else
    printTable(
      members.map(({ name, id, nodes, isRunning, isDead, admittedBy }) => [
        name,
        id,
        String(nodes.length),
        isRunning ? 'running' : isDead ? 'dead' : 'stopped',
        admittedBy,
      ]),
      { header: ['name', 'id', 'nodes', 'state', 'admitted by'], right: [2] },
    );
  if (dataKey && !options.json) printLine(`\n${describeDataKey(dataKey)}`);
  return 0;
}

export async function removeCommand(
  members: readonly string[],
  options: RemoveOptions,
): Promise<number> {
  const { stopped = false, force = false, json } = options;
  if (members.length === 0 && !stopped) {
    const expected = 'the members to remove, or --stopped';
    const details = { argument: 'member', found: 'none', expected };
    return reportError(skeinError('ARGUMENT_INVALID', details), json);
  }
  const removed = await inCluster(options, (access) =>
    removeMembers(access, { members, stopped, force }),
  );
  if (!removed.ok) return reportError(removed.error, json);
  await recordChanges(
    options,
    removed.value.map(({ id, name }) => ({ type: 'member.removed', id, name })),
  );
  if (removed.value.length > 0) await sleep(realTimers, TAKES_EFFECT_MS);
  if (json) printJson({ removed: removed.value });
  else {
    printLine(`Removed ${counted(removed.value.length, 'member')}.`);
    for (const { name, id } of removed.value) printLine(`  ${name} (${id})`);
  }
  return 0;
}
