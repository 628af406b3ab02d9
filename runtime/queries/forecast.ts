/**
 * Forecasts a run without executing it: its calls, their policy decisions, its duration, and
 * whether its budget suffices.
 */
import { isIP } from 'node:net';
import { confidenceOf, contractOf, isOnce, type Quote, quoteOf } from '../../actors/index.ts';
import {
  type Budget,
  type CapabilityGrants,
  DEFAULT_TENANT,
  type Json,
  type Plan,
  type Result,
  type SkillPackage,
  type Step,
  success,
} from '../../contracts/index.ts';
import type { RunTable } from '../../runs/index.ts';
import {
  dependenciesOf,
  type ExecuteRequest,
  itemsOf,
  type PrepareParts,
  prepare,
  type RunDefinition,
  type RunReport,
  readsFiles,
  referencesIn,
  referencesOf,
  reportRun,
  stepOf,
  toolsOf,
  undoName,
} from '../../runs/index.ts';
import { addressRefusal, principalOf } from '../../sandbox/index.ts';
import type { JournalReader } from '../../store/index.ts';
import { delegationTermsOf, type NodeOptions } from '../node-options.ts';
import { explainCall } from '../policy/explain.ts';
import type { NodePolicy } from '../policy/node-policy.ts';

/** A range from a minimum to a maximum. */
export type Span = readonly [number, number];

/** One host call that a skill may make, and the decision that it would get. */
export interface ForecastCall {
  /** For example `http.request GET api.example.com`. */
  readonly call: string;
  /**
   * `asks`: the call needs approval. `depends`: the decision depends on attributes that are not
   * known in advance.
   */
  readonly verdict: 'allowed' | 'asks' | 'depends' | 'denied';
  readonly why: readonly string[];
}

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

type Resource = 'wallMs' | 'cpuMs' | 'attempts' | 'egressBytes' | 'tokens' | 'cost';

/** The forecast of a run. */
export interface Forecast {
  readonly plan: string;
  readonly steps: readonly ForecastStep[];
  /**
   * The number of earlier runs behind the estimates. With 0, they come from the limits of the
   * skills.
   */
  readonly runs: number;
  readonly expected: Readonly<Partial<Record<Resource, Span>>>;
  /** What cannot be forecast, in one sentence for each workflow among the steps. */
  readonly unknown?: readonly string[];
  /** References into the output of a step that may be skipped. They fail when it is. */
  readonly risks: readonly { readonly step: string; readonly reference: string }[];
  /** Budget limits that may be too low, or certainly are. */
  readonly short: readonly {
    readonly figure: Resource;
    readonly most: number;
    readonly isCertain: boolean;
  }[];
}

export interface ForecastParts extends PrepareParts {
  readonly rules: Pick<NodePolicy, 'inForce'>;
  readonly journal: JournalReader;
  readonly runs: RunTable;
  readonly options: NodeOptions;
}

/** With this many samples, the next run falls between their minimum and maximum 95% of the time. */
const RUNS = 39;
const DECIDED_BY_PEERS = 'decided by peers.yaml and the policy of both clusters';

