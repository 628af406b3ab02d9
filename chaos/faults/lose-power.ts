import Type from 'typebox';
import type { Fault } from './fault.ts';

export const losePower: Fault = {
  name: 'lose-power',
  title: 'Cuts the power of a node, which loses its unflushed writes',
  target: 'node',
  attributes: Type.Object({}, { additionalProperties: false }),
  follows: 'disk-lie',
  draw: () => ({}),
  lastsMs: [200, 6_000],
  isSimulatedOnly: true,
  inject: ({ node, simulated, random, loss, restart }, { node: id }) => {
    const found = node(id);
    if (!found || !simulated) return undefined;
    loss(`${id} crashes without power`);
    found.crash();
    if (simulated.disk(id).losePower(random)) simulated.damage(id, 'flushes that never were');
    return () => restart(id);
  },
};
