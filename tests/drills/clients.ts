/**
 * `npm run drill -- clients [--only PATTERN] [--seed N] [--folder DIR] [--write]`: Checks that web
 * APIs and API clients behave in the sandbox as in Node.js. Each use must give the same result and
 * send the same requests to a loopback mock. `--folder` keeps the installed packages for the next
 * time, and `--write` updates the manual's table.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { diffArrays } from 'diff';
import { limitConcurrency, reasonOf } from '../../contracts/index.ts';
import { startMock } from './clients/mock.ts';
import { FORMS, type Form, inNode, inSandbox } from './clients/run-use.ts';
import { MANUAL, manualWithTable } from './clients/table.ts';
import dependencies from './clients/versions.json' with { type: 'json' };

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '' },
    seed: { type: 'string', default: String(Date.now() % 1e6) },
    folder: { type: 'string' },
    write: { type: 'boolean' },
  },
});
const seed = Number(values.seed);
const print = (line: string): void => void process.stdout.write(`${line}\n`);

const ALSO_IN_SKILLS: readonly string[] = ['openai', 'aws-s3', 'axios'];

function formsOf(file: string): readonly Form[] {
  if (file.startsWith('standards') && !file.includes('async-context')) return FORMS;
  return ALSO_IN_SKILLS.includes(basename(file, '.js'))
    ? ['workflow', 'skill', 'actor']
    : ['workflow'];
}

const differences = (wanted: string[], found: string[]): string[] =>
  diffArrays(wanted, found)
    .filter(({ added, removed }) => added || removed)
    .flatMap(({ added, value }) =>
      value.map((line) => `${added ? 'sandbox' : 'Node.js'}: ${line}`),
    );

function report(label: string, problems: readonly string[]): void {
  print(`${problems.length === 0 ? 'ok  ' : 'FAIL'} ${label}`);
  for (const problem of [...new Set(problems)].slice(0, 8)) print(`     ${problem.slice(0, 900)}`);
  if (problems.length > 0) process.exitCode = 1;
}

async function compare(file: string): Promise<void> {
  using mock = await startMock();
  const use = { file, port: mock.port, seed };
  const linesOf = (results: unknown[]): string[] => [
    ...results.map((result) => JSON.stringify(result)),
    ...mock.takeRequests().flat(),
  ];
  const wanted = linesOf(await inNode(use));
  for (const form of formsOf(file)) {
    mock.takeRequests();
    const problems = await inSandbox(use, form).then(
      (results) => differences(wanted, linesOf(results)),
      (thrown) => [reasonOf(thrown)],
    );
    report(`${file} as ${form}`, problems);
  }
}

const folder = values.folder ?? mkdtempSync(join(tmpdir(), 'skein-clients-'));
const sources = join(import.meta.dirname, 'clients');
cpSync(sources, folder, { recursive: true });
// Code can import packages only from the working project.
process.chdir(folder);
writeFileSync('package.json', JSON.stringify({ type: 'module', dependencies }));
execFileSync('npm', [
  'install',
  '--ignore-scripts',
  '--no-audit',
  '--no-fund',
  '--legacy-peer-deps',
]);

const files = globSync('{standards,packages}/*.js', { cwd: sources }).filter((file) =>
  file.match(values.only),
);
const limited = limitConcurrency(2);
await Promise.all(
  files.map((file) =>
    limited(() => compare(file)).catch((thrown) =>
      report(`${file} in Node.js`, [reasonOf(thrown)]),
    ),
  ),
);
if (!values.folder) rmSync(folder, { recursive: true, force: true });
print(`${files.length} uses, seed ${seed}`);
if (values.write && !values.only && !process.exitCode)
  writeFileSync(MANUAL, manualWithTable(readFileSync(MANUAL, 'utf8')));
process.exit();
