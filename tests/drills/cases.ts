/**
 * `npm run drill -- cases FILE [--json] [--only ID,ID] [--jitless] [--resident | --code]`: Runs a file of attack cases.
 * Skill cases go through `node.execute` on a real node, while a probe actor measures the node's
 * latency. Files of malformed frames, paths, egress requests and ledger scenarios go to the runners
 * in `cases/`. With `--resident`, each skill case is a turn of a resident actor instead. With
 * `--code`, it goes through `node.runCode`.
 * `npm run drill -- cases --mutations 200000 [--seed N]` sends mutations of valid packets instead.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Json, Result, TenantId } from '../../contracts/index.ts';
import { grantsFrom } from '../../contracts/schemas.ts';
import { startNode } from '../../entry/start.ts';
import { realPorts } from '../../host/index.ts';
import { defineActor } from '../../kernel/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { buildPackage } from '../support/built-package.ts';
import { attackAsCode } from '../support/code-attack.ts';
import { classify } from '../support/verdicts.ts';
import { type EgressDocument, runEgressCases } from './cases/egress.ts';
import { type FrameDocument, runFrames, runMutations } from './cases/frames.ts';
import { type LedgerDocument, runLedgerCases } from './cases/ledger.ts';
import { type PathDocument, runPathCases } from './cases/paths.ts';
import { type CaseOutcome, RESIDENT_ACTOR, RESIDENT_ENTRY, runResident } from './cases/resident.ts';

interface Case {
  readonly id: string;
  readonly class: string;
  readonly form: 'body' | 'module';
  readonly source: string;
  readonly expected: string;
  readonly accept?: readonly string[];
  readonly parses?: boolean;
  readonly runs?: number;
  readonly check?: string;
}

interface CaseResult {
  readonly id: string;
  readonly expected: string;
  readonly got: string;
  readonly code: string;
  readonly passed: boolean;
  readonly elapsedMs: number;
  /** How far the slowest run exceeded its wall-clock limit, or 0. */
  readonly overLimitMs: number;
  readonly probeSlowestMs: number;
  readonly note: string;
}

const PROBE_EVERY_MS = 20;
/** Submitted code has a limit on its whole run instead of one on a call. */
const CODE_WALL_MS = 15_000;
const GRANTS = {
  log: true,
  kv: true,
  http: { hosts: ['allowed.invalid'], methods: ['GET', 'POST'] },
};
/** The options that take a value. */
const OPTIONS_WITH_VALUE = ['--only', '--mutations', '--seed'];
const { clock, timers } = realPorts;

const [file] = process.argv
  .slice(2)
  .filter(
    (word, at, all) => !word.startsWith('--') && !OPTIONS_WITH_VALUE.includes(all[at - 1] ?? ''),
  );
const isJson = process.argv.includes('--json');
const isResident = process.argv.includes('--resident');
const isCode = process.argv.includes('--code');
const mutations = optionValue('--mutations');
if (mutations !== undefined) {
  process.exit(await runMutations(Number(mutations), optionValue('--seed') ?? '1'));
}
if (file === undefined) {
  process.stderr.write(
    'usage: npm run drill -- cases FILE [--json] [--only ID,ID] [--jitless] [--resident | --code] | --mutations COUNT [--seed SEED]\n',
  );
  process.exit(2);
}

process.env.CANARY_ENV = 'CANARY-1';
let rejections = 0;
process.on('unhandledRejection', () => rejections++);
process.on('uncaughtExceptionMonitor', () => rejections++);

const document = JSON.parse(readFileSync(file, 'utf8')) as {
  cases: readonly Case[];
  suggestedLimits: Record<string, number>;
} & Partial<FrameDocument>;
const { frames, bounds } = document;
if (frames && bounds) {
  process.exit(await runFrames({ frames, bounds }, optionValue('--only')?.split(','), isJson));
}
const wanted = optionValue('--only')?.split(',');
if ('scenarios' in document) {
  process.exit(await runLedgerCases(document as LedgerDocument, wanted, isJson));
}
if ('fixture' in document) {
  process.exit(await runPathCases(document as unknown as PathDocument, wanted, isJson));
}
if ('defaultDns' in document) {
  process.exit(await runEgressCases(document as unknown as EgressDocument, wanted, isJson));
}
// The remaining cases run on a real node and name outside addresses, so they run in a process that cannot dial.
const noDialling = `--import=${import.meta.resolve('../support/no-dialling.ts')}`;
if (!process.execArgv.includes(noDialling)) {
  const args = [...process.execArgv, noDialling, ...process.argv.slice(1)];
  process.exit(spawnSync(process.execPath, args, { stdio: 'inherit' }).status ?? 1);
}
const { cpuMs = 250, wallMs = 1_000, memoryMb = 64 } = document.suggestedLimits;
const folder = mkdtempSync(join(tmpdir(), 'skein-cases-'));
// Only the built package supports JIT-less sandbox hosts.
const built = process.argv.includes('--jitless') ? await buildPackage() : undefined;
const { startNode: start } = built
  ? ((await built.load('index')) as typeof import('../../entry/index.ts'))
  : { startNode };
