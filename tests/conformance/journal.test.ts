import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll } from 'vitest';
import { openSimulatedJournal, SimulatedDisk } from '../../chaos/environment/index.ts';
import { realTimers } from '../../host/index.ts';
import { memoryJournal, openSqliteJournal } from '../../store/index.ts';
import { journalSuite, valueIn } from './journal-suite.ts';

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'skein-journal-'));
afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));
let files = 0;

journalSuite({
  name: 'memory',
  durability: 'memory',
  open: async (clock) => memoryJournal({ clock }),
});

journalSuite({
  name: 'sqlite',
  durability: 'fsynced',
  open: async (clock) => {
    const file = path.join(folder, `${++files}.db`);
    return valueIn(await openSqliteJournal({ file, clock, timers: realTimers }));
  },
});

journalSuite({
  name: 'simulated disk',
  durability: 'fsynced',
  open: async (clock) => {
    const disk = new SimulatedDisk();
    return valueIn(await openSimulatedJournal({ disk, clock, timers: realTimers })).journal;
  },
});
