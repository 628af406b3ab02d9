/**
 * Forecasts a run without executing it: its calls, their policy decisions, its duration, and
 * whether its budget suffices.
 */
import { checksOf, contractOf, type Quote, quoteOf } from '../../actors/index.ts';
import {
  DEFAULT_TENANT,
  type Json,
  type Plan,
  type Result,
  type SkillPackage,
  type Step,
  success,
} from '../../contracts/index.ts';
import {
  dependenciesOf,
  type ExecuteRequest,
  itemsOf,
  type PrepareParts,
  prepare,
  type RunDefinition,
  readsFiles,
  referencesIn,
  referencesOf,
  stepOf,
  toolsOf,
  undoName,
} from '../../runs/index.ts';
import { delegationTermsOf, type NodeOptions } from '../node-options.ts';
import type { NodePolicy } from '../policy/node-policy.ts';
import { decisionsFor, type ForecastCall } from './forecast-decisions.ts';
import {
  type Estimates,
  estimate,
  historyOf,
  type RunQueries,
  type Span,
  spanOf,
} from './forecast-estimates.ts';
import { project } from './forecast-projection.ts';

/** The forecast of one step. */
export interface ForecastStep {
  readonly step: string;
  readonly skill: string;
  readonly needs: readonly string[];
  readonly when: string | null;
  /** The number of calls. Null when it depends on the output of other steps. */
  readonly calls: number | null;
  /** Null when there are no earlier runs to estimate from. */
  readonly elapsedMs: Span | null;
  readonly asks: readonly ForecastCall[];
  /** The terms of each delegated call, if it is spot-checked or paid. */
  readonly quote?: Quote;
}

/** The forecast of a run. */
export interface Forecast extends Estimates {
  readonly plan: string;
  readonly steps: readonly ForecastStep[];
  /** What cannot be forecast, in one sentence for each workflow among the steps, and for each model that a cost budget cannot limit. */
  readonly unknown?: readonly string[];
  /** References into the output of a step that may be skipped. They fail when it is. */
  readonly risks: readonly { readonly step: string; readonly reference: string }[];
}

export interface ForecastParts extends PrepareParts {
  readonly rules: Pick<NodePolicy, 'inForce'>;
  readonly query: RunQueries;
  /** Answers from this node's own runs, which serve while the cluster is unavailable. */
  readonly queryHere: RunQueries;
  readonly options: NodeOptions;
}

/** Fails with the errors that would prevent the run from starting. */
export async function forecast(
  request: ExecuteRequest,
  parts: ForecastParts,
): Promise<Result<Forecast>> {
  const prepared = await prepare(request, parts);
  if (!prepared.ok) return prepared;
  const { plan, skills } = prepared.value;
  const of = { plan: plan.plan, tenant: request.tenant ?? DEFAULT_TENANT };
  const ofAll = await historyOf(of, parts.query);
  const isCutOff = !ofAll.ok && ofAll.error.code === 'CLUSTER_UNAVAILABLE';
  const past = isCutOff ? await historyOf(of, parts.queryHere) : ofAll;
  if (!past.ok) return past;
  const undos = plan.steps.flatMap(({ id, undo }) =>
    undo ? [{ ...undo, id: undoName(id), when: 'the run fails later, or is cancelled' }] : [],
  );
  const workflows = [...skills.values()].filter(({ manifest }) => manifest.workflow);
  // Besides the skills of its steps, a run has those that a workflow's file calls by path.
  const named = new Set(
    [...plan.steps.flatMap((step) => [step, ...toolsOf(step)]), ...undos].map(({ skill }) => skill),
  );
  const paths = [...skills.keys()].filter((key) => !named.has(key));
  const called = paths.map((skill) => ({ id: skill, skill, when: "the workflow's code calls it" }));
  const counts = new CallCounts(plan, prepared.value.input);
  const planned = [...plan.steps, ...undos, ...called].map(
    (step: Step): Omit<ForecastStep, 'elapsedMs'> => {
      const skill = skills.get(step.skill) as SkillPackage;
      const isUpToCode = prepared.value.workflow !== undefined || paths.includes(step.id);
      const calls = isUpToCode ? success(null) : counts.of(step);
      const fails: readonly ForecastCall[] = calls.ok
        ? []
        : [{ call: 'itself', verdict: 'denied', why: [calls.error.message] }];
      return {
        step: step.id,
        skill: skill.peer ? step.skill : `${skill.manifest.name}@${skill.manifest.version}`,
        needs: dependenciesOf(step),
        when: step.when ?? null,
        calls: calls.ok ? calls.value : null,
        ...quoted(step, skill, prepared.value, parts.options),
        asks: [
          ...fails,
          ...decisionsFor(
            skill,
            prepared.value,
            { rules: parts.rules, tenant: request.tenant },
            step.input,
          ),
          ...toolsOf(step).flatMap((tool) => {
            const used = skills.get(tool.skill) as SkillPackage;
            const { name } = used.manifest;
            const who = { rules: parts.rules, tenant: request.tenant };
            const asks = decisionsFor(used, prepared.value, who, tool.input);
            return asks.map(({ call, ...said }) => ({
              ...said,
              call: call === 'run' ? `use ${name}` : `${name}: ${call}`,
            }));
          }),
        ],
      };
    },
  );
  const projection = project(past.value.sample, planned, prepared.value);
  const steps = planned.map((step) => ({
    ...step,
    elapsedMs: spanOf(projection.stepTimes.get(step.step) ?? []),
  }));
  const unknown = [...workflows.map(unknownAbout), ...unpricedIn(plan, parts.options)];
  return success({
    plan: plan.plan,
    steps,
    ...estimate(past.value, steps, prepared.value, projection),
    ...(unknown.length > 0 && { unknown }),
    risks: risksOf(plan),
  });
}