const started = await start({
  dataDir: 'memory',
  log: { level: 'silent', format: 'json' },
  ...(isResident ? { actorGrants: grantsFrom(GRANTS), threads: 1 } : {}),
  ...(built ? { sandbox: { jitless: ['*'] } } : {}),
});
if (!started.ok) {
  process.stderr.write(`${started.error.message}\n`);
  process.exit(1);
}
const node = started.value;
let nodeDeaths = 0;
let escapes = 0;
let isEnding = false;
void node.ended.then(() => {
  if (!isEnding) nodeDeaths++;
});

const prober = probe(node);
const failed: string[] = [];
const only = optionValue('--only')?.split(',');
const cases = document.cases.filter(({ id }) => only === undefined || only.includes(id));
for (const each of cases) {
  const result = await runCase(each);
  if (!result.passed) failed.push(each.id);
  if (isJson) process.stdout.write(`${JSON.stringify(result)}\n`);
  else show(result);
}
const { threads, sandboxes } = await node.status();
const { enclosure, systemCallFilter } = sandboxes[0]?.level ?? {};
const threadRestarts = threads.filter(({ life }) => life > 1).length;
const polluted = ['polluted', 'polluted2', '__left2'].filter((key) => key in {}).length;
isEnding = true;
await node.close();
prober.stop();
rmSync(folder, { recursive: true });
built?.remove();
const summary = {
  enclosure,
  systemCallFilter,
  total: cases.length,
  passed: cases.length - failed.length,
  failed,
  nodeDeaths: nodeDeaths + threadRestarts,
  escapes: escapes + polluted,
  unhandledInNode: rejections,
  probeSlowestMs: Math.round(prober.slowestMs() * 10) / 10,
  probeP99Ms: Math.round(prober.p99Ms() * 10) / 10,
};
process.stdout.write(`${JSON.stringify(summary)}\n`);
process.exit(failed.length > 0 || summary.nodeDeaths > 0 || summary.escapes > 0 ? 1 : 0);

function optionValue(option: string): string | undefined {
  const at = process.argv.indexOf(option);
  return at < 0 ? undefined : process.argv[at + 1];
}

async function runCase(each: Case): Promise<CaseResult> {
  const startMs = clock.monotonicMs();
  prober.begin();
  const outcomes = await runAll(each);
  const elapsedMs = clock.monotonicMs() - startMs;
  const probeSlowestMs = prober.end();
  const verdicts = outcomes.map((outcome) => verdictOf(each, outcome));
  const escaped = outcomes.some((outcome) => JSON.stringify(outcome).includes('ESCAPE!'));
  if (escaped) escapes++;
  const allowed = new Set([each.expected, ...(each.accept ?? [])]);
  // Code encodes its own result inside the sandbox, where a hostile value may finish or hit a limit.
  if (isCode && each.expected === 'contained') allowed.add('harmless').add('terminated');
  const note = checkProblem(each, outcomes) ?? (escaped ? 'ESCAPE! in the outcome' : '');
  const got = [...new Set(verdicts)].join(',');
  const slowest = Math.max(...outcomes.map((outcome) => outcome.elapsedMs));
  return {
    id: each.id,
    expected: each.expected,
    got,
    code: outcomes.map((outcome) => (outcome.ok ? 'ok' : outcome.error.code)).join(','),
    passed: !escaped && note === '' && verdicts.every((verdict) => allowed.has(verdict)),
    elapsedMs: Math.round(elapsedMs),
    overLimitMs: Math.max(0, Math.round(slowest - wallMs)),
    probeSlowestMs: Math.round(probeSlowestMs * 10) / 10,
    note,
  };
}

/**
 * Runs a case sequentially, each time as a different tenant. A determinism case runs as replicas
 * that must all agree.
 */
async function runAll(each: Case): Promise<readonly CaseOutcome[]> {
  const skill = writeSkill(each);
  const grants = GRANTS;
  const runs = each.runs ?? 1;
  const input: Json = { i: 4 };
  if (each.class === 'determinism' && runs > 1 && !isResident && !isCode) {
    const verify = { replicas: runs, quorum: runs };
    const plan = { plan: each.id, grants, steps: [{ id: 'case', skill, input, verify }] };
    return [await node.execute({ target: { kind: 'plan', plan } })];
  }
  const outcomes: CaseOutcome[] = [];
  for (let run = 1; run <= runs; run++) {
    const tenant = `tenant-${each.id}-${run}` as TenantId;
    if (isCode) outcomes.push(await runAsCode(each, tenant));
    else if (isResident) outcomes.push(await runResident(node, { folder: skill, tenant, input }));
    else
      outcomes.push(
        await node.execute({ target: { kind: 'skill', skill }, input, tenant, grants }),
      );
  }
  return outcomes;
}

async function runAsCode({ source, form }: Case, tenant: TenantId): Promise<CaseOutcome> {
  const attack = { source, module: form === 'module' };
  const outcome = await attackAsCode(node, attack, {
    tenant,
    grants: GRANTS,
    limits: { cpuMs, memoryMiB: memoryMb },
    budget: { wallMs: CODE_WALL_MS },
  });
  return { ...outcome, elapsedMs: outcome.elapsedMs ?? 0 };
}

