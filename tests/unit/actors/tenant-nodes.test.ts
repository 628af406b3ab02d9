/** Which node executes a tenant's code, and when a node starts and stops forwarding. */
import { describe, expect, it } from 'vitest';
import { ACTIVE_MS, MemoryPressure } from '../../../actors/affinity/memory-pressure.ts';
import { PackageCache } from '../../../actors/affinity/package-cache.ts';
import { packageKeyOf } from '../../../actors/affinity/protocol.ts';
import { chooseNode, rankNodes } from '../../../actors/affinity/tenant-nodes.ts';

const NODES = ['n-1', 'n-2', 'n-3', 'n-4', 'n-5', 'n-6'];
const TENANTS = Array.from({ length: 1_200 }, (_, at) => `tenant-${at}`);

/** Returns the node that each owner chooses for a tenant. */
const choicesOf = (tenant, { nodes = NODES, load = 0, saturated = [] } = {}) =>
  nodes.map((owner) =>
    chooseNode({
      ranking: rankNodes(tenant, nodes),
      owner,
      load,
      isSaturated: (node) => saturated.includes(node),
    }),
  );
const sizesOf = (values) => [...Map.groupBy(values, String).values()].map(({ length }) => length);

describe('the nodes of a tenant', () => {
  it('are one node under a light load, on which all owners agree in any order of the members', () => {
    const chosen = [...choicesOf('acme'), ...choicesOf('acme', { nodes: NODES.toReversed() })];
    expect(new Set(chosen).size).toBe(1);
  });

  it('spread the tenants evenly', () => {
    const sizes = sizesOf(TENANTS.map((tenant) => choicesOf(tenant)[0]));
    expect(sizes).toHaveLength(6);
    expect(Math.max(...sizes)).toBeLessThan(1.2 * (TENANTS.length / 6));
  });

  it('are both the same for only one pair of tenants in fifteen', () => {
    const sizes = sizesOf(TENANTS.map((tenant) => rankNodes(tenant, NODES).slice(0, 2).sort()));
    const overlap = sizes.reduce((sum, size) => sum + (size / TENANTS.length) ** 2, 0);
    expect(overlap).toBeCloseTo(1 / 15, 2);
  });

  it('change only for the tenants of a node that leaves, which go to all the others', () => {
    const nodes = NODES.slice(1);
    const moved = TENANTS.filter((each) => choicesOf(each)[0] !== choicesOf(each, { nodes })[0]);
    expect(moved).toEqual(TENANTS.filter((tenant) => choicesOf(tenant)[0] === 'n-1'));
    expect(sizesOf(moved.map((tenant) => choicesOf(tenant, { nodes })[0]))).toHaveLength(5);
  });

  it('change only in favour of a node that joins, which gets its share', () => {
    const nodes = [...NODES, 'n-7'];
    const moved = TENANTS.map((tenant) => [choicesOf(tenant)[0], choicesOf(tenant, { nodes })[0]])
      .filter(([before, after]) => before !== after)
      .map(([, after]) => after);
    expect(new Set(moved)).toEqual(new Set(['n-7']));
    expect(moved.length / TENANTS.length).toBeCloseTo(1 / 7, 1);
  });

  it.each([
    [0.1, 1],
    [0.3, 2],
    [0.5, 3],
    [1, 6],
    [50, 6],
  ])('grow with the load: at %d of a host on each owner, %d share the owners', (load, width) => {
    const chosen = choicesOf('acme', { load });
    expect(new Set(chosen)).toEqual(new Set(rankNodes('acme', NODES).slice(0, width)));
    expect(sizesOf(chosen)).toEqual(Array(width).fill(6 / width));
    for (const node of chosen) expect(chosen[NODES.indexOf(node)]).toBe(node);
  });

  it('include the next one while the first is saturated, unless that is saturated too', () => {
    const [first, second] = rankNodes('acme', NODES);
    expect(choicesOf('acme', { saturated: [first] })).toEqual(Array(6).fill(second));
    expect(choicesOf('acme', { saturated: [first, second] })).toEqual(Array(6).fill(first));
  });

  it.each([
    [['n-1', 'n-2'], 0, 'n-1'],
    [['n-1', 'n-2'], 9, 'n-1'],
    [[], 0, 'n-9'],
  ])('of %j serve an owner that drains, at the load %d', (ranking, load, node) => {
    expect(chooseNode({ ranking, owner: 'n-9', load, isSaturated: () => false })).toBe(node);
  });
});

describe('memory pressure', () => {
  const sample = (resident, evictions = 5) => ({
    resident,
    evictions,
    memoryBytes: 10 * resident,
    budgetBytes: 1_000,
  });

  it.each([
    ['not with room to spare, whatever was evicted earlier', sample(74), false],
    ['at three quarters of the budget', sample(75), true],
    ['with an eviction', sample(10, 6), true],
  ])('begins %s', (_name, hosts, isOn) => {
    const pressure = new MemoryPressure();
    pressure.record(sample(10), 10, 0);
    pressure.record(hosts, hosts.resident, 1_000);
    expect(pressure.isOn).toBe(isOn);
  });

  it('ends after ten calm minutes, if a host for each active tenant would fit half of the budget', () => {
    const pressure = new MemoryPressure();
    const isOnAt = (nowMs, tenants, resident = 15) => {
      pressure.record(sample(resident), tenants, nowMs);
      return pressure.isOn;
    };
    expect(isOnAt(0, 80, 80)).toBe(true);
    expect([isOnAt(ACTIVE_MS - 1, 20), isOnAt(ACTIVE_MS, 51)]).toEqual([true, true]);
    expect(isOnAt(ACTIVE_MS, 50)).toBe(false);
  });
});

describe('the packages of other nodes', () => {
  const [a, b, c] = ['a', 'b', 'c'].map((name) => ({
    contentHash: name,
    source: name.repeat(40_000),
  }));

  it('are dropped when the cache is full, the least recently used first', () => {
    const cache = new PackageCache(100_000);
    for (const skill of [a, b, a, c]) cache.add(skill);
    expect([a, b, c].map((skill) => cache.get(packageKeyOf(skill)))).toEqual([a, undefined, c]);
  });

  it('differ by their origin, which the policy judges', () => {
    const origins = [{}, { folder: 'f' }, { deployment: { name: 'shop', version: '1' } }];
    expect(new Set(origins.map((origin) => packageKeyOf({ ...a, ...origin }))).size).toBe(3);
  });
});
