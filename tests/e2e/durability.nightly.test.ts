/** The short forms of `npm run drill -- durability`, with each kind of fault once. */
import { expect } from 'vitest';
import {
  type FaultKind,
  LEADER_CRASHES,
  LEADER_PARTITIONS,
  PROCESS_FAULTS,
} from '../drills/durability/faults.ts';
import { runDrill } from '../drills/durability/scenario.ts';
import { root } from '../support/skein-command.ts';
import { isNatsUnsafe, withNats } from '../support/with-nats.ts';

async function expectNoViolation(faults: readonly FaultKind[], signal: AbortSignal): Promise<void> {
  const { summary, violations, crashes, kept } = await runDrill({
    seed: '1',
    forMs: 20_000,
    keysPerSecond: 2,
    faults,
    settleMs: 60_000,
    source: root,
    print: () => undefined,
    signal,
  });
  const evidence = `${JSON.stringify(summary.violations)}; logs in ${kept}`;
  expect(violations.slice(0, 10), evidence).toEqual([]);
  expect(crashes, evidence).toEqual([]);
  expect(summary.stalls.map(({ kind }) => kind).toSorted()).toEqual(faults.toSorted());
}

withNats.it(
  'three nodes lose no acknowledged run and repeat no effect while nodes and a nats-server fail',
  { timeout: 300_000 },
  ({ signal }) => expectNoViolation(PROCESS_FAULTS, signal),
);

withNats.it(
  'three nodes lose nothing to a lost machine or to crashes after a trim',
  { timeout: 600_000 },
  ({ signal }) => expectNoViolation(LEADER_CRASHES, signal),
);

withNats.it(
  'three nodes lose nothing to a partition of NATS',
  { timeout: 600_000 },
  ({ signal, skip }) => {
    skip(isNatsUnsafe(), 'this nats-server loses acknowledged writes in a partition');
    return expectNoViolation(LEADER_PARTITIONS, signal);
  },
);
