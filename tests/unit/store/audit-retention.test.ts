/** The retention of audit records and approvals, in journals, replicated logs and archives. */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { ClusterAudit } from '../../../runtime/queries/cluster-audit.ts';
import { readAudit, readAuditArchive, summariseAudit } from '../../../sandbox/index.ts';
import { AuditArchive, AuditRetention, memoryJournal } from '../../../store/index.ts';
import { ALPHA, bodiesIn, cluster, keyOf } from '../../support/node-logs.ts';
import { runOn } from '../../support/virtual-run.ts';

const PERIOD_MS = 10_000;
const trimOf = (from, upTo) => expect.objectContaining({ from, upTo });

function world() {
  const made = cluster();
  const { time } = made;
  const folder = fs.mkdtempSync(join(tmpdir(), 'skein-audit-'));
  onTestFinished(() => fs.rmSync(folder, { recursive: true, force: true }));
  const archive = new AuditArchive(folder);
  const start = async (name, journal?) => {
    const node = await made.start(name, journal);
    const parts = { journal: node.log.journal, nodeLog: node.log, key: keyOf(name), archive };
    const trim = (more = {}) =>
      new AuditRetention({ ...parts, trimsFor: () => false, pause: async () => {}, ...more }).trim(
        time.clock.wallMs() - PERIOD_MS,
      );
    const archived = async () => {
      const { trims } = valueIn(await summariseAudit(node.journal, { withTrims: true }));
      const { entries } = valueIn(await readAuditArchive(archive, trims, {}));
      return entries.flatMap(({ type, body }) => (type === 't' ? [body] : []));
    };
    return { ...node, trim, archived, stop: () => runOn(time, node.log.close()) };
  };
  return { ...made, folder, start, age: () => time.advance(PERIOD_MS + 1_000) };
}

it('levels off over ten periods, and the archive has every record once', async () => {
  const { start, age, server, replicated } = world();
  const alpha = await start('alpha');
  const sizes = [];
  for (let period = 0; period < 10; period++) {
    await alpha.write('audit', period);
    await alpha.write('approvals', period);
    await age();
    await alpha.trim();
    sizes.push(server.stream.usage().bytes);
  }
  expect(sizes.at(-1)).toBeLessThan(sizes[1] * 1.1);
  expect(await replicated('audit')).toEqual([trimOf(18, 19)]);
  expect(await bodiesIn(alpha.journal, 'approvals')).toEqual([9]);
  expect(await alpha.archived()).toEqual([...Array(10).keys()]);
  valueIn(await alpha.journal.verify());
});

it.each(['alpha', 'beta'])(
  'a wiped node gets back its ledger and open approvals after %s trimmed its log',
  async (by) => {
    const { start, age, time, replicated } = world();
    const [alpha, beta] = [await start('alpha'), await start('beta')];
    const open = { expiresAtMs: time.clock.wallMs() + 10 * PERIOD_MS };
    await alpha.write('approvals', 'over');
    await alpha.confirm();
    await Promise.all([
      alpha.write('audit', 'old'),
      alpha.write('ledger', 1),
      alpha.write('approvals', open),
    ]);
    await age();
    await Promise.all([alpha.write('audit', 'new'), alpha.write('ledger', 2)]);
    if (by === 'alpha') await alpha.trim();
    await alpha.stop();
    if (by === 'beta') await beta.trim({ trimsFor: () => true });
    expect(await replicated('audit')).not.toContain('old');
    const again = await start('alpha');
    expect(await bodiesIn(again.journal, 'ledger')).toEqual([1, 2]);
    expect(await bodiesIn(again.journal, 'approvals')).toEqual([open]);
    expect(valueIn(await readAudit(again.journal, {}))[0]).toMatchObject({
      sequence: 2,
      body: 'new',
    });
    expect(await (by === 'alpha' ? again : beta).archived()).toEqual(['old']);
    await again.write('audit', 'later');
    valueIn(await again.confirm());
    expect(await replicated('audit')).toEqual(await bodiesIn(again.journal, 'audit'));
  },
);

it('keeps what a wiped node recorded before it could read its trimmed log', async () => {
  const { start, age, server } = world();
  const alpha = await start('alpha');
  for (const body of [1, 2, 3]) await alpha.write('audit', body);
  await age();
  await alpha.trim();
  await alpha.stop();
  server.isDown = true;
  const again = await start('alpha');
  await again.write('audit', 'offline');
  server.isDown = false;
  valueIn(await again.confirm());
  expect(valueIn(await readAudit(again.journal, {})).at(-1)).toMatchObject({
    sequence: 6,
    body: 'offline',
  });
});

it('leaves nothing of a node that is gone, not even a large record or a cached copy', async () => {
  const { start, age, server } = world();
  const [alpha, beta] = [await start('alpha'), await start('beta')];
  server.stream.recordBytes = 2_000;
  const large = Array.from({ length: 100 }, (_, at) => hash('sha512', `${at}`)).join('');
  await alpha.write('audit', large);
  await alpha.stop();
  const cached = valueIn(await beta.log.recordsOf(ALPHA));
  await age();
  await beta.trim({ trimsFor: () => true });
  expect(server.stream.names().toSorted()).toEqual(['directory', `node.${keyOf('beta').id}`]);
  expect(valueIn(await beta.log.nodes())).not.toContain(ALPHA);
  expect(await bodiesIn(cached, 'audit')).toEqual([]);
  expect(await beta.archived()).toEqual([large]);
});

