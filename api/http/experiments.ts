/**
 * Chaos operations of the HTTP API: preview, run and inspect experiments, one at a time, and stop
 * all faults.
 */

import Type, { type Static } from 'typebox';
import type { ExperimentReport } from '../../chaos/index.ts';
import { closed, failure, type Json, type Result, sleep, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { type ApiRequest, type Operation, operation } from './operation.ts';
import { nameOf, skillsOf, targetFor } from './tenant-runs.ts';

const text = Type.String();
const count = Type.Integer({ minimum: 0 });
const ms = Type.Number();
const msOrNull = Type.Union([ms, Type.Null()]);
const operator = { role: 'operator', status: 200 } as const;
const FOR_MS = 30_000;
const RATE = 5;
const CUSTOM_PLAN = 'custom';
const GREETING = { skill: 'hello', input: { name: 'you' } } as const;
const POLL_MS = 20;
const START_TIMEOUT_MS = 5_000;
const DONE = Type.Object({ done: Type.Boolean() }, closed);

/** The chaos engine is large, and most servers never use it. */
const load = async () => ({
  ...(await import('../experiments/index.ts')),
  ...(await import('../../chaos/index.ts')),
});

const ExperimentRequestSchema = Type.Object(
  {
    plan: Type.String({
      minLength: 1,
      maxLength: 100,
      pattern: '^[a-z][a-z0-9-]*$',
      examples: ['paused-nodes'],
      description:
        'The name of a listed fault plan, or of a single fault. With `definition`, it is `custom`.',
    }),
    definition: Type.Optional(
      Type.Unsafe<Readonly<Record<string, unknown>>>({
        type: 'object',
        additionalProperties: true,
        description: 'Your own fault plan, with the content of a fault profile file.',
      }),
    ),
    seed: Type.Optional(Type.Integer({ minimum: 0, maximum: 2 ** 32 })),
    forMs: Type.Optional(
      Type.Integer({
        minimum: 1_000,
        maximum: 3_600_000,
        description: 'How long faults are injected. Defaults to 30 seconds.',
      }),
    ),
    target: Type.Optional(
      Type.String({
        maxLength: 1_000,
        description:
          'The target of a single fault (`n2`, `n2/t1`, `n1>n2`) and its scope (`tool=charge`, `workflow=order`, `actorKind=cart`, `tenant=acme`), separated by commas.',
      }),
    ),
    figures: Type.Optional(
      Type.Unsafe<Readonly<Record<string, number>>>({
        type: 'object',
        additionalProperties: { type: 'number' },
        maxProperties: 20,
        examples: [{ status: 429 }],
        description: 'The parameters of a single fault; see docs/reference/faults.md.',
      }),
    ),
  },
  closed,
);
const StartSchema = Type.Object(
  {
    ...ExperimentRequestSchema.properties,
    skill: Type.Optional(
      Type.String({ maxLength: 200, description: 'The skill that runs as load.' }),
    ),
    input: Type.Optional(Type.Unknown({ description: 'The input of that skill. Any JSON.' })),
    expected: Type.Optional(
      Type.Unknown({
        description: 'The expected output. A run with any other output counts as failed.',
      }),
    ),
    rate: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: 1_000,
        description: "Runs started per second. With 0, the application's own work is judged.",
      }),
    ),
  },
  closed,
);

const FaultSchema = Type.Object(
  {
    fault: text,
    target: text,
    with: text,
    atMs: Type.Number({ description: 'The time since the first fault.' }),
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
    isBarred: Type.Boolean({ description: 'Fault injection is disabled on the nodes.' }),
    notes: Type.Array(text, {
      description: 'What to know before starting, such as which nodes are left out.',
    }),
  },
  closed,
);
/** A preview of the faults that an experiment would inject, and their targets. */
export type ExperimentCheckView = Static<typeof CheckSchema>;