function unpricedIn({ budget, steps, grants }: Plan, { effects }: NodeOptions): readonly string[] {
  const limitsCost = [budget, ...steps.map((step) => step.budget)].some(
    (each) => each?.cost !== undefined,
  );
  const granted = (limitsCost && grants?.llm?.models) || [];
  return Object.entries(effects?.llm ?? {})
    .filter(([name, model]) => granted.includes(name) && !model.price)
    .map(
      ([name]) =>
        `The model ${name} has no price, so it counts as free and the cost budget does not limit it.`,
    );
}

const unknownAbout = ({ manifest }: SkillPackage): string =>
  `The calls of workflow ${manifest.name} cannot be forecast, because its code chooses them as it runs. The tools, actors, skills and children that it calls by name are not checked, and its totals come only from earlier runs.`;

function quoted(
  { place, verify }: Step,
  skill: SkillPackage,
  { terms }: Pick<RunDefinition, 'terms'>,
  options: NodeOptions,
): Pick<ForecastStep, 'quote'> {
  const contract = contractOf(skill.manifest, terms);
  if (!contract.ok || skill.peer) return {};
  const call = { skill, ...contract.value, place, ...checksOf({ place, verify }) };
  const quote = quoteOf(call, delegationTermsOf(options));
  // Each replica is a paid call.
  const held = `${BigInt(quote.held) * BigInt(verify?.replicas ?? 1)}`;
  return quote.confidence > 0 || held !== '0' ? { quote: { ...quote, held } } : {};
}

/** A reference is safe when its step checks the other step first or is skipped together with it. */
function risksOf({ steps, output }: Plan): Forecast['risks'] {
  const conditions = new Map(steps.map(({ id, when }) => [id, when]));
  const readers = [
    ...steps.map(({ id, when = '', input, forEach }) => ({
      id,
      when,
      reads: [input, forEach?.items],
    })),
    { id: 'output', when: '', reads: [output] },
  ];
  return readers.flatMap(({ id, when, reads }) =>
    [...referencesIn(reads, '')].flatMap(({ reference }) => {
      const other = stepOf(reference) ?? '';
      const condition = conditions.get(other);
      const isPart = reference !== `steps.${other}`;
      const isLookedAt = referencesOf(when || 'true').some((look) => stepOf(look) === other);
      const isSafe = condition === undefined || !isPart || isLookedAt || when.includes(condition);
      return isSafe ? [] : [{ step: id, reference }];
    }),
  );
}

/** Counts the calls of a plan's steps from the run's input. */
class CallCounts {
  readonly #steps: ReadonlyMap<string, Step>;
  readonly #input: Json;

  constructor({ steps }: Plan, input: Json) {
    this.#steps = new Map(steps.map((step) => [`\${steps.${step.id}}`, step]));
    this.#input = input;
  }

  /** Returns null when other steps decide. Fails as the step would. */
  of(step: Step): Result<number | null> {
    // The number of tool calls cannot be known in advance.
    if (step.tools || step.id.includes(':')) return success(null);
    // A fan-out has one output for each call.
    const source = this.#steps.get(step.forEach?.items as string);
    if (source?.forEach && source.when === undefined && step.when === undefined) {
      const calls = this.of(source);
      return calls.ok ? calls : success(null);
    }
    if (dependenciesOf({ ...step, input: null, needs: [] }).length > 0) return success(null);
    const items = itemsOf(step, { input: this.#input, steps: {} });
    if (!items.ok) return items;
    if (items.value?.length === 0) return success(0);
    return success(readsFiles(step) ? null : (items.value?.length ?? 1));
  }
}
