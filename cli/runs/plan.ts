/** `skein plan`: a plan from a goal in words, made by rules or by a language model from the skills at hand; or from a file, as a node reads it. */

import { stringify } from 'yaml';
import { type Json, LIMITS, type Plan, printable, success } from '../../contracts/index.ts';
import { type AskModel, planByModel } from '../../features/ai/model-planner.ts';
import { readBounded } from '../../host/index.ts';
import { planFor, readPlan, unplannedWords } from '../../runs/index.ts';
import { openRegistry } from '../../runtime/index.ts';
import { isModule, planTextOf } from '../authoring/plan-module.ts';
import { type GlobalOptions, printJson, printNote, reportError } from '../shared/output.ts';
import { execute, type RunOptions } from './run.ts';

export interface PlanOptions extends RunOptions {
  /** As the operator of the node names it. */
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
    const made = await planByModel({ goal }, registry.value.list(), ask);
    if (!made.ok) return reportError(made.error, options.json);
    printNote(
      'nothing of it was run, and it has no grants: skein simulate says what it would ask for',
    );
    return print(made.value, options);
  }
  const manifests = registry.value.list().map(({ manifest }) => manifest);
  const plan = planFor({ goal }, manifests);
  if (!plan.ok) return reportError(plan.error, options.json);
  const unplanned = unplannedWords(goal, plan.value, manifests);
  if (unplanned.length > 0)
    printNote(
      `no skill of this plan speaks of: ${unplanned.map(printable).join(', ')}. See whether something is missing`,
    );
  return print(plan.value, options);
}

/** Each answer is a run of its own, on record with what it has cost. */
const askWith =
  (model: string, options: PlanOptions): AskModel =>
  async (messages) => {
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
  else process.stdout.write(stringify(plan));
  return 0;
}