/** Fails with the errors that would prevent the run from starting. */
export async function forecast(
  request: ExecuteRequest,
  parts: ForecastParts,
): Promise<Result<Forecast>> {
  const prepared = await prepare(request, parts);
  if (!prepared.ok) return prepared;
  const { plan, skills } = prepared.value;
  const past = await pastRuns({ plan: plan.plan, tenant: request.tenant ?? DEFAULT_TENANT }, parts);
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
  const steps = [...plan.steps, ...undos, ...called].map((step: Step): ForecastStep => {
    const skill = skills.get(step.skill) as SkillPackage;
    const isUpToCode = prepared.value.workflow !== undefined || paths.includes(step.id);
    const calls = isUpToCode ? success(null) : callsOf(step, prepared.value.input);
    const fails: readonly ForecastCall[] = calls.ok
      ? []
      : [{ call: 'itself', verdict: 'denied', why: [calls.error.message] }];
    const times = past.value.flatMap(
      ({ steps: all }) => all.find((each) => each.step === step.id)?.elapsedMs ?? [],
    );
    return {
      step: step.id,
      skill: skill.peer ? step.skill : `${skill.manifest.name}@${skill.manifest.version}`,
      needs: dependenciesOf(step),
      when: step.when ?? null,
      calls: calls.ok ? calls.value : null,
      elapsedMs: spanOf(times),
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
  });
  const expected = expectedOf(past.value, steps, prepared.value);
  return success({
    plan: plan.plan,
    steps,
    runs: past.value.length,
    expected,
    ...(workflows.length > 0 && { unknown: workflows.map(unknownAbout) }),
    risks: risksOf(plan),
    short: budgetShortfalls(plan.budget ?? {}, expected),
  });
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
  const call = { skill, ...contract.value, place, confidence: confidenceOf({ place, verify }) };
  const quote = quoteOf(call, delegationTermsOf(options));
  // Each replica is a paid call.
  const held = `${BigInt(quote.held) * BigInt(verify?.replicas ?? 1)}`;
  return quote.confidence > 0 || held !== '0' ? { quote: { ...quote, held } } : {};
}

/**
 * Returns the tenant's successful runs of the plan. Another tenant may have a plan of the same
 * name.
 */
async function pastRuns(
  of: { readonly plan: string; readonly tenant: string },
  { journal, runs }: ForecastParts,
): Promise<Result<readonly RunReport[]>> {
  const found = await runs.search({ ...of, state: 'succeeded', limit: RUNS });
  if (!found.ok) return found;
  const reports = await Promise.all(
    found.value.map(({ runId }) => reportRun(runId, journal, runs)),
  );
  const known = reports.flatMap((report) => (report.ok ? report.value : []));
  // A fork has reused steps that it did not execute, so it is no sample.
  return success(
    known.filter(({ steps }) => steps.every(({ done, attempts }) => attempts >= done)),
  );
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

function spanOf(values: readonly number[]): Span | null {
  if (values.length === 0) return null;
  // A small sample gets a wider range.
  const margin = values.length < RUNS ? 2 : 1;
  return [Math.min(...values) / margin, Math.max(...values) * margin];
}

/**
 * Counts a step's calls from the run's input, or returns null when other steps decide. Fails as the
 * step would.
 */
function callsOf(step: Step, input: Json): Result<number | null> {
  // The number of tool calls cannot be known in advance.
  if (step.tools) return success(null);
  if (dependenciesOf({ ...step, input: null, needs: [] }).length > 0 || step.id.includes(':'))
    return success(null);
  const items = itemsOf(step, { input, steps: {} });
  if (!items.ok) return items;
  if (items.value?.length === 0) return success(0);
  return success(readsFiles(step) ? null : (items.value?.length ?? 1));
}

function expectedOf(
  past: readonly RunReport[],
  steps: readonly ForecastStep[],
  { plan, skills, terms }: Pick<RunDefinition, 'plan' | 'skills' | 'terms'>,
): Forecast['expected'] {
  if (past.length > 0) {
    const figures = past.map(({ run, used, attempts }) => ({
      wallMs: run.elapsedMs ?? 0,
      cpuMs: used.cpuMs,
      attempts,
      egressBytes: used.egressBytes,
      tokens: used.tokens,
      cost: used.cost ?? 0,
    }));
    const names = ['wallMs', 'cpuMs', 'attempts', 'egressBytes', 'tokens', 'cost'] as const;
    const least = steps.reduce((sum, { calls }) => sum + (calls ?? 0), 0);
    const spans = names.flatMap((name) => {
      const [from, to] = spanOf(figures.map((each) => each[name])) ?? [0, 0];
      const span: Span =
        name === 'attempts' ? [Math.max(least, Math.ceil(from)), Math.max(least, to)] : [from, to];
      return to > 0 ? [[name, span] as const] : [];
    });
    return Object.fromEntries(spans);
  }
  const least = steps.reduce((sum, { calls }) => sum + (calls ?? 0), 0);
  // The number of calls depends on earlier steps.
  if (steps.some(({ calls, when }) => calls === null && when === null)) return {};
  if ([...skills.values()].some(({ manifest }) => manifest.workflow)) return {};
  let [attempts, cpuMs] = [0, 0];
  for (const [at, step] of plan.steps.entries()) {
    const contract = contractOf((skills.get(step.skill) as SkillPackage).manifest, terms);
    const made = (steps[at]?.calls ?? 1) * (step.retry?.attempts ?? 1);
    attempts += made;
    cpuMs += made * (contract.ok ? contract.value.resources.cpuMs : 0);
  }
  return { attempts: [least, attempts], cpuMs: [0, cpuMs] };
}

const budgetShortfalls = (budget: Budget, expected: Forecast['expected']): Forecast['short'] =>
  (Object.entries(expected) as [Resource, Span][]).flatMap(([figure, [least, most]]) => {
    const limit = budget[figure];
    if (limit === undefined || most <= limit) return [];
    return [{ figure, most: limit, isCertain: least > limit }];
  });

/** Returns the decision for each capability in the skill's manifest. */
function decisionsFor(
  skill: SkillPackage,
  { terms }: Pick<RunDefinition, 'terms'>,
  {
    rules,
    tenant = DEFAULT_TENANT,
  }: Pick<ForecastParts, 'rules'> & { readonly tenant: ExecuteRequest['tenant'] },
  /** The part of the step's input that the plan states. */
  given?: unknown,
): readonly ForecastCall[] {
  if (skill.peer)
    return [{ call: `peer.forward ${skill.peer}`, verdict: 'depends', why: [DECIDED_BY_PEERS] }];
  const contract = contractOf(skill.manifest, terms);
  if (!contract.ok) return [{ call: 'run', verdict: 'denied', why: [contract.error.message] }];
  const principal = principalOf(skill, tenant);
  const { grants } = contract.value;
  const { http } = grants;
  return exampleCalls(skill.manifest, grants, given).flatMap(({ name, args, about }) => {
    const explained = explainCall({ principal, contract: contract.value, name, args }, rules);
    if (!explained.ok) return [];
    const { decision, needed, isConditional } = explained.value;
    const call = `${name}${about ? ` ${about}` : ''}`;
    const unreachable = name === 'http.request' && privateHost(args, http);
    if (unreachable && needed.length === 0) return { call, verdict: 'denied', why: [unreachable] };
    if (isConditional)
      return {
        call,
        verdict: 'depends',
        why: ['the policy permits only some of these requests, depending on their attributes'],
      };
    const needsApproval = decision.allowed && decision.risk !== 'low' && needed.length === 1;
    // An unsandboxed skill cannot resume after approval, and an at-most-once call may not start over.
    const once =
      needsApproval && isOnce(skill) && skill.manifest.sandbox === false
        ? ['the run fails until this is approved, and must then be retried']
        : [];
    const verdict = needed.length === 0 ? 'allowed' : needsApproval ? 'asks' : 'denied';
    const what =
      verdict === 'denied'
        ? needed.map((each) => each.replace(/^permit (.*);$/, 'the policy needs: permit $1'))
        : needed;
    return { call, verdict, why: [...what, ...once] };
  });
}

/** Returns why the egress guard would refuse a host that is an IP address or localhost. */
function privateHost(args: readonly Json[], http: CapabilityGrants['http']): string | undefined {
  const { hostname = '' } = URL.parse(String(Object(args[0]).url)) ?? {};
  const address = hostname === 'localhost' ? '127.0.0.1' : hostname.replace(/^\[|\]$/g, '');
  const { privateAddresses = false } = http ?? {};
  return isIP(address) === 0 ? undefined : addressRefusal(address, { privateAddresses });
}

interface ExampleCall {
  readonly name: string;
  readonly args: readonly Json[];
  /** The target of the call, for display. */
  readonly about?: string;
}

/**
 * Returns one example call for each host, channel, model and so on. Only the skill knows the real
 * arguments.
 */
function exampleCalls(
  { capabilities = {}, effects }: Pick<SkillPackage['manifest'], 'capabilities' | 'effects'>,
  granted: CapabilityGrants,
  given: unknown,
): readonly ExampleCall[] {
  // For a skill that requests any host, channel or model, the granted ones are used.
  const { http, fs, kv, secret, actor, notify, llm, memory } = capabilities;
  const isReader = effects === 'read' || effects === 'none';
  const isForAll = http?.hosts.includes('*') === true;
  const wanted = isForAll ? (granted.http ?? { hosts: ['*'] }) : http;
  const input = Object(given) as Readonly<Record<string, Json>>;
  const { model, otherwise, channel, agent, index, texts, to, cc, bcc } = input;
  // `vector_search` uses no index if it is given texts.
  const memories =
    texts !== undefined && index === undefined && agent === undefined ? undefined : memory?.agents;
  const recipients = [to, cc, bcc]
    .flat()
    .filter((each) => typeof each === 'string' && !each.includes('${'));
  const targetsOf = (
    asked: readonly string[] = [],
    has: readonly string[] = [],
    ...named: unknown[]
  ) => {
    const plain = named.flat().filter((name) => typeof name === 'string' && !name.includes('${'));
    if (!asked.includes('*')) return asked;
    // The capability is optional here: the plan names no target, and none is granted.
    if (has.length === 0 && named.every((name) => name === undefined)) return [];
    return plain.length > 0 ? (plain as string[]) : has.length > 0 ? has : asked;
  };
  const { hosts = [], methods = ['GET'] } = wanted ?? {};
  return [
    { name: 'run', args: [] },
    ...hosts.flatMap((host) =>
      methods.map((method) => ({
        name: 'http.request',
        about: `${method} ${host}`,
        args: [{ url: `https://${host === '*' ? 'example.com' : host}/`, method }],
      })),
    ),
    ...(fs ? [{ name: 'fs.read', args: ['file'] }] : []),
    ...(fs === 'write' ? [{ name: 'fs.write', args: ['file', ''] }] : []),
    ...(kv
      ? [
          { name: 'kv.get', args: ['key'] },
          { name: 'kv.set', args: ['key', null] },
        ]
      : []),
    ...(secret?.reveal
      ? secret.names.map((name) => ({ name: 'secret.get', args: [name], about: name }))
      : []),
    ...(actor?.kinds ?? []).map((kind) => ({
      name: 'actor.ask',
      args: [kind, 'key', 'message', null],
      about: kind,
    })),
    ...targetsOf(notify?.channels, granted.notify?.channels, channel).map((channel) => ({
      name: 'notify.send',
      args: [{ channel, subject: 'a note', text: '', to: recipients as string[] }],
      about: channel,
    })),
    ...targetsOf(llm?.models, granted.llm?.models, model, otherwise).map((model) => ({
      name: 'llm.complete',
      args: [{ model, messages: [{ role: 'user', content: '' }] }],
      about: model,
    })),
    ...targetsOf(memories, granted.memory?.agents, agent ?? index).flatMap((agent) =>
      Object.entries(index === undefined ? FACT_CALLS : INDEX_CALLS)
        .slice(0, isReader ? 1 : undefined)
        .map(([call, args]) => ({
          name: `memory.${call}`,
          args: [{ agent, ...args }],
          about: agent,
        })),
    ),
  ];
}

/** Samples of the memory calls. The first of each kind only reads. */
const FACT_CALLS: Record<string, object> = {
  recall: {},
  remember: { text: 'a fact' },
  forget: { ids: [] },
};
const INDEX_CALLS: Record<string, object> = {
  search: { query: 'a word' },
  index: { passages: [] },
  unindex: { ids: [] },
};
