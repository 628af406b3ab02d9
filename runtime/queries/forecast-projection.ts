/** Works out what each earlier run of a plan would have used, had it been given the new input. */
import { type Json, LIMITS, type Step, type Usage } from '../../contracts/index.ts';
import type { RunDefinition, RunReport } from '../../runs/index.ts';
import {
  eachBound,
  exactly,
  meanOf,
  rescale,
  rescaleByBest,
  type Scaled,
  sumOf,
} from './forecast-scaling.ts';
import { InputSizes, MEASURES } from './forecast-sizes.ts';

export const RESOURCES = ['wallMs', 'cpuMs', 'attempts', 'egressBytes', 'tokens', 'cost'] as const;
export type Resource = (typeof RESOURCES)[number];
type Figures<T = number> = Readonly<Record<Resource, T>>;

/** The steps of the plan, in its order, and then those that it may run besides. */
export type CountedSteps = readonly {
  readonly step: string;
  readonly needs: readonly string[];
  readonly when: string | null;
  readonly calls: number | null;
}[];

export interface Projection {
  /** For each resource, one value for each earlier run. */
  readonly totals: Figures<readonly Scaled[]>;
  /** The times of the plan's steps, from the runs in which they made calls. */
  readonly stepTimes: ReadonlyMap<string, readonly Scaled[]>;
}

/** What a step or a whole run has used, and what it would use now. */
interface Change {
  readonly before: Figures;
  readonly after: Figures<Scaled>;
}

/** One execution of a step in which it made calls. */
interface Execution {
  readonly run: number;
  readonly calls: number;
  readonly used: Figures;
  readonly sizes: InputSizes;
}

/** A call is taken to need as much time as this much of its input, so that a few bytes more change nothing. */
const CALL_BYTES = 10_000;

const byResource = <T>(compute: (name: Resource) => T): Figures<T> =>
  Object.fromEntries(RESOURCES.map((name) => [name, compute(name)])) as Figures<T>;

const figuresOf = (
  { cpuMs = 0, egressBytes = 0, tokens = 0, cost = 0 }: Partial<Usage>,
  attempts: number,
  wallMs: number | null,
): Figures => ({ wallMs: wallMs ?? 0, cpuMs, attempts, egressBytes, tokens, cost });

const ofRun = ({ used, attempts, run }: RunReport): Figures =>
  figuresOf(used, attempts, run.elapsedMs);

const NOTHING = figuresOf({}, 0, 0);

export function project(
  sample: readonly RunReport[],
  counted: CountedSteps,
  { plan, input, workflow }: Pick<RunDefinition, 'plan' | 'input' | 'workflow'>,
): Projection {
  if (workflow !== undefined) return { totals: ofWorkflow(sample, input), stepTimes: new Map() };
  const sizesNow = new InputSizes(plan.steps, input);
  const sizes = sample.map((report) => new InputSizes(plan.steps, report.input));
  const stepTimes = new Map<string, readonly Scaled[]>();
  const changes = plan.steps.map((step, at) => {
    const executions = sample.flatMap(({ steps }, run): readonly Execution[] => {
      const report = steps.find((each) => each.step === step.id);
      if (!report?.calls) return [];
      const used = figuresOf(report.used ?? {}, report.attempts, report.elapsedMs);
      return [{ run, calls: report.calls, used, sizes: sizes[run] as InputSizes }];
    });
    const calls = counted[at]?.calls ?? null;
    const scaled = byResource((name) => ofStep(step, name, executions, { calls, sizes: sizesNow }));
    stepTimes.set(step.id, calls === 0 ? [] : scaled.wallMs);
    return sample.map((_, run): Change => {
      const own = executions.findIndex((each) => each.run === run);
      // A run without the step borrows it from another, if the step is certain to make calls now.
      const from = own < 0 && calls !== null ? run % executions.length : own;
      const after = byResource((name) => scaled[name][from] ?? exactly(0));
      return { before: executions[own]?.used ?? NOTHING, after };
    });
  });
  const totals = byResource((name) =>
    sample.map((report, run) => {
      const steps = changes.map((each) => each[run] as Change);
      return totalOf(name, ofRun(report)[name], steps, counted);
    }),
  );
  return { totals, stepTimes };
}

