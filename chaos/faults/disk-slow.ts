import Type from 'typebox';
import { between, type Fault } from './fault.ts';

export const diskSlow: Fault = {
  name: 'disk-slow',
  title: 'Delays every disk flush of a node',
  target: 'node',
  attributes: Type.Object(
    { stallMs: Type.Number({ minimum: 0, maximum: 10_000 }) },
    { additionalProperties: false },
  ),
  draw: (random) => ({ stallMs: between(random, 20, 800) }),
  lastsMs: [500, 4_000],
  inject: ({ disk }, { node }, { stallMs = 0 }) => {
    disk(node).faults.stallMs = stallMs;
    return () => {
      disk(node).faults.stallMs = 0;
    };
  },
};
