import Type from 'typebox';
import type { Fault } from './fault.ts';

export const serverDown: Fault = {
  name: 'server-down',
  title: 'Makes the NATS server unavailable',
  target: 'cluster',
  attributes: Type.Object({}, { additionalProperties: false }),
  cutsOff: true,
  draw: () => ({}),
  lastsMs: [100, 8_000],
  inject: ({ network }) => {
    network.setServerDown(true);
    return () => network.setServerDown(false);
  },
};
