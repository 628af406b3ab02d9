/** The CLI and the HTTP API explain and group the failures of runs and of turns alike. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { type App, connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { THROWERS, THROWN_MESSAGES } from '../../support/failing-shop.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { until } from '../../support/until.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-explained-'));
const runs: string[] = [];
let app: App;
let crm: SkeinClient;

function clientOf(tenant: string, role: 'runner' | 'reader' | 'admin'): SkeinClient {
  const fields = { name: `${role} of ${tenant}`, tenant, role, expiresAtMs: null };
  return new SkeinClient({
    url: app.url,
    key: valueIn(new ApiKeys(dataDir, realPorts).create(fields)),
  });
}
const skein = async (...args: string[]) => (await skeinInProcess(args, dataDir)).stdout;
const prose = async (...args: string[]) => (await skein(...args)).replace(/\s+/g, ' ');

beforeAll(async () => {
  app = await connect({ dataDir, node: { threads: 1, log: { level: 'silent', format: 'json' } } });
  const tenant = app.tenant('crm');
  await tenant.configure({});
  await tenant.deploy({ files: THROWERS });
  crm = clientOf('crm', 'runner');
  for (const message of THROWN_MESSAGES) {
    const run = await tenant.start('sync', message);
    await expect(run.result()).rejects.toThrow(message);
    runs.push(run.id);
    await expect(crm.ask('clerk', 'a', 'answer', message)).rejects.toThrow(message);
  }
});
afterAll(async () => {
  await app.close();
  rmSync(dataDir, { recursive: true, force: true });
});

it('groups failed runs by likeness on request, and explains the known ones', async () => {
  expect((await crm.failedRuns()).causes).toHaveLength(5);
  expect(await crm.failedRuns({ groupBy: 'likeness' })).toMatchObject({
    isTruncated: false,
    causes: [
      {
        runs: [runs[3], runs[2]],
        triage: 'code',
        known: null,
        wordings: [expect.stringContaining('alice')],
      },
      {
        runs: [runs[1], runs[0]],
        triage: 'dependency',
        known: { id: 'rate-limited', retry: 'later' },
      },
      {
        runs: [runs[4]],
        workflow: 'sync',
        triage: 'access',
        known: { id: 'credential-expired', retry: 'no' },
      },
    ],
  });
  expect((await crm.get(runs[4])).error).toMatchObject({
    triage: 'access',
    known: { id: 'credential-expired' },
  });
});

it("filters failed runs, and shows only an admin another tenant's", async () => {
  expect(await crm.failedRuns({ limit: 1 })).toMatchObject({
    causes: [{ runs: [runs[4]] }],
    isTruncated: true,
  });
  expect((await crm.failedRuns({ workflow: 'other' })).causes).toEqual([]);
  expect((await crm.failedRuns({ since: '2999-01-01T00:00:00Z' })).causes).toEqual([]);
  await expect(crm.failedRuns({ groupBy: 'meaning' })).rejects.toThrow('ARGUMENT_INVALID');
  const reader = clientOf('default', 'reader');
  expect((await reader.failedRuns()).causes).toEqual([]);
  await expect(reader.failedRuns({ allTenants: true })).rejects.toThrow('ROLE_MISSING');
  const { causes } = await clientOf('default', 'admin').failedRuns({ allTenants: true });
  expect(causes.map(({ tenant }) => tenant)).toEqual(Array(5).fill('crm'));
});

it('separates the known failures of turns that fail at one line', async () => {
  const { causes } = await crm.failedTurns();
  expect(causes.map(({ known, count }) => `${known?.id} ${count}`).sort()).toEqual([
    'credential-expired 1',
    'rate-limited 2',
    'undefined 2',
  ]);
});

it('prints the cause, the retry advice and the next step for runs and for turns', async () => {
  const [ofRuns, ofTurns] = (await prose('failures')).split('5 actor turns failed');
  for (const text of [ofRuns, ofTurns])
    expect(text).toMatch(
      /with 3 causes.*triage: dependency.*rate-limited: .*after a delay\. Next: Give/,
    );
  expect(ofRuns).toMatch(/also: .*customer alice/);
  expect(await prose('failures', '--group-by', 'message')).toMatch(
    /^5 runs failed.*?with 5 causes/,
  );
  expect(await prose('runs', 'show', runs[4])).toMatch(/cause The token.*next Renew it/);
});

it('keeps the groups of --json unless likeness is requested', async () => {
  const listed = async (...args: string[]) =>
    JSON.parse(await skein('failures', '--workflow', 'sync', '--json', ...args));
  expect(await listed()).toHaveLength(5);
  expect(await listed('--group-by', 'likeness')).toMatchObject([
    { known: null },
    { known: { id: 'rate-limited' } },
    { triage: 'access' },
  ]);
});

it('explains a run and a turn by the status of the error, which is not in its message', async () => {
  const tenant = app.tenant('bank');
  await tenant.configure({});
  const withStatus = (source: string) =>
    source.replace('new Error(message)', 'Object.assign(new Error("no"), { status: message })');
  await tenant.deploy({
    files: {
      'clerk.ts': withStatus(THROWERS['clerk.ts']),
      'sync.ts': withStatus(THROWERS['sync.ts']),
    },
  });
  const bank = clientOf('bank', 'runner');
  for (const status of [401, 429]) {
    const run = await tenant.start('sync', status);
    await expect(run.result()).rejects.toThrow('no');
    await expect(bank.ask('clerk', 'a', 'answer', status)).rejects.toThrow('no');
    expect((await bank.get(run.id)).error?.known).not.toBeNull();
    expect(await prose('runs', 'show', run.id)).toMatch(/cause The service/);
  }
  for (const { causes } of [await bank.failedRuns(), await bank.failedTurns()])
    expect(causes.map(({ known }) => known?.id).sort()).toEqual([
      'credential-rejected',
      'rate-limited',
    ]);
});

it('keeps apart the unknown errors of a service that an actor throws at one line', async () => {
  const tenant = app.tenant('shop');
  await tenant.configure({});
  const source = THROWERS['clerk.ts'].replace(
    'new Error(message)',
    'Object.assign($&, { status: 400 })',
  );
  await tenant.deploy({ files: { 'clerk.ts': source } });
  const shop = clientOf('shop', 'runner');
  for (const message of ['content is required', 'the temperature is out of range'])
    await expect(shop.ask('clerk', 'a', 'answer', message)).rejects.toThrow(message);
  expect((await shop.failedTurns()).causes).toHaveLength(2);
});

it('explains a known failure by its ID, and a code with its playbook entry', async () => {
  expect(await prose('explain', 'agent-loop')).toMatch(
    /^agent-loop: The agent kept.*Triage: model.* 1\. Read/,
  );
  expect(JSON.parse(await skein('explain', 'TOKEN_EXPIRED', '--json'))).toMatchObject({
    triage: 'access',
    playbook: { steps: expect.any(Array) },
  });
  expect((await skeinInProcess(['explain', 'agent-lop'], dataDir)).stderr).toContain('agent-loop');
});

it('lists a run that has failed in the period, although it started before', async () => {
  const tenant = app.tenant('slow');
  await tenant.configure({});
  const source = `import { workflow } from 'skein/workflow';
    export default workflow('trial', async (ctx) => { throw new Error(await ctx.signal('end')); });`;
  await tenant.deploy({ files: { 'trial.ts': source } });
  const run = await tenant.start('trial', null);
  const startedMs = Date.parse((await run.status()).startedAt);
  await until('the start is in the past', () => Date.now() > startedMs + 1);
  const since = new Date(startedMs + 1).toISOString();
  await run.signal('end', 'expired');
  await expect(run.result()).rejects.toThrow('expired');

  const causes = [{ runs: [run.id] }];
  expect(await clientOf('slow', 'reader').failedRuns({ since })).toMatchObject({ causes });
  expect(JSON.parse(await skein('failures', '--since', since, '--json'))).toMatchObject(causes);
});
