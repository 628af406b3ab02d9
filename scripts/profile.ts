/**
 * `npm run bench -- profile messaging/tell [METRIC]` profiles Skein in one benchmark with clinic
 * flame (https://clinicjs.org) and writes the flame graph to `.clinic/`. Clinic is not a
 * dependency: npx fetches it on demand.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { root, run } from './run.ts';

const [wanted = 'messaging/tell', metric] = process.argv.slice(3).filter((word) => word !== '--');
const name = wanted === 'messaging' || wanted === 'threads' ? `${wanted}/tell` : wanted;
const file = join('bench', `${name}.ts`);
if (!existsSync(join(root, file))) {
  process.stderr.write(`The benchmark ${file} does not exist.\n`);
  process.exit(2);
}
const METRICS: Readonly<Record<string, string>> = { 'threads/tell': 'one way, 100 B' };
const measured = metric ?? METRICS[name] ?? name.slice(name.indexOf('/') + 1);
const child = [process.execPath, '--disable-warning=ExperimentalWarning', file];
const args = ['--contestant=Skein', `--metric=${measured}`];
run(
  `clinic flame of ${name}`,
  'npx',
  ['--yes', 'clinic@13', 'flame', '--open=false', '--', ...child, ...args],
  { NO_INSIGHT: '1' },
);
