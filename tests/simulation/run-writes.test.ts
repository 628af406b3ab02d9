/** Guards what a workflow of three connected calls writes and waits for, on the real node and virtual time. */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SimulatedDisk } from '../../chaos/environment/index.ts';
import { NodeProcess } from '../../chaos/index.ts';
import { PartitionLog } from '../../cluster/partitions/partition-log.ts';
import { valueIn } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { RunIndex } from '../../runs/index.ts';
import { closeStores, openStores } from '../../runtime/data-directory/index.ts';
import { LogShipper } from '../../store/node-log/log-shipper.ts';
import { builtApplication } from '../support/scenarios.ts';

const { play } = await builtApplication('three-calls');
const tools = { next: (count) => count + 1 };
const NEVER = new Promise(() => undefined);
/** Traces, repeated decisions and their replication follow a run within this time. */
const AFTERMATH_MS = 15_000;

const runFlow = async (app, id) => (await app.start('flow', 0, { id })).result();

/** Runs one client after a first run has warmed every cache, and passes it the transactions and log records from then on. */
async function observe(nodes, load) {
  const seen = { commits: [], records: [], processes: [] };
  const { commit } = SimulatedDisk.prototype;
  const { append } = PartitionLog.prototype;
  const { boot } = NodeProcess.prototype;
  using _commit = vi
    .spyOn(SimulatedDisk.prototype, 'commit')
    .mockImplementation(function (rows, head) {
      if (rows.length > 0) seen.commits.push(rows.map(({ event }) => JSON.parse(event)));
      return commit.call(this, rows, head);
    });
  using _append = vi.spyOn(PartitionLog.prototype, 'append').mockImplementation(function (members) {
    seen.records.push(JSON.parse(`{${members}}`));
    return append.call(this, members);
  });
  using _boot = vi.spyOn(NodeProcess.prototype, 'boot').mockImplementation(function (program) {
    seen.processes.push(this);
    return boot.call(this, program);
  });
  let result: unknown;
  const client = async (app) => {
    for (let run = 0; run < 4 * nodes; run++) await runFlow(app, `warm-${run}`);
    await sleep(AFTERMATH_MS);
    seen.commits.length = 0;
    seen.records.length = 0;
    result = await load(app, seen);
  };
  const { violations } = await play(() => ({ tools, load: client }), { nodes });
  expect(violations).toEqual([]);
  return result;
}

const isOfRun = ({ stream }) => stream.startsWith('run/');
const toolPermitsIn = (commits) =>
  commits.flat().filter(({ body }) => body?.request?.action === 'tool.call');

/** Returns the bytes for each run that a real journal and its index take for these transactions. */
async function bytesOnDisk(commits, runs) {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-run-writes-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const sizeAfter = async (transactions) => {
    const stores = valueIn(await openStores(dataDir, realPorts, false));
    valueIn(await stores.commitFormat());
    const index = new RunIndex(stores.journal, realPorts.timers, join(dataDir, 'runs.db'));
    for (const events of transactions) {
      const appends = events.map(({ stream, type, body, atMs }) =>
        stores.journal.append(stream, [{ type, body }], { atMs }),
      );
      for (const appended of await Promise.all(appends)) valueIn(appended);
    }
    valueIn(await index.unfinished());
    await index.close();
    await closeStores(stores);
    return readdirSync(dataDir).reduce((sum, name) => sum + statSync(join(dataDir, name)).size, 0);
  };
  const empty = await sizeAfter([[{ stream: 'first', type: 'noted', body: null }]]);
  return ((await sizeAfter(commits)) - empty) / runs;
}

