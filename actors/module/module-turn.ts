/** Executes one turn of a package's actor in a sandbox on this node. */
import { gt } from 'semver';
import {
  checker,
  failure,
  type Json,
  LIMITS,
  type Result,
  type SkillPackage,
  success,
  type TenantId,
  type TraceContext,
  type TurnCause,
  type TurnInput,
  type TurnOutput,
} from '../../contracts/index.ts';
import { TurnOutputSchema } from '../../contracts/schemas.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import { type ContractTerms, contractOf } from '../resources.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import type { Receipt } from './message-receipts.ts';

/** The stored state of an actor: the skill's data, and the version of the skill that wrote it. */
export interface ModuleState {
  /** Null until the actor has stored something. */
  data: Json;
  version: string | null;
  /** The `version` that the actor declared for its state, if any. */
  stateVersion?: number;
  /** The latest messages that had an idempotency key, newest first. The skill never sees them. */
  receipts?: readonly Receipt[];
  /** The actor has been erased, and its record remains only until its receipts expire. */
  isErased?: true;
}

/** The node services that a turn depends on. */
export interface TurnDependencies {
  readonly system: ActorSystem;
  /** The node's skill pool. */
  readonly pool: ActorRef;
  /** Returns the newest package of that name that can run on this node. */
  readonly find: (skill: string) => Result<SkillPackage>;
  /** Returns the grants and limits for a tenant's actors. */
  readonly terms: (tenant: TenantId) => ContractTerms;
}

export interface ModuleTurn {
  readonly skill: string;
  readonly tenant: TenantId;
  readonly key: string;
  /** The actor's address, for error messages. */
  readonly address: string;
  readonly cause: TurnCause;
  /**
   * The idempotency key for the turn's side effects. It is the same for every retry of the turn.
   */
  readonly task: string;
  readonly trace: TraceContext | undefined;
  /** Resolves when the state that the turn starts from is durable. */
  readonly committed?: (() => Promise<void>) | undefined;
}

/** A turn must end before its activation is abandoned for taking too long. */
const ASK_MS = LIMITS.virtualTurnMs - 1_000;
const WALL_MS_MAX = LIMITS.virtualTurnMs - 5_000;

/** Capabilities through which nothing that depends on the state can leave the node, except log lines. */
const CONTAINED: ReadonlySet<string> = new Set(['log', 'clock', 'random']);
const hasSideEffects = ({ capabilities = {}, sandbox }: SkillPackage['manifest']): boolean =>
  sandbox === false || Object.keys(capabilities).some((name) => !CONTAINED.has(name));

const checkTurn = checker(TurnOutputSchema);

/**
 * Executes a turn without changing the stored state. Fails with the errors of a skill call,
 * MESSAGE_UNHANDLED or VIRTUAL_STATE_INVALID.
 * @throws SkeinException if the state is rolled back while the turn waits for it.
 */
export async function runTurn(
  turn: ModuleTurn,
  state: Readonly<ModuleState>,
  deps: TurnDependencies,
): Promise<Result<TurnOutput & { readonly version: string }>> {
  const { address: actor, cause, task } = turn;
  const found = deps.find(turn.skill);
  if (!found.ok) return found;
  const { manifest } = found.value;
  const { version } = manifest;
  if (!manifest.actor) {
    const reason = `${turn.skill}@${version} exports no actor`;
    return failure('SKILL_REFUSED', { skill: turn.skill, reason });
  }
  if (cause.kind === 'message' && !Object.hasOwn(manifest.actor.messages, cause.type)) {
    const behaviour = `${turn.skill}@${version}`;
    return failure('MESSAGE_UNHANDLED', { actor, type: cause.type, behaviour });
  }
  if (state.version !== null && gt(state.version, version)) {
    const reason = `the state was written by ${turn.skill}@${state.version}, and this node has the older version ${version}`;
    return failure('VIRTUAL_STATE_INVALID', { actor, reason });
  }
  const contract = contractOf(manifest, deps.terms(turn.tenant));
  if (!contract.ok) return contract;
  if (hasSideEffects(manifest)) await turn.committed?.();
  const { resources } = contract.value;
  const input: TurnInput = {
    key: turn.key,
    cause,
    version,
    state: state.data,
    writtenBy: state.version,
    stateVersion: state.stateVersion ?? null,
  };
  const invocation = {
    skill: found.value,
    tenant: turn.tenant,
    ...contract.value,
    task,
    attempt: 1,
    seed: task,
    input: input as unknown as Json,
    entry: {
      kind: 'actor' as const,
      ...(cause.kind === 'message' ? { message: cause.type } : {}),
    },
    resources: { ...resources, wallMs: Math.min(resources.wallMs, WALL_MS_MAX) },
    startWallMs: Math.floor(deps.system.clock.wallMs()),
  };
  const pool = deps.pool as RefOf<typeof skillPoolActor>;
  const traced = turn.trace ? { trace: turn.trace } : {};
  const answer = await deps.system.ask(pool, 'invoke', invocation, {
    timeoutMs: ASK_MS,
    ...traced,
  });
  if (answer.kind !== 'answered') return { ok: false, error: answer.error };
  const { result } = answer.value;
  if (!result.ok) return { ok: false, error: result.error };
  // The sandbox host has checked the output too, but it is not trusted.
  const output = checkTurn(result.value);
  if (output.ok) return success({ ...output.value, version });
  return failure('SKILL_OUTPUT_INVALID', { skill: turn.skill, ...output.mismatch });
}
