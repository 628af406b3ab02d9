/** What a node tells the others about its recent work, for alerts, objectives and the overview. */
import Type, { type Static } from 'typebox';

export const MINUTE_MS = 60_000;
export const RECENT_MS = 300_000;
/** The windows of the objectives: an hour, a day and 30 days. */
export const INDICATOR_WINDOWS_MS = [3_600_000, 86_400_000, 30 * 86_400_000] as const;

const text = Type.String();
const count = Type.Number({ minimum: 0 });
const outcomes = Type.Object({ succeeded: count, failed: count });

/** Names one kind of work. A label that does not apply is empty. */
export type WorkLabels = {
  readonly tenant: string;
  /** The actor's kind, the workflow or the tool. */
  readonly name: string;
  readonly method: string;
  /** `call`, `message` or `reminder` for a turn. */
  readonly cause: string;
  /** The `NAME@VERSION` of the code. */
  readonly version: string;
};

const RecentWorkSchema = Type.Object({
  tenant: text,
  name: text,
  method: text,
  cause: text,
  version: text,
  minute: outcomes,
  /** The last five minutes. */
  recent: outcomes,
  /** The error code and the actor's key of the latest failure. */
  lastCode: text,
  lastKey: text,
});
/** How one kind of work has ended lately. */
export type RecentWork = Static<typeof RecentWorkSchema>;

const RetrySchema = Type.Object({
  tenant: text,
  kind: text,
  key: text,
  method: text,
  cause: Type.Enum(['message', 'reminder']),
  failures: count,
});
/** A reminder or a durable message that has failed repeatedly, and waits for its next attempt. */
export type FailingRetry = Static<typeof RetrySchema>;

const BacklogSchema = Type.Object({
  tenant: text,
  /** Empty for the queue of a node, which does not know the workflows. */
  workflow: text,
  reason: Type.Enum(['flow_control', 'replicas', 'capacity']),
  runs: count,
  oldestMs: count,
});
/** The runs of one tenant and workflow that wait for the same reason. */
export type RunBacklog = Static<typeof BacklogSchema>;

export const WorkReportSchema = Type.Object({
  turns: Type.Array(RecentWorkSchema),
  runs: Type.Array(RecentWorkSchema),
  attempts: Type.Array(RecentWorkSchema),
  retries: Type.Array(RetrySchema),
  backlogs: Type.Array(BacklogSchema),
});
/** The recent work of one node, or of several. The entries of equal names add up. */
export type WorkReport = Static<typeof WorkReportSchema>;

const TenantWorkSchema = Type.Object({
  tenant: text,
  runs: outcomes,
  turns: outcomes,
  attempts: outcomes,
  queuedRuns: count,
  oldestQueuedMs: count,
});
/** How the work of one tenant has ended within a window, and what waits now. */
export type TenantWork = Static<typeof TenantWorkSchema>;

export const TenantsReportSchema = Type.Object({
  upMs: count,
  tenants: Type.Array(TenantWorkSchema),
});
export type TenantsReport = Static<typeof TenantsReportSchema>;

export const IndicatorReportSchema = Type.Object({
  upMs: count,
  /** The events of each of `INDICATOR_WINDOWS_MS`, by the name of their objective. */
  indicators: Type.Record(Type.String(), Type.Array(outcomes)),
});
export type IndicatorReport = Static<typeof IndicatorReportSchema>;

export const WorkRequestSchema = Type.Union([
  Type.Object({ kind: Type.Enum(['work', 'reports-work']) }),
  Type.Object({ kind: Type.Literal('tenant-work'), spanMs: count, tenant: Type.Optional(text) }),
  Type.Object({ kind: Type.Literal('indicators'), modelLatencySeconds: count }),
]);
/** `reports-work` only asks whether the node's release understands the other requests. */
export type WorkRequest = Static<typeof WorkRequestSchema>;

const failuresOf = ({ runs, turns, attempts }: TenantWork): number =>
  runs.failed + turns.failed + attempts.failed;

/** Sorts tenants by their failures, then by the age of their backlog, and then by their amount of work. */
export const worstFirst = (a: TenantWork, b: TenantWork): number =>
  failuresOf(b) - failuresOf(a) ||
  b.oldestQueuedMs - a.oldestQueuedMs ||
  b.runs.succeeded + b.turns.succeeded - (a.runs.succeeded + a.turns.succeeded) ||
  (a.tenant < b.tenant ? -1 : 1);

/** Keeps the first `max` entries in an order in which tenants take turns, so that none crowds out another. */
export function fairlyLimited<Entry extends { readonly tenant: string }>(
  entries: readonly Entry[],
  max: number,
  perTenantMax = max,
): Entry[] {
  return [...Map.groupBy(entries, ({ tenant }) => tenant).values()]
    .flatMap((own) => own.slice(0, perTenantMax).map((entry, rank) => ({ entry, rank })))
    .sort((a, b) => a.rank - b.rank)
    .slice(0, max)
    .map(({ entry }) => entry);
}
