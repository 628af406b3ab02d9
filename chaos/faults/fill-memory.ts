/** Has no effect in a simulation, where memory is unlimited. */
import Type from 'typebox';
import { between, type Fault } from './fault.ts';

export const fillMemory: Fault = {
  name: 'fill-memory',
  title: 'Allocates memory in the process of a node',
  target: 'node',
  attributes: Type.Object(
    { mebibytes: Type.Integer({ minimum: 1, maximum: 16_384 }) },
    { additionalProperties: false },
  ),
  draw: (random) => ({ mebibytes: between(random, 64, 1_024) }),
  lastsMs: [500, 8_000],
  isRare: true,
  inject: ({ node }, { node: id }, { mebibytes = 1 }) => node(id)?.fill(mebibytes),
};
