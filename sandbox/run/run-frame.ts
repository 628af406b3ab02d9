/** Builds the frame that starts a run in a host process. */

import { hash } from 'node:crypto';
import type { ResourceContract, SkillPackage } from '../../contracts/index.ts';
import { identityOf } from '../../contracts/schemas.ts';
import { argumentBoundsOf, type RunFrame, type TurnBatch } from '../protocol/frames.ts';
import { deliveredInput } from './key-order.ts';
import type { RunRequest, WarmUp } from './run-request.ts';
import { type BatchedTurn, membersOf, rulesOf } from './schema-rules.ts';

type FramedRequest = WarmUp &
  Partial<Pick<RunRequest, 'grants'>> &
  Pick<RunRequest, 'task' | 'tape' | 'resumes' | 'sortsKeys' | 'mayReuseContext'>;

/** What a frame holds besides the request. It can differ from one host to the next. */
export interface ExecutionTerms {
  readonly run: number;
  readonly resources: ResourceContract;
  readonly loadMs: number;
  /** Whether the run may log, or else each member of its batch. */
  readonly logs: readonly boolean[];
  /** The run has made host calls or left a resident realm before, so it needs a fresh realm. */
  readonly isRepeated: boolean;
  readonly holdsHost: boolean;
}

/** Returns the seed and the start time of a run. Those of an effect log take precedence. */
export const initialStateOf = (request: FramedRequest): Pick<RunRequest, 'seed' | 'startWallMs'> =>
  request.tape ?? request;

export function runFrameOf(request: FramedRequest, terms: ExecutionTerms): RunFrame {
  const { skill, entry = { kind: 'skill' }, task = '' } = request;
  const { manifest } = skill;
  const { run, resources, loadMs, logs, isRepeated, holdsHost } = terms;
  const { seed, startWallMs } = initialStateOf(request);
  const members = membersOf(entry)?.map(({ module, source }, at) => ({
    module,
    source,
    log: logs[at] === true,
  }));
  return {
    kind: 'run',
    run,
    input: deliveredInput(request),
    entry: entry.kind,
    rules: rulesOf(manifest, entry),
    resources,
    loadMs,
    argumentCap: argumentBoundsOf(request),
    log: logs[0] === true,
    seed: seedWords(seed),
    startWallMs: Math.floor(startWallMs),
    webAssembly: manifest.webAssembly === true,
    ...(!isRepeated && mayBeResident(request) ? { resident: packageKeyOf(skill) } : {}),
    ...(holdsHost ? { holdsHost } : {}),
    ...(reusesContext(request) || isResidentTurn(request)
      ? { loadSeed: seedWords(`${seed}/load`) }
      : {}),
    ...(entry.kind === 'actor' && entry.batch ? { batch: batchOf(skill, entry.batch) } : {}),
    ...(members && { members }),
    ...(manifest.sandbox === false ? { callId: task } : {}),
  };
}

/**
 * A run that is re-executed from an effect log must repeat its host calls, so the module variables
 * of other runs must not influence it.
 */
function mayBeResident(request: FramedRequest): boolean {
  const { skill, entry, mayReuseContext, resumes, tape } = request;
  if (tape) return false;
  return entry?.kind === 'actor'
    ? skill.manifest.actor?.resident === true
    : reusesContext(request) && mayReuseContext === true && !resumes;
}

/** Whether the request is a single sandboxed turn of a resident actor. */
export const isResidentTurn = ({ skill: { manifest }, entry }: FramedRequest): boolean =>
  entry?.kind === 'actor' &&
  !entry.batch &&
  manifest.actor?.resident === true &&
  manifest.sandbox !== false;

const reusesContext = ({ skill, entry = { kind: 'skill' } }: FramedRequest): boolean =>
  entry.kind === 'skill' && skill.manifest.reuseContext === true;

const packageKeyOf = (skill: SkillPackage): string =>
  `${identityOf(skill)}@${skill.manifest.version} ${skill.contentHash}`;

function batchOf({ manifest }: SkillPackage, turns: readonly BatchedTurn[]): TurnBatch {
  const messages = [...new Set(turns.map(({ message }) => message))];
  return {
    turns: turns.map(({ seed, follows, message }) => ({
      seed: seedWords(seed),
      follows,
      rules: messages.indexOf(message),
    })),
    rules: messages.map((message) => rulesOf(manifest, { kind: 'actor', message })),
  };
}

/** Derives the state of the guest's `Math.random` from a seed. */
export function seedWords(seed: string): number[] {
  // A hexadecimal digest allocates no buffer, which would cost more than the hash.
  const digest = hash('sha256', seed);
  return [0, 8, 16, 24].map((at) => Number.parseInt(digest.slice(at, at + 8), 16));
}
