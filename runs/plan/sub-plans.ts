/**
 * Inlines sub-plans. A step whose skill is a plan file is replaced by that plan's steps, under
 * prefixed IDs, between one step that supplies its input and one that yields its output. The result
 * runs as a single plan, with one budget, one trace and one compensation.
 */
import { dirname, isAbsolute, relative, resolve } from 'node:path';
import {
  failure,
  type Json,
  joinGuards,
  LIMITS,
  type Plan,
  type Result,
  type Step,
  success,
} from '../../contracts/index.ts';
import { readBounded } from '../../host/index.ts';
import {
  checkPlan,
  inputProblem,
  isModule,
  mergeInput,
  readPlan,
  rejectPlanModule,
} from './plan-file.ts';
import { FORWARDED_GUARDS, stepOfPlan } from './remote-steps.ts';

const FILE = /\.(ya?ml|json)$/;
/** With no operations, this skill returns its input. */
const IDENTITY_SKILL = 'json_transform';
/** These fields cannot be set for a sub-plan as a whole, only on its steps. */
const OF_CALLS = ['retry', 'verify', 'timeoutMs'] as const;
const OF_STEPS = ['forEach', ...OF_CALLS, 'place', 'budget', 'undo'] as const;

/** Returns whether a step names a plan file instead of a skill. */
const isPlanFile = (skill: string): boolean => FILE.test(skill);

/**
 * Inlines the sub-plans of a plan. Their paths are resolved against `folder`. Fails with
 * PLAN_INVALID or FILE_UNREADABLE.
 */
export async function withSubPlans(
  plan: Plan,
  folder: string,
  within: readonly string[] = [],
): Promise<Result<Plan>> {
  if (!plan.steps.some(({ skill }) => isPlanFile(skill) || isModule(skill))) return success(plan);
  const steps: Step[] = [];
  let guards = plan.guards;
  const outer = within.at(-1);
  const refuse = (pointer: string, found: string, expected: string) =>
    failure('PLAN_INVALID', { ...(outer ? { file: outer } : {}), pointer, found, expected });
  for (const [at, step] of plan.steps.entries()) {
    const module = await rejectPlanModule(step.skill, folder);
    if (module) return module;
    if (!isPlanFile(step.skill)) {
      steps.push(step);
      continue;
    }
    // A sub-plan that is forwarded to a peer cluster is a single call here.
    const peer = step.place?.peer;
    const misplaced = (peer === undefined ? OF_STEPS : OF_CALLS).find((name) => step[name]);
    if (misplaced !== undefined) {
      const expected = `${misplaced} in the steps of ${step.skill}`;
      return refuse(`/steps/${at}/${misplaced}`, `${misplaced} for a whole plan`, expected);
    }
    const file = resolve(folder, step.skill);
    if (within.includes(file))
      return refuse(
        `/steps/${at}/skill`,
        `${step.skill}, which includes itself`,
        'no recursion between plans',
      );
    const text = await readBounded(file, LIMITS.planBytes);
    if (!text.ok) return text;
    const read = readPlan(text.value, file);
    if (!read.ok) return read;
    const given = step.input as Json | undefined;
    const wrong = inputProblem(read.value, mergeInput(read.value.input, given), given);
    if (wrong) {
      const [found, expected] = [wrong.found, wrong.expected].map((text) =>
        text.replace('the plan', step.skill),
      ) as [string, string];
      return refuse(`/steps/${at}/input${wrong.pointer.replace(/^\/$/, '')}`, found, expected);
    }
    const whole = await withSubPlans(read.value, dirname(file), [...within, file]);
    if (!whole.ok) return whole;
    const target = peer ?? whole.value.place?.peer;
    // The remote run finishes with the step, so its steps cannot be compensated later.
    if (target !== undefined && !step.undo && whole.value.steps.some(({ undo }) => undo)) {
      const expected = 'an `undo` on this step, or a `place` on each step of that plan';
      return refuse(
        `/steps/${at}`,
        `the forwarded plan ${step.skill}, which uses \`undo\``,
        expected,
      );
    }
    if (target !== undefined && whole.value.guards?.length)
      return refuse(`/steps/${at}`, FORWARDED_GUARDS.found, FORWARDED_GUARDS.expected);
    if (target !== undefined) steps.push(stepOfPlan(step, target, whole.value));
    else {
      const place = relative(folder, dirname(file));
      steps.push(...partsOf(step, whole.value, place));
      // The steps of both plans become one run, so the guards of either apply to all.
      const inner = joinGuards(whole.value.guards).map((each) => ({
        ...each,
        name: located(each.name, place),
      }));
      if (inner.length > 0) guards = joinGuards(guards, inner) as Plan['guards'];
    }
    if (steps.length > LIMITS.planSteps) break;
  }
  return checkPlan({ ...plan, steps, ...(guards && { guards }) });
}