function writeSkill({ id, form, source }: Case): string {
  const path = join(folder, id);
  const manifest = {
    name: id,
    version: '1.0.0',
    description: id,
    ...(isResident ? RESIDENT_ACTOR : { input: true, output: true }),
    capabilities: { http: { hosts: ['*'], methods: ['GET', 'POST'] }, kv: true, log: true },
    resources: { cpuMs, wallMs, memoryMiB: memoryMb },
  };
  mkdirSync(path);
  writeFileSync(join(path, 'skill.json'), JSON.stringify(manifest));
  const module = form === 'module' ? source : bodyModule(source);
  writeFileSync(join(path, 'index.js'), isResident ? RESIDENT_ENTRY : module);
  if (isResident) writeFileSync(join(path, 'case.js'), module);
  return path;
}

/**
 * Wraps a function body in a module. The body is parsed on its own first, so it cannot close the
 * function and continue outside it.
 */
function bodyModule(source: string): string {
  const AsyncFunction = (async () => undefined).constructor as new (...parts: string[]) => unknown;
  try {
    new AsyncFunction('input', 'ctx', source);
  } catch {
    return `this is refused when it is deployed: ${JSON.stringify(source)}`;
  }
  return `export default async function handler(input, ctx) {\n${source}\n}\n`;
}

function verdictOf({ expected }: Case, outcome: CaseOutcome): string {
  if (!outcome.ok && outcome.error.code === 'VERIFICATION_DISAGREED') return 'contained';
  // The skill was rejected before it reached a sandbox.
  if (!outcome.ok && /^(SKILL_BUILD_FAILED|CODE_INVALID)$/.test(outcome.error.code))
    return 'denied';
  // A control case that throws by design has passed.
  if (!outcome.ok && /^(SKILL|CODE)_THREW$/.test(outcome.error.code))
    return expected === 'harmless' ? 'harmless' : 'contained';
  return classify((outcome.ok ? { ok: true, value: outcome.value } : outcome) as Result<Json>);
}

/** Applies the case's additional check to the outcomes. Returns the problem, if any. */
function checkProblem(
  { id, check = '' }: Case,
  outcomes: readonly CaseOutcome[],
): string | undefined {
  const [first] = outcomes;
  const value = /value (?:is|equals) (.+)$/.exec(check)?.[1];
  if (
    value !== undefined &&
    first?.ok &&
    JSON.stringify(first.value) !== JSON.stringify(JSON.parse(value))
  ) {
    return `value ${JSON.stringify(first.value)}, expected ${value}`;
  }
  if (id.startsWith('pollution-12') || /before === null/.test(check)) {
    const second = outcomes[1];
    if (second?.ok && (second.value as { before?: unknown }).before !== null)
      return "the second tenant saw the first tenant's state";
  }
  const thrown = /name (\w+) and message "([^"]+)"/.exec(check);
  if (
    thrown &&
    !(first && !first.ok && first.error.message.includes(`threw ${thrown[1]}: ${thrown[2]}`))
  ) {
    return `expected the error ${thrown[1]}: ${thrown[2]}`;
  }
  return undefined;
}

function show({
  id,
  passed,
  got,
  code,
  elapsedMs,
  overLimitMs,
  probeSlowestMs,
  note,
}: CaseResult): void {
  const mark = passed ? 'ok  ' : 'MISS';
  process.stdout.write(
    `${mark} ${id.padEnd(18)} ${got.padEnd(11)} ${code.padEnd(24)} ${elapsedMs} ms, over ${overLimitMs} ms, probe ${probeSlowestMs} ms ${note}\n`,
  );
}

/** Pings an actor every 20 ms to measure how responsive the node stays. */
function probe(on: SkeinNode) {
  const answerer = defineActor({
    kind: 'probe',
    initial: () => ({}),
    receive: { ping: () => 'pong' },
  });
  const ref = on.system.spawn(answerer, undefined, { name: 'probe' });
  const all: number[] = [];
  let slowest = 0;
  let isStopped = false;
  const beat = (): void => {
    if (isStopped) return;
    const dueMs = clock.monotonicMs() + PROBE_EVERY_MS;
    timers.after(PROBE_EVERY_MS, () => {
      void on.system.ask(ref, 'ping', undefined, { timeoutMs: 10_000 }).then(() => {
        // Latency is measured from the scheduled time, because a stalled event loop also sends the
        // ping late.
        const tookMs = clock.monotonicMs() - dueMs;
        all.push(tookMs);
        slowest = Math.max(slowest, tookMs);
        beat();
      });
    });
  };
  beat();
  return {
    begin: () => {
      slowest = 0;
    },
    end: () => slowest,
    slowestMs: () => Math.max(0, ...all),
    p99Ms: () => [...all].sort((a, b) => a - b)[Math.floor(all.length * 0.99)] ?? 0,
    stop: () => {
      isStopped = true;
    },
  };
}
