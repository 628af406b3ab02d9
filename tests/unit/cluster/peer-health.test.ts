import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { PeerHealth } from '../../../cluster/membership/peer-health.ts';
import type { NodeId } from '../../../contracts/index.ts';

const NODE = 'n-peer' as NodeId;

/**
 * Probes once a second. Each item is that probe's round-trip time, or undefined if it is not
 * acknowledged.
 */
function reportAfter(answersAfterMs: readonly (number | undefined)[]) {
  const health = new PeerHealth();
  let nowMs = 0;
  for (const [seq, afterMs] of answersAfterMs.entries()) {
    nowMs = seq * 1_000;
    health.asked(NODE, seq, nowMs);
    if (afterMs === undefined) continue;
    health.heard(NODE, nowMs + afterMs);
    health.answered(NODE, seq, nowMs + afterMs);
  }
  return health.report(nowMs + 1_000)[0];
}

it('scores 1 for a member that always acks, and reports its round-trip time and last contact', () => {
  expect(reportAfter(Array(20).fill(40))).toEqual({
    node: NODE,
    score: 1,
    roundTripMs: 40,
    heardMsAgo: 960,
  });
});

it('lowers the score with each missed probe and recovers', () => {
  const silent = reportAfter([...Array(5).fill(10), ...Array(8).fill(undefined)]);
  expect(silent?.score).toBeLessThan(0.5);
  expect(silent?.heardMsAgo).toBeGreaterThan(8_000);
  const back = reportAfter([
    ...Array(5).fill(10),
    ...Array(8).fill(undefined),
    ...Array(30).fill(10),
  ]);
  expect(back?.score).toBeGreaterThan(0.95);
});

it('keeps the score between 0 and 1, and ignores an ack for another probe', async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.nat(900), { nil: undefined })), (answers) => {
      const score = reportAfter(answers)?.score ?? 1;
      expect(score).toBeGreaterThanOrEqual(0);
      expect(score).toBeLessThanOrEqual(1);
    }),
  );
  const health = new PeerHealth();
  health.asked(NODE, 7, 0);
  health.answered(NODE, 6, 10);
  expect(health.report(10)[0]?.roundTripMs).toBeNull();
  health.forget(NODE);
  expect(health.report(10)).toEqual([]);
});