const summary = {
  id: text,
  title: text,
  seed: count,
  startedAt: Type.String({ format: 'date-time' }),
  forMs: ms,
  by: text,
  about: Type.Array(text, { description: 'The targets of the faults.' }),
  verdict: Type.String({
    description: '`under way`, `passed`, `failed`, `stopped`, `no effect` or `not started`.',
  }),
};
const SummarySchema = Type.Object(summary, closed);
/** An experiment as it appears in a list. */
export type ExperimentSummaryView = Static<typeof SummarySchema>;

const ExperimentSchema = Type.Object(
  {
    ...summary,
    isOwn: Type.Boolean({
      description: 'This server runs the experiment, so it can be ended by its ID.',
    }),
    reasons: Type.Array(text, { description: 'Why the experiment did not pass.' }),
    faults: Type.Array(FaultSchema),
    figures: Type.Array(
      Type.Object(
        {
          what: Type.String({
            description: '`runs`, `turns` of actors, or `questions` for requests between nodes.',
          }),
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
      description: 'How often each fault took effect.',
    }),
    undoneBy: Type.Array(text, {
      description: 'Nodes that confirmed that their faults were reverted.',
    }),
    recoveredAfterMs: Type.Union([ms, Type.Null()], {
      description: 'The time from the last fault until everything worked again.',
    }),
    alerts: Type.Array(text, { description: 'Alerts raised during the experiment.' }),
    worst: Type.Array(
      Type.Object(
        { id: text, answer: text, elapsedMs: ms, code: Type.Union([text, Type.Null()]) },
        closed,
      ),
      { description: 'The runs with the worst outcomes.' },
    ),
    said: Type.Array(text, { description: 'The progress log of a running experiment.' }),
    picture: Type.String({ description: 'An SVG chart of latencies and faults.' }),
  },
  closed,
);
/** The report of an experiment, which may still be running. */
export type ExperimentView = Static<typeof ExperimentSchema>;

/** The experiment that this process is running, by data directory. */
const running = new Map<string, { readonly id: string; readonly stop: AbortController }>();

/** Ends the experiment that this process is running, so that it does not outlive its server. */
export const endExperimentOn = (dataDir: string): void =>
  running.get(dataDir)?.stop.abort('the shutdown of the HTTP API');

/** Caches the summaries of finished experiments, whose reports are large and never change. */
let summaries: ReadonlyMap<string, ExperimentSummaryView> = new Map();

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
  const { statsOf, PHASES, targetIn, attributesOf, chartOf, worstRuns, operationsIn } =
    await load();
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
    figures: operationsIn(report).flatMap((what) =>
      PHASES.map((when) => {
        const { p50Ms, p99Ms, ...found } = statsOf(report, what, when);
        const name = { run: 'runs', turn: 'turns', ask: 'questions' }[what];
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

type ExperimentBody = Static<typeof ExperimentRequestSchema>;
const requestOf = ({
  plan,
  definition,
  seed,
  forMs = FOR_MS,
  target,
  figures,
}: ExperimentBody) => ({
  profile: plan,
  definition: definition as Json | undefined,
  seed,
  forMs,
  target,
  figures: figures && Object.entries(figures).map(([name, value]) => `${name}=${value}`),
});

/** A definition cannot pass for a built-in plan, because the policy and the reports go by the name. */
async function prepared(
  { dataDir, body }: Pick<ApiRequest<unknown, ExperimentBody>, 'dataDir' | 'body'>,
  signal: AbortSignal,
) {
  if (body.definition !== undefined && body.plan !== CUSTOM_PLAN) {
    const expected = `"${CUSTOM_PLAN}", because the request has a definition`;
    return failure('ARGUMENT_INVALID', { argument: 'plan', found: body.plan, expected });
  }
  const { prepareExperiment } = await load();
  return prepareExperiment(dataDir, requestOf(body), signal);
}

/**
 * Resolves once the experiment has started. Fails with FAULTS_UNDER_WAY, POLICY_DENIED, or as
 * `prepareExperiment` does.
 */
async function startExperiment(
  request: ApiRequest<unknown, Static<typeof StartSchema>>,
): Promise<Result<{ readonly id: string }>> {
  const { dataDir, caller, body, permit } = request;
  const { runExperiment, reportName, reportsIn } = await load();
  const busy = () => failure('FAULTS_UNDER_WAY', { by: 'started through this server' });
  if (running.has(dataDir)) return busy();
  const { skill = GREETING.skill, input = body.skill ? undefined : GREETING.input } = body;
  const skills = await skillsOf(request);
  if (!skills.ok) return skills;
  const name = skill.replace(/@.*/, '');
  if (!skills.value.some((each) => each.name === name))
    return failure('SKILL_NOT_FOUND', { skill });
  const stop = new AbortController();
  const ended = new AbortController();
  const ready = await prepared(request, ended.signal);
  if (!ready.ok || ready.value.isBarred) {
    ended.abort();
    return ready.ok ? failure('FAULTS_BARRED', { by: 'an operator' }) : ready;
  }
  const target = targetFor({ ...request, body: { skill } });
  const permitted = target.ok ? await permit(body.plan) : target;
  if (!permitted.ok || !target.ok || running.has(dataDir)) {
    ended.abort();
    return permitted.ok ? busy() : permitted;
  }
  const labels = { experiment: body.plan };
  const run = { target: target.value, input: input as Json, tenant: caller.tenant, labels };
  const id = reportName(body.plan, realPorts.clock.wallMs());
  running.set(dataDir, { id, stop });
  const done = runExperiment({
    name: id,
    dataDir,
    wanted: requestOf(body),
    ready: ready.value,
    load: { run, rate: body.rate ?? RATE, expected: body.expected as Json },
    by: nameOf(caller),
    stop: stop.signal,
    tell: () => undefined,
  });
  const end = (): void => {
    running.delete(dataDir);
    ended.abort();
  };
  done.then(end, end);
  const { clock, timers } = realPorts;
  // Waits for the first report, so that the client's next request finds the experiment.
  for (const sinceMs = clock.monotonicMs(); !reportsIn(dataDir).includes(id);) {
    if (clock.monotonicMs() - sinceMs > START_TIMEOUT_MS) break;
    await sleep(timers, POLL_MS);
  }
  return success({ id });
}

const faultSwitch = (id: 'stopFaults' | 'allowFaults', summary: string): Operation =>
  operation(id, {
    method: 'POST',
    path: `/v1/faults/${id === 'stopFaults' ? 'stop' : 'allow'}`,
    summary,
    ...operator,
    body: Type.Object({}, closed),
    answer: Type.Object({ silent: Type.Array(text) }, closed),
    handle: async ({ dataDir, caller, permit }) => {
      const isLifted = id === 'allowFaults';
      const permitted = await permit();
      // Faults are stopped even if the nodes are too broken to evaluate the policy.
      if (!permitted.ok && (isLifted || permitted.error.code === 'POLICY_DENIED')) return permitted;
      running.get(dataDir)?.stop.abort(caller.name);
      const { stopFaults } = await load();
      const results = await stopFaults(dataDir, { by: nameOf(caller), isLifted });
      const silent = results.filter(({ isSilent }) => isSilent);
      return success({ silent: silent.map(({ name, state }) => `${name}: ${state}`) });
    },
  });

/** All of these need the operator role. */
export const EXPERIMENT_OPERATIONS: readonly Operation[] = [
  operation('listFaultPlans', {
    method: 'GET',
    path: '/v1/fault-plans',
    ...operator,
    summary: 'Lists the fault plans and single faults that can run on live nodes.',
    answer: Type.Object(
      {
        plans: Type.Array(
          Type.Object(
            {
              name: text,
              title: text,
              isSingle: Type.Boolean(),
              needsScenario: Type.Boolean({
                description:
                  'Only an experiment with a scenario can inject it, so this API refuses it.',
              }),
            },
            closed,
          ),
        ),
      },
      closed,
    ),
    handle: async () => {
      const { faultProfiles, FAULTS } = await load();
      const plans = (await faultProfiles()).filter(({ isLive }) => isLive);
      const faults = Object.values(FAULTS).filter(
        // A plan takes precedence over a fault of the same name.
        ({ isSimulatedOnly, name }) =>
          !isSimulatedOnly && !plans.some((plan) => plan.name === name),
      );
      return success({
        plans: [
          ...plans.map(({ name, title, needsScenario }) => ({
            name,
            title,
            isSingle: false,
            needsScenario,
          })),
          ...faults.map(({ name, title, needsScenario = false }) => ({
            name,
            title,
            isSingle: true,
            needsScenario,
          })),
        ],
      });
    },
  }),
  operation('checkExperiment', {
    method: 'POST',
    path: '/v1/experiments/check',
    ...operator,
    body: ExperimentRequestSchema,
    summary: 'Previews the faults and targets of an experiment without injecting anything.',
    answer: CheckSchema,
    isReadOnly: true,
    handle: async (request) => {
      const ready = await prepared(request, AbortSignal.abort());
      if (!ready.ok) return ready;
      const { liveSchedule, targetIn, attributesOf, plannedId } = await load();
      const { plan, seed, forMs, nodes, isBarred, notes } = ready.value;
      const names = Object.fromEntries(nodes.map(({ name }, at) => [plannedId(at), name]));
      return success({
        title: plan.title,
        seed,
        forMs,
        isBarred,
        notes: [...notes],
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
    body: StartSchema,
    summary: "Starts an experiment: injects a plan's faults under load, then reverts them.",
    answer: Type.Object({ id: text }, closed),
    handle: startExperiment,
  }),
  operation('listExperiments', {
    method: 'GET',
    path: '/v1/experiments',
    ...operator,
    summary: 'Lists experiments, newest first.',
    answer: Type.Object(
      {
        experiments: Type.Array(SummarySchema),
        isBarred: Type.Boolean({ description: 'Fault injection is disabled on the nodes.' }),
      },
      closed,
    ),
    handle: async ({ dataDir }) => {
      const { reportsIn, readReport, isBarred } = await load();
      const known = new Map(
        reportsIn(dataDir).map((id) => [
          id,
          summaries.get(id) ?? summaryOf(id, readReport(dataDir, id)),
        ]),
      );
      summaries = new Map([...known].filter(([, { verdict }]) => verdict !== 'under way'));
      return success({ experiments: [...known.values()], isBarred: await isBarred(dataDir) });
    },
  }),
  operation('getExperiment', {
    method: 'GET',
    path: '/v1/experiments/{id}',
    ...operator,
    summary: 'Returns the report of an experiment.',
    answer: ExperimentSchema,
    handle: async ({ dataDir, name }) => {
      const { reportsIn, readReport } = await load();
      const known = reportsIn(dataDir);
      const isOwn = running.get(dataDir)?.id === name;
      if (known.includes(name))
        return success(await viewOf(name, readReport(dataDir, name), isOwn));
      const expected =
        known.length === 0
          ? 'the ID of an experiment (none has run yet)'
          : 'the ID of a listed experiment';
      return failure('ARGUMENT_INVALID', { argument: 'id', found: name.slice(0, 100), expected });
    },
  }),
  operation('endExperiment', {
    method: 'POST',
    path: '/v1/experiments/{id}/end',
    ...operator,
    summary: 'Ends an experiment early: reverts its faults and writes its report.',
    body: Type.Object({}, closed),
    answer: DONE,
    handle: async ({ dataDir, name, permit, caller }) => {
      const permitted = await permit(name);
      if (!permitted.ok && permitted.error.code === 'POLICY_DENIED') return permitted;
      const current = running.get(dataDir);
      if (current?.id === name) current.stop.abort(caller.name);
      return success({ done: current?.id === name });
    },
  }),
  faultSwitch(
    'stopFaults',
    'Stops all faults on all nodes immediately and disables fault injection.',
  ),
  faultSwitch('allowFaults', 'Enables fault injection again.'),
];
