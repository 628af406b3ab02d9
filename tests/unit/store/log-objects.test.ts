/** Objects in a log store, when writes stay in flight and when writers use different chunk sizes. */
import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import {
  SimulatedLife,
  seededRandom,
  simulatedState,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import { failure, valueIn } from '../../../contracts/index.ts';
import { LogObjects, LogStream, memoryLogStore } from '../../../store/index.ts';
import { runOn } from '../../support/virtual-run.ts';

const bytes = randomBytes(2_500);

describe('an object whose write is in flight', () => {
  it.for(['commit', 'discard'])(
    'is not reported as stored before the leader decides to %s it',
    async (end) => {
      const time = simulatedTime();
      const state = simulatedState(time, seededRandom('objects'));
      const objects = new LogObjects(state.joinLogs('n', new SimulatedLife()).data);
      const endLoss = state.loseQuorum('data');
      for (const mayHaveHappened of [true, false])
        expect(await runOn(time, objects.put('a', bytes))).toMatchObject({
          error: { code: 'STATE_UNAVAILABLE', details: { mayHaveHappened } },
        });
      endLoss(end);
      expect(valueIn(await runOn(time, objects.has('a')))).toBe(end === 'commit');
      valueIn(await runOn(time, objects.put('a', bytes)));
      expect(valueIn(await runOn(time, objects.get('a')))).toEqual(bytes);
    },
  );

  it('is not reported as stored after a conflict with a chunk that cannot be read', async () => {
    const append = async (stream) =>
      failure('JOURNAL_CONFLICT', { stream, expected: 0, current: 1 });
    const objects = new LogObjects({ ...memoryLogStore(), append });
    expect(await objects.put('a', bytes)).toMatchObject({ error: { code: 'STATE_UNAVAILABLE' } });
  });
});

describe('an object that another writer began with another chunk size', () => {
  const cases = [1, 2, 3, 9].flatMap((chunks) => [600, 1_300, 3_000].map((size) => [chunks, size]));

  it.for(cases)(
    'is whole after %i chunks of 1,000 bytes, and then chunks of %i',
    async ([chunks, size]) => {
      const stream = new LogStream();
      stream.recordBytes = 1_000;
      let left = chunks;
      const interrupted = memoryLogStore(stream, async (operation, key, serve) =>
        left-- > 0
          ? serve()
          : failure('STATE_UNAVAILABLE', {
              operation,
              key,
              reason: 'test',
              mayHaveHappened: false,
            }),
      );
      await new LogObjects(interrupted).put('a', bytes);
      stream.recordBytes = size;
      const objects = new LogObjects(memoryLogStore(stream));
      valueIn(await objects.put('a', bytes));
      expect(valueIn(await objects.get('a'))).toEqual(bytes);
    },
  );
});
