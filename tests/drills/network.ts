/**
 * `npm run drill -- network`: Tests three nodes behind two NATs. The network uses real namespaces,
 * veth pairs and nftables, and the nodes share only a rendezvous server. They discover each other,
 * exchange work, and recover from partitions. Needs root, and removes everything that it creates.
 *
 *     --cuts=N        the number of link cuts (default 100)
 *     --rounds=N      cold starts of three nodes per link type (default 5)
 *     --only=A,B      discovery, exchange, partition, cuts
 *     --seed=S        the seed of the cuts
 *     --json          prints JSON lines instead of a table
 */
import { parseArgs } from 'node:util';
import { cuts } from './network/cuts.ts';
import { discovery } from './network/discovery.ts';
import { exchange } from './network/exchange.ts';
import { onNetwork, progress } from './network/on-network.ts';
import { partition } from './network/partition.ts';

const CHECKS = { discovery, exchange, partition, cuts } as const;
type Name = keyof typeof CHECKS;
const { values } = parseArgs({
  options: {
    cuts: { type: 'string', default: '100' },
    rounds: { type: 'string', default: '5' },
    only: { type: 'string', default: Object.keys(CHECKS).join(',') },
    seed: { type: 'string', default: '1' },
    json: { type: 'boolean', default: false },
  },
});

const chosen = values.only.split(',');
const unknown = chosen.filter((name) => !(name in CHECKS));
if (unknown.length > 0) {
  progress(`unknown check ${unknown.join(', ')}; choose from ${Object.keys(CHECKS).join(', ')}`);
  process.exit(2);
}
const { cuts: wanted, rounds, seed, json: isJson } = values;
await onNetwork(
  { isJson, cuts: Number(wanted), rounds: Number(rounds), seed },
  (chosen as Name[]).map((name) => [name, CHECKS[name]] as const),
);
