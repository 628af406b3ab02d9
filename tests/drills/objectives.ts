/**
 * `npm run drill -- objectives --minutes 5 --in-flight 8`: Measures the service level objectives of
 * three nodes under load. Halfway, every node is restarted. Prometheus evaluates the indicators
 * that `skein slo rules` uses. `--json` prints one line for each objective. Exits with 1 if one is missed.
 */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { objectivesOf } from '../../ops/alerts/objectives.ts';
import { DEFAULT_TARGETS } from '../../ops/alerts/targets.ts';
import { freePortRange } from '../support/ports.ts';
import { startPrometheus } from '../support/prometheus.ts';
import { startLoad } from '../support/run-load.ts';
import { dataDir, skein, startSkeinGroup } from '../support/skein-command.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '5' },
    'in-flight': { type: 'string', default: '8' },
    json: { type: 'boolean', default: false },
  },
});
const note = (line: string): void => void process.stderr.write(`${line}\n`);

async function measure() {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(dataDir(), ({ remove }) => remove());
  const data = join(folder.path, 'data');
  const port = await freePortRange(3);
  stack.adopt(await startSkeinGroup(data, ['--metrics-port', String(port)]), ({ up, ended }) => {
    up.kill('SIGINT');
    return ended;
  });
  const urls = [0, 1, 2].map((at) => `http://127.0.0.1:${port + at}/metrics`);
  const prometheus = await startPrometheus(urls, join(folder.path, 'prometheus'));
  stack.defer(prometheus.stop);

  const startedMs = performance.now();
  const load = startLoad(data, Number(values['in-flight']));
  const half = async (): Promise<void> => {
    await delay(Number(values.minutes) * 30_000);
    note(`${load.count()} runs have ended`);
  };
  await half();
  const redeployed = await skein(['redeploy'], data);
  await half();
  await load.stop();
  if (redeployed.code !== 0) throw new Error(`the restart failed: ${redeployed.stderr}`);

  const seconds = Math.ceil((performance.now() - startedMs) / 1_000);
  const totalOf = async (rateOver): Promise<number> =>
    ((await prometheus.query(rateOver(`${seconds}s`)))[0]?.value ?? 0) * seconds;
  const results = objectivesOf(DEFAULT_TARGETS).map(async ({ statement, percent, all, bad }) => {
    const [events, failures] = await Promise.all([all, bad].map(totalOf));
    const measured = events > 0 ? 100 * (1 - failures / events) : null;
    return { statement, target: percent, events: Math.round(events), percent: measured };
  });
  return await Promise.all(results);
}

for (const result of await measure()) {
  const { statement, target, events, percent } = result;
  const found = percent === null ? 'no events' : `${percent.toFixed(3)}% of ${events}`;
  console.log(values.json ? JSON.stringify(result) : `${target}% of ${statement}: ${found}`);
  if (percent !== null && percent < target) process.exitCode = 1;
}
