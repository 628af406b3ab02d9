/**
 * Observes the work that an application generates during an experiment. Runs come from the cluster's
 * index, which survives the loss of a node. Turns come from the counts of each node.
 */
import {
  type FaultScope,
  matchesScope,
  type Result,
  type RunId,
  sleep,
  success,
  type Timers,
  within,
} from '../../contracts/index.ts';
import type { RunFilter, RunSummary } from '../../runs/index.ts';
import type { TurnCount, TurnCounts } from '../../runtime/index.ts';
import type { FaultEvent } from '../plans/fault-schedule.ts';
import type { LiveNode } from './environment.ts';
import type { Sample } from './results.ts';

export interface ApplicationWorkParts {
  readonly experiment: string;
  /** The faults whose scopes select the work that is judged. With none, all work is only reported. */
  readonly judged: readonly FaultEvent[];
  readonly nodes: readonly LiveNode[];
  /** Lists runs of the whole cluster. */
  readonly searchRuns: (filter: RunFilter) => Promise<Result<readonly RunSummary[]>>;
  readonly timers: Timers;
  /** The wall time at which the experiment started, and the time since then. */
  readonly startedAtMs: number;
  readonly nowMs: () => number;
  readonly onSample: (sample: Sample) => void;
}

/** The number of failures by error code, for runs and for turns. */
export type Failures = Readonly<Record<'run' | 'turn', ReadonlyMap<string, number>>>;

/** What is known about an application's work once the cluster has recovered. */
export interface ObservedWork {
  readonly failures: Failures;
  /** The failures of the work that is not judged. */
  readonly otherFailures: Failures;
  /** The judged runs that started before the faults ended, and are still running or waiting. */
  readonly unfinished: number;
  /** Why the runs could not be listed at the end, if they could not. */
  readonly unread: string | undefined;
  /** The nodes that never reported their turns. */
  readonly silent: readonly string[];
}

const PAGE = 1_000;
/** A run appears in the index a moment after it has finished. */
const OVERLAP_MS = 3_000;
const TURNS_MS = 2_000;
const SETTLE_MS = 30_000;
const RETRY_MS = 1_000;
const READ_TRIES = 5;

const noFailures = () => ({ run: new Map<string, number>(), turn: new Map<string, number>() });
const keyOf = ({ isJudged, code, elapsedMs }: TurnCount): string =>
  `${isJudged} ${code} ${elapsedMs}`;

export class ApplicationWork {
  readonly #parts: ApplicationWorkParts;
  readonly #runScopes: readonly FaultScope[];
  readonly #turnScopes: FaultScope[];
  readonly #seen = new Set<RunId>();
  readonly #failures = noFailures();
  readonly #otherFailures = noFailures();
  readonly #turns = new Map<LiveNode, TurnCounts & { readonly readMs: number }>();
  /** A node or an index that is slow gets one request at a time. */
  readonly #busy = new Set<LiveNode | 'runs'>();
  #endedSinceMs: number;

