/** Follows the swizzle-clogging of FoundationDB's simulator. */
import Type from 'typebox';
import type { Random } from '../../contracts/index.ts';
import { between, type Fault } from './fault.ts';

export const swizzleClog: Fault = {
  name: 'swizzle-clog',
  title: 'Disconnects several nodes one by one, then reconnects them in a different order',
  target: 'cluster',
  attributes: Type.Object(
    {
      nodes: Type.Integer({ minimum: 1, maximum: 1_000 }),
      spreadMs: Type.Number({ minimum: 0, maximum: 60_000 }),
    },
    { additionalProperties: false },
  ),
  cutsOff: true,
  draw: (random) => ({ nodes: between(random, 1, 3), spreadMs: between(random, 200, 4_000) }),
  lastsMs: [1_000, 8_000],
  inject: ({ network, nodeIds, random, later }, _target, { nodes = 1, spreadMs = 0 }) => {
    const chosen = shuffled(nodeIds, random).slice(0, nodes);
    const ends: (() => void)[] = [];
    let isOver = false;
    for (const node of chosen) {
      later(random.next() * spreadMs, () => {
        if (isOver) return;
        ends.push(network.add({ from: node, isCut: true }), network.add({ to: node, isCut: true }));
      });
    }
    return () => {
      isOver = true;
      for (const end of shuffled(ends, random)) later(random.next() * spreadMs, end);
    };
  },
};

function shuffled<T>(list: readonly T[], random: Random): readonly T[] {
  const rest = [...list];
  return list.map(() => rest.splice(Math.floor(random.next() * rest.length), 1)[0] as T);
}
