/**
 * Runs belong to their cluster, and so do the approvals that they wait for: whichever node is asked, it tells of those of all, and does with one what a
 * person wants where it is. Each node has an actor that answers the others.
 */

import Type from 'typebox';
import type { MemberReport } from '../../cluster/index.ts';
import {
  type Checked,
  checker,
  failure,
  type Json,
  type NodeId,
  type Result,
  type RunId,
  type StructuredOutcome,
  success,
} from '../../contracts/index.ts';
import { type ActorSystem, defineActor, type RefOf } from '../../kernel/index.ts';
import type { ApprovalView, Vote } from '../../sandbox/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { type LogFilter, type LogLine, LogLineSchema } from '../../telemetry/index.ts';
import type { NodeApprovals } from '../engine/judged.ts';
import type { RunControl, RunController } from '../engine/run-control.ts';
import { isPassing, type RunEvent } from '../history/events.ts';
import type { RunFilter, RunSummary } from '../history/run-index.ts';
import type { ReportWish, RunReport } from '../history/run-report.ts';

/** What is done with one run; the first argument is its ID. */
type Steering = Exclude<keyof RunControl, 'follow'>;

/** A query that every node of the cluster answers from its own journal or logs. */
export type RunQuery =
  | ({ readonly kind: 'runs' } & Partial<RunFilter>)
  | ({ readonly kind: 'run'; readonly run: string } & ReportWish)
  | { readonly kind: 'budget'; readonly runId: RunId }
  | { readonly kind: 'ends'; readonly sinceMs: number }
  | ({ readonly kind: 'logs' } & LogFilter);

interface Own {
  readonly query: (query: RunQuery) => Promise<Result<unknown>>;
  readonly control: RunController;
  readonly approvals: NodeApprovals;
  /** False once it drains: what it had is for others. */
  readonly keepsRuns: () => boolean;
  /** Whether a node is one of this operator's own. */
  readonly isOwn: (node: NodeId) => boolean;
}

const RUNS = 'runs';
const ASK_MS = 3_000;
/** For a node to say that it is there: runs of one that is gone stand still for as long. */
const HERE_MS = 1_500;
/** Whoever follows a run hears of it at least so often. */
const LISTEN_MS = 20_000;
const APPROVALS_MAX = 100;

const text = Type.String({ maxLength: 1_000 });
const some = Type.Optional(text);
const range = { sinceMs: Type.Optional(Type.Number()), untilMs: Type.Optional(Type.Number()) };
/** What comes from another node is looked at before it is believed. */
const checks = {
  query: checker(
    Type.Union([
      Type.Object({
        kind: Type.Literal('runs'),
        state: some,
        plan: some,
        skill: some,
        label: some,
        tenant: some,
        ...range,
        isOpen: Type.Optional(Type.Boolean()),
        longer: Type.Optional(Type.Object({ thanMs: Type.Number(), atMs: Type.Number() })),
        limit: Type.Optional(Type.Number()),
        of: Type.Optional(Type.Array(text)),
      }),
      Type.Object({
        kind: Type.Literal('logs'),
        of: Type.Optional(Type.Array(text)),
        skill: some,
        level: some,
        ...range,
        limit: Type.Number(),
      }),
      Type.Object({ kind: Type.Literal('ends'), sinceMs: Type.Number() }),
      Type.Object({
        kind: Type.Literal('run'),
        run: text,
        withOutput: Type.Optional(Type.Boolean()),
        tenant: some,
      }),
      Type.Object({ kind: Type.Literal('budget'), runId: text }),
    ]),
  ),
  steer: checker(
    Type.Object({
      wish: Type.Union(
        (['cancel', 'pause', 'goOn', 'signal', 'retry', 'fork', 'durability'] as const).map(
          (wish) => Type.Literal(wish),
        ),
      ),
      args: Type.Array(Type.Union([text, Type.Object({ by: text })]), { minItems: 1, maxItems: 3 }),
    }),
  ),
  hear: checker(Type.Object({ run: text, told: Type.Integer({ minimum: 0 }) })),
  vote: checker(
    Type.Object({
      approval: text,
      by: text,
      reason: some,
      signature: text,
      verdict: Type.Union([Type.Literal('approve'), Type.Literal('deny')]),
    }),
  ),
};

