/**
 * Generates the Prometheus rules. Each burn-rate alert uses two windows, so that it neither fires
 * on a spike nor keeps firing after recovery: https://sre.google/workbook/alerting-on-slos/
 */
import { stringify } from 'yaml';
import { badShareOf, type ObjectiveDefinition, objectivesOf } from './objectives.ts';
import { ALERTS, alert, type Rule } from './prometheus-alerts.ts';
import { WORK_ALERTS } from './prometheus-work-alerts.ts';
import { FAST_BURN, SLO_WINDOW_DAYS } from './service-levels.ts';
import type { Targets } from './targets.ts';

const WINDOW_SECONDS = { '5m': 300, '30m': 1_800, '1h': 3_600, '6h': 21_600 } as const;
const BURNS = [
  { speed: 'Fast', rate: FAST_BURN, short: '5m', long: '1h', lasts: 'two days' },
  { speed: 'Slow', rate: 6, short: '30m', long: '6h', lasts: 'five days' },
] as const;
/** With a low target, the burn rate would need a share above 1, and the alert could never fire. */
const SHARE_MAX = 0.9;

const recordOf = ({ series }: ObjectiveDefinition, window: string): string =>
  `skein:${series}:ratio_${window}`;

function burnAlerts(objective: ObjectiveDefinition): readonly Rule[] {
  const { percent, statement, pages, failuresMin, bad, advice } = objective;
  const allowed = Number((1 - percent / 100).toPrecision(6));
  return BURNS.map(({ speed, rate, short, long, lasts }) => {
    const limit = rate * allowed > SHARE_MAX ? SHARE_MAX : `${rate} * ${allowed}`;
    const conditions = [long, short].map((window) => `${recordOf(objective, window)} > ${limit}`);
    if (failuresMin > 0)
      conditions.push(`${bad(long)} * ${WINDOW_SECONDS[long]} >= ${failuresMin}`);
    const summary = `The ${SLO_WINDOW_DAYS}-day error budget of "${percent} % of ${statement}" lasts ${lasts} at the current burn rate`;
    return alert(
      `${objective.alert}${speed}Burn`,
      pages && speed === 'Fast' ? 'page' : 'ticket',
      [conditions.join(' and ')],
      [summary, advice],
    );
  });
}

/** The names that release 7ea7b46b gave to alerts, by their current name. */
const LEGACY_NAMES: Readonly<Record<string, string>> = {
  SkeinErrorBudgetFastBurn: 'SkeinRunsFail',
  SkeinErrorBudgetSlowBurn: 'SkeinRunsFailSlowly',
  SkeinJournalUnwritable: 'SkeinJournalStands',
  SkeinDiskFillingUp: 'SkeinDiskFills',
  SkeinNatsUnreachable: 'SkeinNatsAway',
  SkeinBlobStoreUnavailable: 'SkeinStoreAway',
  SkeinSlotWaitHigh: 'SkeinCallsWait',
  SkeinApprovalsPending: 'SkeinPeopleAreAwaited',
};

const withLegacyName = (rule: Rule): Rule => ({
  ...rule,
  alert: LEGACY_NAMES[rule.alert] ?? rule.alert,
});

/** The targets of the objectives, and how the alerts are named. */
export interface RuleOptions extends Targets {
  /** A rule has only one name, because two would notify twice. */
  readonly legacyNames?: boolean;
}

/** Returns the rules file, as YAML. */
export function prometheusRules({ legacyNames, ...targets }: RuleOptions): string {
  const objectives = objectivesOf(targets);
  const recorded = objectives.flatMap((objective) =>
    Object.keys(WINDOW_SECONDS).map((window) => ({
      record: recordOf(objective, window),
      expr: badShareOf(objective, window),
    })),
  );
  const alerts = [...objectives.flatMap(burnAlerts), ...ALERTS, ...WORK_ALERTS];
  const groups = [
    { name: 'skein-levels', interval: '30s', rules: recorded },
    { name: 'skein-alerts', rules: legacyNames ? alerts.map(withLegacyName) : alerts },
  ];
  return stringify({ groups }, { lineWidth: 0 });
}
