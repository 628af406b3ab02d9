import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  activeOrders,
  expiredRecordIds,
  type HaltRecord,
  type HaltRecords,
  type HaltScope,
  mergeRecords,
  orderCovering,
  withRecord,
} from '../../../../sandbox/index.ts';
import {
  idNumber,
  keyNumber,
  orderOf,
  recordOf,
  releasedOf,
  SELF,
} from '../../../support/halt-records.ts';

const scopes: readonly HaltScope[] = [
  { kind: 'all' },
  { kind: 'node', name: SELF },
  { kind: 'skill', name: 'mail' },
  { kind: 'tenant', name: 'acme' },
];
const keys = [1, 2, 3].map(keyNumber);

/**
 * Few IDs and timestamps make records collide: one order from several nodes, releases before
 * orders, and ties.
 */
const record: fc.Arbitrary<HaltRecord> = fc
  .record({
    id: fc.integer({ min: 1, max: 3 }).map(idNumber),
    scope: fc.constantFrom(...scopes),
    atMs: fc.integer({ min: 1, max: 3 }),
    key: fc.constantFrom(...keys),
    what: fc.constantFrom('order', 'release', 'both'),
  })
  .map(({ what, ...wanted }) => {
    const { order } = recordOf(wanted);
    const { release } = releasedOf(wanted);
    return {
      id: wanted.id,
      order: what === 'release' ? null : order,
      release: what === 'order' ? null : release,
    };
  });

const gathered = (records: readonly HaltRecord[]): HaltRecords =>
  records.reduce<HaltRecords>(withRecord, new Map());
const shown = (records: HaltRecords) =>
  [...records.values()].sort((a, b) => (a.id < b.id ? -1 : 1));

describe('replicated halt records', () => {
  it('converge regardless of delivery order and duplicates', async () => {
    await fc.assert(
      fc.property(
        fc
          .array(record, { maxLength: 12 })
          .chain((all) =>
            fc.tuple(
              fc.constant(all),
              fc.shuffledSubarray(all, { minLength: all.length }),
              fc.array(fc.constantFrom(...(all.length > 0 ? all : [recordOf()])), { maxLength: 5 }),
            ),
          ),
        ([all, shuffled, again]) => {
          const repeated = all.length > 0 ? again : [];
          expect(shown(gathered([...repeated, ...shuffled, ...repeated]))).toEqual(
            shown(gathered(all)),
          );
        },
      ),
    );
  });

  it('merge associatively, commutatively and idempotently', async () => {
    const ofOne = record.map((each) => ({
      ...recordOf(),
      order: each.order,
      release: each.release,
    }));
    await fc.assert(
      fc.property(ofOne, ofOne, ofOne, (a, b, c) => {
        expect(mergeRecords(mergeRecords(a, b), c)).toEqual(mergeRecords(a, mergeRecords(b, c)));
        expect(mergeRecords(a, b)).toEqual(mergeRecords(b, a));
        expect(mergeRecords(a, a)).toEqual(a);
      }),
    );
  });

  it('leave the set unchanged if they contain nothing new', () => {
    const known = gathered([recordOf(), releasedOf({ id: idNumber(2) })]);
    expect(withRecord(known, recordOf())).toBe(known);
    expect(withRecord(known, releasedOf())).not.toBe(known);
  });

  it('keep an order released even if it arrives after its release', () => {
    expect(activeOrders(gathered([releasedOf(), recordOf()]))).toEqual([]);
    expect(activeOrders(gathered([recordOf()]))).toHaveLength(1);
  });
});

describe('a halt order', () => {
  const over = (scope: HaltScope, subject: { skill?: string; tenant?: string }, node = 'n-other') =>
    orderCovering([orderOf({ scope })], subject, node) !== undefined;

  it.each([
    [{ kind: 'all' }, { skill: 'mail', tenant: 'acme' }, true],
    [{ kind: 'all' }, {}, true],
    [{ kind: 'node', name: SELF }, { skill: 'mail', tenant: 'acme' }, false],
    [{ kind: 'skill', name: 'mail' }, { skill: 'mail', tenant: 'acme' }, true],
    [{ kind: 'skill', name: 'mail' }, { skill: 'post', tenant: 'acme' }, false],
    [{ kind: 'skill', name: 'mail' }, {}, false],
    [{ kind: 'tenant', name: 'acme' }, { skill: 'mail', tenant: 'acme' }, true],
    [{ kind: 'tenant', name: 'acme' }, { skill: 'mail', tenant: 'other' }, false],
    [{ kind: 'tenant', name: 'acme' }, {}, false],
  ] as const)('with scope %j stops %j on another node: %s', (scope, subject, isStopped) => {
    expect(over(scope, subject)).toBe(isStopped);
  });

  it('for a node stops everything on that node', () => {
    expect(over({ kind: 'node', name: SELF }, {}, SELF)).toBe(true);
    expect(over({ kind: 'node', name: SELF }, { skill: 'mail', tenant: 'a' }, SELF)).toBe(true);
  });
});

it('only the oldest released records expire, never an active order', () => {
  const records = [1, 2, 3, 4].map((at) => ({
    ...recordOf({ id: idNumber(at) }),
    release: at === 2 ? null : releasedOf({ id: idNumber(at), atMs: 100 - at }).release,
  }));
  expect(expiredRecordIds(gathered(records), 1)).toEqual([idNumber(4), idNumber(3)]);
  expect(expiredRecordIds(gathered(records), 3)).toEqual([]);
});
