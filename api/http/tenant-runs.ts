/** The runs of whoever comes in: those of other tenants are not there, and what is asked for twice is begun once. */

import { hash } from 'node:crypto';
import {
  checkedCanonicalJson,
  type Failure,
  failure,
  type Json,
  KeyedMutex,
  type Plan,
  RequestCoalescer,
  type Result,
  type RunId,
  type SkillManifest,
  sleep,
  success,
  within,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { GroupStatus } from '../../ops/index.ts';
import type { RunEvent, RunReport } from '../../runs/index.ts';
import type { ControlClient, ControlRun } from '../control/client.ts';
import type { Caller } from './api-keys.ts';
import type { Quotas } from './quotas.ts';
import { KEY_LABEL, REQUEST_LABEL } from './run-views.ts';

interface Door {
  readonly caller: Caller;
  readonly node: ControlClient;
}

/** Failures: RUN_NOT_FOUND, and those of journals. */
export const ownRun = (
  { node, caller: { tenant } }: Door,
  run: string,
): Promise<Result<RunReport>> =>
  looksAt(node).ask(`${tenant} ${run}`, () =>
    node.post<RunReport>('/v1/queries', { kind: 'run', run, withOutput: true, tenant }),
  );

/** Many people look at one run. */
const looks = new WeakMap<ControlClient, RequestCoalescer>();
function looksAt(node: ControlClient): RequestCoalescer {
  const known = looks.get(node) ?? new RequestCoalescer(realPorts.timers);
  looks.set(node, known);
  return known;
}

/** As records have whoever did something. */
export const nameOf = ({ name, id }: Caller): string => `${name} (key ${id})`;

/** What a program asks to have run. */
export interface RunWish {
  readonly plan?: Plan;
  readonly skill?: string;
  readonly input?: unknown;
  readonly labels?: Readonly<Record<string, string>>;
}

interface Begin extends Door {
  readonly quotas: Quotas;
  readonly body: RunWish;
  readonly query: { readonly waitMs?: number };
  readonly idempotencyKey: string | undefined;
  /** Instead of what `body` names: the door itself vouches for it. */
  readonly target?: ControlRun['target'];
  readonly origin?: ControlRun['origin'];
  readonly left: AbortSignal;
  /** Hears all that happens in it, for as long as somebody waits. */
  readonly onEvent?: (event: RunEvent) => void;
}

/** Whoever asks for the same run comes after who asked first. */
const turns = new KeyedMutex();
/** Somebody else has begun it meanwhile, by another door. */
const BEGUN: ReadonlySet<string> = new Set(['RUN_CONFLICT', 'JOURNAL_CONFLICT']);
const LOOKS_MAX = 100;
const LOOK_AGAIN_MS = 50;

/** @returns its ID, when it has begun and is over, or `waitMs` have passed. Failures: those of a run that does not begin. */
export async function beginRun(asked: Begin): Promise<Result<RunId>> {
  const target = asked.target ? success(asked.target) : targetFor(asked);
  if (!target.ok) return target;
  const begun = await (asked.idempotencyKey === undefined
    ? begin(asked, { target: target.value })
    : beginOnce(asked, asked.idempotencyKey, target.value));
  if (begun.ok) await overIn(asked, begun.value, asked.query.waitMs);
  return begun;
}

/** Settles when a run is over, or nobody waits for it any more. */
export async function overIn(
  { node, left }: Pick<Begin, 'node' | 'left'>,
  run: string,
  waitMs = 0,
): Promise<void> {
  if (waitMs === 0) return;
  const enough = new AbortController();
  const over = node.follow(run, () => undefined, AbortSignal.any([left, enough.signal]));
  await within(realPorts.timers, waitMs, over);
  enough.abort();
}

/** The run is the same for the same key of the same tenant, whichever node carries it out. Failure of its own: IDEMPOTENCY_KEY_REUSED. */
async function beginOnce(
  asked: Begin,
  key: string,
  target: ControlRun['target'],
): Promise<Result<RunId>> {
  const runId = runIdFor(asked.caller, key);
  const text = checkedCanonicalJson(asked.body, 'body');
  if (!text.ok) return text;
  const request = digest(text.value);
  return turns.take(runId, async (): Promise<Result<RunId>> => {
    const found = await sameRun(asked, runId, request);
    if (found) return found;
    const begun = await begin(asked, { target, runId, labels: { [REQUEST_LABEL]: request } });
    if (begun.ok || !BEGUN.has(begun.error.code)) return begun;
    // Another door was first: its run is seen as soon as its record is written.
    for (let looks = 0; looks < LOOKS_MAX && !asked.left.aborted; looks++) {
      const other = await sameRun(asked, runId, request);
      if (other) return other;
      await sleep(realPorts.timers, LOOK_AGAIN_MS);
    }
    return begun;
  });
}

/** Undefined: nobody has begun it. Failures: IDEMPOTENCY_KEY_REUSED, and those of journals. */
async function sameRun(
  asked: Begin,
  runId: RunId,
  request: string,
): Promise<Result<RunId> | undefined> {
  const found = await ownRun(asked, runId);
  if (!found.ok) return found.error.code === 'RUN_NOT_FOUND' ? undefined : found;
  if (found.value.labels.includes(`${REQUEST_LABEL}=${request}`)) return success(runId);
  return failure('IDEMPOTENCY_KEY_REUSED', { key: asked.idempotencyKey?.slice(0, 100) ?? '' });
}

/** Of the run that is begun by an idempotency key. */
export const runIdFor = ({ tenant }: Caller, key: string): RunId =>
  `run-${digest(`${tenant}\n${key}`)}` as RunId;

const digest = (text: string): string => hash('sha256', text).slice(0, 16);

/** Settles as soon as the run has begun: it goes on by itself. */
const begin = (
  { caller, node, body, quotas, left, onEvent, origin }: Begin,
  { labels, ...wish }: Pick<ControlRun, 'target'> & Pick<RunWish, 'labels'> & { runId?: RunId },
): Promise<Result<RunId>> =>
  quotas.admit({ tenant: caller.tenant, node }, async (profile) => {
    const begun = Promise.withResolvers<RunId>();
    const enough = new AbortController();
    const run = {
      ...wish,
      profile,
      tenant: caller.tenant,
      labels: { ...body.labels, ...labels, [KEY_LABEL]: caller.id },
      ...(origin ? { origin } : {}),
      ...(body.input === undefined ? {} : { input: body.input as Json }),
    };
    const hear = (event: RunEvent): void => {
      if (event.type === 'run.started') begun.resolve(event.runId);
      onEvent?.(event);
    };
    const until = onEvent ? left : enough.signal;
    const first = await Promise.race([begun.promise, node.run(run, hear, until)]);
    enough.abort();
    if (typeof first === 'string') return success(first);
    if (!first.ok) return first;
    const { outcome } = first.value;
    return outcome.ok ? success(outcome.runId) : { ok: false, error: outcome.error };
  });

/** Those that the tenant may call. Failures: those of `tenants.yaml`. */
export async function skillsOf({
  node,
  caller,
  quotas,
}: Pick<Begin, 'node' | 'caller' | 'quotas'>): Promise<Result<readonly SkillManifest[]>> {
  const terms = quotas.termsOf(caller.tenant);
  if (!terms.ok) return terms;
  const { skills } = terms.value;
  const found = await node.get<readonly SkillManifest[]>('/v1/skills');
  if (!found.ok) return found;
  return success(found.value.filter(({ name }) => skills?.includes(name) ?? true));
}

/** Of a run that somebody waits for: when they leave it is cancelled. Failures: those of a run that does not begin. */
export async function runToEnd(
  asked: Omit<Begin, 'query' | 'idempotencyKey'> & { readonly waitMs: number },
): Promise<Result<RunReport>> {
  const { caller, node, left, waitMs } = asked;
  const begun = await beginRun({ ...asked, query: { waitMs }, idempotencyKey: undefined });
  if (!begun.ok) return begun;
  if (left.aborted) await node.post(`/v1/runs/${begun.value}/cancel`, { by: nameOf(caller) });
  return ownRun(asked, begun.value);
}

/** What is told of nodes, with the names that their group has for them. */
export async function withNodeNames<T>(node: ControlClient, told: T): Promise<T> {
  const status = await node.get<Partial<GroupStatus>>('/v1/status');
  const nodes = (status.ok && status.value.nodes) || [];
  const text = nodes.reduce(
    (all, { node: id, name }) => (id === null ? all : all.replaceAll(id, name)),
    JSON.stringify(told),
  );
  return JSON.parse(text) as T;
}

const FILES = /^\.|\/|\.(ya?ml|json|[cm]?[jt]s)$/;
/** What a caller's plan may give to its skills; all else the operator gives, by policy. */
const MAY_GRANT: ReadonlySet<string> = new Set(['http', 'fs', 'kv', 'random', 'clock', 'log']);

const wrong = (pointer: string, found: string, expected: string): Failure =>
  failure('PLAN_INVALID', { pointer, found: found.slice(0, 100), expected });

/** Whoever comes in by HTTP has nothing read that is not registered. Failure: PLAN_INVALID. */
export const refuseFile = (skill: string, pointer = '/skill'): Failure | undefined =>
  FILES.test(skill) ? wrong(pointer, skill, 'the name of a skill that the node holds') : undefined;

/** What somebody wishes to have run, where a plan or skill of theirs may be. Failures: those of `targetOf`. */
export function targetFor({
  body,
  quotas,
  caller,
}: Pick<Begin, 'body' | 'quotas' | 'caller'>): Result<ControlRun['target']> {
  const terms = quotas.termsOf(caller.tenant);
  const { http } = (terms.ok && terms.value.grants) || {};
  return targetOf(body, http?.privateAddresses === true);
}

/** A plan from outside reads no file of the node, and gives nothing that is the operator's. Failures: ARGUMENT_INVALID, PLAN_INVALID. */
function targetOf({ plan, skill }: RunWish, mayGoInside: boolean): Result<ControlRun['target']> {
  if ((plan === undefined) === (skill === undefined)) {
    const found = plan === undefined ? 'neither plan nor skill' : 'both plan and skill';
    return failure('ARGUMENT_INVALID', { argument: 'body', found, expected: 'one of them' });
  }
  if (skill !== undefined) return refuseFile(skill) ?? success({ kind: 'skill', skill });
  const { grants, steps } = Object(plan) as Partial<Plan>;
  const { http, ...others } = Object(grants) as NonNullable<Plan['grants']>;
  const notTheirs = Object.keys(others).find((name) => !MAY_GRANT.has(name));
  if (notTheirs)
    return wrong(`/grants/${notTheirs}`, 'a grant', 'the policy of the operator to give it');
  if (Object(http).privateAddresses && !mayGoInside) {
    const expected = 'the operator to give them: `grants` of the tenant in tenants.yaml';
    return wrong('/grants/http/privateAddresses', 'true', expected);
  }
  for (const [at, step] of (Array.isArray(steps) ? steps : []).entries()) {
    const { skill: wanted, undo, tools, forEach } = Object(step) as Partial<Plan['steps'][number]>;
    for (const [name, pointer] of [
      [wanted, 'skill'],
      [undo?.skill, 'undo/skill'],
      ...(Array.isArray(tools) ? tools : []).map((tool, place) => [
        typeof tool === 'string' ? tool : Object(tool).skill,
        `tools/${place}`,
      ]),
    ]) {
      const refused = name === undefined ? undefined : refuseFile(name, `/steps/${at}/${pointer}`);
      if (refused) return refused;
    }
    const ofFiles = (['chunkBytes', 'encoding'] as const).find((name) => Object(forEach)[name]);
    if (ofFiles)
      return wrong(
        `/steps/${at}/forEach/${ofFiles}`,
        'files',
        'values: those of the node are not for others',
      );
  }
  return success({ kind: 'plan', plan });
}
