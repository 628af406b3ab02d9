import { join } from 'node:path';
import type { ModelCost } from '../../actors/index.ts';
import {
  assertNever,
  type Ceiling,
  DEFAULT_TENANT,
  failure,
  type Journal,
  type Json,
  type KeyValue,
  type Result,
  type RunId,
  type StructuredOutcome,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import {
  type BudgetReport,
  type ExecuteRequest,
  outcomeOf,
  type ReportWish,
  type RunFilter,
  type RunIndex,
  type RunQuery,
  type RunRecording,
  type RunReport,
  type RunSummary,
  readRequest,
  recordingOf,
  reportRun,
  traceIn,
} from '../../runs/index.ts';
import {
  type AuditEntry,
  type AuditFilter,
  type AuditSummary,
  type Decision,
  type MemoryOwner,
  type Pause,
  readAudit,
  summariseAudit,
} from '../../sandbox/index.ts';
import type { JournalReader } from '../../store/index.ts';
import {
  LOG_FOLDER,
  type LogFilter,
  type LogLine,
  readLogs,
  type SpanRecord,
} from '../../telemetry/index.ts';
import type { FeatureHost } from '../features/feature-host.ts';
import type { Recalled, RecallQuery, Receipt, ReceiptQuery } from '../features/feature-types.ts';
import {
  type ExplainParts,
  type ExplainQuery,
  type Explanation,
  explain,
} from '../policy/explain.ts';
import type { ApiCall, NodePolicy, PolicyView } from '../policy/node-policy.ts';
import type { SkeinNode } from '../skein-node.ts';
import { type Forecast, type SimulateParts, simulate } from './forecast.ts';

interface OfCluster {
  /** What this node knows by itself. Default: what all nodes of its cluster know. */
  readonly isHere?: boolean;
}

/** What a node can be asked about its past and its skills. */
export type Query =
  /** Runs, newest first; `limit` 1 to 1,000, default 20. */
  | ({ readonly kind: 'runs' } & Partial<RunFilter> & OfCluster)
  /** All about one run, by its ID or its correlation ID. */
  | ({ readonly kind: 'run'; readonly run: string } & ReportWish & OfCluster)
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

export interface QueryParts {
  readonly dataDir: string;
  readonly journal: Journal;
  readonly keyValue: KeyValue;
  readonly policy: Ceiling | undefined;
  readonly rules: NodePolicy;
  readonly node: ExplainParts['node'] & Pick<SkeinNode, 'skills' | 'memories'>;
  readonly runs: RunIndex;
  readonly simulated: SimulateParts;
  readonly features: Pick<FeatureHost, 'load'>;
  /** Whether its record waits for NATS. */
  readonly awaitsNats: (run: RunId) => boolean;
}

const RUNS_MAX = 1_000;

/** Failures: ARGUMENT_INVALID, RUN_NOT_FOUND, and those of the journal. */
export async function answerQuery<Q extends Query>(
  query: Q,
  parts: QueryParts,
): Promise<Result<QueryAnswers[Q['kind']]>> {
  return (await answer(query, parts)) as Result<QueryAnswers[Q['kind']]>;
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

/** Failures: as of `answerQuery`. */
export async function answerFromJournal(
  query: JournalQuery,
  {
    dataDir,
    journal,
    runs,
    pause,
  }: { dataDir: string; journal: JournalReader; runs: RunIndex; pause?: Pause | undefined },
): Promise<Result<unknown>> {
  switch (query.kind) {
    case 'runs':
      return listRuns(query, runs);
    case 'budget':
      return reportRun(query.runId, journal, runs);
    case 'run':
      return reportRun(query.run, journal, runs, query);
    case 'recording':
      return recordingOf(query.run, journal, runs);
    case 'trace':
      return success(await traceIn(journal, runs, query.trace));
    case 'ends':
      return runs.ends(query.sinceMs);
    case 'logs':
      return success(await readLogs(join(dataDir, LOG_FOLDER), query));
    case 'last-outcome':
      return lastOutcome(query.plan, journal, runs);
    case 'audit':
      return readAudit(journal, query, pause);
    case 'audit-summary':
      return summariseAudit(journal, query, pause);
    default:
      return assertNever(query, 'question to a journal');
  }
}

async function answer(query: Query, parts: QueryParts): Promise<Result<unknown>> {
  switch (query.kind) {
    case 'run': {
      const found = await reportRun(query.run, parts.journal, parts.runs, query);
      if (!found.ok || found.value.run.state !== 'running') return found;
      const { run, waits } = found.value;
      const nats = parts.awaitsNats(run.runId) ? [{ kind: 'nats', untilMs: null } as const] : [];
      return success({ ...found.value, waits: [...waits, ...nats] });
    }
    case 'runs':
    case 'budget':
    case 'recording':
    case 'trace':
    case 'logs':
    case 'ends':
    case 'last-outcome':
    case 'audit':
    case 'audit-summary':
      return answerFromJournal(query, { ...parts, pause: () => parts.runs.pause() });
    case 'skills':
      return success(allowedSkills(parts, query.profile));
    case 'memories': {
      const { skill, tenant = DEFAULT_TENANT, prefix = '', limit = 100 } = query;
      return parts.keyValue.list(`skill/${tenant}/${skill}`, { prefix, limit });
    }
    case 'relevant-memories': {
      const { kind: _, agent, tenant = DEFAULT_TENANT, ...wanted } = query;
      return parts.node.memories.recall({ tenant, agent }, wanted);
    }
    case 'agents':
      return parts.node.memories.agents(query.tenant);
    case 'explain':
      return explain(query, { ...parts, pause: () => parts.runs.pause() });
    case 'simulate': {
      const request = readRequest(query.request);
      return request.ok ? simulate(request.value, parts.simulated) : request;
    }
    case 'receipt':
      return parts.features.load('receipts').receiptOf(query);
    case 'spent':
      return parts.features.load('modelSpend')(query.day);
    case 'permit': {
      const { kind: _, ...call } = query;
      return parts.rules.permit(call);
    }
    case 'policy':
      return success(parts.rules.view);
    default: {
      const found = JSON.stringify((query as { readonly kind?: unknown }).kind) ?? 'nothing';
      const expected =
        'runs, run, budget, recording, receipt, trace, logs, ends, skills, last-outcome, memories, relevant-memories, agents, audit, audit-summary, explain, simulate, permit, spent or policy';
      return failure('ARGUMENT_INVALID', { argument: 'kind', found, expected });
    }
  }
}

async function listRuns(
  { kind: _, isHere: __, limit = 20, ...filter }: Extract<Query, { readonly kind: 'runs' }>,
  runs: RunIndex,
): Promise<Result<readonly RunSummary[]>> {
  if (Number.isInteger(limit) && limit >= 1 && limit <= RUNS_MAX)
    return runs.search({ ...filter, limit });
  const expected = `a whole number from 1 to ${RUNS_MAX}`;
  return failure('ARGUMENT_INVALID', { argument: 'limit', found: String(limit), expected });
}

const allowedSkills = ({ node, policy }: QueryParts, profile: Ceiling | undefined) =>
  node
    .skills()
    .filter(({ manifest }) =>
      [policy, profile].every((each) => each?.skills?.includes(manifest.name) ?? true),
    )
    .map(({ manifest }) => `${manifest.name}@${manifest.version}`);

async function lastOutcome(
  plan: string | undefined,
  journal: JournalReader,
  runs: RunIndex,
): Promise<Result<StructuredOutcome | null>> {
  const found = await runs.search({
    isOver: true,
    limit: 1,
    ...(plan === undefined ? {} : { plan }),
  });
  if (!found.ok) return found;
  const [last] = found.value;
  return last ? outcomeOf(last.runId, journal) : success(null);
}
