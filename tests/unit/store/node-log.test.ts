/** A node's replicated log, over an in-memory log store on virtual time. */
import { hash } from 'node:crypto';
import { expect, it } from 'vitest';
import { sleep, success, valueIn } from '../../../contracts/index.ts';
import { LogStream, memoryJournal } from '../../../store/index.ts';
import { ALPHA, bodiesIn, cluster, keyOf, WAIT } from '../../support/node-logs.ts';
import { runOn } from '../../support/virtual-run.ts';

it("ships the existing history and later events in batches, and only the node's own streams", async () => {
  const { time, server, start, replicated } = cluster();
  const journal = memoryJournal(time);
  for (const stream of ['audit', 'ledger', 'dispute/d1', 'run/r1'])
    await journal.append(stream, [{ type: 't', body: 'old' }]);
  const alpha = await start('alpha', journal);
  valueIn(await alpha.confirm());
  const before = server.appends;
  for (let at = 0; at < 100; at++) await alpha.write('audit', at);
  await time.advance(1_000);
  expect(server.appends - before).toBe(1);
  expect(await replicated('audit')).toEqual(['old', ...Array(100).keys()]);
  expect(await replicated('dispute/d1')).toEqual(['old']);
  expect(await replicated('run/r1')).toEqual([]);
  await runOn(time, alpha.log.close());
  expect(time.pendingTimers()).toBe(0);
});

it('replicates an event that is larger than a record', async () => {
  const { start, replicated } = cluster();
  const alpha = await start('alpha');
  const large = Array.from({ length: 11_000 }, (_, at) => hash('sha512', `${at}`, 'base64')).join(
    '',
  );
  valueIn(await alpha.write('evidence/e', large));
  valueIn(await alpha.confirm());
  expect((await replicated('evidence/e'))[0] === large).toBe(true);
});

it('confirms nothing during an outage, and ships each event once after it and a restart', async () => {
  const { time, server, start, replicated } = cluster();
  let alpha = await start('alpha');
  server.isDown = true;
  valueIn(await alpha.write('audit', 1));
  expect(await alpha.confirm()).toMatchObject({ error: { code: 'CLUSTER_UNAVAILABLE' } });
  expect(alpha.log.problem).toContain('are not replicated');
  await runOn(time, alpha.log.close());
  alpha = await start('alpha', alpha.journal);
  valueIn(await alpha.write('audit', 2));
  Object.assign(server, { isDown: false, losesReplies: 1 });
  valueIn(await alpha.confirm());
  expect(await replicated('audit')).toEqual([1, 2]);
  await time.advance(1_000);
  expect(alpha.log.problem).toBeUndefined();
});

it('an idle node repairs lost writes and a recreated stream, and a reader follows', async () => {
  const { time, server, start, replicated } = cluster();
  const [alpha, beta] = [await start('alpha'), await start('beta')];
  const seen = async () => bodiesIn(valueIn(await beta.log.recordsOf(ALPHA)), 'audit');
  for (const body of [1, 2, 3]) {
    await alpha.write('audit', body);
    valueIn(await alpha.confirm());
  }
  expect(await seen()).toEqual([1, 2, 3]);
  server.stream.rollBack(2);
  await time.advance(31_000);
  expect(await replicated('audit')).toEqual([1, 2, 3]);
  server.stream = new LogStream();
  await time.advance(31_000);
  await alpha.write('audit', 4);
  valueIn(await alpha.confirm());
  expect(await replicated('audit')).toEqual([1, 2, 3, 4]);
  expect(await seen()).toEqual([1, 2, 3, 4]);
  expect(valueIn(await beta.log.nodes())).toContain(ALPHA);
});

it('a reader fetches only new records', async () => {
  const { server, start } = cluster();
  const [alpha, beta] = [await start('alpha'), await start('beta')];
  const readsAfter = async (events: number) => {
    for (let at = 0; at < events; at++) {
      await alpha.write('audit', at);
      await alpha.confirm();
    }
    const before = server.reads;
    valueIn(await beta.log.recordsOf(ALPHA));
    return server.reads - before;
  };
  // Four of the reads ask for the end of each section.
  expect([await readsAfter(20), await readsAfter(0), await readsAfter(1)]).toEqual([24, 4, 6]);
});

