/** Tests workspaces on a real file system: sharing, quotas and removal. */

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import { LIMITS, type TenantId } from '../../../contracts/index.ts';
import type { FileRequest } from '../../../sandbox/files/file-request.ts';
import { Workspaces } from '../../../sandbox/files/workspaces.ts';

let base: string;
let folder: string;
beforeEach(() => {
  base = mkdtempSync(join(tmpdir(), 'skein-workspaces-'));
  folder = join(base, 'workspaces');
});
afterEach(() => rmSync(base, { recursive: true, force: true }));

const owner = (run: string, tenant = 'acme') => ({ run, tenant: tenant as TenantId });
const write = (path: string, data: string): FileRequest => ({
  op: 'write',
  path,
  data,
  encoding: 'utf8',
});
const read = (path: string): FileRequest => ({ op: 'read', path, encoding: 'utf8' });
const make = (quota: { bytes?: number; files?: number } = {}) => {
  const time = simulatedTime();
  const ports = { clock: time.clock, random: seededRandom('workspaces') };
  return {
    time,
    workspaces: new Workspaces({ folder, quota: { bytes: 100, files: 5, ...quota }, ports }),
  };
};

it('shares files among the calls of one run, but not with other runs or tenants', async () => {
  const { workspaces } = make();
  expect(await workspaces.serve(owner('r1'), write('a', 'x'))).toEqual({ ok: true, value: null });
  expect(await workspaces.serve(owner('r1'), read('a'))).toEqual({ ok: true, value: 'x' });
  for (const other of [owner('r2'), owner('r1', 'eve')]) {
    expect(await workspaces.serve(other, read('a'))).toMatchObject({
      error: { code: 'FILE_NOT_FOUND' },
    });
  }
  await workspaces.close();
});

it('retains the files of the most recent failed runs for a retry', async () => {
  const { workspaces } = make();
  for (let run = 0; run < 52; run++) {
    await workspaces.serve(owner(`r${run}`), write('a', 'x'));
    workspaces.leave(owner(`r${run}`));
  }
  expect(await workspaces.serve(owner('r51'), read('a'))).toEqual({ ok: true, value: 'x' });
  expect(workspaces.count).toBe(50);
  expect(await workspaces.serve(owner('r0'), read('a'))).toMatchObject({ ok: false });
  await workspaces.close();
});

it('creates folders lazily, with owner-only access and generated names', async () => {
  const { workspaces } = make();
  expect(existsSync(folder)).toBe(false);
  await workspaces.serve(owner('../../etc', '../x'), write('a', 'x'));
  expect(statSync(folder).mode & 0o777).toBe(0o700);
  const [own = ''] = readdirSync(folder);
  expect(own).toMatch(/^[0-9a-f]{32}$/);
  expect(statSync(join(folder, own)).mode & 0o777).toBe(0o700);
  expect(statSync(join(folder, own, 'a')).mode & 0o777).toBe(0o600);
  await workspaces.close();
  expect(readdirSync(base)).toEqual([]);
});

it('enforces byte and file quotas, and frees what is removed or replaced', async () => {
  const { workspaces } = make();
  const serve = (request: FileRequest) => workspaces.serve(owner('r1'), request);
  const full = { ok: false, error: { code: 'WORKSPACE_FULL' } };
  expect(await serve(write('a', 'x'.repeat(90)))).toMatchObject({ ok: true });
  expect(await serve(write('b', 'x'.repeat(11)))).toMatchObject(full);
  expect(await serve(write('a', 'x'.repeat(80)))).toMatchObject({ ok: true });
  expect(await serve(write('b', 'x'.repeat(11)))).toMatchObject({ ok: true });
  expect(await serve({ op: 'remove', path: 'a' })).toMatchObject({ ok: true });
  expect(await serve(write('b', 'x'.repeat(100)))).toMatchObject({ ok: true });
  expect(await serve({ op: 'rename', path: 'b', to: 'a' })).toMatchObject({ ok: true });
  expect(await serve(write('b', ''))).toMatchObject({ ok: true });
  expect(await serve({ op: 'rename', path: 'a', to: 'b' })).toMatchObject({ ok: true });
  expect(await serve({ op: 'mkdir', path: 'c/d/e/f' })).toMatchObject({ ok: true });
  expect(await serve({ op: 'mkdir', path: 'g' })).toMatchObject(full);
  expect(await serve(write('h', ''))).toMatchObject(full);
  await workspaces.close();
});

it('refuses to read an oversized file, or invalid UTF-8 as text', async () => {
  const { workspaces } = make({ bytes: 64 * 1024 * 1024 });
  const serve = (request: FileRequest) => workspaces.serve(owner('r1'), request);
  await serve({ op: 'write', path: 'raw', data: '/////w==', encoding: 'base64' });
  expect(await serve(read('raw'))).toMatchObject({ error: { code: 'HOST_CALL_INVALID' } });
  expect(await serve({ op: 'read', path: 'raw', encoding: 'base64' })).toMatchObject({
    value: '/////w==',
  });
  const [own = ''] = readdirSync(folder);
  writeFileSync(join(folder, own, 'large'), Buffer.alloc(LIMITS.fileBytes + 1));
  expect(await serve(read('large'))).toMatchObject({ error: { code: 'FILE_TOO_LARGE' } });
  await workspaces.close();
});

it('removes the workspaces of finished runs, idle runs and a previous incarnation', async () => {
  mkdirSync(join(folder, 'left/over'), { recursive: true });
  const { workspaces, time } = make();
  expect(await workspaces.prepare()).toMatchObject({ ok: true });
  expect(existsSync(folder)).toBe(false);
  await workspaces.serve(owner('r1'), write('a', 'x'));
  await workspaces.serve(owner('r2'), write('a', 'x'));
  await workspaces.end(owner('r1'));
  expect([workspaces.count, readdirSync(folder).length]).toEqual([1, 1]);
  await time.advance(LIMITS.workspaceIdleMs + 1);
  await workspaces.endIdle();
  expect([workspaces.count, readdirSync(folder).length]).toEqual([0, 0]);
  await workspaces.close();
});
