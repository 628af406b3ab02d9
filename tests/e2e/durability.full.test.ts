/** The short form of `npm run drill -- durability`, with each kind of fault once. */
import { expect } from 'vitest';
import { FAULT_KINDS } from '../drills/durability/faults.ts';
import { runDrill } from '../drills/durability/scenario.ts';
import { root } from '../support/skein-command.ts';
import { withNats } from '../support/with-nats.ts';

withNats.it(
  'three nodes lose no acknowledged run and repeat no effect while nodes and a nats-server fail',
  { timeout: 300_000 },
  async ({ signal }) => {
    const { summary, violations, crashes, kept } = await runDrill({
      seed: '1',
      forMs: 20_000,
      keysPerSecond: 2,
      faults: FAULT_KINDS,
      settleMs: 60_000,
      source: root,
      print: () => undefined,
      signal,
    });
    const evidence = `${JSON.stringify(summary.violations)}; logs in ${kept}`;
    expect(violations.slice(0, 10), evidence).toEqual([]);
    expect(crashes, evidence).toEqual([]);
    expect(summary.stalls.map(({ kind }) => kind).toSorted()).toEqual(FAULT_KINDS.toSorted());
  },
);
