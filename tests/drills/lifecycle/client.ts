/** Sends requests and reads reports through the public API of the nodes, and records both. */

import type { SimulatedTime } from '../../../chaos/environment/index.ts';
import { type Result, success, within } from '../../../contracts/index.ts';
import type { ExecuteRequest } from '../../../runs/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import type { Fleet } from './fleet.ts';
import { type History, isOpen, nameOf, type Report, type Request } from './history.ts';
import { GRANTS } from './releases.ts';
import { SUBSCRIBER, traceIdOfJob } from './scenario.ts';
import type { Trace } from './simulate.ts';

type Subject = Pick<Request, 'kind' | 'job' | 'signal'>;

const READ_MS = 5_000;

export class Client {
  /** The jobs whose start was acknowledged, and the inboxes that have been seen. */
  readonly started = new Map<string, { runId: string; request?: ExecuteRequest }>();
  readonly #fleet: Fleet;
  readonly #history: History;
  readonly #time: SimulatedTime;
  readonly #trace: Trace;

  constructor(fleet: Fleet, history: History, time: SimulatedTime, trace: Trace) {
    this.#fleet = fleet;
    this.#history = history;
    this.#time = time;
    this.#trace = trace;
  }

  /** Detaches as soon as the start is acknowledged. */
  start(subject: Subject, request: ExecuteRequest): Promise<void> {
    return this.#send(subject, (node) => {
      const { promise, resolve } = Promise.withResolvers<Result<unknown>>();
      const left = new AbortController();
      const onEvent = (event): void => {
        if (event.type !== 'run.started') return;
        if (!request.key && !this.started.has(subject.job))
          this.started.set(subject.job, { runId: event.runId, request });
        resolve(success(event.runId));
      };
      const callerTrace = { traceparent: `00-${traceIdOfJob(subject.job)}-${'1'.repeat(16)}-01` };
      void node
        .execute({ ...request, callerTrace, grants: GRANTS }, onEvent, left.signal)
        .then(resolve);
      return promise.finally(() => left.abort());
    });
  }

  /** Addresses a job by the ID of its first run. Does nothing for a job that has not been started. */
  async control(
    subject: Subject,
    act: (runs: SkeinNode['runs'], runId: string, node: SkeinNode) => Promise<Result<unknown>>,
  ): Promise<void> {
    const { runId } = this.started.get(subject.job) ?? {};
    if (runId) await this.#send(subject, (node) => act(node.runs, runId, node));
  }

  /** Reads the runs that have changed, or also all unfinished ones. Returns whether it could read them all. */
  async observe(which: 'changed' | 'unfinished' = 'changed'): Promise<boolean> {
    const node = await this.#fleet.anyReader();
    return (await within(this.#time.timers, READ_MS, this.#read(node, which))) === true;
  }

  async #read(node: SkeinNode, which: 'changed' | 'unfinished'): Promise<boolean> {
    const listed = await node.query({ kind: 'runs', limit: 1_000, order: 'oldest' });
    if (!listed.ok) return false;
    for (const run of listed.value.filter(({ plan }) => plan !== SUBSCRIBER)) {
      const known = this.#history.reports.get(run.runId);
      const isSame = known?.run.changedAtMs === run.changedAtMs && known.run.state === run.state;
      if (isSame && !(which === 'unfinished' && isOpen(known))) continue;
      const report = await node.query({ kind: 'run', run: run.runId, withOutput: true });
      if (!report.ok) return false;
      this.#record(report.value as Report);
    }
    return true;
  }

  #record(report: Report): void {
    const { runId, state, changedAtMs } = report.run;
    const known = this.#history.reports.get(runId)?.run;
    if (known && known.changedAtMs > changedAtMs) return;
    if (known && this.#history.reports.get(runId).input.id !== report.input.id)
      this.#history.retire(runId);
    this.#history.reports.set(runId, report);
    if (report.input.isInbox && !report.input.round) this.started.set(report.input.id, { runId });
    if (known?.changedAtMs === changedAtMs && known.state === state) return;
    if (state === 'failed' && report.error !== null) this.#history.failures.push(report);
    this.#trace(`${nameOf(report)} ${runId} is ${state}`, report.error ?? report.waits);
  }

  async #send(subject: Subject, act: (node: SkeinNode) => Promise<Result<unknown>>): Promise<void> {
    const { clock } = this.#time;
    const node = await this.#fleet.anyNode();
    const releases = this.#fleet.deployedReleases();
    const fromMs = clock.wallMs();
    const result = await act(node);
    const error = result.ok ? undefined : result.error;
    const reply = result.ok ? result.value : undefined;
    this.#history.requests.push({
      ...subject,
      releases,
      error,
      reply,
      fromMs,
      untilMs: clock.wallMs(),
    });
    this.#trace(`${subject.kind} ${subject.job} at ${node.id}`, error?.message ?? 'acknowledged');
  }
}
