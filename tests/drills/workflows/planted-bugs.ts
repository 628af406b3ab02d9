/** Bugs that the checker must detect. */
import { success } from '../../../contracts/index.ts';
import { packageOf } from '../../../skills/index.ts';
import type { PlantedBug } from './execution.ts';

export const PLANTED_BUGS: Readonly<Record<string, PlantedBug>> = {
  /** A resumed run does not see that an attempt has started, and so makes the call again. */
  'forgotten-attempt': {
    journal: (real) => ({
      ...real,
      read: async (...request) => {
        const read = await real.read(...request);
        if (!read.ok) return read;
        const hide = (event) => (event.type === 'attempt.started' ? { ...event, type: '' } : event);
        return success(read.value.map(hide));
      },
    }),
  },
  /** The engine takes every request for idempotent, and so repeats a POST that a crash has cut off. */
  'repeated-post': {
    skill: ({ manifest, source }) => packageOf({ ...manifest, effects: 'idempotent' }, source),
  },
  /** A replay delivers results in the order of their commands instead of the recorded order. */
  'sorted-replay': {
    sandbox: (real) => ({
      open: (program) => {
        const { activate, close } = real.open(program);
        const seqOf = ([, json]) => JSON.parse(json).seq;
        const sorted = (inputs) => {
          const results = inputs.filter(seqOf).toSorted((a, b) => seqOf(a) - seqOf(b));
          return inputs.map((input) => (seqOf(input) ? [input[0], results.shift()[1]] : input));
        };
        return {
          close,
          activate: (next) =>
            activate(next.isReplay ? { ...next, inputs: sorted(next.inputs) } : next),
        };
      },
    }),
  },
};
