/** Repeats the calls of a recorded run in a sandbox, each from its tape: nothing outside is asked, and honest code comes to the same. */
import { contractOf, resourcesOf } from '../../actors/index.ts';
import {
  canonicalJson,
  failure,
  type Json,
  type Result,
  type SkillPackage,
} from '../../contracts/index.ts';
import { grantsPolicy, type RunQueue, type Sandbox } from '../../sandbox/index.ts';
import { seedOf } from '../engine/attempt.ts';
import type { RecordedCall, RunRecording } from './recording.ts';

/** `cut off`: the call was ended from outside then, or by a limit, which says nothing of its code. */
export interface Replayed {
  readonly verdict: 'same' | 'different' | 'cut off' | 'not repeated';
  readonly now: Result<Json>;
}

/** What a call fails of that others end, or that takes longer than it may. */
const CUT_OFF: ReadonlySet<string> = new Set([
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
/** Whether a call failed of what others did, and not of its code or its own limits. */
export const isCutOff = (code: string): boolean =>
  (CUT_OFF.has(code) && !/^SKILL_\w+_EXCEEDED$/.test(code)) ||
  ['FUNDS_SHORT', 'ANSWER_DOUBTED'].includes(code);
/** What was just within a limit of processor time then has to be within it now. */
const PATIENCE = 4;

/** Repeats calls of one recorded run. */
export class Replay {
  readonly #recording: RunRecording;
  readonly #sandbox: Pick<Sandbox, 'queue'>;
  readonly #queues = new Map<SkillPackage, RunQueue>();

  constructor(recording: RunRecording, sandbox: Pick<Sandbox, 'queue'>) {
    this.#recording = recording;
    this.#sandbox = sandbox;
  }

  /** Never rejects. `mended`: in the place of the skill that it was made with. */
  async repeat(made: RecordedCall, mended?: SkillPackage): Promise<Replayed> {
    const { runId, correlationId, tenant, terms, skills } = this.#recording;
    const skill = mended ?? (skills[made.skill] as SkillPackage);
    const { attempt, startWallMs, input, effects, result } = made;
    const contract = contractOf(skill.manifest, terms);
    const lacking = whyNot(this.#recording, made);
    const isCut = !result.ok && CUT_OFF.has(result.error.code);
    if (lacking || !input.ok || !effects || !contract.ok) {
      const isLost = isCut && !effects && skill.manifest.sandbox !== false;
      return {
        verdict: isLost ? 'cut off' : 'not repeated',
        now: lacking ?? (contract as Result<never>),
      };
    }
    const { resources, grants, withheld } = contract.value;
    const seed = seedOf(runId, made);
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
      resources: { ...resources, cpuMs: resources.cpuMs * PATIENCE },
      tape: { seed, startWallMs, effects },
    });
    const isSame = textOf(now) === textOf(result);
    return { now, verdict: isSame ? 'same' : isCut ? 'cut off' : 'different' };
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

/** What is missing for a replay. Failures: TAPE_MISSING, and why its input is not known. */
export function whyNot({ skills }: RunRecording, { effects, input, skill, result }: RecordedCall) {
  const { manifest, peer } = skills[skill] as SkillPackage;
  const said = (reason: string) => failure('TAPE_MISSING', { skill: manifest.name, reason });
  if (peer !== undefined) return said(`peer ${peer} has made the call, and has its record`);
  if (manifest.sandbox === false) return said('it runs without the sandbox, and has no tape');
  if (!effects && !result.ok && CUT_OFF.has(result.error.code))
    return said('it ended in the middle, and nobody knows what it had heard by then');
  if (!effects)
    return said(
      'the record has not kept what it was told from outside: it was too long, or is on the node that made the call',
    );
  return input.ok ? undefined : input;
}

const textOf = (result: Result<Json>): string =>
  result.ok ? canonicalJson(result.value) : `${result.error.code} ${result.error.message}`;

/** What `skein skills test` repeats when it lies in the folder `tapes` of a skill. `result`: what the call is to come to. */
export function tapeFileOf(
  { runId, skills, terms }: RunRecording,
  made: RecordedCall,
  result: Result<Json>,
) {
  const { skill, input, startWallMs, effects } = made;
  const { manifest } = skills[skill] as SkillPackage;
  const contract = contractOf(manifest, terms);
  const tape = { seed: seedOf(runId, made), startWallMs, effects: effects ?? [] };
  const given = input.ok ? input.value : null;
  return { manifest, input: given, grants: contract.ok ? contract.value.grants : {}, tape, result };
}

/** A place where two values are not the same. */
export interface Difference {
  /** JSON Pointer. */
  readonly pointer: string;
  /** What stands there; undefined: nothing. */
  readonly one: Json | undefined;
  readonly other: Json | undefined;
}

/** Undefined: they are the same. */
export const firstDifference = (one: Json, other: Json): Difference | undefined =>
  differences(one, other).next().value as Difference | undefined;

/** All of them, in the order in which the two have their parts. */
export function* differences(one: Json, other: Json): Generator<Difference> {
  const areAlike =
    typeof one === 'object' && typeof other === 'object' && one !== null && other !== null;
  if (!areAlike || Array.isArray(one) !== Array.isArray(other)) {
    if (one !== other) yield { pointer: '', one, other };
    return;
  }
  const [left, right] = [one, other] as readonly Fields[] as [Fields, Fields];
  for (const name of new Set([...Object.keys(left), ...Object.keys(right)])) {
    const isInBoth = Object.hasOwn(left, name) && Object.hasOwn(right, name);
    const within = isInBoth
      ? differences(left[name] as Json, right[name] as Json)
      : [{ pointer: '', one: left[name], other: right[name] }];
    const place = `/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
    for (const each of within) yield { ...each, pointer: `${place}${each.pointer}` };
  }
}

type Fields = Readonly<Record<string, Json>>;
