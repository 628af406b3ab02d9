/** Each test causes one real fault. The doctor must name its layer as the first that fails. */
import { appendFile, chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nkeys } from '@nats-io/transport-node';
import { afterEach, describe, expect, it } from 'vitest';
import { Gossip } from '../../../cluster/index.ts';
import { startNode } from '../../../entry/start.ts';
import { realClock, realPorts } from '../../../host/index.ts';
import { type Diagnosis, type DoctorOptions, runDoctor } from '../../../ops/doctor/run-doctor.ts';
import { inspectNodeKey, keySeedOf } from '../../../runtime/data-directory/node-key-file.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import {
  connectNats,
  dialNats,
  KnownKeys,
  keyText,
  type NatsAccess,
  newSeed,
  nodeKeyOf,
} from '../../../transport/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { jetStreamIn, LOCALHOST, startExternalNats, TLS } from '../../support/external-nats.ts';
import { startNatsCluster } from '../../support/nats-cluster.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { startSlowReader } from '../../support/slow-reader.ts';
import { recordingLog } from '../../support/systems.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const open: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of open.splice(0).reverse()) await close();
});

async function folder(): Promise<string> {
  const made = await mkdtemp(join(tmpdir(), 'skein-doctor-'));
  open.push(() => rm(made, { recursive: true, force: true }));
  return made;
}

const { log } = recordingLog();
async function diagnose(options: Partial<DoctorOptions>): Promise<Diagnosis> {
  const dataDir = options.dataDir ?? (await folder());
  return runDoctor({ cluster: 'ill', ports: realPorts, log, ...options, dataDir });
}

const verdictOf = ({ checks }: Diagnosis, layer: string): string | undefined =>
  checks.find((check) => check.layer === layer)?.verdict;

async function server(lines: (folder: string) => readonly string[]): Promise<NatsAccess> {
  const { url, close } = await startExternalNats(lines);
  open.push(close);
  return { url };
}

async function startedNode(dataDir: string): Promise<SkeinNode> {
  const cluster = { name: 'ill' };
  const node = valueIn(await startNode({ dataDir, threads: 1, warmHosts: 1, cluster }));
  open.push(node.close);
  return node;
}

/** Gets the NATS access from the status of the running node, as the command does. */
async function statusOf(node: SkeinNode, dataDir: string) {
  const status = await node.status();
  const key = valueIn(inspectNodeKey(dataDir));
  const access = { url: status.cluster?.nats ?? '', ...(key ? { keySeed: key.seed } : {}) };
  return { status, access };
}

