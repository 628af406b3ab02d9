/**
 * Replays the calls of a recorded run in a sandbox, each from its effect log. Nothing external is
 * contacted, and deterministic code gives the same result.
 */

import { contractOf, resourcesOf } from '../../actors/index.ts';
import {
  failure,
  isSameResult,
  type Json,
  type Result,
  type SkillPackage,
} from '../../contracts/index.ts';
import { grantsPolicy, type RunQueue, type Sandbox } from '../../sandbox/index.ts';
import { seedOf } from '../engine/calls/attempt.ts';
import {
  type AttemptDecisions,
  compareDecisions,
  type DecisionComparison,
} from './attempt-decisions.ts';
import { isPackageCall, type RecordedCall, type RunRecording } from './recording.ts';

/**
 * The result of a replay. `cut off` means that the original call was ended externally or by a
 * limit, which says nothing about its code. If the result is the same and the recording has
 * `decisions`, those are compared too.
 */
export interface Replayed extends DecisionComparison {
  readonly verdict: 'same' | 'different' | 'cut off' | 'not repeated';
  readonly now: Result<Json>;
}

/** The codes of calls that were ended externally or exceeded a limit. */
export const CUT_OFF: ReadonlySet<string> = new Set([
  'THREAD_LOST',
  'PEER_LOST',
  'SANDBOX_DIED',
  'SANDBOX_UNAVAILABLE',
  'SKILL_QUARANTINED',
  'SKILL_CPU_EXCEEDED',
  'SKILL_WALL_EXCEEDED',
  'SKILL_HEAP_EXCEEDED',
  'BUDGET_EXCEEDED',
  'RUN_CANCELLED',
  'HALTED',
  'OVERLOADED',
  'EFFECT_UNKNOWN',
  'ASK_TIMEOUT',
  'DEADLINE_EXPIRED',
  'DELEGATION_REFUSED',
  'DELEGATION_FAILED',
  'DELEGATION_UNKNOWN',
  'POLICY_DENIED',
  'ACTOR_RESTARTED',
]);
/**
 * Returns whether a call failed for an external reason, rather than because of its code or its own
 * limits.
 */
export const isCutOff = (code: string): boolean =>
  (CUT_OFF.has(code) && !/^SKILL_\w+_EXCEEDED$/.test(code)) ||
  ['FUNDS_SHORT', 'ANSWER_DOUBTED'].includes(code);
/**
 * CPU time varies, so a replay gets this multiple of the limit. A call that only just met it must
 * still pass.
 */
const CPU_ALLOWANCE_FACTOR = 4;

const keyOf = ({ step, call, attempt }: Pick<RecordedCall, 'step' | 'call' | 'attempt'>): string =>
  `${step}/${call}/${attempt}`;

/** Replays the calls of one recorded run. */
export class Replay {
  readonly #recording: RunRecording;
  readonly #sandbox: Pick<Sandbox, 'queue'>;
  readonly #decisions: ReadonlyMap<string, AttemptDecisions>;
  readonly #queues = new Map<SkillPackage, RunQueue>();

  constructor(recording: RunRecording, sandbox: Pick<Sandbox, 'queue'>) {
    this.#recording = recording;
    this.#sandbox = sandbox;
    this.#decisions = new Map(recording.decisions?.map((each) => [keyOf(each), each]));
  }

  /** Replays one call. Never rejects. `replacement` is run instead of the recorded skill. */
  async repeat(made: RecordedCall, replacement?: SkillPackage): Promise<Replayed> {
    const { runId, correlationId, tenant, terms, skills, keepsOrder } = this.#recording;
    const skill = replacement ?? (skills[made.skill] as SkillPackage);
    const { attempt, startWallMs, input, effects, result } = made;
    const contract = contractOf(skill.manifest, terms);
    const lacking = whyNotReplayable(this.#recording, made);
    const isCut = !result.ok && CUT_OFF.has(result.error.code);
    if (lacking || !input.ok || !effects || !contract.ok) {
      const isLost = isCut && !effects && skill.manifest.sandbox !== false;
      return {
        verdict: isLost ? 'cut off' : 'not repeated',
        now: lacking ?? (contract as Result<never>),
      };
    }
    const { resources, grants, withheld } = contract.value;
    const seed = seedOf(this.#recording.seed ?? runId, made);
    const { result: now } = await this.#queueOf(skill).run({
      skill,
      tenant,
      correlationId,
      attempt,
      seed,
      startWallMs,
      grants,
      withheld,
      input: input.value,
      policy: grantsPolicy(grants),
      effects: {},
      resources: { ...resources, cpuMs: resources.cpuMs * CPU_ALLOWANCE_FACTOR },
      tape: { seed, startWallMs, effects, ...(keepsOrder && { keepsOrder }) },
    });
    if (!isSameResult(now, result)) return { now, verdict: isCut ? 'cut off' : 'different' };
    const decisions = isCut ? undefined : this.#decisions.get(keyOf(made));
    const compared = decisions && compareDecisions(decisions, { skill, result: now, effects });
    const isOther = compared?.retry?.isSame === false || compared?.cost?.isSame === false;
    return { now, verdict: isOther ? 'different' : 'same', ...compared };
  }

  close(): void {
    for (const queue of this.#queues.values()) queue.close();
  }

  #queueOf(skill: SkillPackage): RunQueue {
    const known = this.#queues.get(skill);
    if (known) return known;
    const queue = this.#sandbox.queue(this.#recording.tenant, resourcesOf(skill.manifest));
    this.#queues.set(skill, queue);
    return queue;
  }
}

/**
 * Returns the reason why a call cannot be replayed: TAPE_MISSING, or the error that makes its input
 * unknown.
 */
export function whyNotReplayable({ skills }: RunRecording, made: RecordedCall) {
  const { effects, input, skill, result, command } = made;
  if (command && !isPackageCall(made))
    return failure('TAPE_MISSING', {
      skill: command.target,
      reason: `a call of this kind (${command.via}) has no effect log`,
    });
  const { manifest, peer } = skills[skill] as SkillPackage;
  const missing = (reason: string) => failure('TAPE_MISSING', { skill: manifest.name, reason });
  if (peer !== undefined)
    return missing(`peer cluster ${peer} executed the call and holds its event history`);
  if (manifest.sandbox === false)
    return missing('the skill runs without the sandbox, so it has no effect log');
  if (!effects && !result.ok && CUT_OFF.has(result.error.code))
    return missing('the call was interrupted, and its effect log was lost');
  if (!effects)
    return missing(
      'the effect log was not stored: it was too long, or it is on the node that executed the call',
    );
  return input.ok ? undefined : input;
}

/**
 * Builds a file for a skill's `tapes` folder, which `skein skills test` replays. `result` is the
 * expected result.
 */
export function tapeFileOf(
  { runId, seed = runId, skills, terms, keepsOrder }: RunRecording,
  made: RecordedCall,
  result: Result<Json>,
) {
  const { skill, input, startWallMs, effects } = made;
  const { manifest } = skills[skill] as SkillPackage;
  const contract = contractOf(manifest, terms);
  const tape = {
    seed: seedOf(seed, made),
    startWallMs,
    effects: effects ?? [],
    ...(keepsOrder && { keepsOrder }),
  };
  const given = input.ok ? input.value : null;
  return { manifest, input: given, grants: contract.ok ? contract.value.grants : {}, tape, result };
}
