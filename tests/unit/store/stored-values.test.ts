import { expect, it } from 'vitest';
import { realClock } from '../../../host/index.ts';
import { eventsOfText, textOfEvents } from '../../../store/content/content-parts.ts';
import { Contents, loadValue, memoryJournal } from '../../../store/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { incompressible } from '../../support/incompressible.ts';

const rows = (length) =>
  Array.from({ length }, (_, id) => ({ id, sku: `${(id * 2654435761) % 1e9}`, title: '緑茶 🍵' }));

it.each([
  ['a short value as text', rows(200), ['part']],
  ['a long value compressed', rows(2_000), ['part.zstd']],
  ['a very long value in several parts', rows(30_000), ['part.zstd', 'part.zstd']],
  ['random data as text', incompressible(30_000), ['part']],
])('stores %s', async (_, value, types) => {
  const journal = memoryJournal({ clock: realClock });
  const { stored, written } = new Contents(journal, realClock).store(value);
  valueIn(await written);
  const events = valueIn(await journal.read(`content/${stored.hash}`));
  expect(events.slice(0, 2).map(({ type }) => type)).toEqual(types);
  expect(stored.bytes).toBe(Buffer.byteLength(JSON.stringify(value)));
  expect(valueIn(await loadValue(stored, journal))).toEqual(value);
});

it('reports a compressed value that lacks a part as damage', async () => {
  const journal = memoryJournal({ clock: realClock });
  const stored = new Contents(journal, realClock).formOf(rows(30_000));
  const parts = eventsOfText(JSON.stringify(rows(30_000)));
  expect(JSON.parse(textOfEvents(parts))).toHaveLength(30_000);
  valueIn(await journal.append(`content/${stored.hash}`, parts.slice(0, 1)));
  expect(codeIn(await loadValue(stored, journal))).toBe('JOURNAL_CORRUPT');
});
