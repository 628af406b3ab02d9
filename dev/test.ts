/** Runs one tier of the tests, or some files. `test-runner/arguments.ts` describes the arguments. */
import { delimiter, dirname, join } from 'node:path';
import { loadBuiltIns } from '../skills/index.ts';
import { bundledSources } from './bundle.js';
import { natsServer } from './nats-server.ts';
import { newestNode } from './newest-node.ts';
import { root } from './run.ts';
import { parseTestArgs, USAGE } from './test-runner/arguments.ts';
import { TestReport } from './test-runner/report.ts';
import { runVitest } from './test-runner/run-vitest.ts';
import { type Stage, tagFilters } from './test-runner/tiers.ts';

/** What `host/find-program.ts`, `host/os/linux/launch-tools.ts` and the tests look for. */
const OPTIONAL_PROGRAMS =
  'apt-get,bwrap,chromium,ffmpeg,hledger,ipfs,nats-server,nice,prlimit,prometheus,promtool,setpriv,unshare,weed';

if (process.argv.includes('--help') || process.argv.includes('-h')) {
  process.stdout.write(USAGE);
  process.exit(0);
}
const parsed = parseTestArgs(process.argv.slice(2));
if ('error' in parsed) {
  process.stderr.write(`${parsed.error}\n`);
  process.exit(2);
}
const { stages, isBare, isJson, vitestArgs } = parsed;

// Both are built once here, instead of by every worker at the same time.
await loadBuiltIns();
const bundle = await bundledSources();

const interrupt = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interrupt.abort());
const report = new TestReport();

/** @returns whether it passed */
async function runStage(stage: Stage): Promise<boolean> {
  const { title, files, nodeMajor, allRounds } = stage;
  const node = nodeMajor === undefined ? undefined : newestNode(nodeMajor);
  const version = node?.version ?? process.versions.node;
  const nats = stage.nats === undefined || isBare ? undefined : await natsServer(stage.nats);
  const programs = `Node ${version}${nats ? `, nats-server ${nats.version}` : ''}`;
  process.stdout.write(`\n== ${title}: ${files.length} files, ${programs}\n`);
  const run = await runVitest({
    node: node?.file ?? process.execPath,
    args: [...files, ...tagFilters(stage), ...vitestArgs],
    env: {
      ...process.env,
      ...(isBare && { SKEIN_HIDDEN_PROGRAMS: OPTIONAL_PROGRAMS }),
      ...(nats && { PATH: [dirname(nats.file), process.env.PATH].join(delimiter) }),
      ...(allRounds && { SKEIN_ALL_ROUNDS: '1' }),
      SKEIN_TEST_BUNDLE: bundle,
      // Workers, and the nodes and commands that they start, all compile the same sources.
      NODE_COMPILE_CACHE: join(root, 'node_modules/.cache/compiled'),
    },
    stdio: 'inherit',
    signal: interrupt.signal,
  });
  if (interrupt.signal.aborted) {
    process.stdout.write('\nInterrupted. The processes of the tests have been killed.\n');
    process.exit(130);
  }
  report.add(stage, run, [
    ...(isBare ? ['--bare'] : []),
    ...(node ? [`--node=${nodeMajor}`] : []),
    ...(nats ? [`--nats=${stage.nats}`] : []),
    ...(allRounds ? ['--all-rounds'] : []),
  ]);
  return run.ok;
}

const failedStages: Stage[] = [];
for (const stage of stages) if (!(await runStage(stage))) failedStages.push(stage);
process.stdout.write('\n');
for (const { title } of failedStages) process.stdout.write(`failed stage: ${title}\n`);
const summary = report.describe(Math.round(performance.now() / 1_000));
const exitCode = failedStages.length > 0 || report.isEmpty ? 1 : 0;
const data = isJson ? `${JSON.stringify(report.summarize())}\n` : '';
process.stdout.write(`${summary}\n${data}`, () => process.exit(exitCode));
