/**
 * `npm test`: every test project but `long`, then what was skipped, the number of tests of each, and what failed. With `--bare`, programs that Skein
 * can do without are taken for missing, as on a machine with Node, npm and git alone. Other arguments go to Vitest.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadBuiltIns } from '../skills/index.ts';
import { root } from './run.ts';

interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message: string;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly fullName: string;
      readonly failureMessages?: readonly string[];
    }[];
  }[];
}

/** What host/find-program.ts and sandbox/launch-tools.ts look for. */
const OPTIONAL_PROGRAMS =
  'apt-get,bwrap,chromium,hledger,ipfs,nats-server,nice,prlimit,prometheus,promtool,setpriv,unshare';
const isBare = process.argv.includes('--bare');

const folder = mkdtempSync(join(tmpdir(), 'skein-test-'));
const file = join(folder, 'report.json');
const own = process.argv.slice(2).filter((arg) => arg !== '--bare');
const args = [
  'run',
  '--reporter=default',
  '--reporter=json',
  `--outputFile.json=${file}`,
  ...(own.some((arg) => arg.startsWith('--project')) ? [] : ['--project=!long']),
  ...own,
];
const env = {
  ...process.env,
  ...(isBare ? { SKEIN_HIDDEN_PROGRAMS: OPTIONAL_PROGRAMS } : {}),
  // Nodes and commands that tests start compile the same sources.
  NODE_COMPILE_CACHE: join(root, 'node_modules/.cache/compiled'),
};
// Nodes of tests find their skills built: some may start no process for that.
await loadBuiltIns();
const { status } = spawnSync('vitest', args, { cwd: root, stdio: 'inherit', env });
const report = JSON.parse(readFileSync(file, 'utf8')) as Report;
rmSync(folder, { recursive: true });

type Counts = Record<'passed' | 'failed' | 'skipped', number>;
const none = (): Counts => ({ passed: 0, failed: 0, skipped: 0 });
const counts = new Map<string, Counts>();
const total = none();
const skipped: string[] = [];
const failed: string[] = [];
for (const { name, status, message, assertionResults } of report.testResults) {
  const [, path = name, project = 'other'] = /\/(tests\/([^/]+)\/.*)/.exec(name) ?? [];
  const count = counts.get(project) ?? none();
  counts.set(project, count);
  for (const test of assertionResults) {
    const outcome = (['passed', 'failed'] as const).find((each) => each === test.status);
    count[outcome ?? 'skipped']++;
    total[outcome ?? 'skipped']++;
    if (!outcome) skipped.push(`  ${path}: ${test.fullName}`);
    if (outcome === 'failed')
      failed.push(`  ${path}: ${test.fullName}`, indented(test.failureMessages ?? []));
  }
  if (status === 'failed' && !assertionResults.some((test) => test.status === 'failed'))
    failed.push(`  ${path}: before or after its tests; FAIL above says why ${message}`.trimEnd());
}
/** So much of each message that the end of a long output still says what went wrong. */
function indented(messages: readonly string[]): string {
  return messages
    .flatMap((message) => message.split('\n').filter((line) => !line.includes('/node_modules/')))
    .slice(0, 20)
    .map((line) => `      ${line.slice(0, 200)}`)
    .join('\n');
}
const said = ({ passed, failed, skipped }: Counts): string =>
  `${String(passed).padStart(5)} passed ${String(failed).padStart(4)} failed ${String(skipped).padStart(4)} skipped`;
if (skipped.length > 0) process.stdout.write(`skipped:\n${skipped.join('\n')}\n`);
for (const [project, count] of [...counts].sort())
  process.stdout.write(`${project.padEnd(12)} ${said(count)}\n`);
if (failed.length > 0) process.stdout.write(`failed:\n${failed.join('\n')}\n`);
process.stdout.write(`${'all'.padEnd(12)} ${said(total)}\n`);
process.exit(status ?? 1);
