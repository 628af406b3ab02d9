/** Values are limited by their size. Only what would exhaust memory is counted. */
import { expect, test } from 'vitest';
import { LIMITS, plainCopy } from '../../../contracts/index.ts';
import { refuseTooComplex } from '../../../contracts/values/http-body.ts';
import { FULL } from '../../support/tiers.ts';

test('a request body may hold a long list', () => {
  expect(refuseTooComplex({ input: Array(300_000).fill(0) })).toBeUndefined();
});

test('a sparse list is refused by its length', () => {
  expect(plainCopy(Array(2 ** 31))).toMatchObject({ mismatch: { found: 'more values' } });
});

test('a list of over a million items is copied', FULL, () => {
  const copied = plainCopy(Array(1_000_001).fill(0));
  expect(copied.ok && copied.value).toHaveLength(1_000_001);
});

test('a request body with too many objects is refused', FULL, () => {
  const body = Array(LIMITS.skillOutputNodes).fill({});
  expect(refuseTooComplex(body)?.error.message).toContain('4194304 objects and arrays');
});
