import { expect, it } from 'vitest';
import { HostPriority } from '../../../sandbox/hosts/host-priority.ts';

it('lowers the priority during a series of heavy calls, but not of starved or light ones', () => {
  const host = { nowMs: 0, ranMs: 0, nice: 0 };
  const priority = new HostPriority(
    { processorTimes: () => host, yieldProcessor: (nice) => Object.assign(host, { nice }) },
    { clock: { monotonicMs: () => host.nowMs }, timers: { after: () => undefined } },
  );
  const niceAfter = (calls, cpuMs, wallMs = cpuMs) => {
    for (let at = 0; at < calls; at++) {
      priority.watch();
      host.nowMs += wallMs;
      host.ranMs += cpuMs;
      priority.stop();
    }
    return host.nice;
  };
  expect([niceAfter(1_000, 2, 200), niceAfter(100, 50), niceAfter(2, 1), niceAfter(10, 1)]).toEqual(
    [0, 15, 15, 0],
  );
  expect(niceAfter(100, 50)).toBe(15);
  host.nowMs += 6_000;
  expect(niceAfter(1, 50)).toBe(0);
});

it('seldom reads the CPU time of a host whose light calls are starved', () => {
  let [nowMs, readings] = [0, 0];
  const priority = new HostPriority(
    { processorTimes: () => ({ ranMs: ++readings }), yieldProcessor: () => undefined },
    { clock: { monotonicMs: () => nowMs }, timers: { after: () => ({ cancel: () => undefined }) } },
  );
  for (let call = 0; call < 160; call++) {
    priority.watch();
    nowMs += 50;
    priority.stop();
  }
  expect(readings).toBe(20);
});
