/** Lists and removes the members of a cluster. A member is a data directory: a node or a group. */
import { join } from 'node:path';
import {
  changeList,
  connectToExisting,
  fetchList,
  LEASE_PREFIX,
  machineName,
  memberListsOf,
  OWN_LIST,
  PRESENCE_PREFIX,
} from '../../cluster/index.ts';
import { BUCKETS, failure, suffixedName, valueIn } from '../../contracts/index.ts';
import { type MemberLine, nodeIdOf, readMemberLine } from '../../transport/index.ts';
import { admissionOf, type ClusterAccess } from './cluster-access.ts';

export interface ClusterMember {
  /** The host name, or the name in its invitation. */
  readonly name: string;
  /** The ID that its key yields. For a single node, that is the node's ID. */
  readonly id: string;
  readonly key: string;
  readonly nodes: readonly string[];
  /** Whether any of its nodes holds a lease. */
  readonly isRunning: boolean;
  /** Whether it is not running, and one of its nodes stopped without leaving the cluster. */
  readonly isDead: boolean;
  /** `join secret`, `this directory`, or the ID of the member whose `member-keys` lists it. */
  readonly admittedBy: string;
}

export interface Removal {
  /** Names, IDs or keys. */
  readonly members: readonly string[];
  /** Removes every member that joined with the secret and is not running. */
  readonly stopped: boolean;
  /** Allows removing members that are running. */
  readonly force: boolean;
}

const BY_SECRET = 'join secret';
const LOCAL = 'this directory';

const idOf = (key: string): string => nodeIdOf(Buffer.from(key, 'base64url'));

/**
 * Follows the member lists, as if the keys in `without` were neither on the roster nor on the local
 * list.
 * @throws SkeinException when NATS fails
 */
export async function listMembers(
  access: ClusterAccess,
  without: ReadonlySet<string> = new Set(),
): Promise<readonly ClusterMember[]> {
  const { state, bucket, local, admissionKey, admission } = access;
  const [leases, present] = await nodesUnder(access, [LEASE_PREFIX, PRESENCE_PREFIX]);
  const listOf = async (key: string): Promise<readonly MemberLine[]> => {
    const isLocal = key === local?.key;
    const lines = isLocal
      ? memberListsOf(local.dataDir).own
      : ((await fetchList(state, bucket.cluster, key)) ?? []);
    const isEditable = isLocal || key === admissionKey;
    return lines.filter((line) => !isEditable || line.kind === 'node' || !without.has(line.key));
  };
  const found = new Map<string, { readonly line: MemberLine; readonly admittedBy: string }>();
  const add = (lines: readonly MemberLine[], admittedBy: string): void => {
    for (const line of lines)
      if (line.kind === 'group' && line.key !== admissionKey && !found.has(line.key))
        found.set(line.key, { line, admittedBy });
  };
  if (admissionKey) add(await listOf(admissionKey), BY_SECRET);
  if (local && !admission) add([{ kind: 'group', key: local.key, name: machineName() }], LOCAL);
  const members: ClusterMember[] = [];
  for (const [key, { line, admittedBy }] of found) {
    const lines = await listOf(key);
    const nodes = lines.flatMap((each) => (each.kind === 'node' ? idOf(each.key) : []));
    const isRunning = nodes.some((node) => leases?.has(node));
    const isDead = !isRunning && nodes.some((node) => present?.has(node));
    members.push({ name: line.name, id: idOf(key), key, nodes, isRunning, isDead, admittedBy });
    if (line.seats === undefined) add(lines, idOf(key));
  }
  return members;
}

/** Returns, for each prefix, the nodes that have a key with it in the bucket of runs. */
async function nodesUnder(
  { bucket }: ClusterAccess,
  prefixes: readonly string[],
): Promise<readonly ReadonlySet<string>[]> {
  const runs = await connectToExisting(bucket, BUCKETS.runs);
  // The bucket is missing until the first node has started.
  if (!runs.ok && runs.error.code === 'ARGUMENT_INVALID') return [];
  const state = valueIn(runs);
  const under = async (prefix: string): Promise<ReadonlySet<string>> =>
    new Set(valueIn(await state.keys(prefix)).map((key) => key.slice(prefix.length)));
  return Promise.all(prefixes.map(under)).finally(state.close);
}

/**
 * Removes members, and returns them with the guests that only they had admitted. It changes nothing
 * unless all can be removed.
 * @throws SkeinException with ARGUMENT_INVALID, or when NATS fails
 */
export async function removeMembers(
  access: ClusterAccess,
  { members: names, stopped, force }: Removal,
): Promise<readonly ClusterMember[]> {
  const before = await listMembers(access);
  const chosen = [
    ...names.map((name) => memberNamed(name, before)),
    ...before.filter((each) => stopped && each.admittedBy === BY_SECRET && !each.isRunning),
  ];
  const keys = new Set(chosen.map(({ key }) => key));
  const isOnRoster = chosen.some(({ admittedBy }) => admittedBy === BY_SECRET);
  const admission = isOnRoster ? admissionOf(access) : undefined;
  const after = await listMembers(access, keys);
  const remaining = after.find(({ key }) => keys.has(key));
  if (remaining)
    refuse(
      `${shown(remaining)}, which ${remaining.admittedBy === LOCAL ? 'is this directory' : `the member-keys of ${remaining.admittedBy} admits`}`,
      'the command to be run on the member that admits it',
    );
  const removed = before.filter((member) => !after.some(({ key }) => key === member.key));
  const running = removed.filter(({ isRunning }) => isRunning);
  if (running.length > 0 && !force)
    refuse(
      `a removal that would evict the running ${running.map(shown).join(', ')}`,
      'stopped members only; stop them with SIGTERM first, so that they drain, or pass --force',
    );
  await admission?.remove([...keys]);
  if (access.local) removeLines(access.local.dataDir, keys);
  return removed;
}

function removeLines(dataDir: string, keys: ReadonlySet<string>): void {
  const isRemoved = (line: MemberLine | undefined): boolean =>
    line?.kind === 'group' && keys.has(line.key);
  if (!memberListsOf(dataDir).own.some(isRemoved)) return;
  const keep = (lines: readonly string[]) => lines.filter((at) => !isRemoved(readMemberLine(at)));
  valueIn(changeList(join(dataDir, OWN_LIST), keep));
}

/** A name that several members share selects none, because the wrong one may be stopped only briefly. */
function memberNamed(given: string, all: readonly ClusterMember[]): ClusterMember {
  const matches = all.filter(({ name, id, key, nodes }) =>
    [name, suffixedName(name, id), id, key, ...nodes].includes(given),
  );
  const [first] = matches;
  if (!first) return refuse(given.slice(0, 100), 'a name, ID or key that `skein members` lists');
  if (matches.length === 1) return first;
  const ids = matches
    .map(({ id, isRunning }) => `${id} (${isRunning ? 'running' : 'stopped'})`)
    .join(', ');
  return refuse(`${given}, the name of ${matches.length} members`, `one of their IDs: ${ids}`);
}

const shown = ({ name, id }: ClusterMember): string => `${name} (${id})`;

const refuse = (found: string, expected: string): never =>
  valueIn(failure('ARGUMENT_INVALID', { argument: 'member', found, expected }));
