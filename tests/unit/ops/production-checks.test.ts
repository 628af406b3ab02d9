import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { PRODUCTION_CHECKS } from '../../../ops/doctor/production.ts';
import { setupOf } from '../../../runtime/node-setup.ts';
import { writeLastBackup } from '../../../store/index.ts';

const HOUR_MS = 3_600_000;
const NOW_MS = 1_000 * HOUR_MS;
const alive = { status: 'alive' };

/** Returns the verdicts that are not `ok`, for a cluster that differs from the guide's in `changes`. */
async function shortcomings(changes) {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-checklist-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const {
    members = [alive, alive, alive],
    unreachable = [],
    replication = { configured: 3, current: 3 },
    info = { isAuthRequired: true, isTlsOffered: true },
    endpoints = { httpUrl: 'http://0.0.0.0:7420', hasLogin: true },
    backup = { atMs: NOW_MS - HOUR_MS, maxAgeMs: 26 * HOUR_MS },
  } = changes;
  const options = {
    publicUrl: 'https://skein.example.com',
    metrics: { port: 9464, host: '0.0.0.0' },
    keep: { auditMs: 2_160 * HOUR_MS },
    cluster: { masterKeyCommand: 'cat key' },
    ...changes.options,
  };
  if (backup) writeLastBackup(dataDir, backup);
  const status = {
    cluster: { members, unreachable, replication },
    setup: setupOf(options, { ...endpoints, publicUrl: options.publicUrl }),
    ...changes.status,
  };
  const ports = { clock: { wallMs: () => NOW_MS } };
  const context = { dataDir, status, info, ports, ...changes.context?.(status) };
  const verdicts = await Promise.all(
    PRODUCTION_CHECKS.map(async ({ layer, run }) => `${(await run(context)).verdict} ${layer}`),
  );
  return verdicts.filter((verdict) => !verdict.startsWith('ok'));
}

it.each([
  ['nothing', {}, []],
  ['a suspect node', { members: [alive, alive, { status: 'suspect' }] }, ['fail node count']],
  ['a dead member', { unreachable: ['n-4'] }, ['warn node count']],
  ['one copy', { replication: { configured: 1, current: 1 } }, ['fail data copies']],
  ['a copy that lags', { replication: { configured: 3, current: 2 } }, ['fail data copies']],
  ['an open NATS', { info: { isTlsOffered: true } }, ['fail nats access']],
  ['NATS without TLS', { info: { isAuthRequired: true } }, ['warn nats access']],
  ['no HTTP API', { endpoints: {} }, ['warn http api', 'skipped login']],
  ['no public URL', { options: { publicUrl: undefined } }, ['warn http api']],
  ['a public URL on loopback', { options: { publicUrl: 'http://[::1]:7420' } }, ['warn http api']],
  ['no login', { endpoints: { httpUrl: 'http://0.0.0.0:7420' } }, ['warn login']],
  ['no metrics', { options: { metrics: undefined } }, ['fail monitoring']],
  ['metrics on loopback', { options: { metrics: { port: 9464 } } }, ['warn monitoring']],
  ['alerts instead of metrics', { options: { metrics: undefined, alertsTo: 'pager' } }, []],
  ['no audit retention', { options: { keep: {} } }, ['fail retention']],
  ['no master key', { options: { cluster: {} } }, ['warn master key']],
  ['no backup', { backup: null }, ['fail backup']],
  ['an overdue backup', { backup: { atMs: 0, maxAgeMs: 26 * HOUR_MS } }, ['fail backup']],
  ['a backup without an alert', { backup: { atMs: 0, maxAgeMs: 0 } }, ['warn backup']],
  ['no cluster', { status: { cluster: null } }, ['fail node count', 'skipped data copies']],
  [
    'a group',
    { context: (status) => ({ status: undefined, group: [], asked: [{ status }] }) },
    ['fail node count', 'skipped http api', 'skipped login'],
  ],
])('the production checklist reports %s', async (_, changes, expected) => {
  expect(await shortcomings(changes)).toEqual(expected);
});

it('does not pass a node that is stopped, or that does not report its settings', async () => {
  const stopped = { context: () => ({ status: undefined }) };
  expect(await shortcomings(stopped)).toContain('fail node count');
  expect(await shortcomings({ status: { setup: undefined } })).toContain('fail retention');
});
