/** Answers the queries of `query.ts` from the data of one node. */
import { join } from 'node:path';
import {
  assertNever,
  DEFAULT_TENANT,
  failure,
  type Journal,
  type KeyValue,
  type ResourceLimits,
  type Result,
  type RunId,
  type StructuredOutcome,
  success,
} from '../../contracts/index.ts';
import {
  type CurrentWaits,
  outcomeOf,
  type RunTable,
  readRequest,
  recordingOf,
  reportRun,
  traceIn,
} from '../../runs/index.ts';
import { type Pause, readAudit, summariseAudit } from '../../sandbox/index.ts';
import type { JournalReader } from '../../store/index.ts';
import { LOG_FOLDER, readLogs, readSpanFiles } from '../../telemetry/index.ts';
import type { TenantLimits } from '../config-files/tenants-file.ts';
import type { FeatureHost } from '../features/feature-host.ts';
import { type ExplainParts, explain } from '../policy/explain.ts';
import type { NodePolicy } from '../policy/node-policy.ts';
import { byIndexedName } from '../run-aliases.ts';
import type { SkeinNode } from '../skein-node.ts';
import { ClusterAudit, type ClusterAuditParts } from './cluster-audit.ts';
import { type ForecastParts, forecast } from './forecast.ts';
import type { JournalQuery, Query, QueryAnswers } from './query.ts';
import { countRuns, listRuns } from './run-queries.ts';

export interface QueryParts extends Pick<ClusterAuditParts, 'nodeLog'> {
  readonly dataDir: string;
  readonly journal: Journal;
  readonly keyValue: KeyValue;
  readonly currentWaits: CurrentWaits;
  readonly policy: ResourceLimits | undefined;
  readonly rules: NodePolicy;
  readonly tenants: Pick<TenantLimits, 'ceilingOf' | 'offersOf'>;
  readonly node: ExplainParts['node'] & Pick<SkeinNode, 'id' | 'skills' | 'memories'>;
  readonly runs: RunTable;
  readonly simulated: ForecastParts;
  readonly features: Pick<FeatureHost, 'load'>;
  /** Whether the run is blocked until its history can be replicated to NATS. */
  readonly awaitsNats: (run: RunId) => boolean;
}

/** Fails with ARGUMENT_INVALID, RUN_NOT_FOUND or a journal error. */
export async function answerQuery<Q extends Query>(
  query: Q,
  parts: QueryParts,
): Promise<Result<QueryAnswers[Q['kind']]>> {
  return (await answer(query, parts)) as Result<QueryAnswers[Q['kind']]>;
}

/** Answers a query that needs only the journal. Fails like `answerQuery`. */
export async function answerFromJournal(
  query: JournalQuery,
  {
    dataDir,
    journal,
    runs,
    pause,
  }: { dataDir: string; journal: JournalReader; runs: RunTable; pause?: Pause | undefined },
): Promise<Result<unknown>> {
  switch (query.kind) {
    case 'runs': {
      const named = byIndexedName(query);
      return named.ok ? listRuns(named.value, runs) : named;
    }
    case 'budget':
      return reportRun(query.runId, journal, runs);
    case 'run':
      return reportRun(query.run, journal, runs, query);
    case 'recording':
      return recordingOf(query.run, journal, runs, query);
    case 'trace':
      return success([
        ...(await traceIn(journal, runs, query.trace)),
        ...(await readSpanFiles(dataDir, { id: query.trace })),
      ]);
    case 'ends':
      return runs.ends(query.sinceMs, query.withinMs, query.marksMidway);
    case 'logs':
      return success(await readLogs(join(dataDir, LOG_FOLDER), query));
    case 'last-outcome':
      return lastOutcome(query.plan, journal, runs);
    case 'audit':
      return readAudit(journal, query, pause);
    case 'audit-summary':
      return summariseAudit(journal, query, pause);
    default:
      return assertNever(query, 'journal query');
  }
}

async function answer(query: Query, parts: QueryParts): Promise<Result<unknown>> {
  switch (query.kind) {
    case 'run': {
      const { journal, runs, keyValue, currentWaits } = parts;
      const found = await reportRun(query.run, journal, runs, query, keyValue, currentWaits);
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
      return answerFromJournal(query, {
        dataDir: parts.dataDir,
        journal: parts.journal,
        runs: parts.runs,
        pause: () => parts.runs.pause(),
      });
    case 'run-statistics': {
      const named = byIndexedName(query);
      return named.ok ? countRuns(named.value, parts.runs) : named;
    }
    case 'audit':
      return auditOf(parts).entries(query);
    case 'audit-summary':
      return auditOf(parts).summary(query);
    case 'skills':
      return success(allowedSkills(parts, query));
    case 'memories': {
      const { skill, tenant = DEFAULT_TENANT, prefix = '', limit = 100 } = query;
      return parts.keyValue.list(`skill/${tenant}/${skill}`, { prefix, limit });
    }
    case 'relevant-memories': {
      const { kind: _, agent, tenant = DEFAULT_TENANT, ...wanted } = query;
      if ('backend' in wanted)
        return failure('ARGUMENT_INVALID', {
          argument: 'backend',
          found: 'a choice of backend',
          expected: 'none, because a query changes nothing',
        });
      return parts.node.memories.recall({ tenant, agent }, wanted);
    }
    case 'agents':
      return parts.node.memories.agents(query.tenant);
    case 'indexes':
      return parts.node.memories.indexes(query.tenant);
    case 'documents': {
      const { agent, tenant = DEFAULT_TENANT, limit } = query;
      return parts.node.memories.documents({ tenant, agent }, limit);
    }
    case 'passages': {
      const { kind: _, agent, tenant = DEFAULT_TENANT, goal, ...rest } = query;
      return parts.node.memories.search({ tenant, agent }, { query: goal, ...rest });
    }
    case 'explain':
      return explain(query, {
        findDecision: (decision) => auditOf(parts).decision(decision, query.isHere),
        rules: parts.rules,
        node: parts.node,
      });
    case 'simulate': {
      const request = readRequest(query.request);
      return request.ok ? forecast(request.value, parts.simulated) : request;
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
        'runs, run-statistics, run, budget, recording, receipt, trace, logs, ends, skills, last-outcome, memories, relevant-memories, agents, indexes, documents, passages, audit, audit-summary, explain, simulate, permit, spent or policy';
      return failure('ARGUMENT_INVALID', { argument: 'kind', found, expected });
    }
  }
}

const auditOf = ({ node, journal, nodeLog, runs }: QueryParts): ClusterAudit =>
  new ClusterAudit({ node: node.id, journal, nodeLog, pause: () => runs.pause() });

function allowedSkills(
  { node, policy, tenants }: QueryParts,
  { profile, tenant }: Extract<Query, { readonly kind: 'skills' }>,
): readonly string[] {
  const ofTenant =
    tenant === undefined ? [] : [tenants.ceilingOf(tenant).skills, tenants.offersOf(tenant)?.tools];
  const lists = [policy?.skills, profile?.skills, ...ofTenant];
  return node
    .skills()
    .filter(({ manifest }) => lists.every((names) => names?.includes(manifest.name) ?? true))
    .map(({ manifest }) => `${manifest.name}@${manifest.version}`);
}

async function lastOutcome(
  plan: string | undefined,
  journal: JournalReader,
  runs: RunTable,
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
