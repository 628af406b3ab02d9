import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';

/** Replaces the objects of a large ring, so that all garbage reaches the old generation. */
const PROGRAM = `
import { GCProfiler, getHeapStatistics } from 'node:v8';
import { limitHeapGrowth } from '${new URL('../../../host/heap-growth.ts', import.meta.url)}';
limitHeapGrowth();
const ring = Array.from({ length: 5_000 }, () => new Array(1_000).fill(0));
gc();
const liveBytes = getHeapStatistics().used_heap_size;
const profiler = new GCProfiler();
profiler.start();
for (let at = 0; at < 30_000; at++) ring[at % ring.length] = new Array(1_000).fill(0);
const sizes = profiler.stop().statistics.map(({ beforeGC }) => beforeGC.heapStatistics.usedHeapSize);
console.log(Math.max(...sizes) / liveBytes);`;

it('a busy heap is collected when it has about doubled', () => {
  // Without incremental marking, the time of a collection does not depend on the machine's speed.
  const flags = ['--expose-gc', '--no-incremental-marking', '--max-semi-space-size=1'];
  const args = [...flags, '--input-type=module', '--eval', PROGRAM];
  const growth = Number(execFileSync(process.execPath, args, { encoding: 'utf8' }));
  expect(growth).toBeGreaterThan(1.5);
  expect(growth).toBeLessThan(2.5);
});
