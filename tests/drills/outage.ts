/**
 * `npm run drill -- outage`: Kills the nats-server under load and restarts it. Three nodes on the
 * network of the `network` drill execute runs, exchange messages and write shared state. Needs
 * root.
 *
 *     --seconds=N     the length of the outage (default 30, at least 10)
 *     --json          prints JSON lines instead of a table
 */
import { parseArgs } from 'node:util';
import { onNetwork } from './network/on-network.ts';
import { outage } from './network/outage.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '30' },
    json: { type: 'boolean', default: false },
  },
});

await onNetwork({ isJson: values.json, cuts: 0, rounds: 0, seed: '' }, [
  [
    'outage',
    (context, rendezvous) =>
      outage({ ...context, ...rendezvous, outageMs: Number(values.seconds) * 1_000 }),
  ],
]);
