/** Stuck actors are listed and repaired through every interface. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { TILL, tillSource } from '../../support/stuck-actors.ts';
import { workflowSource } from '../../support/tenants.ts';
import { until } from '../../support/until.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-repairs-'));
const app = await connect({
  dataDir,
  node: { threads: 1, log: { level: 'silent', format: 'json' } },
});
afterAll(async () => {
  await app.close();
  rmSync(dataDir, { recursive: true });
});

function keyOf(tenant: string, role: 'runner' | 'reader', name = `${tenant}-${role}`) {
  return valueIn(new ApiKeys(dataDir, realPorts).create({ name, tenant, role, expiresAtMs: null }));
}
const clientOf = (tenant: string, role: 'runner' | 'reader' = 'runner') =>
  new SkeinClient({ url: app.url, key: keyOf(tenant, role) });
const SELL = workflowSource('sell', "await ctx.actor('till', 'w').book(input);", {
  capabilities: { actor: { kinds: ['till'] } },
});
for (const name of ['acme', 'rival']) {
  await app.tenant(name).configure({});
  await app.tenant(name).deploy({ files: { ...TILL, 'sell.ts': SELL } });
}
const [acme, rival, reader] = [clientOf('acme'), clientOf('rival'), clientOf('acme', 'reader')];
const cliKey = keyOf('acme', 'runner', 'cli');
const repairs = acme.actorRepairs;
const skein = (...args: string[]) =>
  skeinInProcess(['actors', ...args, '--tenant', 'acme'], dataDir);
const failingOf = async (key: string) => (await repairs.failing({ kind: 'till', key })).failing;
const untilFailing = (key: string, count: number) =>
  until(`${count} fail`, async () => (await failingOf(key)).length === count && failingOf(key));
const untilBooked = (key: string, count: number) =>
  until(`${count} are booked`, async () => {
    const { booked } = await acme.ask('till', key, 'read');
    return booked.length === count && booked;
  });

it('lists what keeps failing for its tenant alone, and retries it after a repair of the state', async () => {
  await acme.ask('till', 'a', 'jam');
  await acme.ask('till', 'a', 'later', { name: 'close', afterMs: 0 });
  await acme.ask('till', 'z', 'forward', { to: 'a', entry: 'confidential' });
  await untilFailing('a', 2);
  const listed = await until('both keep failing', async () => {
    await repairs.retry('till', 'a');
    const { failing } = await repairs.failing();
    return failing.length === 2 && failing;
  });
  expect(listed.map(({ key, method }) => `${key} ${method}`).sort()).toEqual(['a book', 'a close']);
  expect((await skein('failing')).stdout).toMatch(/till a {2}close.*--reminder close.*jammed/s);
  expect((await skein('failing')).stderr).toMatch(/each with --tenant acme\.\n$/);
  expect((await skeinInProcess(['actors', 'failing'], dataDir)).stderr).toContain(
    'only the tenant default',
  );
  expect((await rival.actorRepairs.failing()).failing).toEqual([]);
  await expect(rival.actorRepairs.discard('till', 'a', { reminder: 'close' })).rejects.toThrow(
    'FAILING_WORK_NOT_FOUND',
  );
  await skein('set-state', 'till', 'a', '{"isBroken":false,"booked":["confidential"]}');
  await app.tenant('acme').actorRepairs.retry('till', 'a');
  expect((await untilBooked('a', 3)).sort()).toEqual(['close', 'confidential', 'confidential']);
  expect((await repairs.failing()).failing).toEqual([]);

  const { stdout } = await skeinInProcess(['audit', '--json', '--limit', '1000'], dataDir);
  expect(stdout).toMatch(/actor\.retried[^}]*acme-runner \(key /);
  expect(stdout).toContain('actor.state-replaced');
  expect(stdout).not.toContain('confidential');
});

it('discards a message, a reminder, and only the failing firing of a periodic reminder', async () => {
  await acme.ask('till', 'b', 'jam');
  await acme.ask('till', 'b', 'later', { name: 'close', afterMs: 0 });
  await acme.ask('till', 'b', 'later', { name: 'close.daily', everyMs: 100 });
  await acme.ask('till', 'z', 'forward', { to: 'b', entry: 1 });
  const failing = await untilFailing('b', 3);
  await repairs.pause('till', 'b');
  for (const { trigger, id } of failing)
    expect((await skein('discard', 'till', 'b', `--${trigger}`, id)).stdout).toContain(
      'Discarded 1',
    );
  expect(await acme.inspectActor('till', 'b')).toMatchObject({
    reminders: [{ name: 'close.daily', failures: 0 }],
    failedMessages: [],
  });
});

it('holds the work of a paused actor in order, and refuses its calls', async () => {
  await acme.ask('till', 'c', 'jam');
  await acme.ask('till', 'c', 'later', { name: 'close', afterMs: 0 });
  await untilFailing('c', 1);
  expect(await repairs.pause('till', 'c')).toEqual({ changed: 1 });
  expect(await repairs.pause('till', 'c')).toEqual({ changed: 0 });
  await repairs.replaceState('till', 'c', { isBroken: false, booked: [] });
  for (const entry of [1, 2, 3]) await acme.ask('till', 'z', 'forward', { to: 'c', entry });
  await expect(acme.ask('till', 'c', 'read')).rejects.toThrow(/ACTOR_PAUSED.*till\/c is paused/);
  await expect(repairs.retry('till', 'c')).rejects.toThrow('ACTOR_PAUSED');
  await rival.ask('till', 'c', 'read');
  const [{ retryAt }] = await failingOf('c');
  await until('the reminder is overdue', () => Date.now() > Date.parse(retryAt));
  expect((await acme.inspectActor('till', 'c')).state).toEqual({ isBroken: false, booked: [] });
  expect((await skein('show', 'till', 'c')).stdout).toContain('paused by acme-runner');
  await skein('resume', 'till', 'c');
  expect((await untilBooked('c', 4)).filter((entry) => entry !== 'close')).toEqual([1, 2, 3]);
});

it("makes a workflow's call wait for a paused actor, and completes it once", async () => {
  await repairs.pause('till', 'w');
  const run = await app.tenant('acme').start('sell', 'tea');
  await until('the call has been refused', async () => {
    const { stdout } = await skeinInProcess(['runs', 'show', run.id, '--json'], dataDir);
    return stdout.includes('is paused');
  });
  expect((await acme.inspectActor('till', 'w')).state).toBeNull();
  await repairs.resume('till', 'w');
  await run.result();
  expect((await acme.ask('till', 'w', 'read')).booked).toEqual(['tea']);
});

it("serves the CLI with a tenant's own key, for no other tenant", async () => {
  const pause = (...more: string[]) => {
    vi.stubEnv('SKEIN_API_KEY', cliKey);
    return skeinInProcess(['actors', 'pause', 'till', 'e', '--url', app.url, ...more], dataDir);
  };
  expect((await pause('--tenant', 'rival')).stderr).toContain('ROLE_MISSING');
  expect(await pause()).toMatchObject({
    stdout: expect.stringContaining('Paused till e.'),
    stderr: expect.stringContaining('till e has no stored state'),
  });
  await repairs.replaceState('till', 'e', { booked: [] });
  expect((await pause()).stderr).toBe('');

  expect((await acme.inspectActor('till', 'e')).paused.by).toMatch(/^cli \(key /);
  expect((await rival.inspectActor('till', 'e')).paused).toBeUndefined();
});

it('refuses bad input, and a key that may only read', async () => {
  for (const state of [7, null, { text: 'x'.repeat(2 ** 21) }])
    await expect(repairs.replaceState('till', 'd', state)).rejects.toThrow('VIRTUAL_STATE_INVALID');
  for (const work of [{}, { reminder: 'a', message: 'b' }, { name: 'a' }])
    await expect(repairs.discard('till', 'd', work)).rejects.toThrow('ARGUMENT_INVALID');
  await expect(repairs.failing({ key: 'd' })).rejects.toThrow('ARGUMENT_INVALID');
  await expect(repairs.pause('tilt', 'd')).rejects.toThrow('ACTOR_TYPE_NOT_FOUND');
  await expect(reader.actorRepairs.pause('till', 'd')).rejects.toThrow('ROLE_MISSING');
  expect((await acme.inspectActor('till', 'd')).state).toBeNull();
});

it('stores a replaced state at the version of the serving code, whose migration fails', async () => {
  await rival.ask('till', 'old', 'book', 1);
  const failing = "version: 2, migrations: { 2: () => { throw new Error('cannot migrate'); } },";
  await app.tenant('rival').deploy({ files: { 'till.ts': tillSource(failing) } });
  await rival.actorRepairs.replaceState('till', 'old', { isBroken: false, booked: [2] });
  await rival.ask('till', 'old', 'book', 3);
  expect(await rival.inspectActor('till', 'old')).toMatchObject({
    state: { booked: [2, 3] },
    stateVersion: 2,
  });
});
