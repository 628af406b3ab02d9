/** Turns the filters of `skein runs` into a query, for the list and for the subcommands that act on many runs. */

import { DEPLOYMENT_LABEL } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { type SelectedState, withPlainStates } from '../../runs/history/run-states.ts';
import type { RunSelection } from '../../runs/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { type GlobalOptions, printNote } from '../shared/output.ts';

export interface SelectionOptions extends GlobalOptions {
  readonly workflow?: string;
  readonly skill?: string;
  readonly tenant?: string;
  readonly state?: readonly SelectedState[];
  /** As `NAME@VERSION`. */
  readonly deployment?: string;
  readonly errorCode?: string;
  readonly label?: readonly string[];
  /** Unix time in milliseconds. */
  readonly since?: number;
  readonly until?: number;
  readonly endedSince?: number;
  readonly endedUntil?: number;
  /** In milliseconds. */
  readonly minDuration?: number;
  readonly limit: number;
}

/** Returns the filters other than `--tenant`. */
export function conditionsOf(options: SelectionOptions): RunSelection {
  const { label: labels, deployment, minDuration: thanMs } = options;
  return {
    states: options.state,
    plan: options.workflow,
    skill: options.skill,
    labels: deployment ? [...(labels ?? []), `${DEPLOYMENT_LABEL}=${deployment}`] : labels,
    code: options.errorCode?.toUpperCase(),
    sinceMs: options.since,
    untilMs: options.until,
    endedSinceMs: options.endedSince,
    endedUntilMs: options.endedUntil,
    longer: thanMs === undefined ? undefined : { thanMs, atMs: realPorts.clock.wallMs() },
  };
}

export const selectionOf = (options: SelectionOptions): RunSelection =>
  withPlainStates({ ...conditionsOf(options), tenant: options.tenant });

/** Explains an empty selection by a range whose bounds are swapped, which is easy with durations. */
export function noteEmptyRanges({ since, until, endedSince, endedUntil }: SelectionOptions): void {
  const ranges = [
    ['--', since, until],
    ['--ended-', endedSince, endedUntil],
  ] as const;
  for (const [prefix, start = -Infinity, end = Infinity] of ranges)
    if (end <= start)
      printNote(`${prefix}until is not later than ${prefix}since, so no run can match.`);
}

/** Explains an empty selection by a name that no run has, which is probably misspelt. */
export async function noteUnknownNames(options: SelectionOptions): Promise<void> {
  const { data, tenant, workflow, skill } = options;
  const names = [
    { flag: '--tenant', name: tenant, filter: { tenant } },
    { flag: '--workflow', name: workflow, filter: { plan: workflow } },
    { flag: '--skill', name: skill, filter: { skill } },
  ];
  for (const { flag, name, filter } of names) {
    if (name === undefined) continue;
    const found = await askJournals(data, { kind: 'runs', ...filter, limit: 1 });
    if (found.ok && found.value.length === 0)
      printNote(`No stored run has ${flag} ${name}. Check its spelling.`);
  }
}

/** The default of `--limit` is the length of a list, so only a typed one limits an action. */
export const actionLimitOf = ({ limit, typed = [] }: SelectionOptions): number | undefined =>
  typed.includes('limit') ? limit : undefined;
