/** JetStream has no responders for a moment whenever nats-server reloads its configuration. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BUCKETS, NATS_VERSIONS, valueIn } from '../../../contracts/index.ts';
import { findProgram, realPorts, realProcesses } from '../../../host/index.ts';
import { openJetStreamObjects } from '../../../store/index.ts';
import {
  adminSeedOf,
  dialNats,
  isNatsOlder,
  keyText,
  newSeed,
  nodeKeyOf,
  startNatsServer,
} from '../../../transport/index.ts';
import { dialTest, openTestLog, openTestState } from '../../support/jetstream.ts';
import { startTestNats } from '../../support/nats.ts';
import { recordingLog } from '../../support/systems.ts';
import { withNats } from '../../support/with-nats.ts';

/** `refuse(count)` sends the next requests to a subject without subscribers, which the server answers as in a reload. */
async function refusingConnection() {
  const server = await startTestNats();
  onTestFinished(server.close);
  const nats = await dialTest(server.url);
  onTestFinished(nats.close);
  const request = nats.connection.request.bind(nats.connection);
  let refusals = 0;
  nats.connection.request = (subject, ...rest) =>
    request(refusals-- > 0 ? 'nobody' : subject, ...rest);
  const refuse = (count) => {
    refusals = count;
  };
  return { nats, refuse };
}

const memberOf = (keySeed = newSeed(realPorts.random)) => ({
  kind: 'node',
  name: 'member',
  key: keyText(nodeKeyOf(keySeed).publicKey),
});

async function managedServer() {
  const dataDir = fs.mkdtempSync(join(tmpdir(), 'skein-reloads-'));
  onTestFinished(() => fs.rmSync(dataDir, { recursive: true, force: true }));
  const keySeed = newSeed(realPorts.random);
  const access = { cluster: 'test', keySeed, members: [memberOf(keySeed)] };
  const program = valueIn(
    await findProgram({ program: 'nats-server', debianPackage: 'nats-server' }),
  );
  const onReload = vi.fn();
  const start = (spec) => {
    const handle = realProcesses.start(spec);
    return { ...handle, reload: onReload.mockImplementation(handle.reload) };
  };
  const { log } = recordingLog();
  const processes = { ...realProcesses, start };
  const server = valueIn(
    await startNatsServer({ ...realPorts, processes, program, dataDir, access, log }),
  );
  onTestFinished(server.close);
  const dial = async (seed) => {
    const nats = valueIn(await dialNats({ url: server.url, keySeed: seed, name: 'test', log }));
    onTestFinished(nats.close);
    return nats;
  };
  return { server, access, onReload, dial };
}

const NOT_WRITTEN = { error: { code: 'STATE_UNAVAILABLE', details: { mayHaveHappened: false } } };

withNats.describe('a request without responders', () => {
  it.for([
    ['bucket', (nats) => openTestState(nats, 'RUNS')],
    ['log', (nats) => openTestLog(nats, 'LOG')],
    [
      'object store',
      (nats) => openJetStreamObjects({ nats, cluster: 'test', name: 'PACKAGES' }).then(valueIn),
    ],
  ])('is retried when it opens the %s', async ([, open]) => {
    const { nats, refuse } = await refusingConnection();
    refuse(2);
    await expect(open(nats)).resolves.toBeDefined();
  });

  it('is retried when it writes or reads, and writes once', async () => {
    const { nats, refuse } = await refusingConnection();
    const state = await openTestState(nats, 'RUNS');
    refuse(2);
    expect(await state.put('key', 'a')).toMatchObject({ value: { revision: 1 } });
    refuse(2);
    const entry = { value: { value: 'a', revision: 1 } };
    expect(await Promise.all([state.get('key'), state.get('key')])).toMatchObject([entry, entry]);
  });

  it('never overwrites a later write', async () => {
    const { nats, refuse } = await refusingConnection();
    const state = await openTestState(nats, 'RUNS');
    refuse(1);
    const writes = [state.put('key', 'old'), state.put('key', 'new')];
    expect(await Promise.all(writes)).toMatchObject([NOT_WRITTEN, { ok: true }]);
    expect(valueIn(await state.get('key'))).toMatchObject({ value: 'new' });
  });

  it('fails if JetStream stays unavailable', async () => {
    const { nats, refuse } = await refusingConnection();
    const state = await openTestState(nats, 'RUNS');
    refuse(Number.POSITIVE_INFINITY);
    expect(await state.put('key', 'a')).toMatchObject(NOT_WRITTEN);
  });
});

withNats.describe('a managed nats-server', () => {
  it('reloads only when its users change', async () => {
    const { server, access, onReload } = await managedServer();
    const more = [...access.members, memberOf()];
    const reloads = [access.members, more, more, access.members].map((members) => {
      valueIn(server.admit(members));
      return onReload.mock.calls.length;
    });
    expect(reloads).toEqual([0, 1, 1, 2]);
  });

  it('refuses no request while members come and go', { timeout: 120_000 }, async ({ skip }) => {
    const { server, access, dial } = await managedServer();
    await openTestState(await dial(adminSeedOf(access)), BUCKETS.runs);
    const nats = await dial(access.keySeed);
    const isOld = isNatsOlder(nats.connection.info.version, NATS_VERSIONS.supported);
    skip(isOld, 'nats-server 2.9 also drops replies during a reload');
    const state = await openTestState(nats, BUCKETS.runs);
    const reasons = [];
    for (let change = 0; change < 50; change++) {
      valueIn(server.admit([...access.members, memberOf()]));
      for (let value = 0; value < 100; value++)
        for (const result of await Promise.all([state.put('key', value), state.get('key')]))
          if (!result.ok) reasons.push(result.error.details.reason);
    }
    expect(reasons).toEqual([]);
  });
});
