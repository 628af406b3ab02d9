/** A master key keeps a cluster's keys out of the data directory, and the keys follow a rotation. No node is started. */
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import {
  connectToBucket,
  KeyRecords,
  keyIdOf,
  readClusterJson,
  readCredentials,
  readKeyRing,
} from '../../../cluster/index.ts';
import { DATA_FORMAT, valueIn } from '../../../contracts/index.ts';
import { NODE_FEATURES } from '../../../features/index.ts';
import { realPorts } from '../../../host/index.ts';
import { misnamedFilesIn } from '../../../runtime/cluster-config/misnamed-files.ts';
import { keySeedOf, writeMarker } from '../../../runtime/data-directory/index.ts';
import { joinGuardReader, joinOrCreateCluster, memberEntryOf } from '../../../runtime/index.ts';
import { keyText, newSeed } from '../../../transport/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startTestNats, type TestNats } from '../../support/nats.ts';
import { dataDir as temporary } from '../../support/skein-command.ts';
import { recordingLog } from '../../support/systems.ts';
import { withNats } from '../../support/with-nats.ts';

const { log } = recordingLog();
const { random, timers } = realPorts;
const [FIRST, SECOND] = ['1', '2'].map((digit) => digit.repeat(32));
const folder = temporary();
let nats: TestNats;

function directory(cluster) {
  const dataDir = fs.mkdtempSync(join(folder.path, 'node-'));
  const keySeed = valueIn(keySeedOf(dataDir, random));
  const line = memberEntryOf(keySeed);
  const common = { dataDir, keySeed, cluster, natsUrl: nats.url, nodes: [line], log };
  const secret = () => valueIn(readClusterJson(dataDir)).secret;
  return {
    dataDir,
    key: line.key,
    secret,
    ring: () => valueIn(readKeyRing(dataDir, secret())),
    /** Joins and leaves. Returns the message of a failure. */
    async visit(more = {}) {
      const readGuard = joinGuardReader(NODE_FEATURES);
      const options = { ...common, readGuard, joinSecret: 'a secret for this test', ...more };
      const joined = await joinOrCreateCluster(options);
      return joined.ok ? joined.value.close() : joined.error.message;
    },
  };
}

/** Does what a finished rotation leaves behind. */
async function recordsOf(cluster, member) {
  const state = valueIn(await connectToBucket({ access: { url: nats.url }, cluster, timers, log }));
  onTestFinished(state.close);
  const records = new KeyRecords(state, member.secret(), random);
  const rotate = async (members) => {
    const key = keyText(newSeed(random));
    await records.share(
      [key],
      members.map((each) => each.key),
    );
    const record = { number: 1, id: keyIdOf(key), stage: 'finished', startedMs: 1 };
    await records.write(record, (await records.read()).revision);
    return key;
  };
  return { state, rotate, read: async () => (await records.read()).record };
}

withNats.describe("a directory's keys", () => {
  beforeAll(async () => {
    nats = await startTestNats();
  });
  afterAll(async () => {
    await nats.close();
    folder.remove();
  });

  withNats.it('are in no file once a master key is used, which can be changed', async () => {
    const member = directory('master');
    expect(await member.visit()).toBeUndefined();
    const dataKey = await (await recordsOf('master', member)).rotate([member]);
    await member.visit();
    const { secret, seed } = valueIn(readCredentials(member.dataDir, member.secret())).keys;
    const exposed = () => {
      const files = fs.globSync('*.json', { cwd: member.dataDir });
      const text = files.map((name) => fs.readFileSync(join(member.dataDir, name), 'utf8')).join();
      return [secret, seed, dataKey].filter((key) => text.includes(key)).length;
    };
    expect(exposed()).toBe(3);
    expect(misnamedFilesIn(member.dataDir)).toEqual([]);
    writeMarker(member.dataDir, { format: DATA_FORMAT - 1 });
    expect(await member.visit({ masterKey: FIRST })).toContain('skein upgrade finalize');
    writeMarker(member.dataDir, { format: DATA_FORMAT });
    expect(await member.visit({ masterKeyCommand: `echo ${FIRST}` })).toBeUndefined();
    expect(exposed()).toBe(0);
    expect(await member.visit()).toContain('Pass --master-key-file');
    expect(await member.visit({ masterKey: SECOND })).toContain('another master key');

    const file = join(folder.path, 'master.key');
    fs.writeFileSync(file, `${SECOND}\r\n${FIRST}\r\n`);
    expect(await member.visit({ masterKeyFile: file })).toBeUndefined();
    expect(await member.visit({ masterKey: SECOND })).toBeUndefined();
    expect([member.secret(), member.ring().keys, exposed()]).toEqual([secret, [dataKey], 0]);
    const listed = await skeinInProcess(['members', '--master-key-file', file], member.dataDir);
    expect(listed.stdout).toContain('Data key 1');
  });

  withNats.it.each([
    [{ masterKey: 'short' }, 'a line of 5 characters'],
    [{ masterKeyCommand: 'true' }, 'a line of 0 characters'],
    [{ masterKeyCommand: 'echo sealed >&2; exit 3' }, 'it exited with code 3: sealed'],
    [{ masterKeyCommand: `echo ${FIRST}; exit 3` }, 'it exited with code 3)'],
    [{ masterKey: '{"errors":["permission denied: invalid token"]}' }, 'neither base64'],
    [{ masterKeyFile: '/no/such/file' }, '/no/such/file'],
    [{ masterKey: FIRST, masterKeyFile: 'key' }, 'several sources'],
  ])('are not created with the master key %j', async (source, reason) => {
    const member = directory('refused');
    expect(await member.visit(source)).toContain(reason);
    expect(fs.readdirSync(member.dataDir)).not.toContain('cluster.json');
  });

  withNats.it('reach a stopped member and, through the join secret, a new one', async () => {
    const [stopped, late] = [directory('follow'), directory('follow')];
    await stopped.visit();
    const { rotate, read } = await recordsOf('follow', stopped);
    const key = await rotate([stopped]);
    expect(await stopped.visit()).toBeUndefined();
    // It may have written with the earlier key before it stopped.
    expect(await read()).toMatchObject({ stage: 'active' });
    expect(await late.visit()).toBeUndefined();
    for (const each of [stopped, late])
      expect(each.ring()).toMatchObject({ keys: [key], current: 1 });
  });

  withNats.it('restore a lost or forged record, and refuse that of another history', async () => {
    const member = directory('lost');
    await member.visit();
    const { state, rotate, read } = await recordsOf('lost', member);
    const key = await rotate([member]);
    await member.visit();
    valueIn(
      await state.put('cluster.data-key', { number: 2, id: 'x', stage: 'active', proof: 'x' }),
    );
    expect(await member.visit()).toBeUndefined();
    expect(await read()).toMatchObject({ number: 1, id: keyIdOf(key), stage: 'active' });
    await rotate([]);
    expect(await member.visit()).toContain('its data key has been rotated since');
    expect(member.ring().keys).toEqual([key]);
  });
});
