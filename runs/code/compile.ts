/**
 * Turns submitted code into JavaScript. The parser runs in confined processes, because the code is
 * untrusted: some input keeps the parser busy for long, and deeply nested input breaks it for good.
 */
import {
  failure,
  KeyedMutex,
  keepNewest,
  LIMITS,
  limitConcurrency,
  type Result,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import { programBeside, realTimers } from '../../host/index.ts';
import { type ParserProcess, startParser } from '../../sandbox/index.ts';
import type { Compiled } from './compile-process.ts';

/** The size limit of submitted code. */
export const CODE_BYTES = 1024 * 1024;
const PROGRAM = {
  entry: programBeside(import.meta.url, 'compile-process'),
  memoryMiB: LIMITS.sourceBuildMiB,
};
const PROCESSES_MAX = 4;
const IDLE_MS = 300_000;
const TIMEOUT_MS = 20_000;

type Compiler = ParserProcess<string, Compiled>;

/**
 * Tenants share the idle processes, because a start takes far longer than most code takes to parse. The
 * parsers are JavaScript and WebAssembly, so they have no native code for an input to corrupt.
 */
const idle: { readonly parser: Compiler; readonly expiry: TimerHandle }[] = [];
const whenProcessIsFree = limitConcurrency(PROCESSES_MAX);
/** A tenant occupies one process at most. */
const turns = new KeyedMutex();

/** Applications submit the same short script many times, with different input. Each tenant finds only its own. */
const compiled = new Map<string, string>();
const CACHE = { scripts: 1_024, lengthMax: 8_192 };

const refuse = (message: string): Result<never> =>
  failure('CODE_INVALID', { problems: [{ message }] });

/** Returns the code without its types, at the same positions. Fails with CODE_INVALID or SANDBOX_UNAVAILABLE. */
export async function compileCode(source: string, tenant: string): Promise<Result<string>> {
  const bytes = Buffer.byteLength(source);
  if (bytes > CODE_BYTES)
    return refuse(`It has ${bytes} bytes, and the limit is ${CODE_BYTES}. Pass data as input.`);
  if (!source.isWellFormed()) return refuse('It has a lone surrogate. Write it as an escape.');
  const key = `${tenant} ${source}`;
  const known = compiled.get(key);
  const body =
    known === undefined
      ? await turns.take(tenant, () => whenProcessIsFree(() => compileInProcess(source)))
      : success(known);
  if (body.ok && source.length <= CACHE.lengthMax)
    keepNewest(compiled, key, body.value, CACHE.scripts);
  return body;
}

async function compileInProcess(source: string): Promise<Result<string>> {
  const taken = await takeProcess();
  if (!taken.ok) return taken;
  const parser = taken.value;
  const reply = await parser.ask(source, TIMEOUT_MS);
  if (reply === 'late') return refuse(`Parsing took longer than ${TIMEOUT_MS} ms.`);
  if (reply === 'ended') return refuse('It is nested too deeply to parse.');
  idle.push({ parser, expiry: realTimers.after(IDLE_MS, () => parser.kill()) });
  const { answer } = reply;
  return 'body' in answer
    ? success(answer.body)
    : failure('CODE_INVALID', { problems: [answer.problem] });
}

async function takeProcess(): Promise<Result<Compiler>> {
  for (let next = idle.pop(); next; next = idle.pop()) {
    next.expiry.cancel();
    if (next.parser.isAlive) return success(next.parser);
  }
  const started = await startParser<string, Compiled>(PROGRAM);
  return started.ok ? success(started.value.parser) : started;
}
