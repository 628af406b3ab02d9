/** Guards the requests, the reads and the commits that a run causes between HTTP and the journal. */
import { rmSync } from 'node:fs';
import { StatementSync } from 'node:sqlite';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { controlSocket, RUN_STARTS_PATH, unknownRoute } from '../../../api/control/protocol.ts';
import { ApiKeys, type HttpServer, startGateway } from '../../../api/http/index.ts';
import { ControlClient } from '../../../api/index.ts';
import { failure, valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { unpack } from '../../../store/journal/event-packs.ts';
import { WRITE_HEAD } from '../../../store/journal/journal-file.ts';
import { http } from '../../support/node-interfaces.ts';
import { dataDir } from '../../support/skein-command.ts';
import { FULL } from '../../support/tiers.ts';
import { workflowFiles, workflowNode } from '../../support/workflows.ts';

const [files, data, key] = [workflowFiles(), dataDir(), 'k'.repeat(72)];
const file = files.make(
  `for (let call = 0; call < input; call++) await ctx.call('next', call); return input;`,
  { name: 'count' },
);
let node: SkeinNode;
let gateway: HttpServer;

beforeAll(async () => {
  const tools = { next: (n) => n + 1 };
  node = await workflowNode({
    dataDir: data.path,
    control: true,
    tools,
    http: { port: 0, ownKey: key },
  });
  valueIn(await node.register(valueIn(await node.describe(file))));
  const place = { dataDir: data.path, host: '127.0.0.1', port: 0 };
  gateway = valueIn(await startGateway({ ...place, ownKey: key, warn: expect.unreachable }));
  await http(gateway.url, key).result(await http(gateway.url, key).start('count', 1));
});
afterAll(async () => {
  await gateway.close();
  await node.close();
  files.remove();
  data.remove();
});

/** Returns the paths that the gateway requests from its node during `action`. */
async function requestsDuring(action) {
  const spies = ['get', 'post', 'postFrequent', 'lines'].map((method) =>
    vi.spyOn(ControlClient.prototype, method),
  );
  await action();
  const paths = spies.flatMap((spy) => spy.mock.calls.map(([path]) => path));
  for (const spy of spies) spy.mockRestore();
  // The gateway refreshes its records of tenants and of owners, and reports the use of keys, on a timer.
  const periodic = ['/v1/tenant-access', '/v1/run-owners', '/v1/credential-reports'];
  return paths.filter((path) => !periodic.includes(path));
}

it('takes one request to authorise, start and report on a run, and one for its result', async () => {
  const { start, result } = http(gateway.url, key);
  let run = '';
  const starting = async () => {
    run = await start('count', 2, 'once');
  };
  expect(await requestsDuring(starting)).toEqual(['/v1/run-starts']);
  expect(await requestsDuring(async () => expect(await result(run)).toBe(2))).toEqual([
    '/v1/run-streams',
  ]);
});

it('answers only with the ID, and makes no report, if the client prefers that', async () => {
  const start = async (query = '') => {
    const response = await fetch(`${gateway.url}/v1/runs${query}`, {
      method: 'POST',
      headers: { authorization: `Bearer ${key}`, prefer: 'return=minimal' },
      body: JSON.stringify({ skill: 'count', input: 2 }),
    });
    return response.json();
  };
  using query = vi.spyOn(node, 'query');
  const answer = await start();
  expect(Object.keys(answer)).toEqual(['id']);
  expect(query.mock.calls.map(([{ kind }]) => kind)).toEqual(['permit']);
  expect(await http(gateway.url, key).result(answer.id)).toBe(2);
  expect(await start('?waitMs=60000')).toMatchObject({ state: 'succeeded', output: 2 });
});

it('commits at most twice for a run, and twice for each call', async () => {
  const commitsOf = async (input) => {
    const { run } = StatementSync.prototype;
    let [commits, hasRunEvent] = [0, false];
    using _ = vi.spyOn(StatementSync.prototype, 'run').mockImplementation(function (...values) {
      hasRunEvent ||= values.some((value) => unpack(value)?.[0].includes('"stream":"run/'));
      if (hasRunEvent && this.sourceSQL === WRITE_HEAD)
        [commits, hasRunEvent] = [commits + 1, false];
      return run.apply(this, values);
    });
    valueIn(await node.execute({ target: { kind: 'skill', skill: 'count' }, input }));
    return commits;
  };
  for (const calls of [0, 1, 3]) {
    const commits = await commitsOf(calls);
    expect(commits).toBeLessThanOrEqual(2 * (calls + 1));
    // An input shares the commit of the command that follows it if the sandbox answers before the disk.
    expect(commits).toBeGreaterThan(calls);
  }
});

it('does no work for the repeats of a delayed start whose clients have disconnected', async () => {
  const outage = Promise.withResolvers();
  const { query } = node;
  const asked = { permit: 0, run: 0 };
  using _ = vi.spyOn(node, 'query').mockImplementation(async (request) => {
    asked[request.kind]++;
    if (request.kind === 'run') await outage.promise;
    return query.call(node, request);
  });
  using lines = vi.spyOn(ControlClient.prototype, 'lines');
  const start = (signal) =>
    fetch(`${gateway.url}/v1/runs`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${key}`,
        'idempotency-key': 'impatient',
        prefer: 'return=minimal',
      },
      body: JSON.stringify({ skill: 'count', input: 1 }),
      signal,
    });
  const timeout = new AbortController();
  const abandoned = Array.from({ length: 5 }, () => start(timeout.signal));
  await vi.waitFor(() => expect(asked).toEqual({ permit: 5, run: 1 }), 30_000);
  timeout.abort();
  await Promise.allSettled([...abandoned, ...lines.mock.results.map(({ value }) => value)]);
  const last = start();
  await vi.waitFor(() => expect(asked.permit).toBe(6), 30_000);
  outage.resolve();
  const { id } = await (await last).json();
  expect(asked.run).toBe(2);
  expect(await http(gateway.url, key).result(id)).toBe(1);
});

it('performs the steps of a start in the gateway if the node is of an earlier release', async () => {
  const { lines } = ControlClient.prototype;
  using _ = vi.spyOn(ControlClient.prototype, 'lines').mockImplementation(async function (...args) {
    return args[0] === RUN_STARTS_PATH ? unknownRoute('POST', args[0]) : lines.apply(this, args);
  });
  const client = new SkeinClient({ url: gateway.url, key });
  const run = () =>
    client.run({ skill: 'count', input: 1 }, { idempotencyKey: 'b', waitMs: 60_000 });
  const first = await run();
  expect(first).toMatchObject({ state: 'succeeded', output: 1 });
  expect(await run()).toEqual(first);
});

it('names the run if the node is lost before it confirms the start', async () => {
  const named = 'run-0123456789abcdef';
  using _ = vi
    .spyOn(ControlClient.prototype, 'lines')
    .mockImplementation(async (_path, _body, take, { onSent }) => {
      onSent();
      take({ named });
      return failure('NODE_UNREACHABLE', { endpoint: 'node', reason: 'socket hang up' });
    });
  const started = new SkeinClient({ url: gateway.url, key }).run({ skill: 'count', input: 1 });
  await expect(started).rejects.toMatchObject({ message: expect.stringContaining(named) });
});

it(
  "serves HTTP and connected tools in the node's process without the control socket",
  FULL,
  async () => {
    rmSync(controlSocket(data.path).path);
    const workflows = files.write(
      'app/double.ts',
      `import { workflow } from 'skein/workflow';
    export default workflow('double', (ctx, n) => ctx.call('twice', n));`,
    );
    const tools = { twice: (n) => 2 * n };
    const keys = new ApiKeys(data.path, realPorts);
    const serves = { tools: ['*'] };
    const key = valueIn(
      keys.create({ name: 'app', tenant: 'default', role: 'admin', serves, expiresAtMs: null }),
    );
    await using app = await connect({
      url: node.httpUrl,
      key,
      tools,
      workflows: `${workflows}/..`,
    });
    expect(await (await app.start('double', 4)).result()).toBe(8);
  },
);
