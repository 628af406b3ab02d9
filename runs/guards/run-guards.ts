/** Serves the guards of a run's calls. Their decisions go into its event history, so every later incarnation knows them. */
import { type GuardRequest, type OfAttempt, serveGuardRequest } from '../../actors/index.ts';
import {
  type ActiveGuard,
  type GuardInput,
  type Json,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { ActorRef } from '../../kernel/index.ts';
import type { GuardRecord, GuardReply } from '../../sandbox/index.ts';
import { termsNow } from '../engine/run/run-args.ts';
import { RUN_STOPPED, type RunContext } from '../engine/run/run-context.ts';
import { traceOfAttempt } from '../history/run-trace.ts';
import { executeGuard } from './execute-guard.ts';

interface GuardedRun extends RunContext {
  turn(decide: () => void): void;
}

const STOPPED = { ok: false, error: RUN_STOPPED } as const;
const ID_BYTES = 6;

/** Never rejects. */
export function serveGuardsOfRun(
  run: GuardedRun,
  self: ActorRef,
  { request, ...place }: OfAttempt & { readonly request: GuardRequest },
): Promise<unknown> {
  return serveGuardRequest(
    {
      ask: (guard, input) => ask(run, self, place, guard, input),
      recall: (keys) => recall(run, keys),
      record: async (record) => recordFor(run, place, record),
    },
    request,
  );
}

function isOpen(run: GuardedRun, { step, call, attempt }: OfAttempt): boolean {
  const latest = run.recordOf(step, call);
  return !run.isOver && latest?.attempt === attempt && latest.state === 'running';
}

async function ask(
  run: GuardedRun,
  self: ActorRef,
  place: OfAttempt,
  guard: ActiveGuard,
  input: GuardInput,
): Promise<GuardReply> {
  if (!isOpen(run, place)) return { result: STOPPED };
  const { args, system, budget } = run;
  const { step, call, attempt } = place;
  const id = `guard-${Buffer.from(system.random.bytes(ID_BYTES)).toString('hex')}`;
  const spender = `${step}/${call}/${attempt}/${id}`;
  const reply = await executeGuard(guard, input, {
    ...args,
    system,
    terms: termsNow(args),
    task: `${args.runId}/${step}/${call}/${id}`,
    trace: traceOfAttempt(args.context, place, attempt),
    ...(budget.boundsCalls(step) && { purse: { run: self, call: spender } }),
  });
  // The decision records what the guard has used.
  run.turn(() => budget.settle(spender));
  return reply;
}

async function recall(run: GuardedRun, keys: readonly string[]): Promise<Result<readonly Json[]>> {
  const stored = keys.map((key) => run.record.guardMemos.get(key));
  // A large value can be read only once it is written.
  const error = stored.some((each) => each && !('value' in each)) && (await run.durable());
  if (error) return { ok: false, error };
  const loaded = await Promise.all(
    stored.map((each) => (each ? run.log.load(each) : success(null))),
  );
  return (
    loaded.find((each) => !each.ok) ?? success(loaded.map((each) => (each.ok ? each.value : null)))
  );
}

function recordFor(
  run: GuardedRun,
  place: OfAttempt,
  { decisions, memos = {} }: GuardRecord,
): Result<null> {
  if (!isOpen(run, place)) return STOPPED;
  run.turn(() => {
    for (const decision of decisions) run.emit({ type: 'guard.decided', ...place, ...decision });
    const stored = Object.entries(memos).map(([key, memo]) => [key, run.log.store(memo)]);
    if (stored.length > 0)
      run.emit({ type: 'guard.noted', ...place, memos: Object.fromEntries(stored) });
  });
  return success(null);
}