describe.each([
  ['alone', 1],
  ['in a cluster', 3],
])('a run of three connected calls %s', (_, nodes) => {
  it('makes five durable writes, which its audit record shares, and waits for no signature', async () => {
    const { ship } = LogShipper.prototype;
    const { commits, records, result } = await observe(nodes, async (app, seen) => {
      const released = Promise.withResolvers();
      using _ = vi.spyOn(LogShipper.prototype, 'ship').mockImplementation(async function (...args) {
        await released.promise;
        return ship.apply(this, args);
      });
      const result = await Promise.race([runFlow(app, 'counted'), sleep(5_000, 'too late')]);
      released.resolve();
      await sleep(AFTERMATH_MS);
      return { ...structuredClone({ commits: seen.commits, records: seen.records }), result };
    });
    expect(result).toBe(3);
    const ofRun = commits.filter((events) => events.some(isOfRun));
    const call = ['step.started', 'attempt.started', 'attempt.reached'];
    const answer = ['attempt.succeeded', 'step.succeeded', 'workflow.activated'];
    expect(ofRun.map((events) => events.filter(isOfRun).map(({ type }) => type))).toEqual([
      ['run.started', 'workflow.activated'],
      call,
      [...answer, ...call],
      [...answer, ...call],
      [...answer, 'run.completed'],
    ]);
    expect(toolPermitsIn([ofRun[1]])).toHaveLength(1);
    expect(toolPermitsIn(commits).reduce((sum, { body }) => sum + body.count, 0)).toBe(3);
    expect(records.filter(({ writes }) => writes?.length > 0)).toHaveLength(nodes > 1 ? 5 : 0);
  });

  it('takes at most 4 kB of a disk, with its trace, its audit records and its index', async () => {
    const runs = 40;
    const commits = await observe(nodes, async (app, seen) => {
      for (let run = 0; run < runs; run++) await runFlow(app, `order-${run}`);
      await sleep(AFTERMATH_MS);
      return [...seen.commits];
    });
    const bytes = await bytesOnDisk(commits, runs);
    expect(bytes).toBeGreaterThan(2_000);
    // Simulated times and names compress better than real ones, which add about 1 kB.
    expect(bytes).toBeLessThanOrEqual(3_000);
  });
});

it('holds the call of a standalone node back until its permit is on the disk, if that misses the write of the run', async () => {
  const permitsAtCall = [];
  let commits = [];
  using _ = vi.spyOn(tools, 'next').mockImplementation((count) => {
    permitsAtCall.push(toolPermitsIn(commits).length);
    return count + 1;
  });
  await observe(1, async (app, seen) => {
    ({ commits } = seen);
    permitsAtCall.length = 0;
    const { system } = seen.processes.at(-1).node;
    for (const method of ['ask', 'tell']) {
      const send = system[method].bind(system);
      system[method] = (to, type, ...rest) =>
        type === 'decisions'
          ? new Promise((go) => system.timers.after(50, go)).then(() => send(to, type, ...rest))
          : send(to, type, ...rest);
    }
    await runFlow(app, 'late');
  });
  expect(permitsAtCall[0]).toBe(1);
});

describe('the audit log of a cluster', () => {
  /** Kills the owner of a finished run, and returns the permits that the other nodes record afterwards. */
  const permitsAfterLoss = (isShipped) =>
    observe(3, async (app, seen) => {
      using ship = vi.spyOn(LogShipper.prototype, 'ship');
      if (!isShipped) ship.mockReturnValue(NEVER);
      await runFlow(app, 'lost');
      await sleep(isShipped ? AFTERMATH_MS : 0);
      const started = seen.commits.flat().find(({ type }) => type === 'run.started').body;
      seen.processes.findLast(({ id }) => id === started.node).crash();
      ship.mockRestore();
      seen.commits.length = 0;
      await sleep(60_000);
      return { started, permits: toolPermitsIn(seen.commits).map(({ body }) => body) };
    });

  it('gets the permit of a call from its partition, if the node that made the call is lost first', async () => {
    const { started, permits } = await permitsAfterLoss(false);
    expect(permits).toEqual([
      expect.objectContaining({
        correlationId: started.correlationId,
        allowed: true,
        recovered: { node: started.node, atMs: expect.any(Number) },
      }),
    ]);
  });

  it('does not repeat a permit that its partition knows to be replicated', async () => {
    expect((await permitsAfterLoss(true)).permits).toEqual([]);
  });
});
