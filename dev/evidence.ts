/**
 * `npm run evidence -- [PART | STEP …]` runs what a release must show for the last commit, and writes one page about it. Each step is
 * saved when it ends, so the command resumes where it stopped. The page lists the steps that have not run.
 *
 *     --list           lists the steps and their states, and only writes the page
 *     --again          repeats the named steps; the page still shows an earlier failure
 *     --explain=TEXT   records why the named step has failed
 *     --record         replaces the recorded benchmark results and their page with those of this evidence
 */
import { parseArgs } from 'node:util';
import { reasonOf } from '../contracts/index.ts';
import { RECORDED_FILE, writeRecorded } from './bench/harness/record.ts';
import { writeReport } from './bench/harness/report.ts';
import { EvidenceFolder } from './evidence/folder.ts';
import { pageOf } from './evidence/page.ts';
import { benchmarkRecord, measuredCommit } from './evidence/published.ts';
import { runStep } from './evidence/run-step.ts';
import { skippedTests } from './evidence/sections.ts';
import { allSteps, chooseSteps, stateOf } from './evidence/steps.ts';
import { root } from './run.ts';

const print = (line: string): void => void process.stdout.write(`${line}\n`);

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      list: { type: 'boolean' },
      again: { type: 'boolean' },
      explain: { type: 'string' },
      record: { type: 'boolean' },
    },
  });
  const commit = measuredCommit(root);
  const folder = new EvidenceFolder(commit);
  const steps = allSteps();
  const chosen = chooseSteps(steps, positionals);
  const recorded = (some = steps) => some.map((step) => ({ step, ...folder.read(step) }));
  const writePage = () => folder.writePage(pageOf(commit, recorded()));
  if (values.record) {
    const lines = benchmarkRecord(commit, recorded());
    writeRecorded(RECORDED_FILE, lines);
    writeReport(root, lines);
    print(`Recorded ${lines.length} results. Update the figures in the README, and commit.`);
    return 0;
  }
  if (values.explain !== undefined) {
    const [only, ...others] = recorded(chosen);
    if (!only || others.length > 0 || only.attempts.every(({ isPassed }) => isPassed))
      throw new Error('--explain needs the name of one step that has failed');
    folder.explain(only.step, values.explain);
  } else if (!values.list) {
    const due = chosen.filter((step) => values.again || folder.read(step).attempts.length === 0);
    for (const [at, step] of due.entries()) {
      print(`[${at + 1}/${due.length}] ${step.id}: ${step.command}`);
      const attempt = await runStep(step, folder.nextLogOf(step), print);
      if (measuredCommit(root) !== commit)
        throw new Error(`the commit has changed during ${step.id}`);
      folder.add(step, attempt);
      print(`  ${attempt.isPassed ? 'passed' : 'FAILED'} in ${attempt.seconds} s`);
      writePage();
    }
  }
  const states = recorded(chosen).map((each) => ({ id: each.step.id, state: stateOf(each) }));
  for (const { id, state } of states)
    if (values.list || state !== 'passed') print(`${state.padEnd(10)} ${id}`);
  for (const test of skippedTests(recorded(chosen))) print(`${'skipped'.padEnd(10)} ${test}`);
  print(`The evidence is in ${writePage()}`);
  return states.every(({ state }) => state === 'passed' || state === 'explained') ? 0 : 1;
}

process.exitCode = await main().catch((thrown: unknown) => {
  process.stderr.write(`${thrown instanceof Error ? thrown.message : reasonOf(thrown)}\n`);
  return 2;
});
