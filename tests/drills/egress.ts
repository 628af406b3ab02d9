/**
 * `npm run drill -- egress [--count 20000 --seed S]`: Checks that all URL parsers agree on mutated
 * URLs. It compares the egress guard, the policy, the resolver, the dialler and real servers.
 */
import { compareReaders, compareWithServers } from '../support/egress-agreement.ts';

const option = (name: string, otherwise: string): string => {
  const at = process.argv.indexOf(name);
  return (at < 0 ? undefined : process.argv[at + 1]) ?? otherwise;
};
const count = Number(option('--count', '20000'));
const seed = option('--seed', '1');
/** A tenth as many URLs are also dialled against real local servers. */
const reports = [
  { with: 'played', ...(await compareReaders(count, seed)) },
  { with: 'servers', ...(await compareWithServers(Math.ceil(count / 10), seed)) },
];
let hasPassed = true;
for (const report of reports) {
  const { disagreements, ...counts } = report;
  process.stdout.write(
    `${JSON.stringify({ ...counts, disagreements: disagreements.length, first: disagreements.slice(0, 5) })}\n`,
  );
  hasPassed &&= disagreements.length === 0 && report.strayQueries === 0 && report.allowed > 0;
}
process.exit(hasPassed ? 0 : 1);
