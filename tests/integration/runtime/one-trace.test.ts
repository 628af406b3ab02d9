/** One trace covers every hop of a request, and its ID finds everything. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { WHOLE_TRACE } from '../../../api/http/whole-trace.ts';
import { checker, valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { SPAN_FOLDER } from '../../../telemetry/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startOtlpReceiver } from '../../support/otlp-receiver.ts';
import { CALLER_SPAN, chainTo, startTracedShop, traceparentOf } from '../../support/traced-shop.ts';
import { until } from '../../support/until.ts';

const [collector, shop] = await Promise.all([startOtlpReceiver(), startTracedShop()]);
vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', collector.url);
vi.stubEnv('OTEL_METRICS_EXPORTER', 'none');
const dataDir = mkdtempSync(join(tmpdir(), 'skein-one-trace-'));
const app = await connect({
  dataDir,
  tools: { charge: { isPublic: true, run: chargeCard } },
  onError: () => undefined,
  node: { threads: 1, log: { level: 'silent', format: 'json' } },
});
afterAll(async () => {
  await app.close();
  vi.unstubAllEnvs();
  collector.close();
  shop.close();
  rmSync(dataDir, { recursive: true, force: true });
});

function chargeCard(): never {
  throw new Error('declined');
}

async function tenant(name: string) {
  await app.tenant(name).configure({ offers: shop.offers });
  await app.tenant(name).deploy({ files: shop.files });
  const fields = { name, tenant: name, role: 'runner', expiresAtMs: null } as const;
  const key = valueIn(new ApiKeys(dataDir, realPorts).create(fields));
  const post = (path: string, body: object, traceId?: string) =>
    fetch(`${app.url}/v1/${path}`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${key}`,
        ...(traceId && { traceparent: traceparentOf(traceId) }),
      },
      body: JSON.stringify(body),
    });
  return { post, client: new SkeinClient({ url: app.url, key }) };
}
const [acme, rival] = [await tenant('acme'), await tenant('rival')];
const skein = async (...args: string[]) => (await skeinInProcess(args, dataDir)).stdout;

const [TRACE, SENDER] = ['0123456789abcdef'.repeat(2), 'e'.repeat(32)];
const FETCH = `http.request ${shop.host}`;

/** Waits until the request to a path has been exported up to the span `root`, and returns the names on the way. */
async function namesTo(path: string, root: string): Promise<readonly string[]> {
  const chain = await until(`${path} is exported`, () => {
    const found = chainTo(collector.spans, shop.requests.get(path));
    return found[0]?.name === root && found;
  });
  return chain.map(({ name }) => name).filter((name) => !name.startsWith('attempt '));
}

async function order(id: string, traceId?: string) {
  const run = await (await acme.post('runs', { workflow: 'order', input: id }, traceId)).json();
  await until('the order has started its invoice', () => shop.requests.has(`started/${id}`));
  await acme.post(`runs/${run.id}/update`, { name: 'note' }, SENDER);
  await acme.post(`runs/${run.id}/signal`, { name: 'go' }, SENDER);
  await acme.client.output(run.id);
  return run as { id: string; correlationId: string };
}

it('exports every hop below the span that caused it, under the names of the application', async () => {
  const run = await order('a', TRACE);
  await acme.post('events', { name: 'order.paid', payload: 'a' }, TRACE);
  const toActor = ['run order', 'actor account', 'turn account.add'];
  const fetched = ['step http.request', FETCH];
  expect(await namesTo('child/a', 'run order')).toEqual([
    'run order',
    'workflow ship',
    'run ship',
    ...fetched,
  ]);
  expect(await namesTo('call/a', 'run order')).toEqual([...toActor, FETCH]);
  expect(await namesTo('message/a', 'run order')).toEqual([...toActor, 'turn bank.book', FETCH]);
  expect(await namesTo('started/a', 'run order')).toEqual([
    'run order',
    'step runs.start',
    'run invoice',
    ...fetched,
  ]);
  expect(await namesTo('started/of-bank-a', 'run order')).toEqual([
    ...toActor,
    'turn bank.book',
    'run invoice',
    ...fetched,
  ]);
  expect(await namesTo('event/a', 'run paid')).toEqual(['run paid', ...fetched]);
  expect(await namesTo('reminder/a', 'turn account.close')).toEqual(['turn account.close', FETCH]);

  const named = (name: string) => collector.spans.find((span) => span.name === name);
  await until('the requests are exported', () => named('POST /v1/events'));
  for (const name of ['POST /v1/runs', 'run order', 'POST /v1/events', 'run paid'])
    expect(named(name), name).toMatchObject({ traceId: TRACE, parentSpanId: CALLER_SPAN });
  expect(named('turn account.close')?.links).toEqual([
    `${TRACE}-${named('turn account.add')?.spanId}`,
  ]);
  for (const name of ['signal go', 'update note'])
    expect(named(name), name).toMatchObject({
      traceId: TRACE,
      links: [`${SENDER}-${CALLER_SPAN}`],
    });
  const ids = collector.spans.map(({ spanId }) => spanId);
  expect(new Set(ids).size).toBe(ids.length);
  const ofRuntime = /^(ask|mailbox|thread hop|sandbox call|turn (?!account\.|bank\.))/;
  expect(collector.spans.filter(({ name }) => ofRuntime.test(name))).toEqual([]);

  const lines = ['order a', 'ship a', 'add a'];
  await until('the log lines are exported', () =>
    lines.every((line) => collector.logs.includes(line)),
  );
  expect(lines.map((line) => collector.traceIdsOfLogs.get(line))).toEqual([TRACE, TRACE, TRACE]);
  expect(await skein('logs', '--run', TRACE)).toMatch(/order a.*ship a.*add a/s);
  expect(await skein('trace', TRACE)).toMatch(
    /everything in trace.*\nrun order.*\n {2}run ship.*\n {2}turn account\/a\.add.*\n {4}turn bank\/a\.book.*\n {6}run invoice.*\nrun paid/s,
  );
  expect(await skein('trace', traceparentOf(SENDER).toUpperCase())).toMatch(
    new RegExp(`request POST /v1/runs/\\{id\\}/signal.*${run.id}`, 's'),
  );
  expect(await skein('logs', '--run', ` ${TRACE.toUpperCase()}\n`)).toContain('ship a');
  const { stdout, stderr } = await skeinInProcess(['trace', run.id], dataDir);
  expect(stdout).toContain('turn account/a.add');
  const { path } = await acme.client.trace(run.id);
  expect(path.map(({ what }) => what)).toContainEqual(
    expect.stringMatching(/^calling .*call\/a, in step account/),
  );
  expect(stderr).toContain(`skein trace ${TRACE}`);
});

