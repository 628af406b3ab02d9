/** A host frees its own garbage, and neither that nor sharing it loosens anything for a guest. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { DEFAULT_RESOURCES } from '../../contracts/schemas.ts';
import { handlerOf, runRequest, sandboxHarness } from '../support/sandbox.ts';
import { FULL } from '../support/tiers.ts';
import { until } from '../support/until.ts';

const MIB = 2 ** 20;
const seesGc = handlerOf('return typeof gc;');

describe('a compact host', () => {
  const world = sandboxHarness(undefined, 'compact');

  it('does not keep the frames that have passed through it, and gives no guest the collector', async () => {
    const host = await world.lease();
    const echo = runRequest(handlerOf('return input;'), { input: 'x'.repeat(45_000) });
    await host.run(echo);
    const freshBytes = host.memoryBytes();
    for (let call = 0; call < 600; call++) expect((await host.run(echo)).result.ok).toBe(true);
    // The frames had 54 MB.
    expect(host.memoryBytes() - freshBytes).toBeLessThan(35 * MIB);
    expect((await host.run(runRequest(seesGc))).result).toEqual({ ok: true, value: 'undefined' });
  });

  it('shrinks when it is idle', FULL, async () => {
    const host = await world.lease();
    const garbage = runRequest(handlerOf('return Array.from({ length: 2e4 }, Object).length;'));
    for (let call = 0; call < 20; call++) await host.run(garbage);
    const busyBytes = host.memoryBytes();
    await until('the host has shrunk', () => host.memoryBytes(true) < busyBytes - 4 * MIB, 60_000);
    expect((await host.run(garbage)).result).toEqual({ ok: true, value: 2e4 });
    expect((await host.run(runRequest(seesGc))).result).toEqual({ ok: true, value: 'undefined' });
  });
});

describe('a shared host', () => {
  const world = sandboxHarness(undefined, 'shared');

  /** Returns what the kernel would still let the host allocate. */
  function headroomMiB(pid) {
    const read = (file) => readFileSync(`/proc/${pid}/${file}`, 'utf8');
    const [child] = read(`task/${pid}/children`).split(' ');
    if (child) return headroomMiB(child);
    const limit = /^Max data size\s+(\d+)/m.exec(read('limits'))[1];
    return (limit - /^VmData:\s+(\d+)/m.exec(read('status'))[1] * 1_024) / MIB;
  }

  it('cannot allocate the 523 MiB that its limit has for each missing isolate', async (test) => {
    if (!world.sandbox().level.memoryCapped) test.skip('this machine has no prlimit');
    const host = await world.lease(undefined, { ...DEFAULT_RESOURCES, memoryMiB: 128 });
    const runIn = async (...compartments) => {
      const request = runRequest(handlerOf(`return ${compartments[0]};`));
      expect((await host.run({ ...request, compartments })).result.value).toBe(compartments[0]);
      return headroomMiB(host.pid);
    };
    const ids = [];
    for (let id = 0; id < 8; id++) {
      ids.unshift(id);
      expect(await runIn(...ids)).toSatisfy((mib) => mib > 256 && mib < 512);
    }
    await until('the other isolates have been replaced', async () => (await runIn(3)) < 512);
    expect(await runIn(9, 3)).toBeGreaterThan(256);
  });
});