/** Of what other nodes answer: what is read of it here, and shown to people. */
const Time = Type.Number();
const RunShape = Type.Object({
  runId: text,
  plan: text,
  correlationId: text,
  tenant: text,
  node: text,
  state: text,
  startedAtMs: Time,
  changedAtMs: Time,
  code: Type.Union([text, Type.Null()]),
  elapsedMs: Type.Union([Time, Type.Null()]),
});
const isRuns = checker(Type.Array(RunShape));
const isLogs = checker(Type.Array(LogLineSchema));
const isEnds = checker(Type.Record(text, Type.Integer({ minimum: 0 })));
const isReport = checker(Type.Object({ run: RunShape }));
const isApproval = checker(
  Type.Object({
    approval: text,
    actionHash: text,
    call: text,
    correlationId: text,
    state: text,
    risk: text,
    requestedAtMs: Time,
    expiresAtMs: Time,
    approversNeeded: Time,
    args: Type.Array(Type.Unknown()),
    request: Type.Object({
      principal: Type.Object({ name: text, version: text, tenant: text, contentHash: text }),
      resource: Type.Object({ type: text, id: text }),
    }),
    approvedBy: Type.Array(text),
    askedBy: Type.Optional(text),
  }),
);

/** Answers other nodes for the runs of this one. */
const runsActor = defineActor({
  kind: RUNS,
  initial: (own: Own) => own,
  receive: {
    query: (own, query: RunQuery, ctx) =>
      ctx.replyLater(ifSound(checks.query(query), () => own.query(query))),
    steer: (own, order: { readonly wish: Steering; readonly args: readonly Json[] }, ctx) => {
      const steer = own.control[order.wish] as (
        ...args: readonly Json[]
      ) => Promise<Result<unknown>>;
      const { askedFrom } = ctx;
      const isStranger = askedFrom !== undefined && order.wish === 'fork' && !own.isOwn(askedFrom);
      const follow = () => (isStranger ? refuseFork(own, order.args) : steer(...order.args));
      return ctx.replyLater(ifSound(checks.steer(order), follow));
    },
    /** What has happened in a run after so many events, as soon as there is more; with its outcome when it is over. */
    hear: (own, request: { readonly run: string; readonly told: number }, ctx) =>
      ctx.replyLater(
        ifSound(checks.hear(request), () => own.control.hear(request.run, request.told, LISTEN_MS)),
      ),
    here: (own) => success(own.keepsRuns()),
    approvals: (own, _all: null, ctx) => ctx.replyLater(own.approvals.list(APPROVALS_MAX)),
    vote: (own, vote: Vote, ctx) =>
      ctx.replyLater(ifSound(checks.vote(vote), () => own.approvals.vote(vote))),
  },
});

/** A fork is a new run here, by any plan: it may read files, and is paid by the tenant. Failures: RUN_NOT_FOUND, ARGUMENT_INVALID. */
async function refuseFork({ query }: Own, [id]: readonly Json[]): Promise<Result<unknown>> {
  const found = await query({ kind: 'run', run: String(id) });
  const said = { found: 'one of another group', expected: 'the command to be given there' };
  return found.ok ? failure('ARGUMENT_INVALID', { argument: 'run to fork', ...said }) : found;
}

async function ifSound<T>(
  checked: Checked<unknown>,
  answer: () => Promise<Result<T>>,
): Promise<Result<T>> {
  if (checked.ok) return answer();
  return failure('ARGUMENT_INVALID', { argument: 'request', ...checked.mismatch });
}

/** Of a run that another node carries out. */
export interface Heard {
  readonly events: readonly RunEvent[];
  readonly outcome: StructuredOutcome | null;
}

export interface RunsOfAllParts extends Own {
  readonly system: ActorSystem;
  readonly members: () => readonly MemberReport[];
}

