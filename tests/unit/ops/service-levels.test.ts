import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { grafanaDashboard } from '../../../ops/alerts/grafana-dashboard.ts';
import { objectivesOf } from '../../../ops/alerts/objectives.ts';
import { prometheusRules } from '../../../ops/alerts/prometheus-rules.ts';
import { failureCauses, serviceLevelOf } from '../../../ops/alerts/service-levels.ts';
import { DEFAULT_TARGETS } from '../../../ops/alerts/targets.ts';
import { METRICS } from '../../../telemetry/metric-table.ts';

const ENDS = { OK: 98, INPUT_INVALID: 2, RUN_CANCELLED: 1, HTTP_STATUS: 1, SANDBOX_DIED: 1 };

describe('the service level', () => {
  it('leaves out cancelled runs and invalid input, as successes and as failures', () => {
    const level = serviceLevelOf(ENDS, { percent: 99 });
    expect(level).toMatchObject({ runs: 100, notWell: 2, well: 0.98 });
    expect(level.burnRate).toBeCloseTo(2);
    expect(failureCauses(ENDS).map(([code]) => code)).toEqual(['HTTP_STATUS', 'SANDBOX_DIED']);
    expect(serviceLevelOf({}, { percent: 99 })).toEqual({
      runs: 0,
      notWell: 0,
      well: 1,
      burnRate: 0,
    });
  });
});

/** Returns the names of Skein's metrics in a Prometheus expression. */
const metricsIn = (text: string): readonly string[] => text.match(/\bskein_[a-z_]+/g) ?? [];

it('the rules and the dashboard refer only to existing metrics', () => {
  const { groups } = parse(prometheusRules({ ...DEFAULT_TARGETS, objective: 99.5 }));
  const [levels, alerts] = groups;
  expect(alerts.rules.length).toBeGreaterThan(8);
  expect(alerts.rules[0].expr).toContain('14.4 * 0.005');
  const texts = [...levels.rules, ...alerts.rules].map(({ expr }: { expr: string }) => expr);
  const { panels } = JSON.parse(grafanaDashboard(DEFAULT_TARGETS));
  expect(panels).toHaveLength(
    Object.keys(METRICS).length - 1 + objectivesOf(DEFAULT_TARGETS).length,
  );
  const known = Object.keys(METRICS).flatMap((name) => [name, `${name}_bucket`, `${name}_count`]);
  for (const text of [...texts, ...panels.map((panel: object) => JSON.stringify(panel))])
    for (const name of metricsIn(text)) expect(known).toContain(name);
});

it('the dashboard sums no gauge of the whole cluster, and queries no deprecated series', () => {
  const dashboard = grafanaDashboard(DEFAULT_TARGETS);
  for (const name of ['skein_stream_replicas', 'skein_members', 'skein_cluster_storage_bytes'])
    expect(dashboard).toMatch(new RegExp(`"max[^"]*\\(${name}\\)"`));
  expect(metricsIn(dashboard)).not.toContain('skein_runs');
});
