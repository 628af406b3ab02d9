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
import type { Heard, RunControl } from '../engine/run-control.ts';
import { isPassing, type RunEvent } from '../history/events.ts';
import type { RunReport } from '../history/run-report.ts';
import type { RunSummary } from '../history/run-summary.ts';
import type { RunQuery } from './merge-results.ts';
import {
  addedCounts,
  asTheyAre,
  newestApprovals,
  newestLines,
  newestReport,
  newestRuns,
} from './merge-results.ts';
import {
  APPROVALS_MAX,
  isApproval,
  isEnds,
  isLogs,
  isReport,
  isRuns,
  LISTEN_MS,
  type Own,
  RUNS,
  runsActor,
  type Steering,
} from './runs-actor.ts';

const ASK_MS = 3_000;
/** The timeout for a liveness probe. Failover of a dead node's runs is delayed by this long. */
const HERE_MS = 1_500;

export interface RunsOfAllParts extends Own {
  readonly system: ActorSystem;
  readonly members: () => readonly MemberReport[];
}

/** Queries and controls the runs of all nodes in the cluster. */
export class RunsOfAll implements RunControl {
  readonly #parts: RunsOfAllParts;

  constructor(parts: RunsOfAllParts) {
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
    const isSound = { runs: isRuns, logs: isLogs, ends: isEnds }[query.kind as string] ?? isReport;
    const good = answers.flatMap((answer) =>
      answer.ok && isSound(answer.value).ok ? [answer.value] : [],
    );
    if (query.kind === 'runs' && !own.ok) return own;
    if (good.length === 0) {
      // The node that has the run may have reported why it cannot be read.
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

  /**
   * Returns whether a node responds now and is executing its runs, whatever its membership status
   * says.
   */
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
        return failure('RUN_INTERRUPTED', {
          runId: run as RunId,
          reason: 'the client has detached',
        });
    }
  }

  async #steer<T>(wish: Steering, args: readonly unknown[]): Promise<Result<T>> {
    const { control } = this.#parts;
    const own = await (control[wish] as (...args: readonly unknown[]) => Promise<Result<T>>)(
      ...args,
    );
    const isConflict = !own.ok && own.error.code === 'RUN_CONFLICT';
    if (isConflict && wish === 'retry') return (await this.#whereItFailed(args)) ?? own;
    // A node that has just returned may not know yet that the run has moved, or what its state is.
    if (own.ok || !(isConflict || NOT_HERE.has(own.error.code))) return own;
    let last: Result<T> = own;
    for (const node of this.#others()) {
      const there = await this.#ask<T>(node, 'steer', { wish, args });
      if (there.ok || !NOT_HERE.has(there.error.code)) return there;
      if (there.error.code !== 'RUN_NOT_FOUND' && !isConflict) last = unsure(String(args[0]), node);
    }
    return last;
  }

  /**
   * Retries a run on the node where it failed. Another node may still have a stale copy that looks
   * active, so the newest history decides.
   */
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
    // One of the two nodes is starting, stopping or partitioned, which says nothing about the run.
    if (answer.kind !== 'answered') return failure('PEER_AWAY', { peer: node });
    return answer.value as Result<T>;
  }
}

/** No reachable node has the run, but one node did not respond, so the caller may retry. */
const unsure = (run: string, node: NodeId): Result<never> =>
  failure('NODE_AWAY', { reason: `no reachable node has ${run}, and ${node} is not responding` });

/** The same situation, as it is reported to a caller of `follow`. */
const silent = (run: string, node: NodeId): Result<never> => {
  const reason = `no reachable node has the run, and ${node} is not responding; another node will take over its runs shortly`;
  return failure('RUN_INTERRUPTED', { runId: run as RunId, reason });
};

const OF_STORE: ReadonlySet<string> = new Set(['STORE_UNAVAILABLE', 'CONTENT_DAMAGED']);
const NOT_HERE: ReadonlySet<string> = new Set(['RUN_NOT_FOUND', 'RUN_INTERRUPTED', 'PEER_AWAY']);
