/** A few faults on one real node. `chaos.nightly.test.ts` injects every fault into a group. */
import { createServer } from 'node:http';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { liveNodes } from '../../api/experiments/index.ts';
import { ControlClient } from '../../api/index.ts';
import { FAULTS } from '../../chaos/index.ts';
import { valueIn } from '../../contracts/index.ts';
import { type LiveCluster, liveFaults } from '../support/live-faults.ts';
import { dataDir, startSkeinUp, type Up } from '../support/skein-command.ts';

const data = dataDir();
const service = createServer((_request, response) => void response.end('{"ok":true}'));
const cluster: LiveCluster = {
  nodes: [],
  first: new ControlClient(data.path),
  natsPid: () => undefined,
  service,
};
const { names, expectSymptom } = liveFaults(cluster);
const abort = new AbortController();
let node: Up;

beforeAll(async () => {
  service.listen(0, '127.0.0.1');
  node = await startSkeinUp(data.path, ['--threads', '1']);
  cluster.nodes = valueIn(await liveNodes(data.path, abort.signal)).nodes;
}, 180_000);
afterAll(async () => {
  abort.abort();
  service.close();
  node.up.kill('SIGINT');
  await node.ended;
  data.remove();
});

it('has a case for every fault that a real node can have', () => {
  // The faults of an application act on the whole cluster, and `chaos-application.full.test.ts` has them.
  const real = Object.values(FAULTS).filter(
    ({ isSimulatedOnly, scopes, target }) => !isSimulatedOnly && !(scopes && target === 'cluster'),
  );
  const expected = real.map(({ name }) => name).filter((name) => name !== 'noop');
  expect(names.toSorted()).toEqual(expected.toSorted());
});

it.each(['failing-services', 'lying-services', 'clock-jump', 'pause-node', 'kill-thread'])(
  '%s causes its symptom and is reverted',
  expectSymptom,
);
