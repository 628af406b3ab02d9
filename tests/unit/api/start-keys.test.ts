/** The keys of starts without an ID let consecutive runs share a partition, and still use every node and partition. */
import { expect, it, onTestFinished } from 'vitest';
import { NodeSockets } from '../../../api/app/node-sockets.ts';
import { partitionOf, runIdForKey } from '../../../contracts/runs/run-address.ts';

const COUNT = 6;
const nodeOf = (node, owned) => ({ node, count: COUNT, owned });
const NODES = [nodeOf('a', [0, 3]), nodeOf('b', [1, 4]), nodeOf('c', [2, 5])];

function gateway() {
  let receive = (_text) => undefined;
  const sockets = new NodeSockets(['http://127.0.0.1:1'], (_url, { onMessage }) => {
    receive = onMessage;
    return { send: () => undefined, close: () => undefined };
  });
  onTestFinished(() => sockets.close());
  return { sockets, list: (nodes) => receive(JSON.stringify({ nodes, tenant: 'ada' })) };
}

it('takes turns among the nodes, stays in one partition of each for 32 runs, and repeats no key', () => {
  const { sockets, list } = gateway();
  const keys = Array.from({ length: COUNT * 32 * 2 }, () => {
    list(NODES);
    return sockets.keysFor(undefined).next();
  });
  expect(new Set(keys).size).toBe(keys.length);
  const partitions = keys.map((key) => partitionOf(runIdForKey('ada', key), COUNT));
  const runs = Object.values(Object.groupBy(partitions, (each) => each)).map(
    ({ length }) => length,
  );
  expect(runs).toEqual(Array(COUNT).fill(64));
  expect(new Set(partitions.slice(0, 3).map((each) => each % 3)).size).toBe(3);
  const moves = partitions.slice(3).filter((each, at) => each !== partitions[at]);
  expect(moves.length).toBeLessThanOrEqual(3 * 4);
});

it.each([
  ['the gateways reach only some of the nodes', NODES.slice(1), undefined],
  ['the node is not in a cluster', [{ node: 'a', count: 1, owned: [0] }], undefined],
  ['the start is for another tenant', NODES, 'eve'],
])('uses plain random keys if %s', (_, nodes, tenant) => {
  const { sockets, list } = gateway();
  list(NODES);
  list(nodes);
  expect(sockets.keysFor(tenant)).toBeUndefined();
});
