/**
 * After a downgrade, valid data from a newer release must not be reported as damaged, because the
 * remedy for damage is to quarantine it.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, expect, it } from 'vitest';
import type { Result } from '../../../contracts/index.ts';
import { realClock as clock, realTimers as timers } from '../../../host/index.ts';
import {
  inspectJournal,
  openSqliteJournal,
  openSqliteKeyValue,
  openSqliteState,
} from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'skein-later-'));
afterAll(() => rmSync(folder, { recursive: true }));

type Open = (
  file: string,
  recovers: boolean,
) => Promise<Result<{ readonly close: () => Promise<unknown> }>>;

const OPENERS: Readonly<Record<string, Open>> = {
  journal: async (file, recovers) => {
    const onDamage = recovers ? 'keep-prefix' : 'fail';
    const packing = { prefixes: [], isAllowed: () => true };
    const opened = await openSqliteJournal({ file, clock, timers, onDamage, packing });
    // A journal takes its newest schema with its first write.
    if (opened.ok) valueIn(await opened.value.append('a', [{ type: 'noted', body: null }]));
    return opened;
  },
  'key-value': (file, recovers) =>
    openSqliteKeyValue({ file, clock, timers, onDamage: recovers ? 'keep-readable' : 'fail' }),
  state: (file, recovers) =>
    openSqliteState({ file, timers, onDamage: recovers ? 'keep-readable' : 'fail' }),
};

it.each(Object.entries(OPENERS))(
  'a %s file from a newer release fails with DATA_TOO_NEW, even when recovery is requested',
  async (name, open) => {
    const file = path.join(folder, `${name}.db`);
    await valueIn(await open(file, false)).close();
    const database = new DatabaseSync(file);
    const { user_version: version } = database.prepare('PRAGMA user_version').get() ?? {};
    database.exec(`CREATE TABLE more (one INTEGER); PRAGMA user_version = ${Number(version) + 1}`);
    database.close();
    const refused = { error: { code: 'DATA_TOO_NEW', details: { format: Number(version) + 1 } } };
    for (const recovers of [false, true]) expect(await open(file, recovers)).toMatchObject(refused);
    if (name === 'journal') expect(await inspectJournal(file, timers)).toMatchObject(refused);
  },
);
