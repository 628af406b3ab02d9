/** Crashes a generated program everywhere, and compares each execution with the model. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { type StructuredOutcome, valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { type CrashPoints, Execution, type PlantedBug, ROOT } from './execution.ts';
import { Model, type Result } from './model.ts';
import { replayPrefixes } from './prefixes.ts';
import { generateProgram, type Program } from './program.ts';
import { ReusedContexts } from './reused-contexts.ts';

export async function loadInterpreter(): Promise<ReusedContexts> {
  const file = fileURLToPath(new URL('interpreter.ts', import.meta.url));
  return new ReusedContexts(valueIn(await loadSkillPackage(file)));
}

export interface Checked {
  readonly executions: number;
  readonly crashes: number;
  readonly prefixes: number;
}

/**
 * Executes a program without a crash, and replays its code from every prefix of those histories. Then
 * executes it with a crash after each effect, and with a crash after each write, from which the node must
 * recover. Throws at the first violation, with the execution as `cause`.
 */
export async function checkProgram(
  code: ReusedContexts,
  seed: number,
  { bug, program = generateProgram(seed) }: { bug?: PlantedBug; program?: Program } = {},
): Promise<Checked> {
  const model = new Model(program, ROOT);
  const total = { executions: 0, crashes: 0, prefixes: 0 };
  const execute = async (
    crashAt: CrashPoints,
    checkMore?: (done: Execution) => unknown,
  ): Promise<Execution> => {
    const execution = new Execution(code, seed, crashAt, bug);
    try {
      check(execution, await execution.run(program), model);
      await checkMore?.(execution);
    } catch (thrown) {
      const where = `seed ${seed}, crashes at ${JSON.stringify(crashAt)}`;
      throw new Error(`${where}: ${(thrown as Error).message}`, { cause: execution });
    }
    total.executions++;
    total.crashes += execution.crashes.length;
    return execution;
  };
  const { effects, writes } = await execute({}, async ({ journal, node }) => {
    for (const [runId, history] of node.histories)
      total.prefixes += await replayPrefixes(runId, history, { journal, sandbox: code });
  });
  for (let effect = 1; effect <= effects.length; effect++) await execute({ effect });
  for (let write = 1; write <= writes.length; write++) {
    // Every third recovery is cut off by a second crash.
    const again = (write + seed) % 3 === 0 ? [write + 1 + (write % 4)] : [];
    await execute({ writes: [write, ...again] }, (crashed) => {
      const stored = crashed.writes.slice(0, crashed.crashes[0] ?? 0);
      same('the journal at the crash', stored, writes.slice(0, write));
    });
  }
  return total;
}

function check(execution: Execution, outcome: StructuredOutcome | undefined, model: Model): void {
  const { effects, crashes, node } = execution;
  const paused = [...node.histories.values()].flat().find(({ type }) => type === 'run.paused');
  assert(!paused, `a run was paused: ${paused?.spent?.message}`);
  assert(outcome, 'a run never finishes');
  const unknown = effects.filter(({ tool }) => tool === 'unknown').map(({ at }) => at);
  const unanswered = effects.filter((each) => each.isUnanswered).map(({ at }) => at);
  const isExplained = crashes.length > 0 || unknown.every((at) => unanswered.includes(at));
  assert(isExplained, 'an effect is unknown without a crash');
  for (const [name, attempts] of Map.groupBy(effects, ({ tool, at }) => `${tool} ${at}`)) {
    const [{ tool, key, input }] = attempts;
    const isOneCall = attempts.every((each) => each.key === key && !each.wasFinished);
    assert(
      isOneCall && attempts.length <= attemptsMax(tool, crashes.length),
      `${name} took effect twice`,
    );
    const isSame = attempts.every((each) => each.input === input);
    assert(isSame, `${name} was repeated with another input`);
  }
  same('the result', resultOf(outcome), model.result);
  for (const [at, expected] of model.replies) {
    const reply = execution.replies.get(at);
    same(`the reply to ${at}`, reply && resultOf(reply), expected);
  }
  // An at-most-once call that the program has reported as unknown may not have taken effect.
  const happened = [...new Set(effects.map(({ at }) => at))];
  same('the list of effects', happened.toSorted(), model.effects.toSorted());
  same('the number of runs', node.histories.size, model.runs);
}

/** A tool may be retried after a failure, but only a crash repeats a GET. */
function attemptsMax(tool: string, crashes: number): number {
  if (tool === 'once' || tool === 'POST') return 1;
  return tool === 'GET' ? 1 + crashes : Number.POSITIVE_INFINITY;
}

function same(what: string, found: unknown, expected: unknown): void {
  const [foundText, expectedText] = [JSON.stringify(found), JSON.stringify(expected)];
  assert(foundText === expectedText, `${what} is ${foundText}, expected ${expectedText}`);
}

function resultOf(outcome: StructuredOutcome): Result {
  if (outcome.ok) return { value: outcome.value };
  const { code, message, details } = outcome.error;
  if (code === 'INPUT_INVALID') return { error: 'refused' };
  if (code === 'RUN_CANCELLED') return { error: 'stopped' };
  return { error: code.endsWith('_THREW') ? details.message : message };
}
