/**
 * Writes tests/fixtures/actors/COMMIT-MODE.zip and .json: the data directory of a release that has
 * stored package actors and actors of an embedding program, with pending reminders.
 *
 *     node scripts/data-fixtures/actors.ts CHECKOUT standalone|cluster
 */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { ALARM_PACKAGE, alarmDefinition, STORED_ALARMS } from './alarm-actors.ts';
import { archive } from './archive.ts';
import { type Answer, Release } from './release.ts';

const [given, mode] = process.argv.slice(2);
if (given === undefined || (mode !== 'standalone' && mode !== 'cluster')) {
  console.error('Usage: node scripts/data-fixtures/actors.ts CHECKOUT standalone|cluster');
  process.exit(2);
}
const checkout = resolve(given);
const commit = execFileSync('git', ['-C', checkout, 'rev-parse', 'HEAD']).toString().slice(0, 8);
const entry = ['index.ts', 'src/index.ts'].map((name) => join(checkout, name)).find(fs.existsSync);
const skein: Answer = await import(pathToFileURL(entry ?? checkout).href);
const timeoutMs = 60_000;

function valueIn(result: Answer): Answer {
  if (result.error) throw new Error(result.error.message);
  return result.value;
}

/** Returns whether the release keeps idempotency receipts. */
async function storeActors(node: Answer): Promise<boolean> {
  const trusted = skein.defineVirtualActor(alarmDefinition);
  valueIn(await node.virtual.register(trusted));
  for (const { tenant, key, note, reminders } of STORED_ALARMS) {
    const ask = async (type: string, payload: unknown) =>
      valueIn(
        await (tenant === undefined
          ? node.virtual.get(trusted, key).ask(type, payload, { timeoutMs })
          : node.actors.ask({ skill: 'alarm', tenant, key, type, payload, timeoutMs })),
      );
    await ask('note', note);
    for (const reminder of reminders) await ask('arm', reminder);
  }
  const once = { skill: 'alarm', key: 'once', type: 'note', payload: 'paid', timeoutMs };
  const first = await node.actors.ask({ ...once, idempotencyKey: 'order-17' });
  const repeat = await node.actors.ask({ ...once, idempotencyKey: 'order-17' });
  return first.ok && valueIn(repeat) === first.value;
}

const folder = fs.mkdtempSync(join(tmpdir(), 'skein-fixture-'));
const release = new Release(checkout, folder);
try {
  fs.mkdirSync(join(folder, 'package'));
  for (const [name, text] of Object.entries(ALARM_PACKAGE))
    fs.writeFileSync(join(folder, 'package', name), text);
  fs.mkdirSync(join(folder, 'data'), { mode: 0o700 });
  await release.ask('skills', 'add', './package', '--data', 'data');
  const cluster = mode === 'cluster' ? { cluster: { name: 'shop' } } : {};
  const dataDir = join(folder, 'data');
  const node = valueIn(await skein.startNode({ dataDir, threads: 1, ...cluster }));
  const startedAtMs = Date.now();
  const hasReceipts = await storeActors(node).finally(() => node.close());
  const target = join(import.meta.dirname, `../../tests/fixtures/actors/${commit}-${mode}`);
  fs.writeFileSync(`${target}.zip`, archive(folder));
  const facts = { startedAtMs, endedAtMs: Date.now(), hasReceipts };
  fs.writeFileSync(`${target}.json`, `${JSON.stringify(facts, null, 2)}\n`);
  console.log(`Wrote ${target}.zip and .json.`);
} finally {
  release.killAll();
  fs.rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
}