it('a run without a caller is the root of its trace, and keeps its own log', async () => {
  const { id, correlationId } = await order('b');
  await namesTo('started/of-bank-b', 'run order');
  for (const path of ['child/b', 'call/b', 'message/b', 'started/b', 'started/of-bank-b'])
    expect(shop.requests.get(path), path).toMatch(new RegExp(`^00-${correlationId}-\\w{16}-01$`));
  expect(await skein('logs', '--run', correlationId)).toContain('ship b');
  expect((await acme.client.logs(id)).map(({ message }) => message)).not.toContain('ship b');
});

it('shows a tenant only its own parts of a trace that another tenant has joined', async () => {
  const shared = 'f0'.repeat(16);
  await acme.post('runs?waitMs=60000', { workflow: 'invoice', input: 'c' }, shared);
  await rival.post('actors/account', { key: 'secret', type: 'fail' }, shared);
  const own = await acme.client.wholeTrace(shared);
  expect(checker(WHOLE_TRACE.answer)(own)).toMatchObject({ ok: true });
  expect(own.traceId).toBe(shared);
  expect(own.parts).toContainEqual(expect.objectContaining({ kind: 'run', name: 'invoice' }));
  expect(new Set(own.parts.map((part) => part.tenant))).toEqual(new Set(['acme']));
  const { parts } = await rival.client.wholeTrace(shared);
  expect(new Set(parts.map((part) => part.tenant))).toEqual(new Set(['rival']));
  await expect(rival.client.wholeTrace(own.parts[0].correlationId)).rejects.toThrow(
    'TRACE_NOT_FOUND',
  );
});

it('leads from the trace of a repeated start to the existing run', async () => {
  const start = { workflow: 'invoice', input: 'twice', id: 'twice' };
  const [first, second] = ['b1'.repeat(16), 'b2'.repeat(16)];
  const { id } = await (await acme.post('runs?waitMs=60000', start, first)).json();
  await acme.post('runs', start, second);
  await until('the repeat names the run', async () => (await skein('trace', second)).includes(id));
});

it("does not count a turn below its caller's span as an orphan", async () => {
  const traceId = 'b3'.repeat(16);
  await acme.post('actors/account', { key: 'orphan', type: 'fail' }, traceId);
  const shown = await until('the turn is stored', () => skein('trace', traceId, '--all'));
  expect(shown).toContain('0 orphans');
});

it('prints the year of --since if it is not the current one', async () => {
  expect(await skein('failures', '--since', '2999-01-01')).toContain('since 2999-01-01 00:00:00');
});

it('exports a request that gets an error status as an error, although its run succeeds', async () => {
  await acme.post('runs?waitMs=60000', { workflow: 'invoice', input: 'down' });
  await namesTo('started/down', 'run invoice');
  const chain = chainTo(collector.spans, shop.requests.get('started/down'));
  expect(chain.filter(({ isError }) => isError).map(({ name }) => name)).toEqual([FETCH]);
});

it('finds a whole trace by the correlation ID of a child', async () => {
  const { correlationId } = await order('e');
  const { parts } = await acme.client.wholeTrace(correlationId);
  const child = parts.find(({ name }) => name === 'ship');
  const found = await acme.client.wholeTrace(child.correlationId);
  expect(found).toMatchObject({ traceId: correlationId });
  expect(found.parts[0]).toMatchObject({ name: 'order', depth: 0 });
});