it('frees a full store, and archives the records that never reached it', async () => {
  const { start, age, time, server, replicated } = world();
  const alpha = await start('alpha');
  server.stream.maxBytes = 3_000;
  for (let at = 0; at < 20; at++) {
    await alpha.write('audit', at);
    await alpha.confirm();
  }
  await age();
  expect(alpha.log.problem).toContain('is full');
  await alpha.write('audit', 'new');
  await alpha.trim();
  await time.advance(1_000);
  await alpha.trim();
  expect([alpha.log.problem, alpha.log.restores]).toEqual([undefined, 0]);
  expect(await replicated('audit')).toEqual(['new', trimOf(1, 20)]);
  expect(await alpha.archived()).toEqual([...Array(20).keys()]);
});

it('deletes nothing that is not archived, or not exported', async () => {
  const { start, age, folder, replicated } = world();
  const alpha = await start('alpha');
  for (const body of [1, 2]) {
    await alpha.write('audit', body);
    await age();
  }
  fs.writeFileSync(join(folder, 'file'), '');
  const archive = new AuditArchive(join(folder, 'file'));
  await expect(alpha.trim({ archive })).rejects.toMatchObject({
    error: { code: 'FILE_UNWRITABLE' },
  });
  expect(await replicated('audit')).toEqual([1, 2]);
  await alpha.trim({ exportedTo: async () => 1 });
  expect(await replicated('audit')).toEqual([2, trimOf(1, 1)]);
});

it('notices a changed or missing archive file, however old', async () => {
  const { start, age, folder } = world();
  const alpha = await start('alpha');
  for (const body of [1, 2, 3]) {
    await alpha.write('audit', body);
    await age();
    await alpha.trim();
  }
  const [oldest, next] = fs
    .readdirSync(join(folder, 'audit', ALPHA))
    .map((name) => join(folder, 'audit', ALPHA, name));
  fs.copyFileSync(next, oldest);
  await expect(alpha.archived()).rejects.toThrow('has been changed');
  fs.rmSync(oldest);
  await expect(alpha.archived()).rejects.toThrow(oldest);
});

it('reports records that were deleted without a record of it', async () => {
  const journal = memoryJournal(cluster().time);
  for (const body of [1, 2, 3]) await journal.append('audit', [{ type: 't', body }]);
  await journal.append('audit', [{ type: 'audit.trimmed', body: { from: 1, upTo: 1 } }]);
  await journal.trim('audit', 2);
  expect(await readAudit(journal, {})).toMatchObject({
    error: { code: 'JOURNAL_CORRUPT', message: expect.stringContaining('2 to 2 are missing') },
  });
});

it('answers from the end of a long log, and still finds its oldest record', async () => {
  const journal = memoryJournal(cluster().time);
  for (let body = 0; body < 12_345; body++)
    await journal.append('audit', [{ type: body % 6_000 ? 't' : 'work.refused', body }], {
      startAfter: 7,
    });
  let pages = 0;
  const bodies = async (filter) =>
    valueIn(await readAudit(journal, filter, async () => void pages++)).map(({ body }) => body);
  expect(await bodies({ limit: 400 })).toEqual(Array.from({ length: 400 }, (_, at) => 11_945 + at));
  expect(pages).toBe(1);
  expect(await bodies({ denied: true })).toEqual([0, 6_000, 12_000]);
});

it('fetches only the end of the long log of another node, unless the query needs more', async () => {
  const { start, server } = world();
  const [alpha, beta] = [await start('alpha'), await start('beta')];
  for (let body = 0; body < 100; body++) {
    await alpha.write('audit', body);
    await alpha.confirm();
    for (let at = 0; at < 10; at++) server.stream.append(`other.${body}.${at}`, Buffer.of(), 0);
  }
  const audit = new ClusterAudit({
    node: keyOf('beta').id,
    journal: beta.journal,
    nodeLog: beta.log,
    pause: async () => {},
  });
  const bodies = async (limit) => valueIn(await audit.entries({ limit })).map(({ body }) => body);
  server.reads = 0;
  expect(await bodies(10)).toEqual([...Array(100).keys()].slice(-10));
  expect(server.reads).toBeLessThan(30);
  expect(await bodies(200)).toEqual([...Array(100).keys()]);
});

it('still reads the files from before a time without an archive, and tells them apart', async () => {
  const { start, age, folder } = world();
  const alpha = await start('alpha');
  for (const body of [1, 2, 3]) {
    await alpha.write('audit', body);
    await age();
    await alpha.trim(body === 2 ? { archive: undefined } : {});
  }
  expect(await alpha.archived()).toEqual([1, 3]);
  const { trims } = valueIn(await summariseAudit(alpha.journal, { withTrims: true }));
  expect(valueIn(await readAuditArchive(new AuditArchive(folder), trims, {}))).toMatchObject({
    files: 1,
    unlinked: 1,
    unarchived: 2,
  });
});

it('reports an unusable archive before any record has expired', async () => {
  const alpha = await world().start('alpha');
  await expect(
    alpha.trim({ archive: new AuditArchive(import.meta.filename) }),
  ).rejects.toMatchObject({ error: { code: 'FILE_UNWRITABLE' } });
});
