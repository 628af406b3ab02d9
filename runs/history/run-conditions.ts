/** Translates a filter of runs into SQL. */

import type { SQLInputValue } from 'node:sqlite';
import { traceKeyOf } from '../../contracts/index.ts';
import {
  FIRST_LABEL,
  FORK_LABEL,
  GENERATION_DIGITS,
  GENERATION_LABEL,
  PARENT_LABEL,
} from '../workflow/definition.ts';
import { MOVED } from './run-row.ts';
import { CANCELLED, type SelectedState } from './run-states.ts';
import type { RunSelection } from './run-summary.ts';

/** The conditions of the partial indexes. SQLite uses such an index only if a query repeats its condition. */
export const OPEN = `state IN ('running', 'waiting', 'paused')`;
export const ENDED = `state IN ('succeeded', 'failed', '${MOVED}')`;
export const BACKLOGGED = `(queued IS NOT NULL OR code = 'OVERLOADED') AND state IN ('running', 'waiting')`;
export const UNSUCCEEDED = `state <> 'succeeded'`;

/** Returns the SQL for the run ID in a label. As in `hasLabelStart`, only the start of a label can match. */
function runInLabel(name: string, suffixLength = 0): string {
  const start = `,"${name}=`;
  const at = `nullif(instr(',' || substr(labels, 2), '${start}'), 0)`;
  return `substr(labels, ${at} + ${start.length}, ${'run-0123456789abcdef'.length + suffixLength})`;
}

/** The columns that relate a run to others. Stored rows of every format have the labels that they come from. */
export const RELATION_COLUMNS = `first_run TEXT AS (${runInLabel(FIRST_LABEL)}), parent_run TEXT AS (${runInLabel(PARENT_LABEL)}),
    generation TEXT AS (${runInLabel(GENERATION_LABEL, 1 + GENERATION_DIGITS)})`;

/** An SQL condition and the values of its parameters. */
export type Condition = readonly [sql: string, ...values: SQLInputValue[]];

/** How to read the runs of a selection, apart from its time range. */
export interface RunSource {
  readonly index: string;
  /** Selects the entries of the index that must be visited. */
  readonly indexed: Condition;
  /** Selects the matching runs. It includes `indexed`. */
  readonly matching: Condition;
}

/** Combines the conditions that are given. */
export function allOf(...given: readonly (Condition | false | undefined)[]): Condition {
  const conditions = given.filter((each) => each !== false && each !== undefined);
  const sql = conditions.map(([text]) => `(${text})`).join(' AND ');
  return [sql || 'TRUE', ...conditions.flatMap(([, ...values]) => values)];
}

/**
 * Searches the text of the `labels` array, which is several times faster than parsing it. A quote
 * inside a label is escaped, so only the start of a label can match.
 */
const hasLabelStart = (start: string): Condition => [
  'instr(labels, ?) > 0 OR instr(labels, ?) = 1',
  `,${start}`,
  `[${start}`,
];
const hasLabel = (label: string): Condition =>
  label.includes('=') ? hasLabelStart(JSON.stringify(label)) : ['FALSE'];
const not = ([sql, ...values]: Condition): Condition => [`NOT (${sql})`, ...values];

