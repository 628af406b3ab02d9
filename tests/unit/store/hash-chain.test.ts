import { createHash } from 'node:crypto';
import canonicalize from 'canonicalize';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { checkedCanonicalJson, DATA_FORMAT } from '../../../contracts/index.ts';
import { chainVerifier, type StoredRow } from '../../../store/journal/chain-verifier.ts';
import { chainWriter } from '../../../store/journal/chain-writer.ts';
import { eventText, recordedEvent } from '../../../store/journal/event-codec.ts';
import { acceptAppend } from '../../../store/journal/event-limits.ts';
import { GENESIS, linkHash } from '../../../store/journal/hash-chain.ts';
import { headRecord, parseHeadRecord } from '../../../store/journal/head-file.ts';
import { StreamIndex } from '../../../store/journal/stream-index.ts';

interface Row extends StoredRow {
  readonly sequence: number;
  readonly event: string;
  readonly hash: string;
}

/** Builds a chain with one event for each stream name given. */
function chainOf(streams: readonly string[]): Row[] {
  const rows: Row[] = [];
  const writer = chainWriter({
    index: new StreamIndex(),
    head: GENESIS,
    durability: 'memory',
    store: (sequence, event, hash) => rows.push({ sequence, event, hash }),
  });
  for (const [at, stream] of streams.entries()) {
    const accepted = acceptAppend(stream, [{ type: 't', body: { at } }]);
    if (accepted.ok) writer.append(accepted.value, at);
    writer.commit();
  }
  return rows;
}

/** Verifies the rows and returns the first damage, if any. */
function walk(rows: readonly StoredRow[], known: readonly { count: number; hash: string }[]) {
  const verifier = chainVerifier(new StreamIndex(), known);
  for (const row of rows) {
    const damage = verifier.accept(row);
    if (damage) return damage;
  }
  return verifier.end();
}

const streams = fc.array(fc.constantFrom('a', 'b', 'c/d'), { minLength: 1, maxLength: 20 });
const headOf = (rows: readonly Row[]) => ({
  count: rows.length,
  hash: rows.at(-1)?.hash ?? GENESIS.hash,
});

describe('event codec', () => {
  const place = fc.record({
    atMs: fc.double({ min: 0, max: 4e12, noNaN: true }),
    sequence: fc.integer({ min: 1 }),
    stream: fc.stringMatching(/^[A-Za-z0-9][A-Za-z0-9._/-]{0,20}$/),
    streamSequence: fc.integer({ min: 1 }),
  });

  test('writes the canonical JSON of the whole event, and reads it back', async () => {
    await fc.assert(
      fc.property(place, fc.string({ unit: 'grapheme' }), fc.jsonValue(), (at, type, body) => {
        const typeText = checkedCanonicalJson(type, 'type');
        const bodyText = checkedCanonicalJson(body, 'body');
        if (!typeText.ok || !bodyText.ok) return;
        const text = eventText({ typeText: typeText.value, bodyText: bodyText.value }, at);
        expect(text).toBe(canonicalize({ ...at, type, body, format: DATA_FORMAT }));
        expect(canonicalize(recordedEvent(text, 'h'))).toBe(
          canonicalize({ ...at, type, body, format: DATA_FORMAT, hash: 'h' }),
        );
      }),
    );
  });
});