/** Code chooses its own calls, so only the size of the whole input is known. */
function ofWorkflow(sample: readonly RunReport[], input: Json): Projection['totals'] {
  const used = sample.map(ofRun);
  const measures = MEASURES.map((measure) => ({
    before: sample.map((report) => measure(report.input)),
    now: measure(input),
  }));
  return byResource((name) =>
    rescaleByBest(
      used.map((figures) => figures[name]),
      measures,
    ),
  );
}

interface Now {
  /** Null if other steps decide. */
  readonly calls: number | null;
  readonly sizes: InputSizes;
}

/** Returns one value for each execution. */
function ofStep(
  step: Step,
  name: Resource,
  executions: readonly Execution[],
  { calls, sizes }: Now,
): readonly Scaled[] {
  if (calls === 0) return executions.map(() => exactly(0));
  if (calls === null && (step.forEach || step.tools))
    return rescaleByBest(
      executions.map(({ used }) => used[name]),
      MEASURES.map((measure) => ({
        before: executions.map((each) => each.sizes.ofStep(step, measure)),
        now: sizes.ofStep(step, measure),
      })),
    );
  const now = { calls: calls ?? 1, sizes };
  // The calls of a fan-out overlap in time, in waves.
  const width = name === 'wallMs' ? (step.forEach?.inFlight ?? LIMITS.fanOutInFlight) : 1;
  const unitsOf = (of: typeof now): number => Math.ceil(of.calls / width);
  const unitSize = (of: typeof now): number => {
    if (name === 'attempts') return 1;
    const fixed = name === 'wallMs' || name === 'cpuMs' ? CALL_BYTES : 0;
    return ((fixed + of.sizes.ofCall(step, of.calls)) * of.calls) / unitsOf(of);
  };
  const perUnit = rescale(
    executions.map((each) => ({ size: unitSize(each), value: each.used[name] / unitsOf(each) })),
    unitSize(now),
  );
  const mean = meanOf(perUnit.map(({ likely }) => likely));
  return executions.map((each, at) => {
    const { least, likely, most } = perUnit[at] as Scaled;
    // The mean of fewer calls varies more.
    const noise = Math.abs(likely - mean) * (Math.sqrt(Math.max(1, each.calls / now.calls)) - 1);
    const widened = { least: Math.max(0, least - noise), likely, most: most + noise };
    return eachBound((bound) => widened[bound] * unitsOf(now));
  });
}

/** What the run has used outside the plan's steps stays as it was. */
function totalOf(
  name: Resource,
  total: number,
  steps: readonly Change[],
  counted: CountedSteps,
): Scaled {
  const combine = name === 'wallMs' ? (times: number[]) => slowestChain(times, counted) : sumOf;
  const before = combine(steps.map((step) => step.before[name]));
  return eachBound((bound) => {
    const after = combine(steps.map((step) => step.after[name][bound]));
    if (after === before) return total;
    // The time of a step includes its waits, and that of a run does not, so a difference could be too large.
    const value = after < before ? (total * after) / before : total + after - before;
    // Twelve digits hide the rounding errors of the steps above.
    return Number(value.toPrecision(12));
  });
}

/** Takes the time of each of the plan's steps, and returns that of its slowest chain. */
export function slowestChain(times: readonly number[], steps: CountedSteps): number {
  const positions = new Map(steps.map(({ step }, at) => [step, at]));
  const ends = new Map<number, number>();
  const endOf = (at: number): number => {
    const needs = steps[at]?.needs.flatMap((id) => positions.get(id) ?? []) ?? [];
    if (!ends.has(at)) ends.set(at, Math.max(0, ...needs.map(endOf)) + (times[at] ?? 0));
    return ends.get(at) as number;
  };
  return Math.max(0, ...times.map((_, at) => endOf(at)));
}
