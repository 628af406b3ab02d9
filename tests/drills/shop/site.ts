/** Runs a drill of the shop on PostgreSQL, three nodes and three replicas, and reports its checks. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { jetStreamIn, startExternalNats } from '../../support/external-nats.ts';
import { startPostgres } from '../../support/postgres.ts';
import { startShop } from '../../support/shop.ts';
import { SoakCluster } from '../soak/cluster.ts';

export const THREE = [0, 1, 2];
export const folder = fs.mkdtempSync(join(tmpdir(), 'skein-shop-'));
export const problems = [];
export const print = (line) =>
  process.stderr.write(`${(performance.now() / 1_000).toFixed(0).padStart(5)} s  ${line}\n`);

export function check(name, found, least, most = least) {
  print(`${name.padEnd(36)} ${found}`);
  if (!(found >= least && found <= most))
    problems.push(`${name}: ${found}, not ${least} to ${most}`);
}

/** Starts the replicas with a release from `installShop`, calls `drill`, and exits with 1 if it has found problems. */
export async function runDrill(source, release, drill) {
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(2));
  const postgres = await startPostgres();
  const nats = await startExternalNats((at) => [jetStreamIn(at)]);
  const cluster = new SoakCluster({ folder, source, natsUrl: nats.url, flags: [] });
  const replicas = [];
  try {
    await Promise.all(THREE.map((at) => cluster.start(at)));
    const key = await cluster.skein('keys', 'create', 'shop', '--tools', '*');
    const urls = () => cluster.nodes.map(({ url }) => new URL(url).origin);
    const start = (each) =>
      startShop(each, { DATABASE_URL: postgres.url, SKEIN_URL: urls().join(), SKEIN_API_KEY: key });
    replicas.push(...(await Promise.all(THREE.map(() => start(release)))));
    print(`three nodes and three replicas are ready; logs in ${folder}`);
    await drill({
      cluster,
      replicas,
      key,
      urls,
      start,
      count: (sql) => Number(postgres.ask(`SELECT ${sql}`)),
      request: (first, ...what) => request(replicas, first, what),
      rollOut: async (next) => {
        for (const at of THREE) {
          const [previous] = replicas.splice(at, 1, await start(next));
          const code = await previous.stop('SIGTERM');
          if (code !== 0) problems.push(`a replica exited with ${code} after SIGTERM`);
        }
      },
    });
  } catch (thrown) {
    problems.push(thrown.stack);
  }
  await Promise.all(replicas.map(({ stop }) => stop('SIGKILL')));
  await Promise.all(cluster.nodes.map((_, at) => cluster.stop(at, 'SIGTERM')));
  await Promise.all([nats.close(), postgres.stop()]);
  for (const problem of problems.slice(0, 30)) print(problem);
  print(problems.length === 0 ? 'passed' : `${problems.length} checks failed`);
  process.exit(problems.length === 0 ? 0 : 1);
}

/** Repeats a request on the next replica, as a load balancer does. */
async function request(replicas, first, what) {
  for (let at = first; at < first + 100; at++) {
    const answer = await replicas[at % 3].request(...what).catch(() => undefined);
    if (answer && answer.status !== 503 && !/APP_CLOSED/.test(answer.error)) return answer;
    await delay(100);
  }
  throw new Error(`no replica answers ${what}`);
}