/** Returns how the outer plan names a skill of a sub-plan in the folder `place`. */
const located = (skill: string, place: string): string =>
  /^\.|\//.test(skill) && !isAbsolute(skill) ? `./${relative('.', resolve(place, skill))}` : skill;

/** Returns the inlined steps. `place` is the sub-plan's folder, relative to the outer plan's. */
function partsOf(outer: Step, { steps, input, output }: Plan, place: string): readonly Step[] {
  const { id, needs, when } = outer;
  const named = (name: string): string => `${id}--${name}`;
  const names = { input: named('input'), step: named };
  const given = { value: mergeInput(input, outer.input as Json | undefined), ops: [] };
  const conditionOf = (own?: string): { readonly when?: string } => {
    const both = [when, own && inCondition(own, names)].filter((each) => each !== undefined);
    return both.length === 0 ? {} : { when: both.map((each) => `(${each})`).join(' && ') };
  };
  const skillOf = (skill: string): string => located(skill, place);
  const toolOf = (tool: NonNullable<Step['tools']>[number]) =>
    typeof tool === 'string' ? skillOf(tool) : { ...tool, skill: skillOf(tool.skill) };
  const parts = steps.map(
    ({ when: own, undo, tools, place: where, ...step }): Step => ({
      ...(inTemplate(step, names) as Step),
      ...(where ? { place: where } : {}),
      id: named(step.id),
      skill: skillOf(step.skill),
      ...conditionOf(own),
      ...(tools ? { tools: (inTemplate(tools, names) as typeof tools).map(toolOf) } : {}),
      needs: [names.input, ...(step.needs ?? []).map(named)],
      ...(undo
        ? {
            undo: {
              ...undo,
              skill: skillOf(undo.skill),
              input: inTemplate(undo.input ?? {}, names),
            },
          }
        : {}),
    }),
  );
  const last = `\${steps.${steps.at(-1)?.id}}`;
  const gives = { value: inTemplate(output ?? last, names), ops: [] };
  return [
    {
      id: names.input,
      skill: IDENTITY_SKILL,
      input: given,
      ...(needs ? { needs } : {}),
      ...conditionOf(),
    },
    ...parts,
    {
      id,
      skill: IDENTITY_SKILL,
      input: gives,
      needs: parts.map((part) => part.id),
      ...conditionOf(),
    },
  ];
}

interface Names {
  /** The ID of the step that supplies the input. */
  readonly input: string;
  readonly step: (name: string) => string;
}

/** Rewrites a template's references to the IDs in the combined plan. */
function inTemplate(template: unknown, names: Names): unknown {
  if (typeof template === 'string')
    return template.replace(
      /\$\{(?:input|steps\.([\w$-]+)|steps\["([^"]+)"\])/g,
      (_all, one?: string, other?: string) => {
        const step = one ?? other;
        return `\${steps.${step === undefined ? names.input : names.step(step)}`;
      },
    );
  if (Array.isArray(template)) return template.map((part) => inTemplate(part, names));
  if (typeof template !== 'object' || template === null) return template;
  return Object.fromEntries(
    Object.entries(template).map(([key, part]) => [key, inTemplate(part, names)]),
  );
}

/** Rewrites a condition's references. String literals are left alone, unless they are step IDs. */
const inCondition = (when: string, names: Names): string =>
  when.replace(
    /\bsteps\s*\.\s*(\w+)|\bsteps\s*\[\s*["']([^"']+)["']\s*\]|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|(?<![.\w])input\b/g,
    (all, one?: string, other?: string) => {
      const step = one ?? other;
      if (step !== undefined) return `steps["${names.step(step)}"]`;
      return all === 'input' ? `steps["${names.input}"]` : all;
    },
  );
