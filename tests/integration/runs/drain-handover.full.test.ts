/** A draining node hands its suspended runs over, on real nodes with a real nats-server. */
import { afterEach, expect } from 'vitest';
import type { RunId } from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { startNode } from '../../../start.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const nodes: SkeinNode[] = [];
afterEach(async () => {
  for (const node of nodes.splice(0).reverse()) await node.close();
});

async function startMember(first?: SkeinNode): Promise<SkeinNode> {
  const cluster = first ? { join: valueIn(first.invite('next')) } : { name: 'handover' };
  const node = valueIn(await startNode({ dataDir: 'memory', threads: 1, warmHosts: 0, cluster }));
  nodes.push(node);
  return node;
}

/** Waits until the node's own journal shows the run in a state. */
const untilState = (node: SkeinNode, run: RunId, state: string): Promise<unknown> =>
  until(`the run's state is ${state} on ${node.id}`, async () => {
    const found = await node.query({ kind: 'run', run, isHere: true });
    return found.ok && found.value.run.state === state;
  });

/** Starts a run that waits for the signal `go`. Resolves once it is suspended and replicated. */
async function startWaitingRun(node: SkeinNode, runId: RunId): Promise<void> {
  void node.execute({ runId, target: { kind: 'skill', skill: 'signal' }, input: { name: 'go' } });
  await untilState(node, runId, 'waiting');
  await until(
    'the run is replicated',
    async () => valueIn(await node.runs.durability(runId)) === 'replicated',
  );
}

withNats.it(
  'a signal reaches a run whose owner drained while another node held its lease',
  async () => {
    const [first, second] = ['run-0000000000000001', 'run-0000000000000002'] as [RunId, RunId];
    const other = await startMember();
    const owner = await startMember(other);
    await until('both are members', () => nodes.every((node) => node.facts().members.length === 2));
    // The first drain moves the owner's lease, which is handed back only five seconds after `resume`.
    await startWaitingRun(owner, first);
    valueIn(await owner.drain({ timeoutMs: 20_000 }));
    await untilState(other, first, 'waiting');
    owner.resume();
    await startWaitingRun(owner, second);
    valueIn(await owner.drain({ timeoutMs: 20_000 }));
    await untilState(other, second, 'waiting');

    valueIn(await owner.runs.signal(second, 'go', { by: 'ada', value: 42 }));

    await untilState(other, second, 'succeeded');
    expect(valueIn(await owner.runs.follow(second))).toMatchObject({ ok: true, value: 42 });
  },
);