export class RunsOfAll implements RunControl {
  readonly #parts: RunsOfAllParts;

  constructor(parts: RunsOfAllParts) {
    this.#parts = parts;
    treeOf(parts.system).start('peers', RUNS, runsActor, parts);
  }

  /** Of nodes that answer; of those that do not others know what goes on. */
  async query(query: RunQuery): Promise<Result<unknown>> {
    const own = await this.#parts.query(query);
    const asked = this.#others();
    const others = await Promise.all(asked.map((node) => this.#ask<unknown>(node, 'query', query)));
    const answers = [own, ...others];
    const isSound = { runs: isRuns, logs: isLogs, ends: isEnds }[query.kind as string] ?? isReport;
    const good = answers.flatMap((answer) =>
      answer.ok && isSound(answer.value).ok ? [answer.value] : [],
    );
    if (query.kind === 'runs' && !own.ok) return own;
    if (good.length === 0) {
      // Whoever has the run may know why it cannot be read.
      const unread = answers.find((each) => !each.ok && OF_STORE.has(each.error.code));
      if (unread) return unread;
      const away = others.findIndex((each) => !each.ok && each.error.code !== 'RUN_NOT_FOUND');
      const run = 'run' in query ? query.run : String((query as { runId?: unknown }).runId);
      return away < 0 ? own : unsure(run, asked[away] as NodeId);
    }
    if (query.kind === 'ends') return success(addedCounts(good as Record<string, number>[]));
    if (query.kind === 'logs') return success(newestLines(good as LogLine[][], query.limit));
    if (query.kind === 'runs')
      return success(
        await asTheyAre(newestRuns(good as RunSummary[][], query.limit), query, async (again) => {
          const now = await this.query(again);
          return now.ok ? (now.value as readonly RunSummary[]) : [];
        }),
      );
    return success(newestReport(good as RunReport[]));
  }

  /** Whether a node answers now and goes on with its runs, whatever others have heard of it. */
  readonly answers = async (node: NodeId): Promise<boolean> => {
    const said = await this.#ask<boolean | null>(node, 'here', null, HERE_MS);
    return said.ok && said.value !== false;
  };

  readonly approvals: NodeApprovals = {
    list: async (limit = APPROVALS_MAX, tenant) => {
      const own = await this.#parts.approvals.list(limit, tenant);
      if (!own.ok) return own;
      const isMeant = ({ request }: ApprovalView): boolean =>
        tenant === undefined || request.principal.tenant === tenant;
      const all = [...own.value, ...(await this.#approvalsElsewhere()).filter(isMeant)];
      return success(newestApprovals(all).slice(0, limit));
    },
    show: async (approval) => {
      const own = await this.#parts.approvals.show(approval);
      const others = await this.#approvalsElsewhere();
      const [found] = newestApprovals([
        ...(own.ok ? [own.value] : []),
        ...others.filter((each) => each.approval === approval),
      ]);
      return found ? success(found) : own;
    },
    vote: async (vote) => {
      const own = await this.#parts.approvals.vote(vote);
      if (own.ok || own.error.code !== 'APPROVAL_NOT_FOUND') return own;
      for (const node of this.#others()) {
        const there = await this.#ask<ApprovalView>(node, 'vote', vote);
        const isView = there.ok && isApproval(there.value).ok;
        if (
          isView ||
          (!there.ok &&
            there.error.code.startsWith('APPROVAL_') &&
            there.error.code !== 'APPROVAL_NOT_FOUND')
        )
          return there;
      }
      return own;
    },
  };

  readonly cancel: RunControl['cancel'] = (...args) => this.#steer('cancel', args);
  readonly pause: RunControl['pause'] = (...args) => this.#steer('pause', args);
  readonly goOn: RunControl['goOn'] = (...args) => this.#steer('goOn', args);
  readonly signal: RunControl['signal'] = (...args) => this.#steer('signal', args);
  readonly retry: RunControl['retry'] = (...args) => this.#steer('retry', args);
  readonly fork: RunControl['fork'] = (...args) => this.#steer('fork', args);
  readonly durability: RunControl['durability'] = (...args) => this.#steer('durability', args);

  readonly follow: RunControl['follow'] = async (run, onEvent = () => undefined, left) => {
    let told = 0;
    const tell = (event: RunEvent): void => {
      if (!isPassing(event)) told++;
      onEvent(event);
    };
    const own = await this.#parts.control.follow(run, tell, left);
    if (own.ok || !NOT_HERE.has(own.error.code)) return own;
    let last: Result<StructuredOutcome> = own;
    for (const node of this.#others()) {
      const heard = await this.#hear(node, run, () => told, tell, left);
      if (heard.ok || left?.aborted || !NOT_HERE.has(heard.error.code)) return heard;
      if (heard.error.code !== 'RUN_NOT_FOUND') last = silent(run, node);
    }
    return last;
  };

  async #hear(
    node: NodeId,
    run: string,
    told: () => number,
    tell: (event: RunEvent) => void,
    left: AbortSignal | undefined,
  ): Promise<Result<StructuredOutcome>> {
    for (;;) {
      const request = { run, told: told() };
      const heard = await this.#ask<Heard>(node, 'hear', request, LISTEN_MS + ASK_MS);
      if (!heard.ok) return heard;
      const { events, outcome } = heard.value;
      events.forEach(tell);
      if (outcome) return success(outcome);
      if (left?.aborted)
        return failure('RUN_INTERRUPTED', { runId: run as RunId, reason: 'nobody listens now' });
    }
  }

  async #steer<T>(wish: Steering, args: readonly unknown[]): Promise<Result<T>> {
    const { control } = this.#parts;
    const own = await (control[wish] as (...args: readonly unknown[]) => Promise<Result<T>>)(
      ...args,
    );
    const isConflict = !own.ok && own.error.code === 'RUN_CONFLICT';
    if (isConflict && wish === 'retry') return (await this.#whereItFailed(args)) ?? own;
    // A node that is back may not know yet that its run has moved, and how it stands.
    if (own.ok || !(isConflict || NOT_HERE.has(own.error.code))) return own;
    let last: Result<T> = own;
    for (const node of this.#others()) {
      const there = await this.#ask<T>(node, 'steer', { wish, args });
      if (there.ok || !NOT_HERE.has(there.error.code)) return there;
      if (there.error.code !== 'RUN_NOT_FOUND' && !isConflict) last = unsure(String(args[0]), node);
    }
    return last;
  }

  /** A node that took a run for lost may still think that it goes on here. The newest record says where it has failed, and none but that one is gone on with. */
  async #whereItFailed<T>(args: readonly unknown[]): Promise<Result<T> | undefined> {
    const newest = await this.query({ kind: 'run', run: String(args[0]) });
    const { node, state } = newest.ok ? (newest.value as RunReport).run : {};
    const isElsewhere = state === 'failed' && node !== this.#parts.system.node;
    return isElsewhere ? this.#ask<T>(node as NodeId, 'steer', { wish: 'retry', args }) : undefined;
  }

  async #approvalsElsewhere(): Promise<readonly ApprovalView[]> {
    const asked = this.#others().map((node) =>
      this.#ask<readonly unknown[]>(node, 'approvals', null),
    );
    return (await Promise.all(asked)).flatMap((answer) =>
      answer.ok && Array.isArray(answer.value)
        ? (answer.value.filter((each) => isApproval(each).ok) as ApprovalView[])
        : [],
    );
  }

