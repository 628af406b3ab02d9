import { describe, expect, it } from 'vitest';
import { collectGarbage, isWorthTrimming } from '../../../host/idle-heap.ts';

const MIB = 1024 * 1024;
const IDLE = { utilization: 0.001, usedBytes: 16 * MIB, grownBytes: 20 * MIB };

describe('the heap of a thread', () => {
  it('is trimmed when the thread is idle and the heap has grown', () => {
    expect(isWorthTrimming(IDLE)).toBe(true);
  });

  it.each([
    ['the thread is busy', { utilization: 0.1 }],
    ['it has hardly grown', { grownBytes: MIB }],
    ['the pause would be long', { usedBytes: 200 * MIB }],
  ])('is not trimmed when %s', (_reason, sample) => {
    expect(isWorthTrimming({ ...IDLE, ...sample })).toBe(false);
  });

  it('loses its unreachable objects in a collection', async () => {
    const unreachable = new WeakRef({});
    await collectGarbage();
    expect(unreachable.deref()).toBeUndefined();
  });
});