/** In a name, `*` stands for any text. The other wildcards of GLOB are escaped. */
const hasPlan = (plan: string): Condition =>
  plan.includes('*') ? ['plan GLOB ?', plan.replaceAll(/[?[]/g, '[$&]')] : ['plan = ?', plan];

/** Four digits of a random ID select about 15 of a million runs, which are cheap to sort. */
const SELECTIVE_PREFIX_LENGTH = 'run-0000'.length;

const isSelective = (prefix: string | undefined): boolean =>
  (prefix?.length ?? 0) >= SELECTIVE_PREFIX_LENGTH;

/** Whether a selection has a text or a time that no index can find. */
export const hasUnindexedText = ({
  labels = [],
  plan,
  prefix,
  createdBy,
  endedSinceMs,
  endedUntilMs,
}: RunSelection): boolean =>
  (createdBy ?? endedSinceMs ?? endedUntilMs) !== undefined ||
  labels.length > 0 ||
  plan?.includes('*') === true ||
  (prefix !== undefined && !isSelective(prefix));

/** A tilde sorts after every character of a run ID. */
const idStartsWith = (prefix: string): Condition => [
  'run >= ? AND run < ?',
  `${prefix}`,
  `${prefix}~`,
];

const continuesTrace = (traceId: string): Condition => [
  'correlation >= ? AND correlation < ?',
  traceKeyOf(traceId),
  `${traceKeyOf(traceId)}~`,
];

function isCreatedBy(runs: readonly string[]): Condition {
  const columns = ['first_run', 'parent_run', runInLabel(FORK_LABEL)];
  const sql = columns.map((column) => `${column} IN (SELECT value FROM json_each(?))`);
  return [sql.join(' OR '), ...columns.map(() => JSON.stringify(runs))];
}

function isInState(state: SelectedState): Condition {
  if (state === 'open') return ['elapsed IS NULL'];
  if (state === 'cancelled') return [`code = '${CANCELLED}'`];
  return [`state = ? AND code IS NOT '${CANCELLED}'`, state];
}

function isInAnyState(states: readonly SelectedState[]): Condition {
  const conditions = states.map(isInState);
  const sql = conditions.map(([text]) => `(${text})`).join(' OR ');
  return [sql || 'FALSE', ...conditions.flatMap(([, ...values]) => values)];
}

/** Chooses the index for a selection, and returns its conditions. */
export function sourceOf(selection: RunSelection): RunSource {
  const { state, code, plan, skill, label, labels = [], tenant, longer, of, isOpen } = selection;
  const { states, endedSinceMs, endedUntilMs } = selection;
  const isUnsucceeded =
    states?.includes('succeeded') === false ||
    isOpen === true ||
    code !== undefined ||
    (state !== undefined && state !== 'succeeded');
  const ofTenant: Condition | false = tenant !== undefined && ['tenant = ?', tenant];
  const ordered = isUnsucceeded ? 'newest_unsucceeded' : ofTenant ? 'newest_of_tenant' : 'newest';
  const { prefix, traceId } = selection;
  const hasPrefix = prefix !== undefined && idStartsWith(prefix);
  const isById = of !== undefined || isSelective(prefix);
  const indexed = allOf(
    of && ['run IN (SELECT value FROM json_each(?))', JSON.stringify(of)],
    isById && hasPrefix,
    traceId !== undefined && continuesTrace(traceId),
    isUnsucceeded ? [UNSUCCEEDED] : ofTenant,
  );
  const matching = allOf(
    indexed,
    !isById && hasPrefix,
    isUnsucceeded && ofTenant,
    state !== undefined && ['state = ?', state],
    states && isInAnyState(states),
    endedSinceMs !== undefined && ['elapsed IS NOT NULL AND changed >= ?', endedSinceMs],
    endedUntilMs !== undefined && ['elapsed IS NOT NULL AND changed < ?', endedUntilMs],
    code !== undefined && ['code = ?', code],
    plan !== undefined && hasPlan(plan),
    ...(label === undefined ? labels : [label, ...labels]).map(hasLabel),
    selection.withoutExperiments === true && not(hasLabelStart('"experiment=')),
    selection.withoutCancelled === true && [`code IS NOT '${CANCELLED}'`],
    selection.createdBy && isCreatedBy(selection.createdBy),
    selection.isOver === true && ['elapsed IS NOT NULL'],
    isOpen === true && ['elapsed IS NULL'],
    longer !== undefined &&
      longer.thanMs !== 0 && [
        'iif(elapsed IS NULL, ?, changed) - started >= ?',
        longer.atMs,
        longer.thanMs,
      ],
    skill !== undefined && ['EXISTS (SELECT 1 FROM json_each(skills) WHERE value = ?)', skill],
  );
  const index = traceId === undefined ? ordered : 'correlations';
  return { index: isById ? 'sqlite_autoindex_runs_1' : index, indexed, matching };
}
