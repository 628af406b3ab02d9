/**
 * `npm test` runs the fast tier and `npm run test:full` the rest (see `test-tiers.ts`). Arguments that start with `tests/` select files
 * of either tier. `--bare` hides optional programs, as on a machine with only Node, npm and git. Other arguments go to Vitest.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { loadBuiltIns } from '../skills/index.ts';
import { bundledSources } from './bundle.js';
import { newestNode } from './newest-node.ts';
import { root } from './run.ts';
import { type FileResult, TestReport } from './test-report.ts';
import { FULL_TAG, fastStages, fullStages, namedStages, type Stage } from './test-tiers.ts';

/** What `host/find-program.ts`, `sandbox/confinement/launch-tools.ts` and the tests look for. */
const OPTIONAL_PROGRAMS =
  'apt-get,bwrap,chromium,ffmpeg,hledger,ipfs,nats-server,nice,prlimit,prometheus,promtool,setpriv,unshare,weed';
const VITEST = join(root, 'node_modules/vitest/vitest.mjs');

const args = process.argv.slice(2);
const filters = args.filter((arg) => arg.startsWith('tests/'));
const vitestArgs = args.filter((arg) => !['--bare', '--full', ...filters].includes(arg));
// Both are built once here, instead of by every worker at the same time.
await loadBuiltIns();
const bundle = await bundledSources();
const env = {
  ...process.env,
  ...(args.includes('--bare') ? { SKEIN_HIDDEN_PROGRAMS: OPTIONAL_PROGRAMS } : {}),
  SKEIN_TEST_BUNDLE: bundle,
  // Workers, and the nodes and commands that they start, all compile the same sources.
  NODE_COMPILE_CACHE: join(root, 'node_modules/.cache/compiled'),
};
const report = new TestReport();

/** @returns whether it passed */
function runStage({ title, files, isTagged, nodeMajor }: Stage): boolean {
  process.stdout.write(`\n== ${title}: ${files.length} files\n`);
  if (files.length === 0) return false;
  const node = nodeMajor === undefined ? undefined : newestNode(nodeMajor);
  const binary = node?.file ?? process.execPath;
  const folder = mkdtempSync(join(tmpdir(), 'skein-test-'));
  const output = join(folder, 'report.json');
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${output}`];
  const tags = isTagged === undefined ? [] : [`--tags-filter=${isTagged ? '' : '!'}${FULL_TAG}`];
  const { status } = spawnSync(
    binary,
    [VITEST, 'run', ...files, ...reporters, ...tags, ...vitestArgs],
    {
      cwd: root,
      stdio: 'inherit',
      env: { ...env, PATH: [dirname(binary), process.env.PATH].join(delimiter) },
    },
  );
  const results: readonly FileResult[] = existsSync(output)
    ? JSON.parse(readFileSync(output, 'utf8')).testResults
    : [];
  rmSync(folder, { recursive: true });
  for (const result of results) {
    // Vitest reports the tests of the other tier as skipped.
    const assertionResults = result.assertionResults.filter(
      ({ tags = [] }) => isTagged === undefined || tags.includes(FULL_TAG) === isTagged,
    );
    report.add({ ...result, assertionResults }, node && `Node ${node.version}`);
  }
  return status === 0;
}

function chosenStages(): readonly Stage[] {
  if (filters.length > 0) return namedStages(filters);
  return args.includes('--full') ? fullStages() : fastStages();
}

const failedStages = chosenStages().filter((stage) => !runStage(stage));
const seconds = Math.round(performance.now() / 1_000);
process.stdout.write(`\n${report}  in ${seconds} s\n`);
for (const { title } of failedStages) process.stdout.write(`failed stage: ${title}\n`);
process.exit(failedStages.length === 0 ? 0 : 1);