it.each([0, 1])('restores a journal that kept %i of 3 events, with their times', async (kept) => {
  const { time, start, replicated } = cluster();
  const lost = await start('alpha');
  const truncated = memoryJournal(time);
  for (const body of [0, 1, 2]) {
    await lost.write('ledger', body);
    if (body < kept) await truncated.append('ledger', [{ type: 't', body }]);
    await time.advance(1_000);
  }
  await runOn(time, lost.log.close());
  const alpha = await start('alpha', truncated);
  expect(await alpha.journal.read('ledger')).toEqual(await lost.journal.read('ledger'));
  valueIn(await alpha.write('ledger', 3));
  valueIn(await alpha.confirm());
  expect(await replicated('ledger')).toEqual([0, 1, 2, 3]);
});

it('a wiped node without NATS refuses ledger entries, and its audit records follow the restored ones', async () => {
  const { time, server, start, replicated } = cluster();
  const lost = await start('alpha');
  for (const stream of ['audit', 'ledger']) await lost.write(stream, 'acknowledged');
  await runOn(time, lost.log.close());
  server.isDown = true;
  const journal = memoryJournal(time);
  // A temporary node writes without the cluster.
  await journal.append('ledger', [{ type: 't', body: 'offline' }]);
  const alpha = await start('alpha', journal);
  expect(await alpha.write('ledger', 'new')).toMatchObject({
    error: { code: 'JOURNAL_UNAVAILABLE' },
  });
  valueIn(await alpha.write('audit', 'new'));
  server.isDown = false;
  valueIn(await alpha.confirm());
  expect(await bodiesIn(journal, 'audit')).toEqual(['acknowledged', 'new']);
  expect(await replicated('audit')).toEqual(['acknowledged', 'new']);
  expect(await bodiesIn(journal, 'ledger')).toEqual(['acknowledged']);
  expect(await bodiesIn(journal, 'displaced/ledger')).toEqual(['offline']);
});

it('ignores records that the node did not sign', async () => {
  const { server, start, replicated } = cluster();
  const [alpha, beta] = [await start('alpha'), await start('beta')];
  await Promise.all([alpha.write('audit', 1), beta.write('audit', 'of beta')]);
  await Promise.all([alpha.confirm(), beta.confirm()]);
  const { stream } = server;
  const bytes = stream.last(`node.${keyOf('beta').id}`)?.bytes as Uint8Array;
  valueIn(stream.append(`node.${ALPHA}`, bytes, stream.last(`node.${ALPHA}`)?.sequence ?? 0));
  expect(await replicated('audit')).toEqual([1]);
  await alpha.write('audit', 2);
  valueIn(await alpha.confirm());
  expect(await replicated('audit')).toEqual([1, 2]);
});

it('warns before the store is full, and loses nothing when it is', async () => {
  const { time, server, start, replicated } = cluster();
  const alpha = await start('alpha');
  await alpha.write('audit', 1);
  await alpha.confirm();
  server.stream.maxBytes = server.stream.usage().bytes + 10;
  await time.advance(31_000);
  expect(alpha.log.problem).toMatch(/is 9\d% full/);
  valueIn(await alpha.write('audit', 2));
  expect(await alpha.confirm()).toMatchObject({
    error: { message: expect.stringContaining('is full') },
  });
  expect(await alpha.log.confirm({ ...WAIT, unlessFull: true })).toEqual(success(undefined));
  expect(await alpha.write('ledger', 1)).toMatchObject({ error: { code: 'JOURNAL_UNAVAILABLE' } });
  valueIn(await alpha.write('approvals', 'requested'));
  expect(alpha.log.problem).toContain('is full');
  server.stream.maxBytes *= 100;
  await runOn(time, sleep(time.timers, 1_000));
  expect(alpha.log.problem).toBeUndefined();
  expect(await replicated('approvals')).toEqual(['requested']);
  expect(await replicated('audit')).toEqual([1, 2]);
});
