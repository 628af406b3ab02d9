/**
 * `npm run drill -- federation`: Forwards 100 runs between two clusters of two nodes. During 20 of
 * them, one side is killed and restarted. A client of the origin cluster follows each run. Exits
 * with 1 if a run is lost or duplicated, its outcome differs from a local run, or its events are
 * out of order.
 */
import { isDeepStrictEqual } from 'node:util';
import { napping, startPeerGroups } from '../support/peer-groups.ts';
import { dataDir } from '../support/skein-command.ts';

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const folder = dataDir();
const { home, mill, run } = await startPeerGroups(folder.path);
const firstEventMs: number[] = [];

/**
 * Executes five runs concurrently. `victim` is killed once the peer cluster has started them all.
 */
async function batch(from: number, victim?: typeof home) {
  const begun: Promise<void>[] = [];
  const runs = Array.from({ length: 5 }, async (_, at) => {
    const [number, sinceMs] = [from + at, performance.now()];
    const heard = Promise.withResolvers<void>();
    begun.push(heard.promise);
    if (!victim) void heard.promise.then(() => firstEventMs.push(performance.now() - sinceMs));
    const request = napping(number, { napMs: victim ? 1_500 : 50, peer: 'mill' });
    const there = await run(`there-${number}`, request, ({ type }) => {
      if (type === 'peer.event') heard.resolve();
    });
    heard.resolve();
    return { ...there, number };
  });
  await Promise.all(begun);
  await victim?.restart();
  return Promise.all(runs);
}

const all: Awaited<ReturnType<typeof batch>> = [];
for (let from = 0; from < 100; from += 5) {
  const victim = from % 25 === 10 ? [home, mill][from % 2] : undefined;
  if (victim)
    print(
      `runs ${from + 1} to ${from + 5}: killing ${victim === home ? 'the origin' : 'the peer cluster'}`,
    );
  all.push(...(await batch(from, victim)));
}
const mismatches: string[] = [];
for (const { number, ended } of all) {
  const here = await run(`here-${number}`, napping(number, { napMs: 1 }));
  if (!isDeepStrictEqual(here.ended, ended))
    mismatches.push(`  ${number}: ${JSON.stringify(ended)}, locally ${JSON.stringify(here.ended)}`);
}
const begun = JSON.parse(await mill.said('runs', '--limit', '1000', '--json')).length;
const inOrder = all.filter(({ isInOrder }) => isInOrder).length;
const failed = all.filter(({ ended }) => typeof ended === 'string').length;
firstEventMs.sort((a, b) => a - b);
const at = (share: number) =>
  firstEventMs[Math.floor((firstEventMs.length - 1) * share)]?.toFixed(0);
print(
  `same outcome as locally   ${all.length - mismatches.length} of 100 (${failed} are planned failures)`,
);
print(`runs at the peer          ${begun}`);
print(
  `events in order and once  ${inOrder} of 100 runs, ${all.reduce((sum, { heard }) => sum + heard, 0)} events`,
);
print(`first event from the peer median ${at(0.5)} ms, longest ${at(1)} ms (target 500)`);
for (const line of mismatches) print(line);
await Promise.all([home.close(), mill.close()]);
folder.remove();
process.exit(mismatches.length === 0 && inOrder === 100 && begun === 100 ? 0 : 1);
