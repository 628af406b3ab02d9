/** The queries that `node.query` accepts, and the type of each answer. */
import type { ModelCost } from '../../actors/index.ts';
import type { FoundPassage } from '../../contracts/authoring/skill/index.ts';
import type {
  Json,
  ResourceLimits,
  RunId,
  StructuredOutcome,
  TenantId,
} from '../../contracts/index.ts';
import type {
  BudgetReport,
  ExecuteRequest,
  ReportOptions,
  RunFilter,
  RunQuery,
  RunRecording,
  RunReport,
  RunStatisticsQuery,
  RunSummary,
  RunTotals,
} from '../../runs/index.ts';
import type {
  AuditEntry,
  AuditFilter,
  AuditSummary,
  Decision,
  MemoryOwner,
} from '../../sandbox/index.ts';
import type { LogFilter, LogLine, SpanRecord } from '../../telemetry/index.ts';
import type {
  IndexedDocument,
  Recalled,
  RecallQuery,
  Receipt,
  ReceiptQuery,
} from '../features/feature-types.ts';
import type { ExplainQuery, Explanation } from '../policy/explain.ts';
import type { ApiCall, PolicyView } from '../policy/node-policy.ts';
import type { Forecast } from './forecast.ts';

interface ByWorkflow {
  /** The name of a workflow, in which `*` stands for any text. `plan` is an alias. */
  readonly workflow?: string;
}

interface ClusterScope {
  /** Restricts the answer to this node. Default: all nodes of the cluster answer. */
  readonly isHere?: boolean;
}

/** Selects the nodes whose audit logs are read. By default: all, including nodes that are gone. */
export interface AuditScope extends ClusterScope {
  /** The IDs of nodes to leave out. */
  readonly except?: readonly string[];
}

interface IndexScope {
  readonly agent: string;
  readonly tenant?: TenantId;
  readonly limit?: number;
}

/** A read-only request about a node's runs, skills, logs or policy. */
export type Query =
  /** Lists runs, by default newest first. `limit` is 1 to 1,000, default 20. */
  | ({ readonly kind: 'runs' } & Partial<RunFilter> & ByWorkflow & ClusterScope)
  /** Counts runs by state, error code and execution time, in buckets of their start time. */
  | ({ readonly kind: 'run-statistics' } & RunStatisticsQuery & ByWorkflow & ClusterScope)
  /** Reports one run, by its ID or correlation ID. */
  | ({ readonly kind: 'run'; readonly run: string } & ReportOptions & ClusterScope)
  /** Reports a run's budget and usage. */
  | ({ readonly kind: 'budget'; readonly runId: RunId } & ClusterScope)
  /** Returns everything needed to replay a run, by its ID or correlation ID. */
  | ({
      readonly kind: 'recording';
      readonly run: string;
      readonly withDecisions?: boolean;
    } & ClusterScope)
  /** Returns the signed receipt of a finished run or of one of its steps. */
  | ({ readonly kind: 'receipt' } & ReceiptQuery & ClusterScope)
  /** Returns the stored spans of a trace, by its correlation ID. */
  | { readonly kind: 'trace'; readonly trace: string }
  /**
   * Counts the runs that have finished since a time, by error code or OK. With `withinMs`, it counts
   * them by their duration instead, as `within` or `slower`. With `marksMidway`, an input error that
   * ended a run halfway has a key of its own, such as `INPUT_INVALID midway`.
   */
  | ({
      readonly kind: 'ends';
      readonly sinceMs: number;
      readonly withinMs?: number;
      readonly marksMidway?: boolean;
    } & ClusterScope)
  /** Returns the newest `limit` log lines, oldest first. `of: [runId]` selects those of a run. */
  | ({ readonly kind: 'logs' } & LogFilter & ClusterScope)
  /** Lists the skills that may be called under a resource profile, a tenant's limits and those of the node. */
  | { readonly kind: 'skills'; readonly profile?: ResourceLimits; readonly tenant?: TenantId }
  /** Returns the outcome of the last finished run, of one plan or of any. */
  | { readonly kind: 'last-outcome'; readonly plan?: string }
  /** Lists a skill's key-value entries in key order. `limit` is 1 to 1,000, default 100. */
  | {
      readonly kind: 'memories';
      readonly skill: string;
      readonly tenant?: TenantId;
      readonly prefix?: string;
      readonly limit?: number;
    }
  /**
   * Returns an agent's facts that are most relevant to a goal, or its newest. `limit` is 1 to
   * 1,000, default 20.
   */
  | ({
      readonly kind: 'relevant-memories';
      readonly agent: string;
      readonly tenant?: TenantId;
    } & Omit<RecallQuery, 'backend'>)
  /** Lists the agents that have a memory, for one tenant or all. */
  | { readonly kind: 'agents'; readonly tenant?: TenantId }
  /** Lists the document indexes, for one tenant or all. */
  | { readonly kind: 'indexes'; readonly tenant?: TenantId }
  /** Lists the newest documents of the index that `agent` names. */
  | ({ readonly kind: 'documents' } & IndexScope)
  /** Searches the index that `agent` names. */
  | ({ readonly kind: 'passages'; readonly goal: string } & IndexScope & Pick<RecallQuery, 'mode'>)
  /** Returns the audit log, oldest first. */
  | ({ readonly kind: 'audit' } & AuditFilter & AuditScope)
  /** Summarises the audit log. */
  | ({ readonly kind: 'audit-summary'; readonly withTrims?: boolean } & Pick<
      AuditFilter,
      'sinceMs' | 'untilMs'
    > &
      AuditScope)
  /** Explains a policy decision. */
  | ({ readonly kind: 'explain' } & ExplainQuery & ClusterScope)
  /** Forecasts a run without executing it. */
  | { readonly kind: 'simulate'; readonly request: ExecuteRequest }
  /** Authorises an HTTP API request and writes the decision to the audit log. */
  | ({ readonly kind: 'permit' } & ApiCall)
  /**
   * Returns what tenants with a quota have spent on language models on a UTC day, such as
   * `2027-01-31`.
   */
  | { readonly kind: 'spent'; readonly day: string }
  /** Returns the policy in effect. */
  | { readonly kind: 'policy' };

/** The type of the answer to each kind of query. */
export interface QueryAnswers {
  readonly runs: readonly RunSummary[];
  readonly 'run-statistics': readonly RunTotals[];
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
  readonly indexes: readonly (MemoryOwner & { readonly passages: number })[];
  readonly documents: readonly IndexedDocument[];
  readonly passages: readonly FoundPassage[];
  readonly audit: readonly AuditEntry[];
  readonly 'audit-summary': AuditSummary;
  readonly explain: Explanation;
  readonly permit: Decision;
  readonly spent: Readonly<Record<string, ModelCost>>;
  readonly policy: PolicyView;
  readonly simulate: Forecast;
}

/** Whether a query is about runs and should be answered by the whole cluster. */
export const isClusterQuery = (query: Query): query is Query & RunQuery =>
  [
    'runs',
    'run-statistics',
    'run',
    'budget',
    'recording',
    'receipt',
    'last-outcome',
    'logs',
    'ends',
  ].includes(query.kind) && !(query as ClusterScope).isHere;

/** The queries that the journal alone can answer, even when its node is stopped. */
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
