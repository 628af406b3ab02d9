/**
 * `npm run drill -- cheats [--jobs 100000] [--cheats liar,liar,lazy,copier] [--lies 0.2]
 * [--honest-for 10] [--seed 1]`: Simulates 20 nodes, some of which collude. Spot checks cover 5% of
 * the jobs.
 */
import { parseArgs } from 'node:util';
import { type Cheat, runWithCheaters } from '../support/cheating-cluster.ts';

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values } = parseArgs({
  options: {
    jobs: text('100000'),
    cheats: text('liar,liar,lazy,copier'),
    lies: text('0.2'),
    'honest-for': text('10'),
    seed: text('1'),
  },
});
const jobs = Number(values.jobs);
const found = await runWithCheaters({
  nodes: 20,
  jobs,
  lieRatio: Number(values.lies),
  seed: Number(values.seed),
  cheats: values.cheats.split(',').filter(Boolean) as Cheat[],
  honestFor: Number(values['honest-for']),
  onProgress: (done) => done % 10_000 === 0 && console.error(`${done} jobs`),
});
const { accepted, standing, overheadRatio, honestAccused, failed, stillHeld } = found;
console.log(`simulated: 20 nodes (${values.cheats}), ${jobs} jobs, seed ${values.seed}
wrong answers and votes   ${found.lies}
wrong results accepted    ${accepted}, ${((accepted / jobs) * 1_000).toFixed(2)} in 1,000 (target 1)
  never revoked           ${standing}
overhead                  ${(overheadRatio * 100).toFixed(1)} % more executions (target 15)
caught                    ${found.caught.length} of ${found.cheated.length} that cheated
honest nodes accused      ${honestAccused.length} (target 0)
jobs failed, units held   ${failed}, ${stillHeld}`);
const isMet = accepted * 1_000 <= jobs && overheadRatio <= 0.15;
process.exit(isMet && honestAccused.length + failed + stillHeld === 0 ? 0 : 1);
