import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, expect, it } from 'vitest';
import { realTimers as timers } from '../../../host/index.ts';
import { openSqliteState } from '../../../store/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-state-damage-'));
afterAll(() => rmSync(folder, { recursive: true }));

it('a state file with a damaged entry opens only with recovery, drops that entry, and never reuses a revision', async () => {
  const file = join(folder, 'state.db');
  const state = valueIn(await openSqliteState({ file, timers }));
  valueIn(await state.put('whole', 1));
  const { revision } = valueIn(await state.put('damaged', 2));
  await state.close();
  const database = new DatabaseSync(file);
  database.exec(`UPDATE entries SET value = '3' WHERE key = 'damaged'`);
  database.close();
  expect(codeIn(await openSqliteState({ file, timers }))).toBe('JOURNAL_CORRUPT');
  const kept = valueIn(await openSqliteState({ file, timers, onDamage: 'keep-readable' }));
  expect(valueIn(await kept.keys(''))).toEqual(['whole']);
  expect(valueIn(await kept.put('next', 3)).revision).toBeGreaterThan(revision);
  await kept.close();
});