describe('the doctor finds the failing layer', () => {
  it('server: nothing is listening', async () => {
    const diagnosis = await diagnose({ access: { url: `nats://${await refusingHost()}` } });
    expect(diagnosis).toMatchObject({ failing: { layer: 'server' }, exitCode: 3 });
    expect(verdictOf(diagnosis, 'credentials')).toBe('skipped');
  });

  it('server: the listener is not NATS', async () => {
    const web = createServer((_request, response) => response.end('hello'));
    await new Promise<void>((listening) => web.listen(0, '127.0.0.1', listening));
    open.push(() => new Promise((closed) => web.close(closed)));
    const { port } = web.address() as AddressInfo;
    const diagnosis = await diagnose({ access: { url: `nats://127.0.0.1:${port}` } });
    expect(diagnosis).toMatchObject({ failing: { layer: 'server' }, exitCode: 3 });
    expect(diagnosis.failing?.found).toContain('did not respond as a NATS server');
  });

  withNats.it('tls: TLS is required, but the server is plaintext', async () => {
    const { url } = await server((data) => [jetStreamIn(data)]);
    const diagnosis = await diagnose({ access: { url: url.replace('nats:', 'tls:') } });
    expect(diagnosis).toMatchObject({ failing: { layer: 'tls' }, exitCode: 1 });
  });

  withNats.it('tls: the certificate is untrusted unless its authority is given', async () => {
    const { url } = await server((data) => [jetStreamIn(data), TLS]);
    const named = url.replace('127.0.0.1', 'localhost');
    const unknown = await diagnose({ access: { url: named } });
    expect(unknown).toMatchObject({ failing: { layer: 'tls' }, exitCode: 1 });
    const known = await diagnose({ access: { url: named, caFile: LOCALHOST.cert } });
    expect(known).toMatchObject({ failing: null, exitCode: 0 });
    expect(verdictOf(known, 'tls')).toBe('ok');
  });

  withNats.it('credentials: missing, wrong, or an invalid file', async () => {
    const data = await folder();
    const { access } = await statusOf(await startedNode(data), data);
    const { url } = access;
    const [other, nothing] = [join(data, 'other.nk'), join(data, 'nothing.nk')];
    await writeFile(other, nkeys.createUser().getSeed());
    await writeFile(nothing, 'nothing');
    for (const wrong of [{ url }, { url, credsFile: other }, { url, credsFile: nothing }]) {
      const diagnosis = await diagnose({ access: wrong });
      expect(diagnosis).toMatchObject({ failing: { layer: 'credentials' }, exitCode: 1 });
    }
  });

  withNats.it("payload limit: the server's limit is smaller than a packet", async () => {
    const access = await server((data) => ['max_payload: 64KB', jetStreamIn(data)]);
    const diagnosis = await diagnose({ access });
    expect(diagnosis).toMatchObject({ failing: { layer: 'payload limit' }, exitCode: 1 });
  });

  withNats.it.each([
    ['publish', '{ publish: { deny: ["skein.*.gossip.>"] } }', /publish on skein\.ill\.gossip/],
    ['subscribe', '{ subscribe: { allow: ["_INBOX.>"] } }', /subscribe on skein\.ill/],
  ])('subjects: the server denies %s', async (_what, permissions, found) => {
    const users = `authorization { users: [{ user: a, password: b, permissions: ${permissions} }] }`;
    const { url } = await server((data) => [jetStreamIn(data), users]);
    const access = { url: url.replace('//', '//a:b@') };
    const diagnosis = await diagnose({ access });
    expect(diagnosis).toMatchObject({ failing: { layer: 'subjects' }, exitCode: 1 });
    expect(diagnosis.failing?.found).toMatch(found);
  });

  withNats.it('jetstream: disabled', async () => {
    const diagnosis = await diagnose({ access: await server(() => []) });
    expect(diagnosis).toMatchObject({ failing: { layer: 'jetstream' }, exitCode: 1 });
  });

  withNats.it(
    'jetstream: without a majority, but not during an election',
    { ...NIGHTLY, timeout: 180_000 },
    async () => {
      const servers = await startNatsCluster();
      open.push(servers.close);
      await servers.ready();
      const access = { url: servers.urls[2] };
      expect(verdictOf(await diagnose({ access }), 'jetstream')).toBe('ok');
      await servers.moveLeader('KV_SKEIN_ill_DOCTOR', 0);
      await servers.kill(0);
      expect(verdictOf(await diagnose({ access }), 'jetstream')).toBe('ok');
      await servers.kill(1);
      const { failing } = await diagnose({ access });
      expect(failing, failing?.found).toMatchObject({
        layer: 'jetstream',
        advice: expect.stringContaining('a majority of the NATS servers'),
      });
    },
  );

  withNats.it('jetstream: enabled, but denied to this node', async () => {
    const permissions = '{ publish: { deny: ["$JS.API.STREAM.CREATE.>"] } }';
    const users = `authorization { users: [{ user: a, password: b, permissions: ${permissions} }] }`;
    const { url } = await server((data) => [jetStreamIn(data), users]);
    const diagnosis = await diagnose({ access: { url: url.replace('//', '//a:b@') } });
    expect(diagnosis).toMatchObject({ failing: { layer: 'jetstream' }, exitCode: 1 });
    expect(diagnosis.failing?.found).toContain('creating a bucket');
  });

  withNats.it.each([
    [10_000, 'fail', /ahead of/],
    [-10_000, 'fail', /behind/],
    [2_000, 'warn', /ahead of/],
    [0, 'ok', /./],
  ])('clock: skewed by %i ms (%s)', async (shiftMs, verdict, found) => {
    const access = await server((data) => [jetStreamIn(data)]);
    const clock = { ...realClock, wallMs: () => realClock.wallMs() + shiftMs };
    const diagnosis = await diagnose({ access, ports: { ...realPorts, clock } });
    expect(verdictOf(diagnosis, 'clock')).toBe(verdict);
    expect(diagnosis.failing?.layer ?? null).toBe(verdict === 'fail' ? 'clock' : null);
    expect(diagnosis.checks.find(({ layer }) => layer === 'clock')?.found).toMatch(found);
  });

  withNats.it("wire version: a member supports none of this node's versions", async () => {
    const data = await folder();
    const node = await startedNode(data);
    const keySeed = newSeed(realPorts.random);
    const key = nodeKeyOf(keySeed);
    await appendFile(join(data, 'member-keys'), `node ${keyText(key.publicKey)} peer\n`);
    const { url } = (await statusOf(node, data)).access;
    const bus = valueIn(await connectNats({ url, keySeed, name: 'peer', log }));
    open.push(bus.close);
    const wire = [90, 99] as const;
    const peer = new Gossip({
      self: key.id,
      epoch: 1,
      cluster: 'ill',
      bus,
      ports: realPorts,
      log,
      wire,
      identity: { key, book: new KnownKeys({ has: () => true }) },
      facts: { labels: {}, load: 0, state: 'ready', skills: '', wire },
    });
    const failing = await until('the node has seen the member', async () => {
      const diagnosis = await diagnose({ dataDir: data, ...(await statusOf(node, data)) });
      return diagnosis.failing ?? undefined;
    });
    expect(failing).toMatchObject({ layer: 'wire version' });
    expect(failing.found).toMatch(/n-[a-z2-7]{16}.*90-99/);
    peer.close();
  });

  withNats.it('slow consumer: the server has just disconnected one', async () => {
    const data = await folder();
    await valueIn(await startNode({ dataDir: data, threads: 1, cluster: { name: 'ill' } })).close();
    const file = join(data, 'nats/nats-server.conf');
    const written = await readFile(file, 'utf8');
    await writeFile(file, `# Ours.\n${written.replace('max_pending: 64MB', 'max_pending: 2MB')}`);
    const node = await startedNode(data);
    const { access } = await statusOf(node, data);
    const slow = await startSlowReader(access, 'skein.ill.gossip.all');
    const nats = valueIn(await dialNats({ ...access, name: 'flood', log }));
    const packet = new Uint8Array(512 * 1024);
    await until('the slow consumer is disconnected', async () => {
      for (let each = 0; each < 8; each++) nats.connection.publish('skein.ill.gossip.all', packet);
      return ((await node.status()).cluster?.slowConsumers?.count ?? 0) > 0;
    });
    await Promise.all([nats.close(), slow.close()]);
    const diagnosis = await diagnose({ dataDir: data, ...(await statusOf(node, data)) });
    expect(diagnosis).toMatchObject({ failing: { layer: 'slow consumer' }, exitCode: 1 });
  });

  it('data directory: other users can read the node key', async () => {
    const data = await folder();
    valueIn(keySeedOf(data, realPorts.random));
    expect((await diagnose({ dataDir: data })).failing).toBeNull();
    await chmod(join(data, 'node.key'), 0o644);
    const diagnosis = await diagnose({ dataDir: data });
    expect(diagnosis).toMatchObject({ failing: { layer: 'data directory' }, exitCode: 1 });
  });

  withNats.it('none on a healthy node, and the checks are invisible to the cluster', async () => {
    const data = await folder();
    const node = await startedNode(data);
    const diagnosis = await diagnose({ dataDir: data, ...(await statusOf(node, data)) });
    const bad = diagnosis.checks.filter(({ verdict }) => verdict !== 'ok');
    const { cluster, sandboxes } = await node.status();
    // The doctor warns if the machine lacks a confinement feature of the sandbox.
    const isFullyConfined = sandboxes[0]?.level.missing.length === 0;
    expect(bad.map(({ layer }) => layer)).toEqual(isFullyConfined ? [] : ['sandbox']);
    expect(diagnosis).toMatchObject({ failing: null, exitCode: 0 });
    expect(cluster?.members.map((member) => member.node)).toEqual([node.id]);
    expect(cluster?.refused).toEqual({});
  });
});
