/**
 * `npm run drill -- ledger [--orders 1000000] [--seed 1]`: Stresses the ledger on a real journal.
 * It submits random orders with duplicates, reordering and crashes, then kills the process at every
 * write.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync, StatementSync } from 'node:sqlite';
import { parseArgs } from 'node:util';
import { valueIn } from '../../contracts/index.ts';
import { verifyLedgerExport } from '../../features/accounts/ledger/settlement.ts';
import { realPorts } from '../../host/index.ts';
import { openSqliteJournal } from '../../store/index.ts';
import {
  claimBy,
  deposit,
  enrol,
  LedgerHarness,
  SAMPLE_ORDERS,
} from '../support/ledger-harness.ts';
import { randomOrders } from '../support/random-orders.ts';

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values } = parseArgs({
  options: { orders: text('1000000'), seed: text('1'), folder: text(''), 'die-at': text('') },
});

async function inFolder<T>(
  folder: string,
  work: (harness: LedgerHarness) => Promise<T>,
): Promise<T> {
  const file = join(folder, 'journal.db');
  const journal = valueIn(await openSqliteJournal({ ...realPorts, file, onDamage: 'fail' }));
  const harness = new LedgerHarness(journal, join(folder, 'accounts.db'));
  const done = await work(harness);
  await harness.ledger.close();
  await journal.close();
  return done;
}

if (values['die-at']) {
  await inFolder(values.folder, async (harness) => {
    const { writeSync } = fs;
    let left = Number(values['die-at']);
    const writes = [
      [DatabaseSync.prototype, 'exec'],
      [StatementSync.prototype, 'run'],
      ...['writeSync', 'fsyncSync', 'fdatasyncSync', 'fsync', 'fdatasync'].map((name) => [
        fs,
        name,
      ]),
    ] as unknown as [Record<string, (...given: unknown[]) => unknown>, string][];
    for (const [owner, name] of writes) {
      const write = owner[name];
      owner[name] = function (this: unknown, ...given) {
        if (--left === 0) process.kill(process.pid, 'SIGKILL');
        return write?.apply(this, given);
      };
    }
    for (const order of SAMPLE_ORDERS)
      if ((await harness.book(order))[0] === 'ok') writeSync(1, '.');
  });
  process.exit(0);
}

using root = fs.mkdtempDisposableSync(join(tmpdir(), 'skein-ledger-'));
const count = Number(values.orders);
const answers = await inFolder(root.path, (harness) =>
  randomOrders(harness, { count, seed: values.seed }, (done) => {
    if (done % 100_000 === 0) console.error(`${done} orders`);
  }),
);
for (const [word, times] of Object.entries(answers).sort((a, b) => b[1] - a[1]))
  console.log(`${String(times).padStart(9)}  ${word}`);
console.log(
  `${count} orders, seed ${values.seed}: totals conserved, no negative balance, no entry posted twice`,
);
console.log('or lost, and the state rebuilt from the entries is identical');

await inFolder(fs.mkdtempSync(join(root.path, 'pairs-')), async (harness) => {
  const jobs = Array.from({ length: 10_000 }, (_, at) => `j${at}`);
  const hold = { kind: 'hold', from: 'tenant:a', amount: '2', worker: 'w', forMs: 1 } as const;
  await harness.book(
    enrol('w'),
    deposit('tenant:a', '20000'),
    ...jobs.map((job) => ({ ...hold, job })),
  );
  const bills = jobs.map(
    (job) => ({ kind: 'settle', claim: claimBy('w', { job, cost: '1' }) }) as const,
  );
  await harness.book(...bills.flatMap((bill) => [bill, bill]));
  assert.equal((await harness.balances())['earned:w'], '10000');
  console.log('10000 settlements, each submitted twice concurrently: each paid once');
});

const whole = new LedgerHarness();
const states = [JSON.stringify(await whole.settlement())];
for (const order of SAMPLE_ORDERS)
  states.push(JSON.stringify(await whole.book(order).then(() => whole.settlement())));
let kills = 0;
for (; ; kills++) {
  const folder = fs.mkdtempSync(join(root.path, 'killed-'));
  const args = [import.meta.filename, '--folder', folder, '--die-at', `${kills + 1}`];
  const { signal, status, stdout } = spawnSync(process.execPath, args);
  if (status === 0) break;
  assert.equal(signal, 'SIGKILL');
  await inFolder(folder, async (harness) => {
    const found = await harness.settlement();
    assert(found.entries >= stdout.length, 'an acknowledged entry was lost');
    assert.equal(JSON.stringify(found), states[found.entries]);
    await harness.book(...SAMPLE_ORDERS);
    assert.equal(JSON.stringify(await verifyLedgerExport(harness.lines())), states.at(-1));
  });
  if (kills % 25 === 24) console.error(`${kills + 1} kills`);
}
console.log(
  `kill -9 at each of ${kills} write points: no torn entry, and every rebuilt state is identical`,
);
