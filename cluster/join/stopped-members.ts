/**
 * Removes the members that have been stopped for a long time, so that a cluster whose nodes get new
 * disks needs no operator. Such a member joins again if it starts with the join secret.
 */
import { type Log, type SharedState, valueIn } from '../../contracts/index.ts';
import { type MemberLine, nodeIdOf } from '../../transport/index.ts';
import { fetchList, LIST_PREFIX } from '../member-lists.ts';
import { LABELS_PREFIX } from '../membership/node-labels.ts';
import { PRESENCE_PREFIX } from '../membership/presence.ts';
import { LEASE_PREFIX } from '../partitions/run-lease.ts';
import { ACTOR_LEASE_PREFIX } from '../virtual-actors/placement/actor-lease.ts';
import { compareAndSet } from './cluster-record.ts';
import { incarnationKey } from './incarnation.ts';
import type { Admission } from './join-secret-documents.ts';

export interface StoppedMembersParts {
  readonly cluster: string;
  /** The public keys of this member and of the roster. */
  readonly ownKeys: readonly string[];
  /** The ACTORS, MEMBERS and RUNS buckets. */
  readonly actors: SharedState | undefined;
  readonly members: SharedState;
  readonly runs: SharedState;
  readonly admission: Pick<Admission, 'roster' | 'remove'>;
  readonly keepMs: number;
  readonly nowMs: number;
  readonly log: Log;
}

/** Holds, by public key, when each member was first found stopped. */
const STOPPED_KEY = 'cluster.stopped';
/** A roster holds at least 600 members. From this number on, stopped ones are removed early. */
const CROWDED = 400;
/** A node that is starting has no lease yet, and must not be taken for a stopped one. */
const START_MS = 60_000;
/** Keeps the record within the size of a value. */
const TRACKED_MAX = 800;

async function purge(state: SharedState, key: string): Promise<void> {
  valueIn(await (state.purge ?? state.delete)(key));
}

const nodesIn = (lines: readonly MemberLine[] = []): readonly string[] =>
  lines.flatMap(({ kind, key }) =>
    kind === 'node' ? nodeIdOf(Buffer.from(key, 'base64url')) : [],
  );

/**
 * Also deletes the records of members that an operator has removed. A member is removed only if it is
 * in `before`, the result of the previous call, so that all have time to start after a long shutdown.
 * @returns the keys of the stopped members
 * @throws SkeinException when NATS fails
 */
export async function removeStoppedMembers(
  parts: StoppedMembersParts,
  before: ReadonlySet<string>,
): Promise<ReadonlySet<string>> {
  const { actors, members, runs, admission, nowMs, log } = parts;
  const roster = await admission.roster();
  const stopped = await findStopped(parts, roster);
  const entry = valueIn(await members.get(STOPPED_KEY));
  const known = (entry?.value ?? {}) as Readonly<Record<string, number>>;
  const keepMs = Math.max(START_MS, roster.length >= CROWDED ? 0 : parts.keepMs);
  const since: Record<string, number> = {};
  for (const [key, nodes] of [...stopped].slice(0, TRACKED_MAX)) {
    const sinceMs = known[key] ?? nowMs;
    if (!before.has(key) || nowMs - sinceMs < keepMs) {
      since[key] = sinceMs;
      continue;
    }
    await admission.remove([key]);
    for (const node of nodes) {
      await purge(runs, PRESENCE_PREFIX + node);
      await purge(runs, LABELS_PREFIX + node);
      await purge(runs, LEASE_PREFIX + node);
      if (actors) await purge(actors, ACTOR_LEASE_PREFIX + node);
      await purge(members, incarnationKey(node));
    }
    await purge(members, LIST_PREFIX + key);
    log.info('stopped member removed', { key, nodes, stoppedForMs: nowMs - sinceMs });
  }
  if (JSON.stringify(since) !== JSON.stringify(known))
    await compareAndSet(members, STOPPED_KEY, since, entry?.revision);
  return new Set(Object.keys(since));
}

/** Returns the nodes of each stopped member. Guests and their inviters are left out, because a guest cannot join again. */
async function findStopped(
  { cluster, ownKeys, members, runs }: StoppedMembersParts,
  roster: readonly MemberLine[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const enrolled = new Set(roster.map(({ key }) => key));
  const published = valueIn(await members.keys(LIST_PREFIX)).map((key) =>
    key.slice(LIST_PREFIX.length),
  );
  const nodes = new Map<string, readonly string[]>();
  const spared = new Set(ownKeys);
  for (const key of new Set([...enrolled, ...published])) {
    const lines = (await fetchList(members, cluster, key)) ?? [];
    nodes.set(key, nodesIn(lines));
    for (const line of lines)
      if (line.kind === 'group' && !enrolled.has(line.key) && !ownKeys.includes(line.key))
        spared.add(key).add(line.key);
  }
  const leases = new Set(valueIn(await runs.keys(LEASE_PREFIX)));
  const isRunning = (node: string): boolean => leases.has(LEASE_PREFIX + node);
  return new Map([...nodes].filter(([key, own]) => !spared.has(key) && !own.some(isRunning)));
}