describe('hash chain', () => {
  test('hashes the previous hash and the canonical text with SHA-256', () => {
    const expected = createHash('sha256').update(`${GENESIS.hash}{"é":1}`, 'utf8').digest('hex');
    expect(linkHash(GENESIS.hash, '{"é":1}')).toBe(expected);
  });

  test('accepts what was written', async () => {
    await fc.assert(
      fc.property(streams, (names) => {
        const rows = chainOf(names);
        expect(walk(rows, [headOf(rows)])).toBeUndefined();
      }),
    );
  });

  test('detects a changed character in the row that contains it', async () => {
    await fc.assert(
      fc.property(
        streams,
        fc.nat(),
        fc.nat(),
        fc.constantFrom('event', 'hash'),
        (names, row, place, column) => {
          const rows = chainOf(names);
          const at = row % rows.length;
          const original = rows[at] as Row;
          const text = original[column as 'event' | 'hash'];
          const cut = place % text.length;
          const changed = `${text.slice(0, cut)}${text[cut] === '0' ? '1' : '0'}${text.slice(cut + 1)}`;
          const damaged = rows.with(at, { ...original, [column]: changed });
          expect(walk(damaged, [headOf(rows)])?.sequence).toBe(at + 1);
        },
      ),
    );
  });

  test('detects a missing row at the start, middle or end', async () => {
    await fc.assert(
      fc.property(streams, fc.nat(), (names, row) => {
        const rows = chainOf(names);
        const at = row % rows.length;
        expect(walk(rows.toSpliced(at, 1), [headOf(rows)])?.sequence).toBe(at + 1);
      }),
    );
  });

  test('detects two swapped rows, with or without their sequences', async () => {
    await fc.assert(
      fc.property(streams, fc.nat(), fc.nat(), fc.boolean(), (names, left, right, sequencesToo) => {
        const rows = chainOf(names);
        const [a, b] = [left % rows.length, right % rows.length].toSorted((x, y) => x - y) as [
          number,
          number,
        ];
        if (a === b) return;
        const [first, second] = [rows[a] as Row, rows[b] as Row];
        const swapped = rows
          .with(a, sequencesToo ? second : { ...second, sequence: first.sequence })
          .with(b, sequencesToo ? first : { ...first, sequence: second.sequence });
        expect(walk(swapped, [headOf(rows)])?.sequence).toBe(a + 1);
      }),
    );
  });

  test('detects a valid chain that differs from a known head', () => {
    const rows = chainOf(['a', 'a', 'a']);
    const other = chainOf(['a', 'b', 'a']);
    expect(walk(other, [{ count: 2, hash: rows[1]?.hash ?? '' }])?.sequence).toBe(2);
  });

  test('accepts an overlapping tombstone only at its start position', () => {
    const rows = chainOf(['a', 'a', 'a', 'a', 'b']);
    const tombstone = { ...(rows[3] as Row), event: '2' };
    const start = headOf(rows.slice(0, 3));
    const resumed = chainVerifier(new StreamIndex(), [start], start);
    expect(resumed.accept(tombstone)).toBeUndefined();
    expect(resumed.accept(rows[4] as Row)).toBeUndefined();
    expect(resumed.head()).toEqual(headOf(rows));
    expect(walk([...rows.slice(0, 3), tombstone], [])?.sequence).toBe(4);
  });

  test('rejects columns of the wrong type', () => {
    const [row] = chainOf(['a']) as [Row];
    for (const bad of [null, 1, 1n, new Uint8Array(3)]) {
      expect(walk([{ ...row, event: bad }], [])?.sequence).toBe(1);
      expect(walk([{ ...row, hash: bad }], [])?.sequence).toBe(1);
      expect(walk([{ ...row, sequence: bad }], [])?.sequence).toBe(bad === 1 ? undefined : 1);
    }
  });
});

describe('head record', () => {
  const head = fc.record({
    count: fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER }),
    hash: fc.stringMatching(/^[0-9a-f]{64}$/),
  });

  test('round-trips and has a fixed length', async () => {
    await fc.assert(
      fc.property(head, (one) => {
        expect(parseHeadRecord(headRecord(one))).toEqual(one);
        expect(headRecord(one)).toHaveLength(headRecord(GENESIS).length);
      }),
    );
  });

  test('fails to parse when any character changes', async () => {
    await fc.assert(
      fc.property(head, fc.nat(), fc.integer({ min: 1, max: 127 }), (one, place, flip) => {
        const text = headRecord(one);
        const at = place % text.length;
        const changed = String.fromCharCode(text.charCodeAt(at) ^ flip);
        expect(parseHeadRecord(text.slice(0, at) + changed + text.slice(at + 1))).toBeUndefined();
      }),
    );
  });
});
