/**
 * Runs and their approvals belong to the cluster. Any node answers queries about all of them, and
 * routes a control operation to the node that has the run.
 */

import type { MemberReport } from '../../cluster/index.ts';
import {
  failure,
  type NodeId,
  type Result,
  type RunId,
  type StructuredOutcome,
  success,
} from '../../contracts/index.ts';
import type { ActorSystem, RefOf } from '../../kernel/index.ts';
import type { ApprovalView } from '../../sandbox/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { LogLine } from '../../telemetry/index.ts';
import type { NodeApprovals } from '../engine/approvals.ts';
import type { EventBatch, RunControl } from '../engine/run-control.ts';
import { isTransient, type RunEvent } from '../history/events.ts';
import type { RunReport } from '../history/run-report.ts';
import type { RunSummary } from '../history/run-summary.ts';
import type { RunQuery } from './merge-results.ts';
import {
  newestApprovals,
  newestLines,
  newestReport,
  newestRuns,
  sumCounts,
  withoutStaleMatches,
} from './merge-results.ts';
import {
  APPROVALS_MAX,
  type ControlOperation,
  isApproval,
  isEnds,
  isLogs,
  isReport,
  isRuns,
  LONG_POLL_MS,
  type LocalRuns,
  RUNS,
  runsActor,
} from './runs-actor.ts';

const ASK_MS = 3_000;
/** The timeout for a liveness probe. Failover of a dead node's runs is delayed by this long. */
const PROBE_MS = 1_500;

export interface ClusterRunsParts extends LocalRuns {
  readonly system: ActorSystem;
  readonly members: () => readonly MemberReport[];
}

/** Queries and controls the runs of all nodes in the cluster. */
export class ClusterRuns implements RunControl {
  readonly #parts: ClusterRunsParts;

  constructor(parts: ClusterRunsParts) {
    this.#parts = parts;
    const { system, query, control, approvals, keepsRuns, isOwn } = parts;
    treeOf(system).start('peers', RUNS, runsActor, { query, control, approvals, keepsRuns, isOwn });
  }

