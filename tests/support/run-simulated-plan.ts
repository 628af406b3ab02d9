/** Runs a plan with the real run actor on the delegation harness. */

import type { CorrelationId, Json, Plan, RunId, TenantId } from '../../contracts/index.ts';
import { runActor } from '../../runs/engine/run/run-actor.ts';
import { RunScheduler } from '../../runs/engine/scheduling/run-scheduler.ts';
import { RunLog } from '../../runs/history/run-log.ts';
import { Contents, memoryJournal } from '../../store/index.ts';
import type { delegationHarness } from './delegation-harness.ts';

type Harness = Awaited<ReturnType<typeof delegationHarness>>;

/** `skills` names the harness skills that the plan uses. */
export async function runSimulatedPlan(
  harness: Harness,
  plan: Plan,
  skills: readonly string[],
  input: Json = null,
) {
  const { system } = harness.cluster.node('n-1');
  const { delegator: pool } = harness.node('n-1');
  const held = skills.map((name) => [name, harness.invocation(name).skill] as const);
  const runId = `run-${plan.plan}` as RunId;
  const journal = memoryJournal(system);
  const log = new RunLog({
    journal,
    contents: new Contents(journal, system.clock),
    runId,
    length: 0,
    timers: system.timers,
    onEvent: () => undefined,
  });
  const scheduler = new RunScheduler({
    clock: system.clock,
    timers: system.timers,
    isOpen: () => true,
  });
  const run = system.spawn(runActor, {
    runId,
    correlationId: 'c'.repeat(32) as CorrelationId,
    folder: '',
    plan,
    input,
    skills: new Map(held),
    pool,
    verifier: pool,
    tenant: 'default' as TenantId,
    terms: { grants: { http: { hosts: ['bank.test'], methods: ['POST'] } }, ceilings: [] },
    log,
    lease: scheduler.tryStart('default' as TenantId),
    // A plan calls no tool, so it never waits for a permit.
    workflows: { limiter: { suspend: () => undefined, withdrawRun: () => undefined } },
    related: { ended: () => undefined },
  });
  const answer = await system.ask(run, 'start', undefined, { timeoutMs: 600_000 });
  if (answer.kind !== 'answered' || answer.value.kind !== 'finished') throw new Error(answer.kind);
  return answer.value.outcome;
}
