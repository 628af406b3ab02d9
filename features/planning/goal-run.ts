/** Puts a validated proposal under the grants, the budget and the limits of its profile. */
import {
  DEFAULT_TENANT,
  decodeValue,
  encodeValue,
  type Plan,
  type Proposal,
  type Result,
  type SkillManifest,
  type StructuredOutcome,
  success,
} from '../../contracts/index.ts';
import { CODE_RUNNER } from '../../runs/code/index.ts';
import { grantsOf, limitsOf } from './agent-profile.ts';
import type { GoalRun } from './goal-host.ts';
import type { ValidGoal } from './goal-options.ts';
import type { GoalBudget } from './planning-runs.ts';
import { compileProposal } from './validate-proposal.ts';

/** Gives a plan the profile's grants. Its own budget can only tighten `budget`. */
export function underProfile(plan: Plan, { profile }: ValidGoal, budget: GoalBudget = {}): Plan {
  const tightest = { ...plan.budget };
  for (const [name, limit] of Object.entries(budget) as [keyof GoalBudget, number][])
    tightest[name] = Math.min(limit, tightest[name] ?? limit);
  const grants = grantsOf(profile);
  return {
    ...plan,
    ...(grants && { grants }),
    ...(Object.keys(tightest).length > 0 && { budget: tightest }),
  };
}

/** `budget` is what planning has left. Fails with CODE_INVALID. */
export async function runOf(
  proposal: Proposal,
  goal: ValidGoal,
  skills: readonly SkillManifest[],
  budget: GoalBudget,
): Promise<Result<GoalRun>> {
  const { input, profile, labels, tenant = DEFAULT_TENANT } = goal;
  const limits = limitsOf(profile);
  const common = { tenant, ...(labels && { labels }) };
  if (proposal.kind === 'plan') {
    const target = { kind: 'plan', plan: underProfile(proposal.plan, goal, budget) } as const;
    return success({ ...common, target, profile: limits, ...(input !== undefined && { input }) });
  }
  const code = await compileProposal(proposal.source, { skills, tenant }, false);
  if (!code.ok) return code;
  return success({
    ...common,
    target: {
      kind: 'code',
      ...code.value,
      budget,
      ...(limits.grants && { grants: limits.grants }),
    },
    // The code is itself a skill to the node.
    profile: { ...limits, ...(limits.skills && { skills: [CODE_RUNNER, ...limits.skills] }) },
    ...(input !== undefined && { input: encodeValue(input) }),
  });
}

/** A run of code returns its logs with its value. This keeps the value, in its JSON encoding. */
export function withoutLogs(outcome: StructuredOutcome, { kind }: Proposal): StructuredOutcome {
  if (kind !== 'code' || !outcome.ok) return outcome;
  return { ...outcome, value: encodeValue(Object(decodeValue(outcome.value)).value ?? null) };
}