  constructor(parts: ApplicationWorkParts) {
    const distinct = new Map(parts.judged.map(({ scope = {} }) => [JSON.stringify(scope), scope]));
    const scopes = [...distinct.values()];
    this.#parts = parts;
    this.#endedSinceMs = parts.startedAtMs;
    // Any run may call a tool or an actor, so those fields exclude no run.
    this.#runScopes = scopes.map(({ tool: _, actorKind: __, ...scope }) => scope);
    // A turn's report does not name the workflow that has called it.
    this.#turnScopes = scopes.map((scope) =>
      scope.actorKind === undefined ? scope : { actorKind: scope.actorKind, tenant: scope.tenant },
    );
  }

  /** Reads the work that has finished since the last call. */
  async poll(): Promise<void> {
    await Promise.all([this.#exclusively('runs', () => this.#pollRuns()), this.pollTurns()]);
  }

  /** Turns have no times of their own, so the experiment also calls this when a phase changes. */
  async pollTurns(): Promise<void> {
    const { nodes, timers } = this.#parts;
    const polls = nodes.map((node) => this.#exclusively(node, () => this.#pollTurnsOf(node)));
    await within(timers, TURNS_MS, Promise.all(polls));
  }

  /** Waits for the judged runs that the faults may have delayed, and then reads everything. */
  async finish(healedMs: number): Promise<ObservedWork> {
    const { startedAtMs, nowMs, timers, nodes } = this.#parts;
    const started = { sinceMs: startedAtMs, untilMs: Math.ceil(startedAtMs + healedMs) };
    let open: readonly RunSummary[] = [];
    for (const endMs = nowMs() + SETTLE_MS; this.#runScopes.length > 0;) {
      const found = await this.#readAll({ ...started, isOpen: true });
      open = found.ok ? found.value.filter(this.#isJudged) : open;
      const isBusy = open.some(({ state }) => state === 'running' || state === 'interrupted');
      if (!isBusy || nowMs() >= endMs) break;
      await sleep(timers, RETRY_MS);
    }
    // Only this search includes the runs that started before the experiment, because it reads the whole index.
    const ended = await this.#readAll({ endedSinceMs: startedAtMs });
    if (ended.ok) for (const run of ended.value) this.#addRun(run);
    for (const run of open) if (run.state === 'paused') this.#addRun(run);
    await this.pollTurns();
    return {
      failures: this.#failures,
      otherFailures: this.#otherFailures,
      unfinished: open.filter(({ runId }) => !this.#seen.has(runId)).length,
      unread: ended.ok ? undefined : ended.error.message,
      silent: nodes.flatMap((node) => (this.#turns.has(node) ? [] : node.name)),
    };
  }

  readonly #isJudged = ({ tenant, plan: workflow }: RunSummary): boolean =>
    this.#runScopes.some((scope) => matchesScope(scope, { tenant, workflow }));

  async #exclusively(source: LiveNode | 'runs', poll: () => Promise<void>): Promise<void> {
    if (this.#busy.has(source)) return;
    this.#busy.add(source);
    await poll().finally(() => this.#busy.delete(source));
  }

  async #pollRuns(): Promise<void> {
    const { startedAtMs, nowMs } = this.#parts;
    if (this.#runScopes.length === 0) return;
    const nextMs = Math.max(startedAtMs, Math.floor(startedAtMs + nowMs() - OVERLAP_MS));
    const found = await this.#search({ sinceMs: startedAtMs, endedSinceMs: this.#endedSinceMs });
    if (!found.ok) return;
    this.#endedSinceMs = nextMs;
    for (const run of found.value) this.#addRun(run);
  }

  async #readAll(filter: Partial<RunFilter>): Promise<Result<readonly RunSummary[]>> {
    for (let tries = 1; ; tries++) {
      const found = await this.#search({ ...filter, isWhole: true });
      if (found.ok || tries === READ_TRIES) return found;
      await sleep(this.#parts.timers, RETRY_MS);
    }
  }

  async #search(filter: Partial<RunFilter>): Promise<Result<readonly RunSummary[]>> {
    const runs: RunSummary[] = [];
    for (;;) {
      const last = runs.at(-1);
      const after = last && { after: { runId: last.runId, startedAtMs: last.startedAtMs } };
      const wanted = { ...filter, ...after, withoutExperiments: true, limit: PAGE };
      const page = await this.#parts.searchRuns(wanted);
      if (!page.ok) return page;
      runs.push(...page.value);
      if (page.value.length < PAGE) return success(runs);
    }
  }

  /** A paused run needs an operator, so it counts as a failure. A cancelled one does not count at all. */
  #addRun(run: RunSummary): void {
    const { runId, state, changedAtMs } = run;
    if (this.#seen.has(runId)) return;
    this.#seen.add(runId);
    if (run.code === 'RUN_CANCELLED') return;
    const { startedAtMs } = this.#parts;
    const fromMs = Math.max(run.startedAtMs, startedAtMs);
    const code = state === 'paused' ? 'paused' : (run.code ?? 'no code');
    this.#add(this.#isJudged(run), {
      what: 'run',
      runId,
      atMs: fromMs - startedAtMs,
      elapsedMs: Math.max(0, changedAtMs - fromMs),
      ...(state === 'succeeded' ? { answer: 'answered' } : { answer: 'failed', code }),
    });
  }

  async #pollTurnsOf(node: LiveNode): Promise<void> {
    const { experiment, nowMs } = this.#parts;
    const read = await node.turns({ experiment, scopes: this.#turnScopes });
    if (!read.ok) return;
    const readMs = nowMs();
    const last = this.#turns.get(node);
    this.#turns.set(node, { ...read.value, readMs });
    // A node that has restarted counts from zero.
    const earlier = last?.startedAtMs === read.value.startedAtMs ? last.counts : [];
    const before = new Map(earlier.map((each) => [keyOf(each), each.count]));
    const atMs = (readMs + (last?.readMs ?? readMs)) / 2;
    for (const each of read.value.counts) {
      const { isJudged, code, elapsedMs } = each;
      const count = each.count - (before.get(keyOf(each)) ?? 0);
      const end = code ? ({ answer: 'failed', code } as const) : ({ answer: 'answered' } as const);
      if (count > 0) this.#add(isJudged, { what: 'turn', atMs, elapsedMs, count, ...end });
    }
  }

  #add(isJudged: boolean, sample: Sample & { readonly what: keyof Failures }): void {
    const { what, code, count = 1 } = sample;
    const failures = (isJudged ? this.#failures : this.#otherFailures)[what];
    if (code !== undefined) failures.set(code, (failures.get(code) ?? 0) + count);
    if (isJudged) this.#parts.onSample(sample);
  }
}
