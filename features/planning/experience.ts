/**
 * Summarizes a tenant's recent runs for a planner. Only counts, error codes and usage leave this
 * file, because names of plans and error messages can contain inputs and secrets.
 */
import {
  type Result,
  type SkillExperience,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import type { RunReport, RunSummary } from '../../runs/index.ts';
import type { GoalHost } from './goal-host.ts';
import { PLANNING_PLAN } from './planning-runs.ts';

const RUNS_LISTED = 500;
/** Each run that is read loads its event history. */
const RUNS_READ = 40;

interface Sample {
  readonly skill: SkillManifest;
  readonly code: string | undefined;
  readonly ms: number;
  readonly tokens: number;
  readonly cost: number;
}

/** Returns an entry for each of the skills that the sampled runs have called, in their order. */
export async function experienceOf(
  { query }: Pick<GoalHost, 'query'>,
  tenant: string,
  skills: readonly SkillManifest[],
): Promise<Result<readonly SkillExperience[]>> {
  const filter = { tenant, isOver: true, withoutExperiments: true, withoutCancelled: true };
  const listed = await query({ kind: 'runs', ...filter, limit: RUNS_LISTED });
  if (!listed.ok) return listed;
  const samples: Sample[] = [];
  for (const { runId } of sampleOf(listed.value)) {
    const report = await query({ kind: 'run', run: runId, tenant });
    // A run that has just expired, or whose history is damaged, only makes the sample smaller.
    if (report.ok) samples.push(...samplesIn(report.value, skills));
  }
  const bySkill = Map.groupBy(samples, ({ skill }) => skill);
  return success(skills.flatMap((skill) => summaryOf(skill, bySkill.get(skill))));
}

/** Takes the newest run of each plan, then the second newest, so that a busy plan hides no other. */
function sampleOf(runs: readonly RunSummary[]): readonly RunSummary[] {
  const byPlan = Map.groupBy(runs, ({ plan }) => plan);
  byPlan.delete(PLANNING_PLAN);
  return [...byPlan.values()]
    .flatMap((ofPlan) => ofPlan.map((run, age) => ({ run, age })))
    .sort((a, b) => a.age - b.age)
    .slice(0, RUNS_READ)
    .map(({ run }) => run);
}

function samplesIn(report: RunReport, skills: readonly SkillManifest[]): readonly Sample[] {
  const steps = report.steps
    .filter(({ state, via = 'skill' }) => via === 'skill' && /^(succeeded|failed)$/.test(state))
    .map((step) => {
      const skill = skills.find(({ name, version }) =>
        [name, `${name}@${version}`].includes(step.skill),
      );
      // Any skill that the planner is not offered may have called a model too.
      return { step, skill, mayUseModel: !skill || skill.capabilities?.llm !== undefined };
    });
  const payers = steps.filter(({ mayUseModel }) => mayUseModel).length;
  return steps.flatMap(({ step, skill, mayUseModel }) => {
    if (!skill) return [];
    const ofRun = report.failed?.step === step.step ? report.run.code : null;
    const hasFailed = step.state === 'failed' || step.failed > 0;
    const share = mayUseModel ? 1 / payers : 0;
    return {
      skill,
      code: hasFailed ? (step.code ?? ofRun ?? 'UNKNOWN') : undefined,
      ms: step.elapsedMs ?? 0,
      tokens: share * report.used.tokens,
      cost: share * (report.used.cost ?? 0),
    };
  });
}

function summaryOf({ name }: SkillManifest, samples?: readonly Sample[]): SkillExperience[] {
  if (!samples) return [];
  const meanOf = (field: 'ms' | 'tokens' | 'cost'): number =>
    samples.reduce((sum, sample) => sum + sample[field], 0) / samples.length;
  const failures: Record<string, number> = {};
  for (const { code } of samples) if (code) failures[code] = (failures[code] ?? 0) + 1;
  return [
    {
      skill: name,
      steps: samples.length,
      failures,
      meanMs: Math.round(meanOf('ms')),
      meanTokens: Math.round(meanOf('tokens')),
      meanCost: Number(meanOf('cost').toPrecision(3)),
    },
  ];
}
