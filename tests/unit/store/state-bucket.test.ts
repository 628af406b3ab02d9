import { expect, it } from 'vitest';
import { StateBucket } from '../../../store/index.ts';

const put = (bucket: StateBucket, key: string, text: string) =>
  bucket.write({ operation: 'put', key, text, expected: 'any' });
const refused = { error: { code: 'STATE_UNAVAILABLE', details: { mayHaveHappened: false } } };

it('enforces its size limit and accepts writes again after a delete', () => {
  const bucket = new StateBucket(undefined, 30);
  expect(put(bucket, 'a', '"123456789"')).toMatchObject({ ok: true });
  expect(put(bucket, 'b', '"123456789"')).toMatchObject({ ok: true });
  expect(put(bucket, 'c', '"123456789"')).toMatchObject(refused);
  expect(put(bucket, 'a', '"1234567890123456789"')).toMatchObject(refused);
  expect(put(bucket, 'a', '"987654321"')).toMatchObject({ ok: true });
  bucket.write({ operation: 'delete', key: 'b', text: undefined, expected: 'any' });
  expect(put(bucket, 'c', '"123456789"')).toMatchObject({ ok: true });
  // A rolled-back write no longer counts towards the limit.
  bucket.rollBack(1);
  expect(put(bucket, 'd', '"123456789"')).toMatchObject({ ok: true });
  expect(bucket.keys('')).toEqual(['a', 'd']);
});
