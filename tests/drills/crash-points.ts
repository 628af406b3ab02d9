/**
 * `npm run drill -- crash-points --plans 1000 --from 1`: random plans in virtual time, with parallel steps, effects, waits and approvals, whose node
 * dies after each of its writes in turn, and its next life too; then the same with a step that fails, after which all that was paid is paid back. Ends with
 * 1 when anything is done twice or left out.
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
    process.stdout.write(`${done} plans, ${deaths} nodes died, ${wrong} plans went wrong\n`);
}
process.exit(wrong === 0 ? 0 : 1);
