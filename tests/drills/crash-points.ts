/**
 * `npm run drill -- crash-points --plans 1000 --from 1`: Crashes simulated runs after every write.
 * The plans are random, with parallel steps, effects, waits and approvals, and the restarted node
 * crashes too. Each plan then repeats with a failing step, after which every payment must be
 * compensated. Exits with 1 if an effect is duplicated or missing.
 */
import { parseArgs } from 'node:util';
import { compensateEverywhere, crashEverywhere } from '../support/crashed-runs.ts';

const { values } = parseArgs({
  options: { plans: { type: 'string', default: '1000' }, from: { type: 'string', default: '1' } },
});
const first = Number(values.from);
const plans = Number(values.plans);
const PROGRESS = 100;
let deaths = 0;
let wrong = 0;
for (let done = 1; done <= plans; done++) {
  const seed = first + done - 1;
  try {
    deaths += (await crashEverywhere(seed)) + (await compensateEverywhere(seed));
  } catch (thrown) {
    wrong++;
    process.stdout.write(`plan ${seed}: ${(thrown as Error).message}\n`);
  }
  if (done % PROGRESS === 0 || done === plans)
    process.stdout.write(`${done} plans, ${deaths} crashes, ${wrong} plans failed\n`);
}
process.exit(wrong === 0 ? 0 : 1);
