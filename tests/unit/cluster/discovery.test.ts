import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { Discovery } from '../../../cluster/membership/discovery.ts';

const discovery = () => new Discovery(seededRandom('greeting'), { pauseMs: 10_000, nowMs: 0 });

/** Returns the intervals between the first twelve hellos. */
function pauses(
  members: number,
  options: { joined?: boolean; isSeeking?: boolean } = {},
): number[] {
  const each = discovery();
  if (options.joined) each.joined();
  let nowMs = 0;
  return Array.from({ length: 12 }, () => {
    each.helloSent(nowMs, members, options.isSeeking ?? false);
    const pauseMs = each.nextMs - nowMs;
    nowMs = each.nextMs;
    return pauseMs;
  });
}

describe('discovery', () => {
  it('sends the first hello immediately, the second soon, and later ones rarely', () => {
    expect(discovery().nextMs).toBe(0);
    const [second = 0, ...rest] = pauses(5, { joined: true });
    expect(second).toBeLessThanOrEqual(1_500);
    for (const pauseMs of rest) expect(pauseMs).toBeGreaterThanOrEqual(5_000);
  });

  it('sends a limited number of early hellos while there is no reply', () => {
    const all = pauses(5);
    expect(all.filter((ms) => ms <= 1_500)).toHaveLength(4);
  });

  it('keeps the cluster-wide rate near two hellos a second at any size', () => {
    for (const members of [5, 50, 1_000]) {
      const usual = pauses(members, { joined: true }).slice(1);
      const mean = usual.reduce((sum, ms) => sum + ms, 0) / usual.length;
      expect((members * 1_000) / mean).toBeLessThan(3);
    }
  });

  it('sends hellos more often while a member is dead, up to about five a second cluster-wide', () => {
    for (const members of [5, 50, 1_000]) {
      const seeking = pauses(members, { joined: true, isSeeking: true }).slice(1);
      const mean = seeking.reduce((sum, ms) => sum + ms, 0) / seeking.length;
      expect((members * 1_000) / mean).toBeLessThan(6.5);
      expect(mean).toBeLessThan(pauses(members, { joined: true })[3] ?? 0);
    }
  });

  it('sends a hello soon after a reconnect, spread over a period that grows with the cluster', () => {
    for (const [members, withinMs] of [
      [3, 200],
      [1_000, 10_000],
    ] as const) {
      const each = discovery();
      for (let hello = 0; hello < 6; hello++) each.helloSent(0, members, false);
      each.reconnected(1_000, members);
      expect(each.nextMs).toBeGreaterThanOrEqual(1_000);
      expect(each.nextMs).toBeLessThanOrEqual(1_000 + withinMs);
    }
  });

  it('responds to every unknown node in a small cluster and to few in a large one', () => {
    const taken = (members: number): number => {
      const each = discovery();
      return Array.from({ length: 2_000 }, () => each.shouldRespond(0, members)).filter(Boolean)
        .length;
    };
    expect(taken(5)).toBe(2_000);
    expect(taken(1_000)).toBeGreaterThan(0);
    expect(taken(1_000)).toBeLessThan(40);
  });

  it('limits handshakes with unknown nodes to a burst of ten and five a second', () => {
    const each = discovery();
    const admitted = (nowMs: number): number =>
      Array.from({ length: 100 }, () => each.admitHandshake(nowMs)).filter(Boolean).length;
    expect(admitted(0)).toBe(10);
    expect(each.shouldRespond(0, 1)).toBe(false);
    expect(admitted(1_000)).toBe(5);
    expect(each.shouldRespond(1_200, 1)).toBe(true);
  });
});
