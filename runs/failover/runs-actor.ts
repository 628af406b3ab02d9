/** The actor through which other nodes query and control this node's runs, and the schemas of its requests and replies. */

import Type from 'typebox';
import {
  type Checked,
  checker,
  failure,
  type Json,
  type NodeId,
  type Result,
  success,
} from '../../contracts/index.ts';
import { defineActor } from '../../kernel/index.ts';
import type { Vote } from '../../sandbox/index.ts';
import { LogLineSchema } from '../../telemetry/index.ts';
import type { NodeApprovals } from '../engine/approvals.ts';
import type { RunControl } from '../engine/run-control.ts';
import type { RunController } from '../engine/run-controller.ts';
import type { RunQuery } from './merge-results.ts';

/** A control operation on one run. Its first argument is the run ID. */
export type ControlOperation = Exclude<keyof RunControl, 'follow'>;

export interface LocalRuns {
  readonly query: (query: RunQuery) => Promise<Result<unknown>>;
  readonly control: RunController;
  readonly approvals: NodeApprovals;
  /** Returns false once the node is draining, so that others take over its runs. */
  readonly keepsRuns: () => boolean;
  /** Returns whether a node belongs to the same operator. */
  readonly isOwn: (node: NodeId) => boolean;
}

export const RUNS = 'runs';
/** The longest time for which a poll for events is held open. */
export const LONG_POLL_MS = 20_000;
export const APPROVALS_MAX = 100;

const text = Type.String({ maxLength: 1_000 });
const some = Type.Optional(text);
const range = { sinceMs: Type.Optional(Type.Number()), untilMs: Type.Optional(Type.Number()) };
/** Requests from other nodes are validated before use. */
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
        after: Type.Optional(Type.Object({ startedAtMs: Type.Number(), runId: text })),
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

/** The schemas for other nodes' replies cover the fields that are read here or shown to users. */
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
export const isRuns = checker(Type.Array(RunShape));
export const isLogs = checker(Type.Array(LogLineSchema));
export const isEnds = checker(Type.Record(text, Type.Integer({ minimum: 0 })));
export const isReport = checker(Type.Object({ run: RunShape }));
export const isApproval = checker(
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

/** Serves other nodes' requests about this node's runs. */
export const runsActor = defineActor({
  kind: RUNS,
  initial: (own: LocalRuns) => own,
  receive: {
    query: (own, query: RunQuery, ctx) =>
      ctx.replyLater(ifValid(checks.query(query), () => own.query(query))),
    steer: (
      own,
      order: { readonly wish: ControlOperation; readonly args: readonly Json[] },
      ctx,
    ) => {
      const steer = own.control[order.wish] as (
        ...args: readonly Json[]
      ) => Promise<Result<unknown>>;
      const { askedFrom } = ctx;
      const isForeign = askedFrom !== undefined && order.wish === 'fork' && !own.isOwn(askedFrom);
      const follow = () => (isForeign ? refuseFork(own, order.args) : steer(...order.args));
      return ctx.replyLater(ifValid(checks.steer(order), follow));
    },
    /**
     * Long-polls for the events after the first `told`, and for the outcome once the run has
     * finished.
     */
    hear: (own, request: { readonly run: string; readonly told: number }, ctx) =>
      ctx.replyLater(
        ifValid(checks.hear(request), () =>
          own.control.pollEvents(request.run, request.told, LONG_POLL_MS),
        ),
      ),
    here: (own) => success(own.keepsRuns()),
    approvals: (own, _all: null, ctx) => ctx.replyLater(own.approvals.list(APPROVALS_MAX)),
    vote: (own, vote: Vote, ctx) =>
      ctx.replyLater(ifValid(checks.vote(vote), () => own.approvals.vote(vote))),
  },
});

/**
 * Another operator's node may not fork a run here: a fork can use any plan, read files and spend
 * the tenant's budget. Fails with RUN_NOT_FOUND or ARGUMENT_INVALID.
 */
async function refuseFork({ query }: LocalRuns, [id]: readonly Json[]): Promise<Result<unknown>> {
  const found = await query({ kind: 'run', run: String(id) });
  const problem = {
    found: 'a run of another group',
    expected: 'a run of this group; fork it in the group that ran it',
  };
  return found.ok ? failure('ARGUMENT_INVALID', { argument: 'run to fork', ...problem }) : found;
}

async function ifValid<T>(
  checked: Checked<unknown>,
  answer: () => Promise<Result<T>>,
): Promise<Result<T>> {
  if (checked.ok) return answer();
  return failure('ARGUMENT_INVALID', { argument: 'request', ...checked.mismatch });
}
