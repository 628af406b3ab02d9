import { stripVTControlCharacters } from 'node:util';
import { expect, it } from 'vitest';
import { memberLines } from '../../../cli/cluster/member-table.ts';
import { partitionLines } from '../../../cli/cluster/node-status.ts';
import { groupLines, isReadyNow } from '../../../cli/cluster/status.ts';
import { skeinError } from '../../../contracts/index.ts';
import { VERSION } from '../../../host/package-file.ts';
import { type GroupNode, partsOf } from '../../../supervisor/index.ts';

type Shown = Parameters<typeof groupLines>[0];
const members = ['n-n1abcdef', 'n-far'];
const facts = {
  load: 0.25,
  activeRuns: 2,
  members,
  troubles: [] as string[],
  warnings: [] as string[],
};
const node = (name: string, more: object): object => ({
  name,
  node: `n-${name}abcdef`,
  pid: 1234567,
  state: 'ready',
  uptimeMs: 3_600_000,
  restarts: 0,
  heardMsAgo: 400,
  facts,
  error: null,
  ...more,
});
const linesOf = (
  nodes: readonly object[],
  more: object = {},
  reports: readonly object[] = [],
): readonly string[] =>
  groupLines(
    {
      cluster: 'prod',
      nats: 'nats://127.0.0.1:4222',
      pid: 1,
      uptimeMs: 3_600_000,
      isRedeploying: false,
      waitingRuns: 0,
      isNatsAnswering: true,
      nodes,
      parts: [],
      ...more,
    } as unknown as Shown,
    reports as Parameters<typeof groupLines>[1],
  ).map((line) => stripVTControlCharacters(line));

it('does not count halted, unhealthy or unresponsive nodes as ready, and groups their reasons', () => {
  const halted = { facts: { ...facts, troubles: ['the node is halted by order h-1'] } };
  const silent = skeinError('NODE_UNRESPONSIVE', { endpoint: 'd', waitedMs: 3_000 });
  const lines = linesOf(
    [
      node('n1', halted),
      node('n2', halted),
      node('n3', { facts: { ...facts, troubles: ['the journal is not writable'] } }),
      node('n4', { state: 'unresponsive', heardMsAgo: 12_000, error: silent }),
      node('n5', {}),
    ],
    { isNatsAnswering: false },
  );
  expect(lines[0]).toContain('1 of 5 nodes ready');
  expect(lines[1]).toContain('is not responding');
  const rowOf = (name: string) => lines.find((line) => line.startsWith(`  ${name} `)) ?? '';
  expect(rowOf('n1')).toMatch(/ halted /);
  expect(rowOf('n3')).toMatch(/ unhealthy /);
  expect(rowOf('n4')).toMatch(/ unresponsive +12\.0 s /);
  expect(lines).toContain('  n1, n2: the node is halted by order h-1');
  expect(lines.at(-1)).toMatch(/^ {2}n4: /);
});

it('shows labels, and the members from other data directories if there are any', () => {
  const member = (name: string, more: object) => ({
    node: `n-${name}`,
    name,
    status: 'alive',
    isOwn: true,
    labels: {},
    overview: null,
    problem: null,
    ...more,
  });
  const activity = { activeRuns: 3, residentBytes: 2 ** 27, version: '1.2.3' };
  const overview = { work: 'draining', troubles: [], warnings: [], uptimeMs: 5_000, activity };
  const lines = linesOf([node('n1', { labels: { zone: 'a', gpu: 'yes' } })], {}, [
    member('far', { labels: { zone: 'b' }, overview }),
    member('lost', { status: 'dead' }),
    member('mute', { problem: 'no answer' }),
    member('mill', { isOwn: false }),
  ]).map((line) => line.trim().replace(/ +/g, ' '));
  expect(lines).toContain('labels of n1: zone=a, gpu=yes');
  expect(
    lines.slice(lines.indexOf('also in the cluster, from other data directories:') + 2),
  ).toEqual([
    'far n-far draining 5 s 3 128 MB 1.2.3',
    'lost n-lost dead - - - -',
    'mute n-mute unresponsive - - - -',
    'mill n-mill guest - - - -',
    'labels of far: zone=b',
    'lost: unreachable. If it is gone for good, run `skein members remove`',
    'mute: no answer',
  ]);
  expect(linesOf([node('n1', { labels: {} })]).join('\n')).not.toMatch(/labels|also in the/i);
});

