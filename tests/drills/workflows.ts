/**
 * `npm run drill -- workflows --from 1 --to 1000`: Crashes generated workflows at every effect and
 * every write. Each execution must give the result of a model, and repeat no effect. Exits with 1 if
 * one does not. `--plant NAME` adds a bug, and `--verbose` prints the histories of a failure.
 */
import { parseArgs } from 'node:util';
import { checkProgram, loadInterpreter } from './workflows/checker.ts';
import { PLANTED_BUGS } from './workflows/planted-bugs.ts';
import { generateProgram } from './workflows/program.ts';

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    to: { type: 'string', default: '1000' },
    plant: { type: 'string' },
    verbose: { type: 'boolean', default: false },
  },
});
const PROGRESS_EVERY = 25;
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const [from, to] = [Number(values.from), Number(values.to)];
const bug = values.plant === undefined ? {} : PLANTED_BUGS[values.plant];
if (!bug || !Number.isInteger(from) || !Number.isInteger(to) || from > to) {
  const bugs = Object.keys(PLANTED_BUGS).join('|');
  const usage = `npm run drill -- workflows [--from SEED] [--to SEED] [--plant ${bugs}] [--verbose]`;
  process.stderr.write(`Usage: ${usage}\n`);
  process.exit(2);
}

const code = await loadInterpreter();
const startCpu = process.cpuUsage();
const total = { executions: 0, crashes: 0, prefixes: 0, failed: 0 };
for (let seed = from; seed <= to; seed++) {
  try {
    const { executions, crashes, prefixes } = await checkProgram(code, seed, { bug });
    total.executions += executions;
    total.crashes += crashes;
    total.prefixes += prefixes;
  } catch (thrown) {
    total.failed++;
    print(`FAILED ${thrown.message}\n  ${JSON.stringify(generateProgram(seed))}`);
    for (const [runId, history] of values.verbose ? thrown.cause.node.histories : []) {
      print(`  ${runId}`);
      for (const event of history) print(`    ${JSON.stringify(event).slice(0, 200)}`);
    }
  }
  const programs = seed - from + 1;
  if (programs % PROGRESS_EVERY !== 0 && seed !== to) continue;
  const { user, system } = process.cpuUsage(startCpu);
  const cpuMs = Math.round((user + system) / 1_000 / programs);
  print(
    `${programs} of ${to - from + 1} programs: ${total.failed} failed; ${total.executions} executions, ${total.crashes} crashes, ${total.prefixes} replayed prefixes; ${cpuMs} ms of CPU time per program`,
  );
}
process.exit(total.failed === 0 ? 0 : 1);
