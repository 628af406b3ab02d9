/**
 * `skein plan`: generates a plan or code from a goal, or prints the plan in a file as a node would
 * read it.
 */

import {
  failure,
  type GoalOptions,
  LIMITS,
  type Proposal,
  type Result,
  success,
} from '../../contracts/index.ts';
import { loadPlanning } from '../../features/index.ts';
import { readBounded } from '../../host/index.ts';
import { readPlan } from '../../runs/index.ts';
import { isModule, planTextOf } from '../authoring/plan-module.ts';
import {
  type GlobalOptions,
  printJson,
  printNote,
  printValue,
  reportError,
} from '../shared/output.ts';
import { goalHostOf } from './goal-host.ts';
import { goalOptionsOf, printPlanning, printWarnings, textOf } from './goal-options.ts';
import type { RunOptions } from './run-options.ts';

export interface PlanOptions extends RunOptions {
  /** A model name from the node's configuration. */
  readonly model?: string;
}

const GOAL_FLAGS = ['profile', 'input', 'tenant'] as const;

export async function planCommand(goal: string, options: PlanOptions): Promise<number> {
  if (isModule(goal) || /\.(ya?ml|json)$/.test(goal)) {
    const read = await planInFile(goal, options);
    return read.ok ? print(read.value, options) : reportError(read.error, options.json);
  }
  const read = await goalOptionsOf(goal, options);
  const wanted = read.ok ? withModel(read.value, options.model) : read;
  if (!wanted.ok) return reportError(wanted.error, options.json);
  const { planGoal } = await loadPlanning();
  const purpose = options.profile === undefined ? 'draft' : 'keep';
  const planned = await planGoal(goalHostOf(options), wanted.value, purpose);
  if (!options.json) printPlanning(planned.planning);
  if (!planned.ok) return reportError(planned.error, options.json);
  printWarnings(planned.value);
  if (options.model !== undefined && purpose === 'draft')
    printNote(
      'The plan has not been run and has no grants. To see what it needs, use skein simulate.',
    );
  return print(planned.value, options);
}

async function planInFile(file: string, options: PlanOptions): Promise<Result<Proposal>> {
  const flag = GOAL_FLAGS.find((name) => options[name] !== undefined);
  if (flag !== undefined) {
    const problem = { found: `the file ${file}`, expected: 'a goal in plain words' };
    return failure('ARGUMENT_INVALID', { argument: `--${flag}`, ...problem });
  }
  const text = await (isModule(file) ? planTextOf(file) : readBounded(file, LIMITS.planBytes));
  const plan = text.ok ? readPlan(text.value, file) : text;
  return plan.ok ? success({ kind: 'plan', plan: plan.value }) : plan;
}

/** `--model` selects the model planner, unless the profile has selected a planner. */
function withModel(goal: GoalOptions, model: string | undefined): Result<GoalOptions> {
  if (model === undefined) return success(goal);
  const { profile = { name: '--model' } } = goal;
  if (profile.planner === undefined)
    return success({ ...goal, profile: { ...profile, planner: { name: 'model', model } } });
  const problem = { found: 'a profile that selects a planner', expected: 'only one of the two' };
  return failure('ARGUMENT_INVALID', { argument: '--model', ...problem });
}

function print(proposal: Proposal, { json }: GlobalOptions): number {
  if (json) printJson(proposal.kind === 'plan' ? proposal.plan : { source: proposal.source });
  else printValue(textOf(proposal));
  return 0;
}
