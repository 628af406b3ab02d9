import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { exceededBound } from '../../../sandbox/protocol/json-measure.ts';

const measure = (text: string, depth: number, nodes: number) =>
  exceededBound(Buffer.from(text), { depth, nodes });

const depthOf = (value: unknown): number =>
  typeof value === 'object' && value !== null
    ? 1 + Math.max(0, ...Object.values(value).map(depthOf))
    : 0;
const nodesOf = (value: unknown): number =>
  typeof value === 'object' && value !== null
    ? Object.values(value).reduce((sum: number, item) => sum + nodesOf(item), 1)
    : 0;

describe('measuring JSON text', () => {
  test('never counts less than the parser builds', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        const text = JSON.stringify(value);
        const depth = depthOf(value);
        expect(measure(text, depth, 10_000)).toBeUndefined();
        if (depth > 0) expect(measure(text, depth - 1, 10_000)).toBe('depth');
        expect(measure(text, 1_000, nodesOf(value))).toBeUndefined();
        if (depth > 0) expect(measure(text, 1_000, nodesOf(value) - 1)).toBe('nodes');
      }),
    );
  });

  test('ignores brackets inside strings', () => {
    expect(measure('{"a":"[[[[,,,,\\"[[[","b":"\\\\"}', 1, 4)).toBeUndefined();
  });

  test.each(['', '[', '\\', '[\\\\', '"[[', '\\"[['])('finds the end of the string %j', (value) => {
    const text = JSON.stringify([value, []]);
    expect([measure(text, 2, 2), measure(text, 2, 1)]).toEqual([undefined, 'nodes']);
  });

  test('stops at the first byte over a limit', () => {
    expect(measure('['.repeat(5_000_000), 64, 1_000)).toBe('depth');
    expect(measure(`[${'[],'.repeat(2_000_000)}0]`, 64, 1_000)).toBe('nodes');
  });
});
