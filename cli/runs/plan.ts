/**
 * `skein plan`: generates a plan from a goal, by rules or with a language model, or prints the plan
 * in a file as a node would read it.
 */

import { stringify } from 'yaml';
import {
  type Json,
  LIMITS,
  type Plan,
  printable,
  type Result,
  success,
} from '../../contracts/index.ts';
import { loadModelPlanner } from '../../features.ts';
import { readBounded } from '../../host/index.ts';
import { planFor, readPlan, unplannedWords } from '../../runs/index.ts';
import { openRegistry } from '../../runtime/index.ts';
import { isModule, planTextOf } from '../authoring/plan-module.ts';
import {
  type GlobalOptions,
  printJson,
  printNote,
  printValue,
  reportError,
} from '../shared/output.ts';
import { execute, type RunOptions } from './run.ts';

export interface PlanOptions extends RunOptions {
  /** A model name from the node's configuration. */
  readonly model?: string;
}

export async function planCommand(goal: string, options: PlanOptions): Promise<number> {
  if (isModule(goal) || /\.(ya?ml|json)$/.test(goal)) {
    const text = await (isModule(goal) ? planTextOf(goal) : readBounded(goal, LIMITS.planBytes));
    const made = text.ok ? readPlan(text.value, goal) : text;
    return made.ok ? print(made.value, options) : reportError(made.error, options.json);
  }
  const registry = await openRegistry({ dataDir: options.data });
  if (!registry.ok) return reportError(registry.error, options.json);
  if (options.model !== undefined) {
    const ask = askWith(options.model, options);
    const { planByModel } = await loadModelPlanner();
    const made = await planByModel({ goal }, registry.value.list(), ask);
    if (!made.ok) return reportError(made.error, options.json);
    printNote(
      'The plan has not been run and has no grants. To see what it needs, use skein simulate.',
    );
    return print(made.value, options);
  }
  const manifests = registry.value.list().map(({ manifest }) => manifest);
  const plan = planFor({ goal }, manifests);
  if (!plan.ok) return reportError(plan.error, options.json);
  const unplanned = unplannedWords(goal, plan.value, manifests);
  if (unplanned.length > 0)
    printNote(
      `warning: no skill in this plan matches ${unplanned.map(printable).join(', ')}. Check whether a step is missing.`,
    );
  return print(plan.value, options);
}

/** Each model call is a run, so its cost is recorded. */
const askWith =
  (model: string, options: PlanOptions) =>
  async (messages: readonly object[]): Promise<Result<string>> => {
    const input = { model, messages, maxTokens: ANSWER_TOKENS } as unknown as Json;
    const steps = [{ id: 'ask', skill: 'ask_model', input: '${input}' }];
    const plan = { plan: `plan with ${model}`, grants: { llm: { models: [model] } }, steps };
    const request = { target: { kind: 'plan', plan }, input } as const;
    const answer = await execute(request, { ...options, quiet: true }, () => undefined);
    if (!answer.ok) return answer;
    const { outcome } = answer.value;
    return outcome.ok ? success(String(Object(outcome.value).text)) : outcome;
  };
const ANSWER_TOKENS = 4_000;

function print(plan: Plan, { json }: GlobalOptions): number {
  if (json) printJson(plan);
  else printValue(stringify(plan).replace(/\n$/, ''));
  return 0;
}
