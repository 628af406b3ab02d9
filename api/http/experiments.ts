/** Faults on purpose by HTTP: what they would do to whom, one experiment at a time, what it has shown, and the switch that ends them all. For operators. */

import Type, { type Static } from 'typebox';
import type { ExperimentReport } from '../../chaos/index.ts';
import { closed, failure, type Json, type Result, sleep, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { type Asked, type Operation, operation } from './operation.ts';
import { nameOf, skillsOf, targetFor } from './tenant-runs.ts';

const text = Type.String();
const count = Type.Integer({ minimum: 0 });
const ms = Type.Number();
const msOrNull = Type.Union([ms, Type.Null()]);
const operator = { role: 'operator', status: 200 } as const;
const FOR_MS = 30_000;
const RATE = 5;
const GREETING = { skill: 'hello', input: { name: 'you' } } as const;
const LOOK_AGAIN_MS = 20;
const BEGIN_MS = 5_000;
const DONE = Type.Object({ done: Type.Boolean() }, closed);

/** The engine of faults is large, and most doors never break anything. */
const load = async () => ({
  ...(await import('../experiments/index.ts')),
  ...(await import('../../chaos/index.ts')),
});

const Wanted = Type.Object(
  {
    plan: Type.String({
      minLength: 1,
      maxLength: 100,
      pattern: '^[a-z][a-z0-9-]*$',
      examples: ['paused-nodes'],
      description: 'One of those that are listed, or the name of a single fault.',
    }),
    seed: Type.Optional(Type.Integer({ minimum: 0, maximum: 2 ** 32 })),
    forMs: Type.Optional(
      Type.Integer({ minimum: 1_000, maximum: 3_600_000, description: 'Default: half a minute.' }),
    ),
    target: Type.Optional(
      Type.String({ maxLength: 200, description: 'Of a single fault: `n2`, `n2/t1`, `n1>n2`.' }),
    ),
    figures: Type.Optional(
      Type.Unsafe<Readonly<Record<string, number>>>({
        type: 'object',
        additionalProperties: { type: 'number' },
        maxProperties: 20,
        examples: [{ status: 429 }],
        description: 'Of a single fault; see docs/faults.md.',
      }),
    ),
  },
  closed,
);
const Begin = Type.Object(
  {
    ...Wanted.properties,
    skill: Type.Optional(Type.String({ maxLength: 200, description: 'Runs meanwhile.' })),
    input: Type.Optional(Type.Unknown({ description: 'Of the skill; any JSON.' })),
    expected: Type.Optional(Type.Unknown({ description: 'Any other value is a failure.' })),
    rate: Type.Optional(
      Type.Integer({ minimum: 0, maximum: 1_000, description: 'Runs begun each second.' }),
    ),
  },
  closed,
);

const FaultSchema = Type.Object(
  {
    fault: text,
    target: text,
    with: text,
    atMs: Type.Number({ description: 'After the first fault.' }),
    forMs: ms,
  },
  closed,
);
const CheckSchema = Type.Object(
  {
    title: text,
    seed: count,
    forMs: ms,
    nodes: Type.Array(text),
    faults: Type.Array(FaultSchema),
    isBarred: Type.Boolean({ description: 'The nodes take no faults until that is lifted.' }),
  },
  closed,
);
/** What a plan would do to whom. */
export type ExperimentCheckView = Static<typeof CheckSchema>;

const summary = {
  id: text,
  title: text,
  seed: count,
  startedAt: Type.String({ format: 'date-time' }),
  forMs: ms,
  by: text,
  about: Type.Array(text, { description: 'Whom faults were done to.' }),
  verdict: Type.String({
    description: '`under way`, `passed`, `failed`, `stopped`, `no effect` or `not started`.',
  }),
};
const SummarySchema = Type.Object(summary, closed);
/** One line of a list. */
export type ExperimentSummaryView = Static<typeof SummarySchema>;

const ExperimentSchema = Type.Object(
  {
    ...summary,
    isOwn: Type.Boolean({ description: 'It can be ended by its ID.' }),
    reasons: Type.Array(text, { description: 'Why it has not passed.' }),
    faults: Type.Array(FaultSchema),
    figures: Type.Array(
      Type.Object(
        {
          what: Type.String({ description: '`runs`, or `questions` between nodes.' }),
          when: Type.String({ description: '`before`, `during` or `after` the faults.' }),
          count,
          answered: count,
          failed: count,
          unknown: count,
          p50Ms: msOrNull,
          p99Ms: msOrNull,
        },
        closed,
      ),
    ),
    hits: Type.Array(Type.Object({ node: text, what: text, count }, closed), {
      description: 'What the faults have done.',
    }),
    undoneBy: Type.Array(text, { description: 'Nodes that say that nothing is wrong any more.' }),
    recoveredAfterMs: Type.Union([ms, Type.Null()], {
      description: 'From the last fault until everything worked again.',
    }),
    alerts: Type.Array(text, { description: 'What people were told meanwhile.' }),
    worst: Type.Array(
      Type.Object(
        { id: text, answer: text, elapsedMs: ms, code: Type.Union([text, Type.Null()]) },
        closed,
      ),
      { description: 'The runs that went worst.' },
    ),
    said: Type.Array(text, { description: 'What has happened, while it is under way.' }),
    picture: Type.String({ description: 'SVG: how long answers took, and the faults.' }),
  },
  closed,
);
/** One experiment, also while it is under way. */
export type ExperimentView = Static<typeof ExperimentSchema>;

/** By data directory: what this process carries out. */
const underWay = new Map<string, { readonly id: string; readonly stop: AbortController }>();

/** What is over does not change, and is long to read. */
let kept: ReadonlyMap<string, ExperimentSummaryView> = new Map();

const rounded = (value: number | null): number | null =>
  value === null ? null : Math.round(value * 10) / 10;

function summaryOf(id: string, report: ExperimentReport): ExperimentSummaryView {
  const { title, seed, startedAtMs, verdict, forMs, faults, nodes, by = '' } = report;
  const nameOf = (target: string): string =>
    target.replace(/n-\d+/g, (each) => nodes[each] ?? each);
  return {
    id,
    title,
    seed,
    verdict,
    forMs,
    by,
    startedAt: new Date(startedAtMs).toISOString(),
    about: [...new Set(faults.map(({ target }) => nameOf(target)))],
  };
}

async function viewOf(
  id: string,
  report: ExperimentReport,
  isOwn: boolean,
): Promise<ExperimentView> {
  const { statsOf, PHASES, targetIn, attributesOf, chartOf, worstRuns } = await load();
  return {
    ...summaryOf(id, report),
    isOwn,
    reasons: [...report.reasons],
    said: (report.said ?? []).map(({ atMs, what }) => `${(atMs / 1_000).toFixed(1)} s  ${what}`),
    faults: report.faults.map((fault) => ({
      fault: fault.fault,
      target: targetIn(report, fault.target),
      with: attributesOf(fault),
      atMs: Math.round(fault.atMs - report.begunMs),
      forMs: Math.round(fault.untilMs - fault.atMs),
    })),
    figures: (['run', 'ask'] as const).flatMap((what) =>
      PHASES.map((when) => {
        const { p50Ms, p99Ms, ...found } = statsOf(report, what, when);
        const name = what === 'run' ? 'runs' : 'questions';
        return { what: name, when, ...found, p50Ms: rounded(p50Ms), p99Ms: rounded(p99Ms) };
      }),
    ),
    hits: Object.entries(report.hits).flatMap(([node, found]) =>
      Object.entries(found).map(([what, times]) => ({ node, what, count: times })),
    ),
    undoneBy: [...report.confirmed],
    recoveredAfterMs: rounded(report.recoveredAfterMs),
    alerts: report.alerts.map(({ what }) => what),
    worst: worstRuns(report).map(({ runId = '', answer, elapsedMs, code = null }) => ({
      id: runId,
      answer,
      elapsedMs: Math.round(elapsedMs),
      code,
    })),
    picture: chartOf(report),
  };
}

type Wish = Static<typeof Wanted>;
const wantedOf = ({ plan: profile, seed, forMs = FOR_MS, target, figures }: Wish) => ({
  profile,
  seed,
  forMs,
  target,
  figures: figures && Object.entries(figures).map(([name, value]) => `${name}=${value}`),
});

async function checked(asked: Pick<Asked<unknown, Wish>, 'dataDir' | 'body'>) {
  const { readyExperiment } = await load();
  return readyExperiment(asked.dataDir, wantedOf(asked.body), AbortSignal.abort());
}

/** Settles when it is begun. Failures: those of `readyExperiment`, FAULTS_UNDER_WAY, POLICY_DENIED. */
async function begin(
  asked: Asked<unknown, Static<typeof Begin>>,
): Promise<Result<{ readonly id: string }>> {
  const { dataDir, caller, body, permit } = asked;
  const { readyExperiment, carryOut, reportName, reportsIn, isBarred } = await load();
  const busy = () => failure('FAULTS_UNDER_WAY', { by: 'an experiment that was begun here' });
  if (underWay.has(dataDir)) return busy();
  const { skill = GREETING.skill, input = body.skill ? undefined : GREETING.input } = body;
  const skills = await skillsOf(asked);
  if (!skills.ok) return skills;
  const name = skill.replace(/@.*/, '');
  if (!skills.value.some((each) => each.name === name))
    return failure('SKILL_NOT_FOUND', { skill });
  if (isBarred(dataDir)) return failure('FAULTS_BARRED', { by: 'somebody' });
  const stop = new AbortController();
  const ended = new AbortController();
  const ready = await readyExperiment(dataDir, wantedOf(body), ended.signal);
  if (!ready.ok) {
    ended.abort();
    return ready;
  }
  const target = targetFor({ ...asked, body: { skill } });
  const permitted = target.ok ? await permit(body.plan) : target;
  if (!permitted.ok || !target.ok || underWay.has(dataDir)) {
    ended.abort();
    return permitted.ok ? busy() : permitted;
  }
  const labels = { experiment: body.plan };
  const run = { target: target.value, input: input as Json, tenant: caller.tenant, labels };
  const id = reportName(body.plan, realPorts.clock.wallMs());
  underWay.set(dataDir, { id, stop });
  const done = carryOut({
    name: id,
    dataDir,
    wanted: wantedOf(body),
    ready: ready.value,
    load: { run, rate: body.rate ?? RATE, expected: body.expected as Json },
    by: nameOf(caller),
    stop: stop.signal,
    tell: () => undefined,
  });
  const end = (): void => {
    underWay.delete(dataDir);
    ended.abort();
  };
  done.then(end, end);
  const { clock, timers } = realPorts;
  // Whoever asks for it next finds it.
  for (const sinceMs = clock.monotonicMs(); !reportsIn(dataDir).includes(id); ) {
    if (clock.monotonicMs() - sinceMs > BEGIN_MS) break;
    await sleep(timers, LOOK_AGAIN_MS);
  }
  return success({ id });
}

const switched = (id: 'stopFaults' | 'allowFaults', summary: string): Operation =>
  operation(id, {
    method: 'POST',
    path: `/v1/faults/${id === 'stopFaults' ? 'stop' : 'allow'}`,
    summary,
    ...operator,
    body: Type.Object({}, closed),
    answer: Type.Object({ silent: Type.Array(text) }, closed),
    does: async ({ dataDir, caller, permit }) => {
      const isLifted = id === 'allowFaults';
      const permitted = await permit();
      // Nodes that cannot say so are no reason to leave them broken.
      if (!permitted.ok && (isLifted || permitted.error.code === 'POLICY_DENIED')) return permitted;
      underWay.get(dataDir)?.stop.abort(caller.name);
      const { stopFaults } = await load();
      const told = await stopFaults(dataDir, { by: nameOf(caller), isLifted });
      return success({ silent: told.flatMap((each) => (each.isSilent ? each.state : [])) });
    },
  });

/** For operators alone. */
export const EXPERIMENTS: readonly Operation[] = [
  operation('listFaultPlans', {
    method: 'GET',
    path: '/v1/fault-plans',
    ...operator,
    summary: 'Lists what can be done to the nodes on purpose: plans of faults, and single ones.',
    answer: Type.Object(
      {
        plans: Type.Array(
          Type.Object({ name: text, title: text, isSingle: Type.Boolean() }, closed),
        ),
      },
      closed,
    ),
    does: async () => {
      const { faultProfiles, FAULTS } = await load();
      const plans = (await faultProfiles()).filter(({ isLive }) => isLive);
      const faults = Object.values(FAULTS).filter(
        // A plan of the same name goes before it.
        ({ isSimulatedOnly, name }) =>
          !isSimulatedOnly && !plans.some((plan) => plan.name === name),
      );
      return success({
        plans: [
          ...plans.map(({ name, title }) => ({ name, title, isSingle: false })),
          ...faults.map(({ name, title }) => ({ name, title, isSingle: true })),
        ],
      });
    },
  }),
  operation('checkExperiment', {
    method: 'POST',
    path: '/v1/experiments/check',
    ...operator,
    body: Wanted,
    summary: 'Says what a plan would do to whom; nothing is done.',
    answer: CheckSchema,
    isQuestion: true,
    does: async (asked) => {
      const ready = await checked(asked);
      if (!ready.ok) return ready;
      const { liveSchedule, targetIn, attributesOf, plannedId } = await load();
      const { plan, seed, forMs, nodes, isBarred } = ready.value;
      const names = Object.fromEntries(nodes.map(({ name }, at) => [plannedId(at), name]));
      return success({
        title: plan.title,
        seed,
        forMs,
        isBarred,
        nodes: nodes.map(({ name }) => name),
        faults: liveSchedule(ready.value, nodes).map((event) => ({
          fault: event.fault,
          target: targetIn({ nodes: names }, event.target),
          with: attributesOf(event),
          atMs: event.atMs,
          forMs: event.forMs,
        })),
      });
    },
  }),
  operation('beginExperiment', {
    method: 'POST',
    path: '/v1/experiments',
    role: 'operator',
    status: 201,
    body: Begin,
    summary: 'Breaks the nodes as a plan says, under a load, and undoes it.',
    answer: Type.Object({ id: text }, closed),
    does: begin,
  }),
  operation('listExperiments', {
    method: 'GET',
    path: '/v1/experiments',
    ...operator,
    summary: 'Lists the experiments, the newest first.',
    answer: Type.Object(
      {
        experiments: Type.Array(SummarySchema),
        isBarred: Type.Boolean({ description: 'The nodes take no faults now.' }),
      },
      closed,
    ),
    does: async ({ dataDir }) => {
      const { reportsIn, readReport, isBarred } = await load();
      const known = new Map(
        reportsIn(dataDir).map((id) => [
          id,
          kept.get(id) ?? summaryOf(id, readReport(dataDir, id)),
        ]),
      );
      kept = new Map([...known].filter(([, { verdict }]) => verdict !== 'under way'));
      return success({ experiments: [...known.values()], isBarred: isBarred(dataDir) });
    },
  }),
  operation('getExperiment', {
    method: 'GET',
    path: '/v1/experiments/{id}',
    ...operator,
    summary: 'Shows what an experiment has done and found.',
    answer: ExperimentSchema,
    does: async ({ dataDir, name }) => {
      const { reportsIn, readReport } = await load();
      const known = reportsIn(dataDir);
      const isOwn = underWay.get(dataDir)?.id === name;
      if (known.includes(name))
        return success(await viewOf(name, readReport(dataDir, name), isOwn));
      const expected = known.length === 0 ? 'one that was begun' : 'one of those that are listed';
      return failure('ARGUMENT_INVALID', { argument: 'id', found: name.slice(0, 100), expected });
    },
  }),
  operation('endExperiment', {
    method: 'POST',
    path: '/v1/experiments/{id}/end',
    ...operator,
    summary: 'Undoes what an experiment has done, and lets it report.',
    body: Type.Object({}, closed),
    answer: DONE,
    does: async ({ dataDir, name, permit, caller }) => {
      const permitted = await permit(name);
      if (!permitted.ok && permitted.error.code === 'POLICY_DENIED') return permitted;
      const current = underWay.get(dataDir);
      if (current?.id === name) current.stop.abort(caller.name);
      return success({ done: current?.id === name });
    },
  }),
  switched('stopFaults', 'Ends all faults on all nodes at once, and bars new ones.'),
  switched('allowFaults', 'Lets the nodes take faults again.'),
];
