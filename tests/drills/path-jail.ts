/**
 * `npm run drill -- path-jail [--swaps 2000]`: Races the path jail. A workspace folder is
 * repeatedly swapped for a symbolic link to the outside while file requests are served.
 */
import { raceAgainstJail } from '../support/jail-race.ts';

const at = process.argv.indexOf('--swaps');
const swaps = at < 0 ? 2_000 : Number(process.argv[at + 1]);
const report = await raceAgainstJail(swaps);
process.stdout.write(`${JSON.stringify(report)}\n`);
const hasPassed =
  report.swaps === swaps &&
  report.canaries === 0 &&
  report.canaryIntact &&
  report.outside.join() === 'mark,secret.txt';
process.exit(hasPassed ? 0 : 1);
