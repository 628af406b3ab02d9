/** Sends one turn, or one batch of turns, to the skill pool. */
import {
  type Json,
  LIMITS,
  type Result,
  type SkillPackage,
  success,
  type TenantId,
  type TraceContext,
} from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import type { HaltCheck } from '../../sandbox/index.ts';
import type { Execution, Invocation } from '../execution.ts';
import type { CallContract, ContractTerms } from '../resources.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';

/** The node services that a turn depends on. */
export interface TurnDependencies {
  readonly system: ActorSystem;
  /** The node's skill pool. */
  readonly pool: ActorRef;
  /** Returns the newest package of that name that can run on this node. */
  readonly find: (skill: string) => Result<SkillPackage>;
  /** Returns the grants and limits for a tenant's actors. */
  readonly terms: (tenant: TenantId) => ContractTerms;
  /** Checks the kill switch for a turn that does not pass the pool. Default: nothing is halted. */
  readonly halted?: HaltCheck | undefined;
}

export interface PoolCall
  extends Pick<Invocation, 'startByMs' | 'entry' | 'storage' | 'callerTrace'> {
  readonly skill: SkillPackage;
  readonly tenant: TenantId;
  readonly task: string;
  readonly input: Json;
}

/** The report of a call, and the limits that applied to it. */
export interface Executed {
  readonly execution: Execution;
  readonly resources: CallContract['resources'];
}

/** A turn must end before its activation is abandoned for taking too long. */
export const ASK_MS = LIMITS.virtualTurnMs - 1_000;
const WALL_MS_MAX = LIMITS.virtualTurnMs - 5_000;

/** Fails if the pool does not answer. */
export async function callPool(
  call: PoolCall,
  contract: CallContract,
  { system, pool }: TurnDependencies,
  { trace, timeoutMs }: { readonly trace: TraceContext | undefined; readonly timeoutMs: number },
): Promise<Result<Executed>> {
  const wallMs = Math.min(contract.resources.wallMs, WALL_MS_MAX);
  const resources = { ...contract.resources, wallMs };
  const startWallMs = Math.floor(system.clock.wallMs());
  const invocation = { ...call, ...contract, resources, attempt: 1, seed: call.task, startWallMs };
  const answer = await system.ask(pool as RefOf<typeof skillPoolActor>, 'invoke', invocation, {
    timeoutMs,
    ...(trace ? { trace } : {}),
  });
  return answer.kind === 'answered'
    ? success({ execution: answer.value, resources })
    : { ok: false, error: answer.error };
}
