/**
 * `npm run drill -- tier fast|full|nightly`: Runs the checks for a change, a merge or a nightly
 * build. Fails if they exceed the tier's time limit.
 */
import { run } from '../../scripts/run.ts';

const npm = (...args: readonly string[]) => ({ name: `npm ${args.join(' ')}`, args });
const FAST = [
  npm('run', 'check'),
  npm('test', '--', '--project', 'unit', '--project', 'conformance'),
];
const FULL = [npm('run', 'check'), npm('run', 'examples'), npm('test'), npm('run', 'test:full')];
const TIERS = {
  fast: { limitMinutes: 3, steps: FAST },
  // The limit allows for property tests and sweeps that run all their rounds.
  full: { limitMinutes: 120, steps: FULL },
  nightly: {
    limitMinutes: 240,
    steps: [...FULL, npm('run', 'bench'), npm('run', 'drill', '--', 'ten-nodes')],
  },
} as const;

const [wanted = ''] = process.argv.slice(2);
if (!Object.hasOwn(TIERS, wanted)) {
  process.stderr.write(`unknown tier ${wanted}; choose from ${Object.keys(TIERS).join(', ')}\n`);
  process.exit(2);
}
const { limitMinutes, steps } = TIERS[wanted as keyof typeof TIERS];
const startMs = performance.now();
const env = wanted === 'fast' ? {} : { SKEIN_ALL_ROUNDS: '1' };
for (const { name, args } of steps) run(name, 'npm', [...args], env);
const minutes = (performance.now() - startMs) / 60_000;
process.stdout.write(`\ntier ${wanted}: ${minutes.toFixed(1)} of ${limitMinutes} minutes\n`);
process.exit(minutes > limitMinutes ? 1 : 0);