it('finds the line of a failed run by its trace and by its workflow', async () => {
  const traceId = 'a1'.repeat(16);
  await acme.post(
    'runs?waitMs=60000',
    { workflow: 'invoice', input: { toString: 0, valueOf: 0 } },
    traceId,
  );
  expect(await skein('logs', '--run', traceId, '--skill', 'invoice', '--json')).toMatch(
    new RegExp(`"traceId":"${traceId}".*"message":"run failed"`),
  );
});

it("shows where a tool threw to its own tenant alone, and the run's ID to the caller", async () => {
  const source = `import { workflow } from 'skein/workflow';
    export default workflow('pay', (ctx) => ctx.call('charge', null, { retry: { attempts: 1 } }));`;
  async function failedRun(name: string) {
    await app.tenant(name).deploy({ files: { 'pay.ts': source } });
    const run = await app.tenant(name).start('pay');
    const error = await run.result().catch((thrown) => thrown);
    const status = await run.status();
    expect(error).toMatchObject({ message: 'declined', correlationId: status.correlationId });
    return status;
  }
  await app.tenant('customer').configure({});
  const [own, other] = await Promise.all([failedRun('default'), failedRun('customer')]);
  expect(own.error?.stack).toMatch(/chargeCard.* \(one-trace\.test\.ts:\d+:\d+\)/);
  expect(await skein('runs', 'show', own.id)).toMatch(/stack +at .*one-trace\.test\.ts:\d+/s);
  expect(await skein('failures', '--workflow', 'pay')).toMatch(/thrown at one-trace\.test\.ts:\d+/);
  expect(await skein('runs', 'show', other.id, '--json')).not.toContain('one-trace.test');
});

it('separates the failed runs of two versions, and drafts valid rules without a failed call', async () => {
  const versions: string[] = [];
  for (const release of [1, 2]) {
    const source = `import { workflow } from 'skein/workflow'; export const release = ${release};
      export default workflow('spoil', async () => { throw new Error('spoiled'); });`;
    const { version } = await app.deploy({ name: 'lab', files: { 'spoil.ts': source } });
    versions.push(`lab@${version}`);
    await expect((await app.start('spoil')).result()).rejects.toThrow('spoiled');
  }
  const failures = (...args: string[]) => skein('failures', '--workflow', 'spoil', ...args);
  const causes: { version: string }[] = JSON.parse(await failures('--json'));
  expect(causes.map(({ version }) => version).sort()).toEqual(versions.sort());
  expect(await failures()).toContain(`spoil, ${versions[0]}`);
  expect(await failures('--rules')).toMatch(/^rules: \[\]$/m);
  const both = await skeinInProcess(['failures', '--rules', '--json'], dataDir);
  expect(both.stderr).toContain('--rules has no effect with --json');
});

it('explains a turn, and a failure elsewhere in the trace', async () => {
  const traceId = 'b2'.repeat(16);
  await acme.post('runs?waitMs=60000', { workflow: 'invoice', input: 'twice' }, traceId);
  const failed = await acme.post('actors/account', { key: 'twice', type: 'fail' }, traceId);
  const id = failed.headers.get('skein-correlation-id') ?? '';
  const explained = async (of: string) =>
    (await skein('trace', of, '--explain')).replace(/\s+/g, ' ');
  expect(await explained(traceId)).toMatch(
    new RegExp(`"invoice" succeeded.*elsewhere in the trace: turn account/twice.fail.*trace ${id}`),
  );
  expect(await explained(id)).toMatch(/^The turn account\/twice.fail failed with .*bad tax table/);
});

it('names an unknown method and its actor as the caller does', async () => {
  await expect(acme.client.ask('account', 'k', 'ad')).rejects.toThrow(
    /^MESSAGE_UNHANDLED: actor account\/k has no method ad in version \S+; did you mean add\?$/,
  );
});

it('gives every actor call an ID that finds it, until its tenant is deleted', async () => {
  const served = await rival.post('actors/account', { key: 'k', type: 'add', payload: 'd' });
  const id = served.headers.get('skein-correlation-id') ?? '';
  expect(await skein('trace', id)).toMatch(
    new RegExp(`turn account/k\\.add.*${shop.host}/call/d`, 's'),
  );
  const failed = await rival.client.ask('account', 'k', 'fail').catch((error) => error);
  expect(await skein('trace', failed.correlationId)).toMatch(
    /turn account\/k\.fail.*bad tax table/s,
  );
  expect(await skein('logs', '--run', failed.correlationId)).toContain('turn failed');
  const refused = await rival.client.ask('nobody', 'k', 'add').catch((error) => error);
  await until('the refused request is stored', async () =>
    (await skein('trace', refused.correlationId)).includes('request nobody/k.add'),
  );

  await until('the turns have ended', () =>
    ['reminder/d', 'started/of-bank-d'].every((path) => shop.requests.has(path)),
  );
  await app.tenant('rival').delete();
  const folder = join(dataDir, SPAN_FOLDER);
  const stored = readdirSync(folder)
    .map((file) => readFileSync(join(folder, file), 'utf8'))
    .join();
  expect([stored.includes('rival'), stored.includes('acme')]).toEqual([false, true]);
});
