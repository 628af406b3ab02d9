/** The metrics by tenant, workflow, tool and actor method. They are read from a node's counts at each collection. */
import {
  type MetricName,
  type Metrics,
  observeTenantGauge,
  observeTenantTotal,
  type SeriesValue,
} from '../../telemetry/index.ts';
import type { NodeWork } from './node-work.ts';
import type { WorkCounts } from './work-counts.ts';

const OUTCOMES = ['ok', 'failed', 'rejected'] as const;
const TURN_OUTCOMES = [...OUTCOMES, 'refused'] as const;

export function observeWork({ tenantMeter: meter }: Metrics, work: NodeWork): void {
  const observeCounts = (
    counts: WorkCounts,
    total: MetricName,
    seconds: MetricName,
    outcomes: readonly (typeof TURN_OUTCOMES)[number][] = OUTCOMES,
  ): void => {
    // Every outcome exists from the start of a series, so that Prometheus sees its first increase.
    observeTenantTotal(meter, total, () =>
      counts.totals
        .entries()
        .flatMap(({ labels, value }) =>
          outcomes.map((outcome): SeriesValue => [value[outcome], { ...labels, outcome }]),
        ),
    );
    observeTenantTotal(meter, seconds, () =>
      counts.totals
        .entries()
        .map(({ labels, value }): SeriesValue => [value.elapsedMs / 1_000, labels]),
    );
  };
  observeCounts(
    work.turns,
    'skein_actor_turns_total',
    'skein_actor_turn_seconds_total',
    TURN_OUTCOMES,
  );
  observeCounts(work.runs, 'skein_workflow_runs_total', 'skein_workflow_run_seconds_total');
  observeCounts(work.attempts, 'skein_tool_attempts_total', 'skein_tool_attempt_seconds_total');
  observeTenantGauge(
    meter,
    'skein_backlog_runs',
    async () => (await work.backlogs()).map(({ runs, oldestMs: _, ...labels }) => [runs, labels]),
    (a, b) => a + b,
  );
  observeTenantGauge(meter, 'skein_backlog_age_seconds', async () =>
    (await work.backlogs()).map(({ runs: _, oldestMs, ...labels }) => [oldestMs / 1_000, labels]),
  );
  observeTenantGauge(meter, 'skein_actor_retry_failures', () =>
    work.retries().map(({ failures, ...labels }) => [failures, labels]),
  );
  observeTenantGauge(meter, 'skein_actor_hot_key', () =>
    work.hotKeys().map(({ tenant, kind, key }) => [1, { tenant, kind, key }]),
  );
}
