/**
 * Executes the turns of resident actors in batches where that is possible.
 *
 * The turns of one actor are sequential, so those of its queued messages are computed ahead, in the
 * same batch. Such a turn has no effect of its own. Its output is used only if it is the actor's very
 * next turn and has exactly the input that it was computed from, and is dropped otherwise.
 */

import {
  type Json,
  keepNewest,
  type Result,
  type SkillPackage,
  success,
  type TenantId,
  type TurnInput,
} from '../../contracts/index.ts';
import { contractOf } from '../resource-contract.ts';
import { askMsOf, callPool, type Executed, type TurnDependencies } from './pool-call.ts';
import { isReadOnly, markedCause } from './read-only-turn.ts';
import { BATCH_TURNS, type TurnChain, TurnLane } from './turn-lane.ts';
import type { DurableActorTurn } from './turn-request.ts';

interface ComputedAhead {
  readonly skill: SkillPackage;
  readonly message: object;
  readonly inputJson: string;
  readonly output: Json;
}

const LANES_MAX = 4_096;
const SEED_BYTES = 16;

/** The lanes of each node, by package and tenant. */
const lanes = new WeakMap<TurnDependencies, Map<string, TurnLane>>();
/** The outputs for the next turns, by the actor's state object. A rollback replaces that object. */
const computedAhead = new WeakMap<object, ComputedAhead[]>();

/** Returns undefined unless the package's turns can be batched. */
export function laneOf(
  skill: SkillPackage,
  tenant: TenantId,
  deps: TurnDependencies,
): TurnLane | undefined {
  const { actor, sandbox, webAssembly, name, version } = skill.manifest;
  if (actor?.resident !== true || sandbox === false || webAssembly === true) return undefined;
  const own = lanes.get(deps) ?? new Map<string, TurnLane>();
  const key = `${name}@${version} ${skill.contentHash} ${tenant}`;
  const known = own.get(key);
  if (known) return known;
  const lane = new TurnLane(deps.system.timers, (chains) => runBatch(skill, tenant, chains, deps));
  keepNewest(own, key, lane, LANES_MAX);
  lanes.set(deps, own);
  return lane;
}

async function runBatch(
  skill: SkillPackage,
  tenant: TenantId,
  chains: readonly TurnChain[],
  deps: TurnDependencies,
): Promise<Result<Executed | undefined>> {
  const contract = contractOf(skill.manifest, deps.terms(tenant, skill));
  if (!contract.ok) return success(undefined);
  const batch = chains.flatMap(({ turns }) =>
    turns.map(({ input: { cause }, seed }, at) => ({
      ...(cause.kind === 'message' ? { message: cause.type } : {}),
      seed,
      follows: at > 0,
    })),
  );
  const input = chains.flatMap(({ turns }) => turns.map((turn) => turn.input as unknown as Json));
  const entry = { kind: 'actor', batch } as const;
  const isBackground = chains.every(({ turns }) =>
    turns.every((turn) => turn.input.cause.kind === 'reminder'),
  );
  const call = { skill, tenant, task: batch[0]?.seed ?? '', input, entry, isBackground };
  const options = {
    trace: chains[0]?.trace,
    onUsage: chains[0]?.onUsage,
    timeoutMs: askMsOf(skill),
  };
  return callPool(call, contract.value, deps, options);
}

/** A turn that is about to be executed. `state` is the actor's own object. */
export interface PreparedTurn {
  readonly turn: DurableActorTurn;
  readonly skill: SkillPackage;
  readonly input: TurnInput;
  readonly state: object;
}

/** Returns the unchecked output of a turn that was computed ahead. Every turn must call this first. */
export function takeComputed({ turn, skill, input, state }: PreparedTurn): Json | undefined {
  const next = computedAhead.get(state)?.shift();
  const isThisTurn =
    next?.skill === skill &&
    next.message === turn.message &&
    next.inputJson === JSON.stringify(input);
  if (isThisTurn) return next.output;
  computedAhead.delete(state);
  return undefined;
}

/**
 * Returns the unchecked output of a turn, or undefined if it must be executed alone. Fails if the
 * pool does not answer.
 */
export async function runBatched(
  { turn, skill, input, state }: PreparedTurn,
  lane: TurnLane,
  { system }: TurnDependencies,
): Promise<Result<Json | undefined>> {
  // A read-only turn does not store an initial or migrated state, so the next turn cannot start from it.
  const isOfOtherCode = input.writtenBy !== input.version || input.knownFields !== undefined;
  const isDiscarded = isOfOtherCode && isReadOnly(skill.manifest, input.cause);
  const queued =
    !isDiscarded && lane.mayChain(input.cause) ? (turn.queued?.(BATCH_TURNS - 1) ?? []) : [];
  const unfitAt = queued.findIndex(({ cause }) => !lane.mayChain(cause));
  const { key, version, canRead } = input;
  const followers = (unfitAt < 0 ? queued : queued.slice(0, unfitAt)).map(({ message, cause }) => ({
    message,
    input: {
      key,
      cause: markedCause(skill.manifest, cause),
      version,
      state: null,
      writtenBy: version,
      stateVersion: null,
      ...(canRead && { canRead }),
    },
  }));
  const nonce = followers.length > 0 ? Buffer.from(system.random.bytes(SEED_BYTES)) : undefined;
  const turns = [
    { input, seed: turn.task },
    ...followers.map((each, at) => ({
      input: each.input,
      seed: `${nonce?.toString('hex')}/${at}`,
    })),
  ];
  const answered = await lane.submit({ turns, trace: turn.trace, onUsage: turn.onUsage });
  if (!answered.ok) return answered;
  const { outputs, inputBytes } = answered.value;
  const ahead: ComputedAhead[] = [];
  /** The output of the last turn that has not thrown. */
  let base: Json | undefined;
  for (const [at, follower] of followers.entries()) {
    const output = outputs[at + 1] ?? null;
    if (!Array.isArray(outputs[at])) base = outputs[at] ?? null;
    const { state: data, stateVersion = null } = Object(base);
    const inputJson = JSON.stringify(
      base === undefined
        ? { ...input, cause: follower.input.cause }
        : { ...follower.input, state: data, stateVersion },
    );
    if (output === null || Buffer.byteLength(inputJson) > inputBytes) break;
    ahead.push({ skill, message: follower.message, inputJson, output });
  }
  if (ahead.length > 0) computedAhead.set(state, ahead);
  return success(outputs[0] ?? undefined);
}
