/** One scenario file under `skein sim` and under `skein chaos run` on three real nodes. */
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startPrometheus } from '../support/prometheus.ts';
import { dataDir, root, skein, startSkeinGroup, type Up } from '../support/skein-command.ts';
import { withNats } from '../support/with-nats.ts';

const data = dataDir();
const folder = mkdtempSync(join(tmpdir(), 'skein-scenarios-'));
afterAll(() => rmSync(folder, { recursive: true }));
const fixture = (name) => JSON.stringify(join(root, 'tests/fixtures/scenario', name));

/** Writes a scenario whose tool `charge` counts every attempt, unless it uses its key. */
function scenarioFile(name, { usesKey = true, options = '', invariants = {} } = {}) {
  const file = join(folder, `${name}.scenario.ts`);
  writeFileSync(
    file,
    `import { scenario } from 'skein/testing';
    export default scenario({
      workflows: ${fixture('workflows')}, clients: 6, for: '6s', ${options}
      setUp() {
        const charges = new Map<unknown, string>();
        const orders: string[] = [];
        const idempotent = (run) => ({ effects: 'idempotent', run });
        return {
          tools: {
            charge: idempotent((id, { idempotencyKey, tenant }) =>
              void charges.set(${usesKey ? 'idempotencyKey' : 'charges.size'}, tenant + id)),
            ship: idempotent(() => {}), refund: idempotent(() => {}), mail: idempotent(() => {}),
          },
          async load(app, { id, tenant }) {
            orders.push(tenant + id);
            await app.publish('paid', id, { id });
            await (await app.start('order', id, { id })).result();
          },
          invariants: {
            'charged once': () => [...charges.values()].sort().join() === orders.sort().join(),
            ...${JSON.stringify(invariants)},
          },
        };
      },
    });`,
  );
  return file;
}

describe('skein sim', { timeout: 240_000 }, () => {
  const sim = (...args) => skein(['sim', ...args], data.path);

  it('shrinks a violation on two threads, and prints a command that replays it', async () => {
    const file = scenarioFile('without key', { usesKey: false });
    const flags = ['--scenario', file, '--faults', 'lost-answers,slow-calls'];
    const { code, stdout } = await sim(...flags, '--seeds', '1..8', '--jobs', '2');
    expect(code).toBe(1);
    expect(stdout).toMatch(/violates "charged once".*to 1 fault and 1 client.*No seed reached/s);
    const [, seed, only] = /npx skein sim replay (\d+) --scenario '.*--only (\S+)/.exec(stdout);
    const replayed = await sim('replay', seed, ...flags, '--only', only);
    expect(replayed.code).toBe(1);
    expect(replayed.stdout).toContain(/^ +(.*lost-answers hits charge)/m.exec(stdout)[1]);
    const shrunk = await sim('shrink', seed, ...flags, '--json');
    expect(JSON.parse(shrunk.stdout).only).toEqual(only.split(','));
  });

  it("takes a profile of the cluster's faults, and skips a probe", async () => {
    const file = scenarioFile('probed', { invariants: { up: { command: ['false'] } } });
    const flags = ['--profile', 'crashing-nodes', '--for', '12s', '--seeds', '1', '--twice'];
    const { code, stdout } = await sim('--scenario', file, ...flags, '--json');
    expect(JSON.parse(stdout)).toMatchObject({ isPassed: true, skipped: ['up'] });
    expect(code).toBe(0);
  });

  it.each([
    ['throw new RangeError("typo");', 'RangeError: typo (', 'bad.mjs:1:7)'],
    ['export const other = 1;', 'ARGUMENT_INVALID', 'default export'],
    ['export default { workflows: "/nowhere", setUp() {} };', 'error FILE_UNREADABLE', '/nowhere'],
  ])('explains a file that has %s', async (text, ...parts) => {
    writeFileSync(join(folder, 'bad.mjs'), text);
    const { code, stderr } = await sim('--scenario', join(folder, 'bad.mjs'));
    expect(code).toBe(2);
    for (const part of parts) expect(stderr.replaceAll(/\s+/g, ' ')).toContain(part);
  });

  it('refuses the faults of an application without a scenario', async () => {
    const { code, stderr } = await sim('--profile', 'unreliable-tools');
    expect([code, stderr]).toEqual([2, expect.stringContaining('--scenario')]);
  });
});