  #others(): readonly NodeId[] {
    const { system, members } = this.#parts;
    return members().flatMap(({ node, status }) =>
      node === system.node || (status !== 'alive' && status !== 'suspect') ? [] : node,
    );
  }

  async #ask<T>(
    node: NodeId,
    type: 'query' | 'steer' | 'hear' | 'here' | 'approvals' | 'vote',
    payload: unknown,
    timeoutMs = ASK_MS,
  ): Promise<Result<T>> {
    const { system } = this.#parts;
    const ref = system.refAt(`skein://${node}/main/root/${RUNS}`);
    if (!ref.ok) return ref;
    const runs = ref.value as RefOf<typeof runsActor>;
    const answer = await system.ask(runs, type, payload as never, { timeoutMs });
    // One of the two starts, ends or is cut off: what is asked is not there now, which says nothing of the run.
    if (answer.kind !== 'answered') return failure('PEER_AWAY', { peer: node });
    return answer.value as Result<T>;
  }
}

/** Nobody who answers knows of the run, and one does not answer: whoever asks may ask again. */
const unsure = (run: string, node: NodeId): Result<never> =>
  failure('NODE_AWAY', { reason: `no node that answers has ${run}, and ${node} does not answer` });

/** The same to whoever follows it. */
const silent = (run: string, node: NodeId): Result<never> => {
  const reason = `no node that answers has it, and ${node} does not: another goes on with its runs in a moment`;
  return failure('RUN_INTERRUPTED', { runId: run as RunId, reason });
};

