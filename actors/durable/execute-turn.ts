/** Executes one turn of a package's actor in a sandbox on this node. */

import {
  failure,
  hostWaitIn,
  type Json,
  type Result,
  success,
  type TurnInput,
} from '../../contracts/index.ts';
import { CALL_DEADLINE_PASSED, resultOfBatchedTurn } from '../../sandbox/index.ts';
import { contextForSkill } from '../execution.ts';
import { contractOf } from '../resource-contract.ts';
import { awaitHost, notProcessed, waitLimitOf } from './host-wait.ts';
import {
  askMsOf,
  callPool,
  type Executed,
  hasSideEffects,
  type PoolCall,
  type TurnDependencies,
} from './pool-call.ts';
import { checkReadOnly } from './read-only-turn.ts';
import { laneOf, type PreparedTurn, runBatched, takeComputed } from './resident-turns.ts';
import { refuseUnknownWorkflows } from './run-messages.ts';
import { turnInputOf } from './turn-input.ts';
import type { TurnLane } from './turn-lane.ts';
import { checkMethod, readTurnOutput } from './turn-output.ts';
import type { DurableActorTurn, EndedTurn, StoredActorState } from './turn-request.ts';

export type { TurnDependencies };

/**
 * Executes a turn without changing the stored state. Fails with the errors of a skill call or
 * MESSAGE_UNHANDLED.
 * @throws SkeinException if the state is rolled back while the turn waits for it.
 */
export async function runTurn(
  turn: DurableActorTurn,
  state: Readonly<StoredActorState>,
  deps: TurnDependencies,
): Promise<Result<EndedTurn>> {
  const { cause } = turn;
  const found = deps.find(turn.skill, turn);
  if (!found.ok) return found;
  const { manifest, deployment } = found.value;
  const { version } = manifest;
  if (!manifest.actor) {
    const reason = `${turn.skill}@${version} exports no actor`;
    return failure('SKILL_REFUSED', { skill: turn.skill, reason });
  }
  const unhandled =
    cause.kind === 'message' && checkMethod(manifest, turn.key, cause.type, deployment);
  if (unhandled) return unhandled;
  const input: TurnInput = {
    ...turnInputOf(found.value, turn, state),
    ...(turn.reads && { reads: turn.reads }),
    ...(turn.storage && { canRead: true }),
  };
  const lane = laneOf(found.value, turn.tenant, deps);
  const prepared = { turn, skill: found.value, input, state };
  const ended = await (lane
    ? runResident(prepared, lane, deps)
    : runAlone(prepared, deps).then(outputOf));
  if (!ended.ok) return ended;
  // The sandbox host is not trusted.
  const output = readTurnOutput(turn.skill, ended.value);
  if (!output.ok) return output;
  if (output.value.stopped?.reads) lane?.noteRead(cause);
  return (
    checkReadOnly(manifest, cause, output.value) ??
    refuseUnknownWorkflows(output.value, (name) => deps.find(name, turn)) ??
    success({ ...output.value, version, code: found.value })
  );
}

async function runResident(
  prepared: PreparedTurn,
  lane: TurnLane,
  deps: TurnDependencies,
): Promise<Result<Json>> {
  const computed = takeComputed(prepared);
  const { cause, skill, tenant } = prepared.turn;
  if (computed !== undefined) {
    const error = deps.halted?.({ skill, tenant });
    return error ? { ok: false, error } : resultOfBatchedTurn(computed, prepared.skill);
  }
  const { clock } = deps.system;
  const untilMs = clock.monotonicMs() + askMsOf(prepared.skill);
  const batched = lane.mayBatch(cause) ? await runBatched(prepared, lane, deps) : undefined;
  if (batched?.ok === false) return batched;
  if (batched?.value !== undefined) return resultOfBatchedTurn(batched.value, prepared.skill);
  const timeoutMs = Math.max(1, Math.ceil(untilMs - clock.monotonicMs()));
  return outputOf(await lane.alone(cause, () => runAlone(prepared, deps, timeoutMs)));
}

async function runAlone(
  { turn, skill, input }: PreparedTurn,
  deps: TurnDependencies,
  timeoutMs: number = askMsOf(skill),
): Promise<Result<Executed>> {
  const { tenant, task, cause, storage, trace, callerTrace, startByMs } = turn;
  const attemptId = skill.manifest.capabilities?.actor && turn.attemptId?.();
  const contract = contractOf(skill.manifest, deps.terms(tenant, skill));
  if (!contract.ok) return contract;
  if (hasSideEffects(skill.manifest)) await turn.committed?.();
  const call: PoolCall = {
    skill,
    tenant,
    task,
    startByMs,
    ...(attemptId && { attemptId }),
    isBackground: cause.kind === 'reminder',
    ...(callerTrace && { callerTrace }),
    ...contextForSkill(skill, turn.context),
    input: input as unknown as Json,
    entry: { kind: 'actor', ...(cause.kind === 'message' ? { message: cause.type } : {}) },
    ...(storage && { storage }),
  };
  const options = { trace, timeoutMs, onUsage: turn.onUsage };
  if (!deps.services?.limitedHosts || !skill.manifest.capabilities?.http)
    return callPool(call, contract.value, deps, options);
  const { clock } = deps.system;
  const endMs = clock.monotonicMs() + timeoutMs;
  const limitMs = startByMs && waitLimitOf(startByMs, clock.monotonicMs());
  const stoppable = { ...call, startByMs: limitMs, stopsAtLimit: true };
  const first = await callPool(stoppable, contract.value, deps, options);
  const result = first.ok ? first.value.execution.result : undefined;
  const wait = result?.ok === false ? hostWaitIn(result.error) : undefined;
  if (!wait) return first;
  // The second execution keeps half of the turn's time.
  const untilMs = Math.min(endMs - timeoutMs / 2, limitMs ?? Infinity);
  const reserved = await awaitHost(wait, turn, untilMs, deps);
  if (!reserved.ok) return reserved;
  const leftMs = Math.max(1, Math.ceil(endMs - clock.monotonicMs()));
  const wallMs = Math.min(contract.value.resources.wallMs, leftMs);
  const shortened = { ...contract.value, resources: { ...contract.value.resources, wallMs } };
  return callPool(call, shortened, deps, { ...options, timeoutMs: leftMs });
}

function outputOf(executed: Result<Executed>): Result<Json> {
  const result = executed.ok ? executed.value.execution.result : executed;
  // A turn has no run. The pool gives it this error only if it has not started in time for its caller.
  return !result.ok && result.error.message === CALL_DEADLINE_PASSED.message
    ? notProcessed('its time ran out while it waited for a sandbox')
    : result;
}