it('reports a network partition even if all nodes are ready', () => {
  const seeing = (name: string, names: readonly string[]) =>
    node(name, { facts: { ...facts, members: names.map((each) => `n-${each}abcdef`) } });
  const [one, two, three] = [['n1'], ['n2', 'n3'], ['n3', 'n2']];
  const nodes = [seeing('n1', one), seeing('n2', two), seeing('n3', three)] as GroupNode[];
  expect(partsOf(nodes)).toEqual(['n1', 'n2, n3']);
  expect(partsOf(nodes.slice(1))).toEqual(['n2, n3']);
  const parted = '  nodes do not all see each other: n1 | n2, n3';
  expect(linesOf(nodes, { parts: partsOf(nodes) })).toContain(parted);
  expect(linesOf(nodes, { parts: ['n1'] })).not.toContain(parted);
});

it('fits a terminal of 80 columns', () => {
  for (const line of linesOf([node('n1', { state: 'unresponsive', heardMsAgo: 29_900 })]))
    expect(line.length, line).toBeLessThanOrEqual(80);
});

it("mentions the supervisor's version only if it differs from the command's", () => {
  const versionLines = (version: string) =>
    linesOf([node('n1', {})], { release: { version } }).filter((line) => line.includes('version'));
  expect(versionLines('9.0.0')).toEqual([
    `  the supervisor runs version 9.0.0, but this command is ${VERSION}`,
  ]);
  expect(versionLines(VERSION)).toEqual([]);
});

it('`--wait` is satisfied only when every node of a group sees the others as alive', async () => {
  const nodes = [node('n1', {}), node('n2', {})];
  const isReady = (seenByN2: 'alive' | 'suspect' | undefined, parts = ['n1, n2']) =>
    isReadyNow({ nodes, parts } as never, async ({ name }) => {
      const status = name === 'n2' ? seenByN2 : 'alive';
      const other = status ? [{ node: 'n-n1abcdef', status }] : [];
      return { cluster: { members: [...other, { node: 'n-n2abcdef', status: 'alive' }] } } as never;
    });
  expect(await isReady('alive')).toBe(true);
  expect(await isReady('suspect')).toBe(false);
  expect(await isReady(undefined)).toBe(false);
  expect(await isReady('alive', ['n1', 'n1, n2'])).toBe(false);
});

it('`--wait` is satisfied only when every partition has an owner', async () => {
  const view = (partitions: object) =>
    ({
      readiness: { isReady: true },
      cluster: { members: [{ node: 'n-n1abcdef', status: 'alive' }] },
      partitions,
    }) as never;
  for (const [partitions, expected] of [
    [{ count: 64, unowned: [] }, true],
    [{ count: 64, unowned: [7] }, false],
    [{ count: 0, unowned: [] }, false],
  ] as const) {
    const viewOf = async () => view(partitions);
    expect(await isReadyNow(view(partitions), viewOf)).toBe(expected);
    expect(await isReadyNow({ nodes: [node('n1', {})] } as never, viewOf)).toBe(expected);
  }
});

it('shows the partitions of each node, those without an owner, and the storage', () => {
  const partitions = {
    count: 64,
    owned: [],
    owners: { 'n-a': 40, 'n-b': 22 },
    unowned: [3, 9],
    storage: { bytes: 8 * 2 ** 30, maxBytes: 10 * 2 ** 30 },
    isFull: false,
    outage: null,
  };
  const text = partitionLines(partitions, 2, new Map([['n-a', 'n1']])).join('\n');
  expect(text).toContain('partitions: 62 of 64 owned (n-b 22, n1 40)');
  expect(text).toContain('without an owner: 3, 9');
  expect(text).toContain('storage: 8 GiB of 10 GiB used, 80 %');
  expect(text).toContain('warning: it is filling up');
});

it('does not advise removing the members that a node cannot see without NATS', () => {
  const dead = [{ name: 'n2', node: 'n-2', status: 'dead', isOwn: true, overview: null }];
  expect(memberLines(dead).at(-1)).toContain('skein members remove');
  expect(memberLines(dead, true).at(-1)).toContain('n2: may be running');
});