const OF_STORE: ReadonlySet<string> = new Set(['STORE_UNAVAILABLE', 'CONTENT_DAMAGED']);
const NOT_HERE: ReadonlySet<string> = new Set(['RUN_NOT_FOUND', 'RUN_INTERRUPTED', 'PEER_AWAY']);

/** Of a run that has moved its earlier nodes have older copies. */
const isNewer = (run: RunSummary, other: RunSummary): boolean =>
  run.changedAtMs > other.changedAtMs;

/** Each once, newest first. As long as one node waits for people it waits, whatever others say. */
export function newestApprovals(views: readonly ApprovalView[]): readonly ApprovalView[] {
  const found = new Map<string, ApprovalView>();
  for (const view of views)
    if (!found.has(view.approval) || view.state === 'waiting') found.set(view.approval, view);
  return [...found.values()].sort((a, b) => b.requestedAtMs - a.requestedAtMs);
}

/** Counts by their names, of several nodes or threads together. */
export function addedCounts(
  all: readonly Readonly<Record<string, number>>[],
): Record<string, number> {
  const sum: Record<string, number> = {};
  for (const [code, count] of all.flatMap(Object.entries<number>))
    sum[code] = (sum[code] ?? 0) + count;
  return sum;
}

/** Of several nodes, oldest first. */
export const newestLines = (
  lists: readonly (readonly LogLine[])[],
  limit: number,
): readonly LogLine[] =>
  lists
    .flat()
    .toSorted((a, b) => a.time.localeCompare(b.time))
    .slice(-limit);

/** One list of several nodes, each run once. */
export function newestRuns(
  lists: readonly (readonly RunSummary[])[],
  limit = 20,
): readonly RunSummary[] {
  const latest = new Map<string, RunSummary>();
  for (const run of lists.flat()) {
    const other = latest.get(run.runId);
    if (!other || isNewer(run, other)) latest.set(run.runId, run);
  }
  return [...latest.values()].sort((a, b) => b.startedAtMs - a.startedAtMs).slice(0, limit);
}

/**
 * Without runs that stand so on one node alone, while another has gone on with them: somebody has let them go on there. `ask`: for the newest of
 * all nodes.
 */
export async function asTheyAre(
  found: readonly RunSummary[],
  { state, code }: Pick<RunFilter, 'state' | 'code'>,
  ask: (query: RunQuery & { readonly kind: 'runs' }) => Promise<readonly RunSummary[]>,
): Promise<readonly RunSummary[]> {
  if ((state === undefined && code === undefined) || found.length === 0) return found;
  const isLike = (run: RunSummary): boolean =>
    (state === undefined || run.state === state) && (code === undefined || run.code === code);
  const of = found.map(({ runId }) => runId);
  const now = new Map(
    (await ask({ kind: 'runs', of, limit: of.length })).map((run) => [run.runId, run]),
  );
  return found.filter((run) => {
    const newest = now.get(run.runId);
    return !newest || !isNewer(newest, run) || isLike(newest);
  });
}

/** What the node says of a run that has it now. */
export const newestReport = (reports: readonly RunReport[]): RunReport =>
  reports.reduce((best, each) => (isNewer(each.run, best.run) ? each : best));
