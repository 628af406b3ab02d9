/** The report of one step, of a plan or of workflow code. */

import type { CallSite, Plan, RunId, Usage } from '../../contracts/index.ts';
import type { RunDefinition } from '../engine/run/run-args.ts';
import { dependenciesOf } from '../plan/plan-graph.ts';
import { type CallReport, reportCall } from './call-report.ts';
import type { RunRecord } from './run-record.ts';
import type { CommandRoute } from './workflow-record.ts';

/** The progress of one step. */
export interface StepReport extends CallReport {
  readonly step: string;
  readonly skill: string;
  /** `left out` means that the step had no calls to make. */
  readonly state:
    | 'not begun'
    | 'left out'
    | 'running'
    | 'waiting'
    | 'cut off'
    | 'succeeded'
    | 'failed';
  readonly calls: number;
  readonly done: number;
  /** How many of the done calls failed without failing the run. */
  readonly failed: number;
  readonly attempts: number;
  readonly elapsedMs: number | null;
  /** The number of calls whose output a failure rule supplied, and the IDs of those rules. */
  readonly replaced: number;
  readonly rules: readonly string[];
  /** The steps that this step depends on. */
  readonly needs: readonly string[];
  /** For a step of a plan that has started: what all its attempts have used. */
  readonly used?: Usage;
  /** For a step of workflow code: what executes it. */
  readonly via?: CommandRoute;
  /** For a step of workflow code: the place in the code that issued it. */
  readonly source?: CallSite;
  /** For a step of workflow code: the code of its error, which the workflow may have caught. */
  readonly code?: string;
  /** For a step of workflow code: the child run that it started. */
  readonly child?: RunId;
  /** For a timer that never fired: the names of up to 20 signals that the code received after it had started. */
  readonly receivedSignals?: readonly string[];
}

/** Returns a skill's name with the version that the run uses, whatever the registry has now. */
export function versionOf(wanted: string, { skills }: Pick<RunDefinition, 'skills'>): string {
  const skill = skills.get(wanted);
  return !skill || skill.peer ? wanted : `${skill.manifest.name}@${skill.manifest.version}`;
}

export function reportStep(
  { id: step, skill: wanted, ...rest }: Plan['steps'][number],
  definition: Pick<RunDefinition, 'skills'>,
  { steps, outcome }: RunRecord,
): StepReport {
  const skill = versionOf(wanted, definition);
  const needs = dependenciesOf({ id: step, skill: wanted, ...rest });
  const record = steps.get(step);
  if (!record) {
    const nothing = {
      calls: 0,
      done: 0,
      failed: 0,
      attempts: 0,
      elapsedMs: null,
      rules: [],
      replaced: 0,
    };
    return { step, skill, needs, state: 'not begun', ...nothing };
  }
  const called = [...record.called.values()];
  const open = called.filter(({ state }) => state !== 'done' && state !== 'failed');
  const waits = open.length > 0 && open.every(({ state }) => state === 'waiting');
  const now = outcome ? 'cut off' : waits ? 'waiting' : 'running';
  return {
    state: record.calls === 0 ? 'left out' : record.state === 'running' ? now : record.state,
    step,
    skill,
    needs,
    calls: Math.max(record.calls, called.length),
    done: called.filter(({ state }) => state === 'done').length,
    failed: called.filter(({ hasFailed }) => hasFailed).length,
    rules: [...new Set(called.flatMap(({ rule }) => rule ?? []))],
    replaced: called.filter(({ rule }) => rule !== undefined).length,
    attempts: called.reduce((sum, { attempt }) => sum + attempt, 0),
    elapsedMs: record.endedAtMs === undefined ? null : record.endedAtMs - record.startedAtMs,
    ...reportCall(record),
  };
}
