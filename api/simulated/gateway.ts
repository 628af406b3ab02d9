/**
 * Answers the requests of `skein/app` from simulated nodes. The real gateway needs sockets and real time, so
 * this maps the few routes that a scenario uses to the same requests of a node.
 */

import {
  CALLER_ID_LABEL,
  canonicalJson,
  failure,
  isRunId,
  type Json,
  onAbortDuring,
  type Result,
  type RunId,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { type ExecuteRequest, type RunReport, readStartBy, runIdForKey } from '../../runs/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import type { AppRequest } from '../app/requests.ts';
import { invalidArgument } from '../client/http-error.ts';
import { problemOf } from '../http/responses.ts';
import type { RunResultView } from '../http/run-results.ts';
import { viewOf } from '../http/run-views.ts';
import { statusOf } from '../http/schedules.ts';
import type { RunRequest } from '../http/tenant-runs.ts';
import { callInProcess } from '../index.ts';
import type { Balancer } from './balancer.ts';

const BY = 'the scenario';
const FOR_EVER = { timeoutMs: Number.POSITIVE_INFINITY, attemptMs: Number.POSITIVE_INFINITY };
const ACTIONS: ReadonlySet<string> = new Set(['signal', 'query', 'update', 'cancel', 'retry']);

export const unavailable = (what: string): Error =>
  invalidArgument('app', what, 'an operation that a simulation offers; see the type ScenarioApp');

export class SimulatedGateway {
  readonly #balancer: Balancer;
  readonly #tenant: TenantId;
  /** The workflow and the input with which each of the caller's IDs was first started. */
  readonly #started = new Map<string, string>();

  constructor(balancer: Balancer, tenant: string) {
    this.#balancer = balancer;
    this.#tenant = tenant as TenantId;
  }

  /** Rejects with a `SkeinHttpError`. */
  send({ path, body: given, idempotencyKey, until }: AppRequest): Promise<unknown> {
    const [, , collection, name = '', action] = path.replace(/\?.*/, '').split('/');
    const id = decodeURIComponent(name);
    const body = given && JSON.parse(JSON.stringify(given));
    if (collection === 'events') return this.#trigger('publish', { event: body });
    if (collection === 'schedules') return this.#schedule(id, action, body);
    if (id === '') return this.#start(body, idempotencyKey);
    if (action === 'result') return this.#result(id, until);
    if (action === undefined) return this.#onLatest(id, async (_, run) => success(viewOf(run)));
    if (!ACTIONS.has(action)) throw unavailable(`the route ${path}`);
    const orders: Readonly<Record<string, object>> = {
      query: body,
      cancel: { by: BY, graceful: { tenant: this.#tenant, idempotencyKey } },
    };
    const order = orders[action] ?? { by: BY, ...body, idempotencyKey };
    return this.#onLatest(id, async (node, { run }) => {
      const answer = await callInProcess(node, `/v1/runs/${run.runId}/${action}`, order);
      return answer.ok ? success({ value: answer.value ?? null }) : answer;
    });
  }

  #trigger<T>(kind: string, fields: object): Promise<T> {
    const request = { kind, tenant: this.#tenant, ...fields };
    return this.#balancer.send((node) => callInProcess<T>(node, '/v1/triggers', request));
  }

  async #schedule(id: string, action: string | undefined, definition: unknown): Promise<unknown> {
    if (action === 'delete') return this.#trigger('deleteSchedule', { id });
    type View = Parameters<typeof statusOf>[0];
    const view = await (action === undefined && definition
      ? this.#trigger<View>('setSchedule', { id, definition })
      : this.#trigger<View>('controlSchedule', { id, action: action ?? 'get' }));
    return statusOf(view, { role: 'admin' });
  }

  async #start(body: RunRequest, key: string | undefined): Promise<{ readonly id: RunId }> {
    const { id, skill = '', deployment, input, labels, context, signal } = body;
    const tenant = this.#tenant;
    const runId = runIdForKey(tenant, id ?? key ?? '');
    const digest = canonicalJson({ skill, input: (input ?? null) as Json });
    const deadline = readStartBy(body.startBy);
    const request = {
      target: { kind: 'skill', skill, deployment },
      tenant,
      input,
      context,
      labels: { ...labels, ...(id !== undefined && { [CALLER_ID_LABEL]: id }) },
      ...(deadline.ok && deadline.value),
      ...(body.key === undefined
        ? { runId, signal }
        : { key: body.key, idempotencyKey: key, signal, by: BY }),
    } as ExecuteRequest;
    const started = await this.#balancer.send(async (node) => {
      if (id !== undefined && (this.#started.get(id) ?? digest) !== digest)
        return failure('IDEMPOTENCY_KEY_REUSED', { key: id });
      const begun = await begin(node, request);
      const isRepeat = !begun.ok && begun.error.code === 'RUN_CONFLICT' && body.key === undefined;
      return isRepeat ? success(runId) : begun;
    });
    if (id !== undefined) this.#started.set(id, digest);
    return { id: started };
  }

  /** Unlike the real gateway, this holds the request until the run ends, so that idle time can be skipped. */
  #result(id: string, until: AbortSignal | undefined): Promise<RunResultView> {
    const { promise, resolve, reject } = Promise.withResolvers<RunResultView>();
    const follow = async (node: SkeinNode): Promise<Result<RunResultView>> => {
      const found = await this.#latest(node, id);
      if (!found.ok) return found;
      const followed = await node.runs.follow(found.value.run.runId, undefined, until);
      if (!followed.ok) return followed;
      const outcome = followed.value;
      if (outcome.ok && outcome.continuedAs) return follow(node);
      const run = outcome.runId;
      if (outcome.ok) return success({ run, isFinished: true, output: outcome.value });
      if (outcome.error.code === 'RUN_INTERRUPTED') return outcome;
      const { code, detail, thrownValue } = problemOf(outcome.error);
      return success({ run, isFinished: true, error: { code, detail, thrownValue } });
    };
    const attempt = async (node: SkeinNode): Promise<Result<RunResultView>> => {
      until?.throwIfAborted();
      const result = await follow(node);
      const isInterrupted = !result.ok && result.error.code === 'RUN_INTERRUPTED';
      return isInterrupted ? failure('NODE_AWAY', { reason: result.error.message }) : result;
    };
    this.#balancer.send(attempt, FOR_EVER).then(resolve, reject);
    return onAbortDuring(promise, until, () => reject(until?.reason));
  }

  #onLatest<T>(
    id: string,
    act: (node: SkeinNode, report: RunReport) => Promise<Result<T>>,
  ): Promise<T> {
    return this.#balancer.send(async (node) => {
      const found = await this.#latest(node, id);
      return found.ok ? act(node, found.value) : found;
    });
  }

  async #latest(node: SkeinNode, id: string): Promise<Result<RunReport>> {
    const tenant = this.#tenant;
    const run = isRunId(id) ? id : runIdForKey(tenant, id);
    const query = { kind: 'run', run, tenant, withOutput: true, orContinuation: true } as const;
    const found = await node.query(query);
    const next = found.ok && found.value.workflow?.continuedAs;
    return next ? this.#latest(node, next) : found;
  }
}

/** Resolves as soon as the run has started. It continues without the caller. */
function begin(node: SkeinNode, request: ExecuteRequest): Promise<Result<RunId>> {
  const { promise, resolve } = Promise.withResolvers<Result<RunId>>();
  const left = new AbortController();
  void node
    .execute(
      request,
      (event) => event.type === 'run.started' && resolve(success(event.runId)),
      left.signal,
      { failsAtQuota: true },
    )
    .then((outcome) => resolve(outcome.ok ? success(outcome.runId) : outcome));
  return promise.finally(() => left.abort());
}
