/**
 * `npm run drill -- author-session` times each step from an empty folder to a signed skill that runs
 * on every node. It then publishes invalid packages and kills a node. It exits with 1 at the first
 * step that fails.
 *
 *     --nodes=N     the number of nodes (default 3)
 */
import { parseArgs } from 'node:util';
import { authorSession } from '../support/author-session.ts';

const { values } = parseArgs({ options: { nodes: { type: 'string', default: '3' } } });

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`.padStart(9);
const steps = await authorSession({
  nodes: Number(values.nodes),
  onStep: ({ what, elapsedMs, shown }) =>
    process.stdout.write(`${seconds(elapsedMs)}  ${what}\n             ${shown}\n`),
});
const own = steps.slice(
  1,
  steps.findIndex(({ what }) => what.startsWith('refused')),
);
const sumMs = own.reduce((sum, { elapsedMs }) => sum + elapsedMs, 0);
process.stdout.write(`${seconds(sumMs)}  from the empty folder to a run on every node\n`);
