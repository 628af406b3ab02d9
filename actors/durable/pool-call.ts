/** Sends one turn, or one batch of turns, to the skill pool. */
import {
  type Json,
  LIMITS,
  type Result,
  type SkillPackage,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import type { HaltCheck } from '../../sandbox/index.ts';
import type { TenantAffinity } from '../affinity/tenant-affinity.ts';
import type { Execution, Invocation } from '../execution.ts';
import { type CallContract, type ContractTerms, resourcesOf } from '../resource-contract.ts';
import type { SkillPoolArgs } from '../skill/pool-state.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import { forwardTurn, nodeForTurn } from './forwarded-turn.ts';
import { notProcessed, waitLimitOf } from './host-wait.ts';
import type { DurableActorTurn } from './turn-request.ts';

/** The node services that a turn depends on. */
export interface TurnDependencies {
  readonly system: ActorSystem;
  /** The node's skill pool. */
  readonly pool: ActorRef;
  /** Returns the newest package of that name that can run on this node. */
  readonly find: (skill: string, turn?: Pick<DurableActorTurn, 'deployed'>) => Result<SkillPackage>;
  /** Returns the grants and limits for a tenant's actors. */
  readonly terms: (tenant: TenantId, code?: Pick<SkillPackage, 'deployment'>) => ContractTerms;
  /** Checks the kill switch for a turn that does not pass the pool. Default: nothing is halted. */
  readonly halted?: HaltCheck | undefined;
  /** Default: every turn executes on this node. */
  readonly affinity?: TenantAffinity | undefined;
  readonly services?: Pick<SkillPoolArgs, 'effects' | 'limitedHosts'> | undefined;
}

export interface PoolCall
  extends Pick<
    Invocation,
    | 'startByMs'
    | 'attemptId'
    | 'entry'
    | 'storage'
    | 'callerTrace'
    | 'callerContext'
    | 'isBackground'
    | 'stopsAtLimit'
  > {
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

/** Capabilities through which nothing that depends on the state can leave the node, except log lines. */
const CONTAINED: ReadonlySet<string> = new Set(['log', 'clock', 'random']);
export const hasSideEffects = ({ capabilities = {}, sandbox }: SkillPackage['manifest']): boolean =>
  sandbox === false || Object.keys(capabilities).some((name) => !CONTAINED.has(name));

/** The time that a turn has beside its waits for host calls. */
const MARGIN_MS = 5_000;

/** Returns the time limit of a package's turns. One that requests HTTP may wait for a slow answer. */
export const turnMsOf = ({ manifest }: SkillPackage): number =>
  manifest.capabilities?.http
    ? Math.max(LIMITS.virtualTurnMs, resourcesOf(manifest).wallMs + MARGIN_MS)
    : LIMITS.virtualTurnMs;

/** A turn must end before its activation is abandoned for taking too long. */
export const askMsOf = (skill: SkillPackage): number => turnMsOf(skill) - 1_000;

/** Fails if the pool does not answer. That is OVERLOADED if the turn has had no effect, and has not caused the delay. */
export async function callPool(
  call: PoolCall,
  contract: CallContract,
  { system, pool, affinity }: TurnDependencies,
  {
    trace,
    timeoutMs,
    onUsage,
  }: Pick<DurableActorTurn, 'trace' | 'onUsage'> & { readonly timeoutMs: number },
): Promise<Result<Executed>> {
  const wallMs = Math.min(contract.resources.wallMs, turnMsOf(call.skill) - MARGIN_MS);
  const resources = { ...contract.resources, wallMs };
  const startWallMs = Math.floor(system.clock.wallMs());
  const sinceMs = system.clock.monotonicMs();
  // A turn that has not started can be refused. One that starts too late ends with an unknown outcome.
  const startByMs = Math.min(call.startByMs ?? Infinity, waitLimitOf(sinceMs + timeoutMs, sinceMs));
  const invocation = {
    ...call,
    ...contract,
    resources,
    attempt: 1,
    seed: call.task,
    startWallMs,
    startByMs,
  };
  const node = affinity && nodeForTurn(invocation, affinity);
  let execution =
    node && (await forwardTurn(node, invocation, { system, affinity, trace, timeoutMs }));
  if (!execution) {
    const spentMs = node ? system.clock.monotonicMs() - sinceMs : 0;
    const answer = await system.ask(pool as RefOf<typeof skillPoolActor>, 'invoke', invocation, {
      timeoutMs: Math.max(1, Math.ceil(timeoutMs - spentMs)),
      ...(trace ? { trace } : {}),
    });
    if (answer.kind !== 'answered')
      return answer.error.code === 'ASK_TIMEOUT' && isHarmlessToRepeat(invocation)
        ? notProcessed('its time ran out while it waited for a sandbox')
        : { ok: false, error: answer.error };
    execution = answer.value;
  }
  affinity?.record(call.tenant, execution.usage.cpuMs);
  onUsage?.(execution.usage);
  return success({ execution, resources });
}

/** Only the commit makes such a turn take effect, and its own limits would have ended it in time. */
function isHarmlessToRepeat({ skill, entry, resources }: Invocation): boolean {
  const isBatch = entry?.kind === 'actor' && entry.batch !== undefined;
  const isContained = isBatch || !hasSideEffects(skill.manifest);
  return isContained && resources.cpuMs + resources.wallMs < askMsOf(skill);
}