withNats.describe('skein chaos run on three nodes', { timeout: 300_000 }, () => {
  let group: Up;
  beforeAll(async () => {
    group = await startSkeinGroup(data.path, []);
  }, 120_000);
  afterAll(async () => {
    group.up.kill('SIGINT');
    await group.ended;
  }, 60_000);

  async function live(...args) {
    const { code, stdout, stderr } = await skein(
      ['chaos', 'run', ...args, '--yes', '--json'],
      data.path,
    );
    expect(stdout, stderr).toContain('"verdict"');
    const { stdout: listed } = await skein(['tenants', '--json'], data.path);
    const tenants = listed.match(/chaos-\w+-\w+/g) ?? [];
    return { code, ...JSON.parse(stdout), tenants: [...new Set(tenants)], stderr };
  }

  it("passes the shop's scenario, and deletes its tenant", async () => {
    const shop = join(root, 'examples/shop/shop.scenario.ts');
    const outcome = await live('--scenario', shop, '--seed', '1', '--for', '20s');
    expect(outcome).toMatchObject({ code: 0, verdict: 'passed', reasons: [], tenants: [] });
    expect(outcome.faults.map(({ fault }) => fault)).toContain('crash-node');
  });

  it("applies the faults of a scenario's clients and releases, and evaluates its probes", async () => {
    const server = createServer((_, response) => void response.end('all well'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const prometheus = await startPrometheus([], join(folder, 'prometheus'));
    onTestFinished(async () => {
      server.close();
      await prometheus.stop();
    });
    const http = `http://127.0.0.1:${server.address().port}/`;
    const invariants = {
      answers: { http, contains: 'well' },
      'is missing': { http, status: 404 },
      succeeds: { command: ['true'] },
      fails: { command: ['sh', '-c', 'echo broken >&2; exit 3'] },
      'has a series': { prometheus: prometheus.url, query: 'vector(1) > 0' },
      'has none': { prometheus: prometheus.url, query: 'vector(1) > 2' },
    };
    const faults = [
      { fault: 'duplicate-messages', forMs: 6_000 },
      { fault: 'late-messages', forMs: 6_000, tenant: 'acme', attributes: { delayMs: 300 } },
      { fault: 'surge', tenant: 'globex', attributes: { clients: 3 } },
      { fault: 'lost-answers', forMs: 6_000, tool: 'charge' },
      { fault: 'deploy', atMs: 3_000 },
      { fault: 'roll-back', atMs: 5_500 },
    ];
    const options = `faults: ${JSON.stringify(faults)}, tenants: { acme: {}, globex: {} },
      ...{ workflows: [${fixture('workflows')}, ${fixture('workflows')}] },`;
    const outcome = await live('--scenario', scenarioFile('probes', { options, invariants }));
    expect(outcome.reasons).toEqual([
      `"is missing" is violated: ${http} answered with status 200: all well`,
      '"fails" is violated: sh exited with 3: broken',
      '"has none" is violated: vector(1) > 2 returned no series',
    ]);
    expect(Object.keys(outcome.hits.scenario).sort()).toEqual([
      'messages delayed (tenant=acme)',
      'messages duplicated',
      'releases deployed',
      'releases rolled back',
      'surges started (tenant=globex)',
    ]);
    expect([outcome.code, outcome.tenants.length]).toEqual([1, 2]);
  });

  it('finds the bug that the simulation finds, with a fault from the command line', async () => {
    const file = scenarioFile('twice', { usesKey: false });
    const outcome = await live('lost-answers', '--target', 'tool=charge', '--scenario', file);
    expect(outcome.reasons).toEqual(['"charged once" is violated: it returned false']);
    const reports = join(data.path, 'chaos');
    const report = join(reports, readdirSync(reports).sort().at(-1));
    expect(readFileSync(join(report, 'timeline.txt'), 'utf8')).toContain('attempt 2');
    expect(readFileSync(join(report, 'report.md'), 'utf8')).toContain(
      `lost-answers --scenario ${file} --target 'tool=charge'`,
    );
  });
});
