import type { StandingAlert } from '../features/feature-types.ts';

/** Sorts alerts, oldest first. Of those that several nodes have raised or listed, the earliest is kept. */
export function distinctAlerts(alerts: readonly StandingAlert[]): readonly StandingAlert[] {
  const byName = new Map<string, StandingAlert>();
  for (const alert of alerts.toSorted((a, b) => a.sinceMs - b.sinceMs))
    if (!byName.has(alert.name)) byName.set(alert.name, alert);
  return [...byName.values()];
}