  /**
   * Merges the answers of all reachable nodes. The runs of an unreachable node show up once another
   * has taken them over.
   */
  async query(query: RunQuery): Promise<Result<unknown>> {
    const own = await this.#parts.query(query);
    const asked = this.#others();
    const others = await Promise.all(asked.map((node) => this.#ask<unknown>(node, 'query', query)));
    const answers = [own, ...others];
    const validate = { runs: isRuns, logs: isLogs, ends: isEnds }[query.kind as string] ?? isReport;
    const good = answers.flatMap((answer) =>
      answer.ok && validate(answer.value).ok ? [answer.value] : [],
    );
    if (query.kind === 'runs' && !own.ok) return own;
    if (good.length === 0) {
      // The node that has the run may have reported why it cannot be read.
      const unread = answers.find((each) => !each.ok && STORE_ERRORS.has(each.error.code));
      if (unread) return unread;
      const away = others.findIndex((each) => !each.ok && each.error.code !== 'RUN_NOT_FOUND');
      const run = 'run' in query ? query.run : String((query as { runId?: unknown }).runId);
      return away < 0 ? own : nodeUnreachable(run, asked[away] as NodeId);
    }
    if (query.kind === 'ends') return success(sumCounts(good as Record<string, number>[]));
    if (query.kind === 'logs') return success(newestLines(good as LogLine[][], query.limit));
    if (query.kind === 'runs')
      return success(
        await withoutStaleMatches(
          newestRuns(good as RunSummary[][], query.limit),
          query,
          async (again) => {
            const now = await this.query(again);
            return now.ok ? (now.value as readonly RunSummary[]) : [];
          },
        ),
      );
    return success(newestReport(good as RunReport[]));
  }

  /**
   * Returns whether a node responds now and is executing its runs, whatever its membership status
   * says.
   */
  readonly answers = async (node: NodeId): Promise<boolean> => {
    const reply = await this.#ask<boolean | null>(node, 'here', null, PROBE_MS);
    return reply.ok && reply.value !== false;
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

  readonly cancel: RunControl['cancel'] = (...args) => this.#route('cancel', args);
  readonly pause: RunControl['pause'] = (...args) => this.#route('pause', args);
  readonly goOn: RunControl['goOn'] = (...args) => this.#route('goOn', args);
  readonly signal: RunControl['signal'] = (...args) => this.#route('signal', args);
  readonly retry: RunControl['retry'] = (...args) => this.#route('retry', args);
  readonly fork: RunControl['fork'] = (...args) => this.#route('fork', args);
  readonly durability: RunControl['durability'] = (...args) => this.#route('durability', args);

  readonly follow: RunControl['follow'] = async (run, onEvent = () => undefined, left) => {
    let told = 0;
    const deliver = (event: RunEvent): void => {
      if (!isTransient(event)) told++;
      onEvent(event);
    };
    const own = await this.#parts.control.follow(run, deliver, left);
    if (own.ok || !NOT_HERE.has(own.error.code)) return own;
    let last: Result<StructuredOutcome> = own;
    for (const node of this.#others()) {
      const batch = await this.#followRemote(node, run, () => told, deliver, left);
      if (batch.ok || left?.aborted || !NOT_HERE.has(batch.error.code)) return batch;
      if (batch.error.code !== 'RUN_NOT_FOUND') last = followInterrupted(run, node);
    }
    return last;
  };

  async #followRemote(
    node: NodeId,
    run: string,
    told: () => number,
    deliver: (event: RunEvent) => void,
    left: AbortSignal | undefined,
  ): Promise<Result<StructuredOutcome>> {
    for (;;) {
      const request = { run, told: told() };
      const batch = await this.#ask<EventBatch>(node, 'hear', request, LONG_POLL_MS + ASK_MS);
      if (!batch.ok) return batch;
      const { events, outcome } = batch.value;
      events.forEach(deliver);
      if (outcome) return success(outcome);
      if (left?.aborted)
        return failure('RUN_INTERRUPTED', {
          runId: run as RunId,
          reason: 'the client has detached',
        });
    }
  }

  async #route<T>(operation: ControlOperation, args: readonly unknown[]): Promise<Result<T>> {
    const { control } = this.#parts;
    const own = await (control[operation] as (...args: readonly unknown[]) => Promise<Result<T>>)(
      ...args,
    );
    const isConflict = !own.ok && own.error.code === 'RUN_CONFLICT';
    if (isConflict && operation === 'retry') return (await this.#retryWhereItFailed(args)) ?? own;
    // A node that has just returned may not know yet that the run has moved, or what its state is.
    if (own.ok || !(isConflict || NOT_HERE.has(own.error.code))) return own;
    let last: Result<T> = own;
    for (const node of this.#others()) {
      const there = await this.#ask<T>(node, 'steer', { wish: operation, args });
      if (there.ok || !NOT_HERE.has(there.error.code)) return there;
      if (there.error.code !== 'RUN_NOT_FOUND' && !isConflict)
        last = nodeUnreachable(String(args[0]), node);
    }
    return last;
  }

  /**
   * Retries a run on the node where it failed. Another node may still have a stale copy that looks
   * active, so the newest history decides.
   */
  async #retryWhereItFailed<T>(args: readonly unknown[]): Promise<Result<T> | undefined> {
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
    // One of the two nodes is starting, stopping or partitioned, which says nothing about the run.
    if (answer.kind !== 'answered') return failure('PEER_AWAY', { peer: node });
    return answer.value as Result<T>;
  }
}

/** No reachable node has the run, but one node did not respond, so the caller may retry. */
const nodeUnreachable = (run: string, node: NodeId): Result<never> =>
  failure('NODE_AWAY', { reason: `no reachable node has ${run}, and ${node} is not responding` });

/** The same situation, as it is reported to a caller of `follow`. */
const followInterrupted = (run: string, node: NodeId): Result<never> => {
  const reason = `no reachable node has the run, and ${node} is not responding; another node will take over its runs shortly`;
  return failure('RUN_INTERRUPTED', { runId: run as RunId, reason });
};

const STORE_ERRORS: ReadonlySet<string> = new Set(['STORE_UNAVAILABLE', 'CONTENT_DAMAGED']);
const NOT_HERE: ReadonlySet<string> = new Set(['RUN_NOT_FOUND', 'RUN_INTERRUPTED', 'PEER_AWAY']);
