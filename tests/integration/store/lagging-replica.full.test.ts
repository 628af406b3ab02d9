/** A NATS server that was down must return with the same log as the others, whatever was trimmed meanwhile. */
import { randomBytes } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../conformance/journal-suite.ts';
import { dialTest, openTestLog } from '../../support/jetstream.ts';
import { startNatsCluster } from '../../support/nats-cluster.ts';
import { until } from '../../support/until.ts';

const STREAM = 'SKEIN_test_LOG';
/** A server replaces its Raft log with a snapshot when the log exceeds 8 MiB. */
const FILLERS = 40;
const FILLER_BYTES = 256 * 1024;

it('a server that missed a trim has every later record when it leads the stream', async () => {
  const servers = await startNatsCluster();
  onTestFinished(servers.close);
  await servers.ready();
  const nats = await dialTest(servers.urls[0]);
  onTestFinished(nats.close);
  const store = await openTestLog(nats, 'LOG');
  await servers.moveLeader(STREAM, 0);
  await expect.poll(async () => (await store.last('a')).ok, { timeout: 20_000 }).toBe(true);
  let last = 0;
  const append = async (text: string) => {
    last = valueIn(await store.append('a', Buffer.from(text), last));
  };
  const isCopied = async () => new Set(await servers.messagesIn(STREAM)).size === 1;

  await append('on all servers');
  // The followers learn that a record is committed from the next one.
  await append('on all servers too');
  await expect.poll(isCopied, { timeout: 20_000 }).toBe(true);
  await servers.kill(2);
  await append('before the snapshot');
  for (let at = 0; at < FILLERS; at++)
    valueIn(await store.append(`filler.${at}`, randomBytes(FILLER_BYTES), 0));
  await append('after the snapshot');
  valueIn(await store.trim('a', last));
  await servers.restart(2);
  await append('after the restart');
  // The leader sometimes hears nothing from a restarted server of 2.10.27, until its next restart.
  const hasBegun = async () => ((await servers.messagesIn(STREAM))[2] ?? 0) > 2;
  await until('the server copies the stream', hasBegun, 20_000).catch(() => servers.restart(2));

  await expect
    .poll(() => servers.messagesIn(STREAM), { timeout: 20_000 })
    .toEqual(Array(3).fill(FILLERS + 2));
  await servers.moveLeader(STREAM, 2);
  const lastRecord = async () => (await store.last('a')).value;
  await expect.poll(lastRecord, { timeout: 20_000 }).toMatchObject({ sequence: last });
  expect(Buffer.from((await lastRecord()).bytes).toString()).toBe('after the restart');
}, 180_000);
