/** Plants each violation of the cluster's guarantees for runs, and tests the edges of the loss allowance. */
import { describe, expect, it } from 'vitest';
import { partitionChecker } from '../../../chaos/checkers/partitions.ts';
import { runChecker } from '../../../chaos/checkers/runs.ts';
import type { Fact } from '../../../chaos/facts/fact.ts';

function verdicts(history: readonly Fact[]): readonly string[] {
  const violations: string[] = [];
  const checkers = [runChecker, partitionChecker].map((make) =>
    make((_invariant, what) => violations.push(what)),
  );
  for (const fact of history) for (const checker of checkers) checker.observe(fact, 0);
  for (const checker of checkers) checker.finish(0);
  return violations;
}

const logged = (types = ['run.started', 'run.completed']): Fact => ({
  kind: 'run logged',
  node: 'n-1',
  runId: 'r',
  after: 0,
  types,
  client: 'key',
});
const cached = (node: string): Fact => ({
  kind: 'journaled',
  node: `${node}#1`,
  sequence: 2,
  stream: 'run/r',
  type: 'run.completed',
  code: undefined,
  streamSequence: 2,
  digest: 'd',
});
const acknowledged = (correlationId = 'c'): Fact => ({
  kind: 'run acknowledged',
  client: 'key',
  node: 'n-1#1',
  runId: 'r',
  correlationId,
  isForwarded: false,
});
const read = (outcome = '200', signals: readonly string[] = [], correlationId = 'c'): Fact => ({
  kind: 'run read',
  node: 'n-2#1',
  runId: 'r',
  correlationId,
  outcome,
  signals,
});
const owners = (...nodes: string[]): Fact => ({ kind: 'partition owners', partition: 3, nodes });
const lease = (node: string, isHeld: boolean): Fact => ({ kind: 'node lease', node, isHeld });
const wiped = (node: string): Fact => ({ kind: 'disk wiped', node });
const RECEIVED: Fact = { kind: 'outcome received', runId: 'r', outcome: '200' };
const SIGNALLED: Fact = { kind: 'signal acknowledged', runId: 'r', key: 's' };
const LOST: Fact = { kind: 'run lost events', runId: 'r', left: 0 };
const UNREADABLE: Fact = { kind: 'run unreadable', node: 'n-2#1', runId: 'r', reason: 'not found' };
const PAID: Fact = { kind: 'effect', key: 'key step 0' };

describe('the checkers of partitions', () => {
  it('accept a run that every client and node agrees on', () => {
    const history = [logged(), acknowledged(), acknowledged(), SIGNALLED, PAID, RECEIVED];
    expect(verdicts([...history, read('200', ['s']), owners('n-1')])).toEqual([]);
  });

  it.each<[string, readonly Fact[]]>([
    ['acknowledged before its start was logged', [acknowledged(), logged()]],
    ['was never resumed', [logged(['run.started'])]],
    ['key started r (c) and r (d)', [logged(), acknowledged(), acknowledged('d')]],
    ['has another run than the acknowledged', [logged(), acknowledged(), read('200', [], 'd')]],
    ['ended with 200 and with 201', [RECEIVED, read('201')]],
    ['cannot read r', [UNREADABLE]],
    ['received one signal twice', [read('200', ['s', 's'])]],
    ['lacks the acknowledged signal', [SIGNALLED, read()]],
    ['has 0 owners', [owners()]],
    ['has 2 owners', [owners('n-1', 'n-2')]],
    ['after another claim', [{ kind: 'stale append', node: 'n-1', partition: 3 }]],
  ])('report "%s"', (wanted, history) => {
    expect(verdicts(history)).toEqual([expect.stringContaining(wanted)]);
  });
});

describe('a lost run and its repeated effect', () => {
  const violationsAfter = (faults: readonly Fact[]) =>
    verdicts([logged(), cached('n-1'), PAID, ...faults, PAID, UNREADABLE]);

  it.each<[string, readonly Fact[]]>([
    ['NATS loses it and its only node is then wiped', [LOST, wiped('n-1')]],
    ['its only node is wiped and NATS then loses it', [wiped('n-1'), LOST]],
    ['NATS loses it and the lease of its only node expires', [LOST, lease('n-1', false)]],
    ['NATS loses it while its only node has no lease', [lease('n-1', false), LOST]],
  ])('are allowed if %s', (_when, faults) => {
    expect(violationsAfter(faults)).toEqual([]);
  });

  it.each<[string, readonly Fact[]]>([
    ['only NATS loses it', [LOST]],
    ['only its node is wiped', [wiped('n-1')]],
    ['another node is wiped', [LOST, wiped('n-2')]],
    ['another node has it too', [cached('n-2'), LOST, wiped('n-1')]],
    ['it was restored before the wipe', [LOST, logged(), wiped('n-1')]],
    ['its node had returned before the loss', [lease('n-1', false), lease('n-1', true), LOST]],
    ['NATS loses another run', [{ ...LOST, runId: 's' }, wiped('n-1')]],
  ])('are violations if %s', (_when, faults) => {
    expect(violationsAfter(faults)).toHaveLength(2);
  });
});
