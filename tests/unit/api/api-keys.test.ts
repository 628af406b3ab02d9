/** API keys follow changes that another process makes to their file. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { API_KEYS_FILE, ApiKeys } from '../../../api/http/api-keys.ts';
import { realPorts } from '../../../host/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

const OPTIONS = { name: 'ada', tenant: 'ada', role: 'reader', expiresAtMs: null } as const;

/** Returns a server's view of the keys, which has already accepted one key. */
function setUp() {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-keys-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }));
  const time = { nowMs: 0 };
  const clock = { ...realPorts.clock, monotonicMs: () => time.nowMs, wallMs: () => 0 };
  const errors: string[] = [];
  const keys = new ApiKeys(dataDir, { clock, random: realPorts.random }, ({ code }) =>
    errors.push(code),
  );
  const key = valueIn(new ApiKeys(dataDir, realPorts).create(OPTIONS));
  expect(keys.callerOf(key)).toMatchObject({ name: 'ada' });
  return { keys, key, time, errors, file: join(dataDir, API_KEYS_FILE) };
}

it('keeps the last valid keys while the file is invalid, and does not overwrite it', () => {
  const { keys, key, time, errors, file } = setUp();
  writeFileSync(file, '{');
  for (const nowMs of [1_000, 2_000]) {
    time.nowMs = nowMs;
    expect(keys.callerOf(key)).toMatchObject({ name: 'ada' });
  }
  expect(errors).toEqual(['CONFIG_INVALID']);
  expect(keys.create(OPTIONS)).toMatchObject({ error: { code: 'CONFIG_INVALID' } });
});

it('accepts a key as soon as another process has created it', () => {
  const { keys, file } = setUp();
  const key = valueIn(new ApiKeys(dirname(file), realPorts).create({ ...OPTIONS, name: 'bob' }));
  expect(keys.callerOf(key)).toMatchObject({ name: 'bob' });
});

it('accepts no key after the file is deleted, even in quick succession', () => {
  const { keys, key, time, file } = setUp();
  rmSync(file);
  time.nowMs = 1_000;
  expect([keys.callerOf(key), keys.callerOf(key)]).toEqual([undefined, undefined]);
});

it('refuses a key that it has accepted once the file has another hash for its ID', () => {
  const { keys, key, time, file } = setUp();
  expect(keys.callerOf(key.replace(/.$/, (last) => (last === '0' ? '1' : '0')))).toBeUndefined();
  writeFileSync(file, readFileSync(file, 'utf8').replace(/[0-9a-f]{64}/, '0'.repeat(64)));
  time.nowMs = 1_000;
  expect(keys.callerOf(key)).toBeUndefined();
});
