/** Retries the failures of one tenant on three nodes, and kills the node that executes the job halfway. */
import { limitConcurrency } from '../../contracts/index.ts';
import { connect } from '../../entry/app.ts';
import { SkeinClient } from '../../entry/client.ts';
import { freePort } from './ports.ts';
import { dataDir, skein, startSkeinGroup } from './skein-command.ts';
import { workflowSource } from './tenants.ts';
import { until } from './until.ts';

const HOUR_MS = 3_600_000;
/** The call fails every time, so a run that is retried twice shows it in its history. */
const FILES = {
  'order.ts': workflowSource(
    'order',
    "if (input) await ctx.call('charge', 1, { retry: { attempts: 1 } });",
  ),
};

/** Each of the other tenants has `others` runs, of which every tenth has failed. */
export async function retryThroughFailover({
  failures,
  tenants,
  others,
  perSecond,
  onProgress = (_text) => {},
}) {
  await using stack = new AsyncDisposableStack();
  const [data, port] = [dataDir(), await freePort()];
  const { up, ended } = await startSkeinGroup(data.path, ['--http-port', String(port)]);
  stack.defer(async () => {
    up.kill('SIGINT');
    await ended;
    data.remove();
  });
  const local = async (...args) => (await skein(args, data.path)).stdout.trim();
  const url = `http://127.0.0.1:${port}`;
  const key = await local(
    'keys',
    'create',
    'ops',
    '--role',
    'admin',
    '--tools',
    '*',
    '--tool-tenants',
    '*',
  );
  const charge = {
    isPublic: true,
    effects: 'idempotent',
    run: () => Promise.reject(new Error('down')),
  };
  const app = stack.use(await connect({ url, key, tools: { charge }, onError() {} }));
  const inTurn = limitConcurrency(64);
  const names = ['acme', ...Array.from({ length: tenants - 1 }, (_, at) => `other-${at}`)];
  for (const name of names) {
    const tenant = app.tenant(name);
    await tenant.configure({ offers: { tools: ['charge'] } });
    await tenant.deploy({ files: FILES });
    const run = async (at) => {
      const labels = { shop: `s${at % 7}` };
      await (await tenant.start('order', name === 'acme' || at % 10 === 0, { labels }))
        .result()
        .catch(() => {});
    };
    await Promise.all(
      Array.from({ length: name === 'acme' ? failures : others }, (_, at) => inTurn(() => run(at))),
    );
    onProgress(`${name} has its runs`);
  }

  const ownKey = await local('keys', 'create', 'acme', '--tenant', 'acme');
  const acme = stack.use(await connect({ url, key: ownKey }));
  const sinceMs = Date.now() - 24 * HOUR_MS;
  const filterMs = {};
  for (const [name, runs, filter] of [
    ['failed or cancelled, of one tenant', acme.runs, { state: ['failed', 'cancelled'] }],
    [
      'a label and an end time, of one tenant',
      acme.runs,
      { labels: { shop: 's3' }, endedSince: new Date(sinceMs) },
    ],
    [
      'a label and an error code, of all tenants',
      app.runs,
      { labels: { shop: 's3' }, code: 'TOOL_THREW', allTenants: true },
    ],
    ['no match, of all tenants', app.runs, { labels: { shop: 'none' }, allTenants: true }],
  ]) {
    const startMs = performance.now();
    await Promise.all([runs.list(filter), runs.count(filter)]);
    filterMs[name] = Math.round(performance.now() - startMs);
  }

  const jobStart = new Date();
  const job = await acme.runs.retry({ state: 'failed' }, { perSecond });
  const halfway = await until(
    'the job is halfway',
    async () => {
      const { runs } = await job.status();
      return runs.done >= failures / 2 && runs;
    },
    HOUR_MS,
  );
  const { nodes } = JSON.parse(await local('status', '--json'));
  const leader = nodes.find(({ facts }) => facts.partitions.owned.includes(0));
  process.kill(leader.pid, 'SIGKILL');
  onProgress(`killed ${leader.name} after ${halfway.done} runs`);
  const report = await job.result();
  const jobMs = Date.now() - jobStart.getTime();
  await until(
    'the retries have finished',
    async () => (await acme.runs.count({ state: 'open' })) === 0,
    HOUR_MS,
  );

  const client = new SkeinClient({ url, key: ownKey });
  const retriesOf = async ({ run }) =>
    (await Array.fromAsync(client.events(run))).filter(({ type }) => type === 'run.retried').length;
  const retries = await Promise.all(
    (await Array.fromAsync(job.runs())).map((result) => inTurn(() => retriesOf(result))),
  );
  const changed = { endedSince: jobStart };
  return {
    filterMs,
    jobMs,
    pendingAtKill: halfway.pending,
    report,
    runsByRetries: Object.fromEntries(
      [...Map.groupBy(retries, String)].map(([times, runs]) => [times, runs.length]),
    ),
    changedOfOthers:
      (await app.runs.count({ ...changed, allTenants: true })) - (await acme.runs.count(changed)),
  };
}
