import { readFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { connect } from '@nats-io/transport-node';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { simulatedIdentity } from '../../../chaos/environment/index.ts';
import type { NodeId } from '../../../contracts/index.ts';
import { realPorts, realProcesses } from '../../../host/index.ts';
import { ActorSystem, defineActor, joinBus } from '../../../kernel/index.ts';
import { connectNats, type NatsBus, startNatsServer } from '../../../transport/index.ts';
import { startTestNats, type TestNats } from '../../support/nats.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { recordingLog } from '../../support/systems.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

let nats: TestNats;
const open: (() => Promise<unknown>)[] = [];

beforeAll(async () => {
  nats = await startTestNats();
});
afterEach(async () => {
  for (const close of open.splice(0).reverse()) await close();
});
afterAll(() => nats.close());

async function bus(): Promise<NatsBus> {
  const connected = await connectNats({ url: nats.url, name: 'test', log: recordingLog().log });
  if (!connected.ok) throw new Error(connected.error.message);
  open.push(connected.value.close);
  return connected.value;
}

async function node(name: string) {
  const own = await bus();
  const { log, lines } = recordingLog();
  const system = new ActorSystem({ node: name as NodeId, ports: realPorts, log });
  const sessions = joinBus(system, {
    cluster: 'test',
    bus: own,
    identity: simulatedIdentity(system.node),
  });
  open.push(async () => {
    await system.shutdown({ drainMs: 100 });
    await sessions.close();
  });
  return { system, sessions, lines };
}

const collector = defineActor({
  kind: 'collector',
  mailbox: { capacity: 100_000, overflow: 'refuse' },
  initial: () => ({ next: 0, misplaced: 0 }),
  receive: {
    item: (state, id: number) => {
      if (id !== state.next) state.misplaced++;
      state.next = id + 1;
      return id;
    },
    report: ({ next, misplaced }) => ({ next, misplaced }),
  },
});

withNats.describe('a managed nats-server', () => {
  it('listens on the configured loopback port with JetStream enabled', async () => {
    const config = await readFile(join(nats.dataDir, 'nats-server.conf'), 'utf8');
    expect(config).toContain(`port: ${nats.port}`);
    expect(config).toContain('host: "127.0.0.1"');
    const connection = await connect({ servers: nats.url });
    const { data } = await connection.request('$JS.API.INFO', '');
    expect(JSON.parse(Buffer.from(data).toString('utf8'))).toHaveProperty('limits');
    await connection.close();
  });

  it('reports why it cannot start', async () => {
    const taken = createServer();
    await new Promise<void>((listening) => taken.listen(0, '127.0.0.1', listening));
    const { port } = taken.address() as { readonly port: number };
    const ports = { ...realPorts, processes: realProcesses };
    const { log } = recordingLog();
    const busy = await startNatsServer({
      ...ports,
      program: nats.program,
      dataDir: join(nats.dataDir, 'second'),
      log,
      port,
    });
    expect(busy).toMatchObject({ ok: false, error: { code: 'NATS_FAILED' } });
    expect(busy.ok ? '' : busy.error.message).toContain('address already in use');
    const missing = await startNatsServer({
      ...ports,
      program: '/nowhere/nats-server',
      dataDir: join(nats.dataDir, 'third'),
      log,
    });
    expect(missing).toMatchObject({ ok: false, error: { code: 'NATS_FAILED' } });
    await new Promise((closed) => taken.close(closed));
  });

  it('is named without its password when it is unreachable', async () => {
    const host = await refusingHost();
    const url = `nats://me:secret@${host}`;
    const failed = await connectNats({ url, name: 'test', log: recordingLog().log });
    expect(failed).toMatchObject({ ok: false, error: { code: 'NATS_FAILED' } });
    expect(JSON.stringify(failed)).toContain(host);
    expect(JSON.stringify(failed)).not.toContain('secret');
  });
});

withNats.describe('nodes connected through NATS', () => {
  it('exchange tells and asks', async () => {
    const [alpha, beta] = [await node('n-alpha'), await node('n-beta')];
    beta.system.spawn(collector, undefined, { name: 'collector' });
    const target = alpha.system.refAt('skein://n-beta/main/root/collector');
    if (!target.ok) throw new Error(target.error.message);
    for (let id = 0; id < 10_000; id++) alpha.system.tell(target.value, 'item', id);
    const report = await alpha.system.ask(target.value, 'report', undefined);
    expect(report).toEqual({ kind: 'answered', value: { next: 10_000, misplaced: 0 } });
    expect(alpha.sessions.status()).toMatchObject([
      { node: 'n-beta', thread: 'main', path: 'nats' },
    ]);
  });

  it(
    'do not lose, duplicate or reorder messages when nats-server is killed and restarted',
    FULL,
    async () => {
      const [alpha, beta] = [await node('n-gamma'), await node('n-delta')];
      beta.system.spawn(collector, undefined, { name: 'collector' });
      const target = alpha.system.refAt('skein://n-delta/main/root/collector');
      if (!target.ok) throw new Error(target.error.message);
      let sent = 0;
      const send = (count: number): void => {
        for (let each = 0; each < count; each++) alpha.system.tell(target.value, 'item', sent++);
      };
      send(1_000);
      await alpha.system.ask(target.value, 'report', undefined);
      for (let cut = 0; cut < 3; cut++) {
        const before = nats.pid();
        send(500);
        process.kill(before as number, 'SIGKILL');
        send(500);
        await until('nats-server is back', () => {
          const pid = nats.pid();
          return pid !== undefined && pid !== before;
        });
        send(500);
      }
      const report = await alpha.system.ask(target.value, 'report', undefined, {
        timeoutMs: 20_000,
      });
      expect(report).toEqual({ kind: 'answered', value: { next: sent, misplaced: 0 } });
      expect(alpha.lines.filter(({ message }) => message.includes('link'))).toEqual([]);
    },
  );
});
