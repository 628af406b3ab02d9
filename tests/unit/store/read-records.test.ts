import { expect, it } from 'vitest';
import { failure, success, valueIn } from '../../../contracts/index.ts';
import { readRecords } from '../../../store/log/read-records.ts';

/** A log with these sequences. `answer` can replace the result of a read. */
function logOf(sequences, answer = (_after) => undefined) {
  const reads = { open: 0, mostOpen: 0, count: 0 };
  const next = async (_log, after) => {
    reads.count++;
    reads.mostOpen = Math.max(reads.mostOpen, ++reads.open);
    await undefined;
    reads.open--;
    const sequence = sequences.find((each) => each > after);
    return answer(after) ?? success(sequence && { sequence, bytes: undefined });
  };
  const read = (after, upTo) => readRecords({ next }, { log: 'a', after, upTo });
  return { reads, read };
}

const squares = (count) => Array.from({ length: count }, (_, at) => (at + 1) ** 2);
const sequencesIn = (result) => valueIn(result).map(({ sequence }) => sequence);

it('returns every record of a range once and in order, whatever its length and gaps', async () => {
  for (const all of [squares(60), Array.from({ length: 60 }, (_, at) => at + 1)])
    for (const after of [0, all[3], all[3] + 1])
      for (const upTo of [...all, 9_999]) {
        const expected = all.filter((each) => each > after && each <= upTo);
        expect(sequencesIn(await logOf(all).read(after, upTo))).toEqual(expected);
      }
});

it('reads a short log one record at a time, and a long one in parts', async () => {
  const [short, long] = [logOf(squares(8)), logOf(squares(100))];
  await short.read(0, 64);
  await long.read(0, 10_000);
  expect(short.reads).toMatchObject({ mostOpen: 1, count: 8 });
  expect(long.reads.mostOpen).toBe(8);
  expect(long.reads.count).toBeLessThan(108);
});

it('ends where a server lacks the next record, although it has later ones a moment later', async () => {
  const { read } = logOf(squares(100), (after) => (after === 400 ? success(undefined) : undefined));
  expect(sequencesIn(await read(0, 10_000))).toEqual(squares(20));
});

it('fails if one part does', async () => {
  const details = { operation: 'read', key: 'a', reason: 'timeout', mayHaveHappened: false };
  const failed = failure('STATE_UNAVAILABLE', details);
  const { read } = logOf(squares(100), (after) => (after === 8_100 ? failed : undefined));
  expect(await read(0, 10_000)).toBe(failed);
});
