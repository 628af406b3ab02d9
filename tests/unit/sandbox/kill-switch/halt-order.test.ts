import { describe, expect, it } from 'vitest';
import {
  readHaltRecord,
  readReceipt,
  signReceipt,
  verifyHaltRecord,
} from '../../../../sandbox/index.ts';
import { nodeIdOf } from '../../../../transport/index.ts';
import {
  KEY,
  keyNumber,
  orderOf,
  recordOf,
  releasedOf,
  SELF,
} from '../../../support/halt-records.ts';

const trustsAny = (key: string, node: string): boolean =>
  nodeIdOf(Buffer.from(key, 'base64url')) === node;

describe('a halt record from another node', () => {
  it('is accepted if signed by a node whose ID matches its key', () => {
    expect(verifyHaltRecord(recordOf(), trustsAny)).toBeUndefined();
    expect(verifyHaltRecord(releasedOf(), trustsAny)).toBeUndefined();
    expect(
      verifyHaltRecord({ ...recordOf(), release: releasedOf().release }, trustsAny),
    ).toBeUndefined();
  });

  it.each([
    ['scope', { scope: { kind: 'skill', name: 'mail' } }],
    ['reason', { reason: 'another' }],
    ['author', { by: 'mallory' }],
    ['time', { atMs: 1_001 }],
    ['signer', { signed: { ...orderOf({ key: keyNumber(2) }).signed, node: SELF } }],
    ['signature', { signed: orderOf({ by: 'mallory' }).signed }],
    ['signature (none)', { signed: null }],
    ['reach', { reach: 'local' }],
  ])('is rejected with a changed %s', (_what, change) => {
    const record = recordOf();
    const order = { ...record.order, ...change } as typeof record.order;
    expect(verifyHaltRecord({ ...record, order }, trustsAny)).toBeTypeOf('string');
  });

  it('is rejected if the signer is not trusted', () => {
    const trusts = (key: string) => key !== recordOf().order?.signed?.key;
    expect(verifyHaltRecord(recordOf(), trusts)).toContain('not trusted');
    expect(verifyHaltRecord(recordOf({ key: keyNumber(2) }), trusts)).toBeUndefined();
  });

  it('cannot use an order’s signature for a release', () => {
    const { order } = recordOf();
    const { release } = releasedOf();
    const swapped = { ...recordOf(), release: { ...release, signed: order?.signed } } as never;
    expect(verifyHaltRecord(swapped, trustsAny)).toContain('is not valid');
  });

  it.each([
    ['nothing', { id: recordOf().id, order: null, release: null }],
    ['an order with a different ID', { ...recordOf(), id: 'h-ffffffffffffffff' }],
    ['a record with an extra field', { ...recordOf(), more: 1 }],
    ['a record whose ID is a path', { ...recordOf(), id: '../../x' }],
    ['text', 'halt'],
  ])('is refused when it is %s', (_what, value) => {
    expect(readHaltRecord(value)).toBeTypeOf('string');
  });
});

describe('a halt acknowledgement', () => {
  const stopped = { runs: 1, hostCalls: 2, sandboxHosts: 3, actors: 4 };
  const receipt = signReceipt(
    { order: recordOf().id, act: 'halt', atMs: 5, elapsedMs: 1.5, stopped },
    KEY,
  );
  const wanted = { node: SELF, order: recordOf().id, act: 'halt' } as const;

  it('is accepted if its node signed it for that order', () => {
    expect(readReceipt(structuredClone(receipt), wanted)).toEqual(receipt);
  });

  it.each([
    ['another order', receipt, { ...wanted, order: 'h-0000000000000002' }],
    ['another act', receipt, { ...wanted, act: 'release' as const }],
    ['another node', receipt, { ...wanted, node: keyNumber(2).id }],
    ['changed counts', { ...receipt, stopped: { ...stopped, runs: 0 } }, wanted],
    ['an unknown key', { ...receipt, signed: { ...receipt.signed, key: 'x'.repeat(43) } }, wanted],
  ])('is rejected for %s', (_what, found, asked) => {
    expect(readReceipt(found, asked)).toBeTypeOf('string');
  });
});
