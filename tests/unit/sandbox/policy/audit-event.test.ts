/** No content can make an audit write fail, and a record that had to be changed says so. */
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { AUDIT_STREAM, type Json, LIMITS, valueIn } from '../../../../contracts/index.ts';
import { auditTo } from '../../../../runtime/policy/audit-operator.ts';
import {
  type AuditFact,
  AuditWindow,
  auditActor,
  storableAuditEvent,
} from '../../../../sandbox/index.ts';
import { memoryJournal } from '../../../../store/index.ts';
import { acceptAppend } from '../../../../store/journal/event-limits.ts';
import { testSystem } from '../../../support/systems.ts';

const HALF = 'hi \ud83d';
const unit = fc.constantFrom('a', '\0', '\ud83d', '\ude00', '😀', '"', '\\', '\\ud83d', '…');
const text = fc.oneof(
  fc.string({ unit }),
  fc.constantFrom('__proto__', 'constructor', 'toJSON', 'altered', 'value'),
  fc
    .tuple(fc.string({ unit, maxLength: 3 }), fc.integer({ min: 90, max: 110 }))
    .map(([part, times]) => part.repeat(times)),
);
const anything = fc.anything({
  key: text,
  values: [text, fc.double(), fc.boolean(), fc.constantFrom(null, undefined, Symbol('s'), () => 1)],
  withBigInt: true,
  withDate: true,
  withMap: true,
  withNullPrototype: true,
  withSparseArray: true,
  withTypedArray: true,
  maxDepth: 4,
});
const stored = (body: unknown): Json => storableAuditEvent({ type: 'test', body }).body;
const nested = (levels: number, wrap: (inner: unknown) => unknown): unknown =>
  Array.from({ length: levels }).reduce(wrap, 'core');

describe('storableAuditEvent', () => {
  it('returns an event that the journal accepts, and marks it exactly when it was altered', async () => {
    await fc.assert(
      fc.property(text, anything, (type, body) => {
        const event = storableAuditEvent({ type, body });
        const written = valueIn(acceptAppend(AUDIT_STREAM, [event]));
        const untouched = acceptAppend(AUDIT_STREAM, [{ type, body: body as Json }]);
        if (untouched.ok) expect(written.events).toEqual(untouched.value.events);
        else expect(event.body).toHaveProperty('altered.0');
      }),
      { numRuns: 500 },
    );
  });

  const cycle: Record<string, unknown> = {};
  cycle.self = cycle;
  const longKeys = Array.from({ length: 300 }, (_, at) => [`${'\0'.repeat(5_000)}${at}`, at]);
  it.each([
    ['a string over the size limit', `x${'😀'.repeat(LIMITS.journalEventBytes)}`],
    ['a string that grows sixfold when escaped', '\ud83d'.repeat(200_000)],
    ['a long list', Array.from({ length: 2_000 }, () => 'x'.repeat(1_000))],
    ['long keys with a common prefix', Object.fromEntries(longKeys)],
    ['deep nesting', nested(20_000, (inner) => [inner])],
    ['a cycle', cycle],
    [
      'a getter that throws',
      Object.defineProperty({}, 'x', { enumerable: true, get: () => JSON.parse('') }),
    ],
    [
      'shared parts that expand exponentially',
      nested(40, (inner) => Array(30).fill([inner, 'x'.repeat(500)])),
    ],
  ])('keeps the other fields of a record with %s', (_what, big) => {
    const body = stored({ big, by: 'ada' });
    expect(acceptAppend(AUDIT_STREAM, [{ type: 'test', body }]).ok).toBe(true);
    expect(body).toHaveProperty('by', 'ada');
    expect(body).toHaveProperty('altered.0');
  });

  it('distinguishes an escaped surrogate from text that spells the escape', () => {
    expect(stored({ key: 'hi \\ud83d' })).toEqual({ key: 'hi \\ud83d' });
    expect(stored({ key: HALF, count: Number.NaN })).toEqual({
      key: 'hi \\ud83d',
      count: '[number NaN]',
      altered: ['/key: lone surrogate escaped', '/count: number NaN'],
    });
  });

  it('loses no field when an escaped key equals another key', () => {
    const { fields } = stored({ fields: { [HALF]: 1, 'hi \\ud83d': 2 } }) as { fields: object };
    expect(Object.values(fields)).toEqual([1, 2]);
  });
});

describe('the writers of the audit log', () => {
  const factOf = (untrusted: string, reasons = [untrusted]): AuditFact => ({
    decision: {
      id: 'd',
      allowed: true,
      risk: 'low',
      determining: [untrusted],
      reasons,
      policyHash: 'h',
      cached: false,
    },
    request: {
      principal: { name: untrusted, version: untrusted, contentHash: '', tenant: untrusted },
      action: untrusted,
      resource: { type: untrusted, id: untrusted },
      attributes: { [untrusted]: untrusted, port: Number.POSITIVE_INFINITY },
    },
    correlationId: untrusted as AuditFact['correlationId'],
    isEffect: true,
  });
  const recordsOf = (fact: AuditFact) => new AuditWindow().add(fact, 0).records;

  function auditLog() {
    const { system, time } = testSystem();
    const journal = memoryJournal({ clock: time.clock });
    const outcomes: boolean[] = [];
    const onWritten = (isWritten: boolean) => void outcomes.push(isWritten);
    const audit = system.spawn(auditActor, { journal, onDenied: () => undefined, onWritten });
    const read = async () => valueIn(await journal.read(AUDIT_STREAM, { limit: 20_000 }));
    return { system, time, journal, audit, outcomes, read };
  }

  it('write a whole batch in order, whatever its content and length', async () => {
    const { system, time, journal, audit, outcomes, read } = auditLog();
    const append = vi.spyOn(journal, 'append');
    const plain = recordsOf(factOf('plain')).map((record) => ({
      ...record,
      request: { ...record.request, attributes: {} },
    }));
    const records = [...recordsOf(factOf(HALF)), ...Array(10_000).fill(plain).flat()];
    system.tell(audit, 'decisions', { records, more: 3 });
    await time.advance(10);
    const events = await read();
    expect(outcomes).toEqual([true]);
    expect(events).toHaveLength(records.length + 1);
    // With one append for each event, no batch can exceed the limits of an append.
    expect(append).toHaveBeenCalledTimes(events.length);
    expect(events[0]?.body).toMatchObject({ correlationId: 'hi \\ud83d' });
    expect(events[1]?.body).not.toHaveProperty('altered');
    expect(events.at(-1)?.type).toBe('policy.denied-more');
  });

  it('write events that quote ill-formed text', async () => {
    const { system, time, journal, audit, read } = auditLog();
    await auditTo(journal, system.log)({ type: 'halt.ordered', body: { reason: HALF } });
    system.tell(audit, 'event', { type: 'policy.refused', body: { reason: HALF } });
    await time.advance(10);
    const written = { body: { reason: 'hi \\ud83d' } };
    expect(await read()).toMatchObject([written, written]);
  });

  it('note how many items of a long list were omitted', () => {
    const [record] = recordsOf(factOf('x', Array(25).fill('why')));
    expect(record?.reasons.at(-1)).toBe('… 5 more');
  });
});
