import type { ModelCost } from '../../actors/index.ts';
import type { Ceiling, Json, RunId, StructuredOutcome, TenantId } from '../../contracts/index.ts';
import type {
  BudgetReport,
  ExecuteRequest,
  ReportOptions,
  RunFilter,
  RunQuery,
  RunRecording,
  RunReport,
  RunSummary,
} from '../../runs/index.ts';
import type {
  AuditEntry,
  AuditFilter,
  AuditSummary,
  Decision,
  MemoryOwner,
} from '../../sandbox/index.ts';
import type { LogFilter, LogLine, SpanRecord } from '../../telemetry/index.ts';
import type { Recalled, RecallQuery, Receipt, ReceiptQuery } from '../features/feature-types.ts';
import type { ExplainQuery, Explanation } from '../policy/explain.ts';
import type { ApiCall, PolicyView } from '../policy/node-policy.ts';
import type { Forecast } from './forecast.ts';

interface OfCluster {
  /** What this node knows by itself. Default: what all nodes of its cluster know. */
  readonly isHere?: boolean;
}

/** What a node can be asked about its past and its skills. */
export type Query =
  /** Runs, newest first; `limit` 1 to 1,000, default 20. */
  | ({ readonly kind: 'runs' } & Partial<RunFilter> & OfCluster)
  /** All about one run, by its ID or its correlation ID. */
  | ({ readonly kind: 'run'; readonly run: string } & ReportOptions & OfCluster)
  /** What a run may spend, has spent, and has left. */
  | ({ readonly kind: 'budget'; readonly runId: RunId } & OfCluster)
  /** What it takes to repeat a run, by its ID or its correlation ID. */
  | ({ readonly kind: 'recording'; readonly run: string } & OfCluster)
  /** The receipt of a run that is over, or of a step of it. */
  | ({ readonly kind: 'receipt' } & ReceiptQuery)
  /** What the journal has of a trace, by its correlation ID. */
  | { readonly kind: 'trace'; readonly trace: string }
  /** How many runs have ended since, by their outcome code or OK. */
  | ({ readonly kind: 'ends'; readonly sinceMs: number } & OfCluster)
  /** Log lines, oldest first. */
  | ({ readonly kind: 'logs' } & LogFilter & OfCluster)
  /** Skills that may be called under a profile and the node's policy. */
  | { readonly kind: 'skills'; readonly profile?: Ceiling }
  /** The outcome of the latest run that ended, of one plan or of any. */
  | { readonly kind: 'last-outcome'; readonly plan?: string }
  /** Keys that a skill keeps, in order; `limit` 1 to 1,000, default 100. */
  | {
      readonly kind: 'memories';
      readonly skill: string;
      readonly tenant?: TenantId;
      readonly prefix?: string;
      readonly limit?: number;
    }
  /** What an agent remembers that matters for a goal, the most relevant first, or without one the newest: `limit` 1 to 1,000, default 20. */
  | ({
      readonly kind: 'relevant-memories';
      readonly agent: string;
      readonly tenant?: TenantId;
    } & RecallQuery)
  /** Who remembers something, of one tenant or of all. */
  | { readonly kind: 'agents'; readonly tenant?: TenantId }
  /** The audit log of this node, oldest first. */
  | ({ readonly kind: 'audit' } & AuditFilter)
  /** What the audit log adds up to. */
  | ({ readonly kind: 'audit-summary' } & Pick<AuditFilter, 'sinceMs' | 'untilMs'>)
  /** Which policies permit and forbid something, and what it would take. */
  | ({ readonly kind: 'explain' } & ExplainQuery)
  /** What a request for a run would come to; nothing of it is done. */
  | { readonly kind: 'simulate'; readonly request: ExecuteRequest }
  /** Whether somebody may do that by HTTP, which is on the audit log from now on. */
  | ({ readonly kind: 'permit' } & ApiCall)
  /** What tenants have spent on language models on a day of UTC, as `2027-01-31`, where that is bounded. */
  | { readonly kind: 'spent'; readonly day: string }
  /** The policy that is in force. */
  | { readonly kind: 'policy' };

/** The answer to each kind of question. */
export interface QueryAnswers {
  readonly runs: readonly RunSummary[];
  readonly run: RunReport;
  readonly budget: BudgetReport;
  readonly recording: RunRecording;
  readonly receipt: Receipt;
  readonly trace: readonly SpanRecord[];
  readonly logs: readonly LogLine[];
  readonly ends: Readonly<Record<string, number>>;
  readonly skills: readonly string[];
  readonly 'last-outcome': StructuredOutcome | null;
  readonly memories: readonly { readonly key: string; readonly value: Json }[];
  readonly 'relevant-memories': Recalled;
  readonly agents: readonly (MemoryOwner & { readonly facts: number })[];
  readonly audit: readonly AuditEntry[];
  readonly 'audit-summary': AuditSummary;
  readonly explain: Explanation;
  readonly permit: Decision;
  readonly spent: Readonly<Record<string, ModelCost>>;
  readonly policy: PolicyView;
  readonly simulate: Forecast;
}

/** The question is one about runs, which belong to the whole cluster. */
export const isOfCluster = (query: Query): query is Query & RunQuery =>
  ['runs', 'run', 'budget', 'logs', 'ends'].includes(query.kind) && !(query as OfCluster).isHere;

/** What the journal alone answers: also when its node does not run. */
export type JournalQuery = Extract<
  Query,
  {
    readonly kind:
      | 'runs'
      | 'run'
      | 'budget'
      | 'recording'
      | 'trace'
      | 'logs'
      | 'ends'
      | 'last-outcome'
      | 'audit'
      | 'audit-summary';
  }
>;
