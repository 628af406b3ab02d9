/** When a node's own file changes the cluster's configuration, and which copy is in effect. */
import { describe, expect, it } from 'vitest';
import {
  driftOf,
  type ItemFacts,
  isFollowed,
  isLocalEdit,
} from '../../../runtime/cluster-config/conflict-rules.ts';
import type { Entry } from '../../../runtime/cluster-config/entry.ts';

const IN_SYNC = { base: { version: 2, hash: 'current' } };

/** By default the cluster has version 2 from another directory, and the node has a different file. */
function decide(name: string, given: Partial<ItemFacts> = {}, more: Partial<Entry> = {}) {
  const entry: Entry = {
    name,
    version: 2,
    hash: 'current',
    previous: ['old'],
    origin: 'other',
    isFromGuest: false,
    by: 'ada',
    atMs: 0,
    ...more,
  };
  const facts: ItemFacts = {
    name,
    role: 'member',
    origin: 'here',
    entry,
    base: undefined,
    local: 'new',
    hasFile: true,
    isStarting: false,
    ...given,
  };
  if (isLocalEdit(facts)) return 'publish';
  const followed = isFollowed(facts, false);
  return `${followed ? 'cluster' : 'own'}${driftOf(facts, followed) ? ', drift' : ''}`;
}

describe('a member', () => {
  it('publishes what the cluster lacks, and an edit of the current version', () => {
    expect(decide('policy', { entry: undefined })).toBe('publish');
    expect(decide('policy', IN_SYNC)).toBe('publish');
    expect(decide('schedules/a', { ...IN_SYNC, local: null })).toBe('publish');
  });

  it('does not overwrite a version that its file never had', () => {
    expect(decide('policy')).toBe('cluster, drift');
    expect(decide('policy', { base: { version: 1, hash: 'old' } })).toBe('cluster, drift');
    expect(decide('schedules/a', { local: 'old' }, { hash: null })).toBe('cluster, drift');
  });

  it('removes nothing by lacking a file, unless the item came from that file', () => {
    const missing = { ...IN_SYNC, local: null, hasFile: false };
    expect(decide('signers', missing)).toBe('cluster');
    expect(decide('signers', missing, { origin: 'here' })).toBe('publish');
    expect(decide('policy', missing, { origin: 'here' })).toBe('cluster, drift');
    expect(decide('policy', { ...missing, isStarting: true }, { origin: 'here' })).toBe('publish');
  });

  it('keeps the schedules when it starts with a join secret and without --schedules', () => {
    const missing = { ...IN_SYNC, local: null, hasFile: false, isStarting: true };
    const from = { origin: 'here' };
    expect(decide('schedules/a', { ...missing, hasJoinSecret: true }, from)).toBe('cluster');
    expect(decide('schedules/a', missing, from)).toBe('publish');
  });

  it('never revives a revoked key', () => {
    const base = { version: 2, hash: null };
    expect(decide('keys/0', { base }, { hash: null, origin: null })).toBe('cluster');
  });

  it("replaces a guest's schedule of the same name", () => {
    expect(decide('schedules/a', {}, { isFromGuest: true })).toBe('publish');
  });
});

describe('a guest', () => {
  const guest = { role: 'guest' } as const;

  it('neither seeds, overwrites nor removes', () => {
    expect(decide('policy', { ...guest, entry: undefined })).toBe('own, drift');
    expect(decide('keys/0', { ...guest, entry: undefined })).toBe('own');
    expect(decide('schedules/a', { ...guest, ...IN_SYNC })).toBe('cluster, drift');
    expect(decide('schedules/a', { ...guest, ...IN_SYNC, local: null })).toBe('cluster, drift');
  });

  it('keeps a file that the cluster has never had, and otherwise follows', () => {
    expect(decide('policy', guest)).toBe('own, drift');
    expect(decide('policy', { ...guest, local: 'old' })).toBe('cluster, drift');
    expect(decide('policy', { ...guest, local: null, hasFile: false })).toBe('cluster');
  });

  it('adds and edits schedules of its own', () => {
    expect(decide('schedules/a', { ...guest, entry: undefined })).toBe('publish');
    expect(decide('schedules/a', { ...guest, ...IN_SYNC }, { origin: 'here' })).toBe('publish');
  });
});

it('on a standalone node, the later of an apply and an edit wins', () => {
  const applied = { role: 'standalone', base: { version: 1, hash: 'old' } } as const;
  expect(decide('tenants', { ...applied, local: 'old' }, { origin: null })).toBe('cluster, drift');
  expect(decide('tenants', applied, { origin: null })).toBe('publish');
});

describe("a node's own secret", () => {
  const hashOf = (value: string, hosts = 'narrow') => value.padEnd(32) + hosts.padEnd(32);
  const [OLD, CURRENT, NEW] = ['old', 'current', 'new'].map((value) => hashOf(value));
  const EQUAL = { base: { version: 2, hash: CURRENT } };
  const WITHDRAWN = { hash: null, previous: [OLD, CURRENT] };
  const REMOVED = { ...WITHDRAWN, origin: null };
  const DRIFT = 'cluster, drift';
  it.each([
    ['is new, on an empty disk', {}, {}, 'publish'],
    ['is new and less restricted', { local: hashOf('new', 'wide') }, {}, DRIFT],
    ['is the same and less restricted', { local: hashOf('current', 'wide') }, {}, DRIFT],
    [
      'is edited to be less restricted',
      { ...EQUAL, local: hashOf('current', 'wide') },
      {},
      'publish',
    ],
    ['is outdated', { local: OLD }, {}, DRIFT],
    ['is set back to an earlier value', { ...EQUAL, local: OLD }, {}, 'publish'],
    ['was replaced long ago', { base: { version: 1, hash: NEW } }, {}, DRIFT],
    ['differs from one that a command set', {}, { origin: null }, DRIFT],
    ['was withdrawn by another node', { local: CURRENT }, WITHDRAWN, 'publish'],
    ['is older than the one that was withdrawn', { local: OLD }, WITHDRAWN, DRIFT],
    ['was removed by a command', { local: CURRENT }, REMOVED, DRIFT],
    ['was removed, and has other hosts here', { local: hashOf('current', 'wide') }, REMOVED, DRIFT],
    ['is new after a removal', {}, REMOVED, 'publish'],
    ['is deleted where it came from', { ...EQUAL, local: null }, { origin: 'here' }, 'publish'],
    ['is deleted elsewhere', { ...EQUAL, local: null }, {}, 'cluster'],
    ['is missing after its disk was replaced', { local: null }, { origin: 'here' }, 'cluster'],
  ])('%s', (_, facts, entry, decision) => {
    const cluster = { hash: CURRENT, previous: [OLD], ...entry };
    expect(decide('secrets/bank', { local: NEW, hasFile: false, ...facts }, cluster)).toBe(
      decision,
    );
  });
});
