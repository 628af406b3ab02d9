/** Turns the filters of `skein runs` into a query, for the list and for the subcommands that act on many runs. */
import { failure, type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { RunSelection } from '../../runs/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { type GlobalOptions, printNote } from '../shared/output.ts';
import { inState, type ShownState } from './run-states.ts';

export interface SelectionOptions extends GlobalOptions {
  readonly workflow?: string;
  readonly skill?: string;
  readonly tenant?: string;
  readonly state?: ShownState;
  readonly label?: readonly string[];
  /** Unix time in milliseconds. */
  readonly since?: number;
  readonly until?: number;
  /** In milliseconds. */
  readonly minDuration?: number;
  readonly limit: number;
}

export function selectionOf(options: SelectionOptions): RunSelection {
  const { state, minDuration: thanMs } = options;
  return {
    ...(state && inState(state)),
    plan: options.workflow,
    skill: options.skill,
    labels: options.label,
    tenant: options.tenant,
    sinceMs: options.since,
    untilMs: options.until,
    longer: thanMs === undefined ? undefined : { thanMs, atMs: realPorts.clock.wallMs() },
  };
}

/** Fails with ARGUMENT_INVALID if `--state` selects runs that an action cannot apply to. */
export function selectionAmong(
  states: readonly ShownState[],
  options: SelectionOptions,
): Result<RunSelection> {
  const { state } = options;
  if (state === undefined || states.includes(state)) return success(selectionOf(options));
  const expected = `${states.join(' or ')}, because this command acts on no other runs`;
  return failure('ARGUMENT_INVALID', { argument: '--state', found: state, expected });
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
export const actionLimitOf = ({ limit, typed = [] }: SelectionOptions): number =>
  typed.includes('limit') ? limit : Number.POSITIVE_INFINITY;

export const limitNote = (limit: number, left: number): string =>
  `Stopped at --limit ${limit}. Selected runs that were left alone: ${left}.`;
