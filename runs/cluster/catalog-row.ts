/** The summary that a partition keeps for each run: its index row, and what its owner must know without reading its history. */
import Type from 'typebox';
import {
  type CorrelationId,
  checker,
  type JournalEvent,
  type Json,
  type NodeId,
  type RunId,
  type TenantId,
} from '../../contracts/index.ts';
import type { RunEvent } from '../history/events.ts';
import { packagesIn } from '../history/run-index-tables.ts';
import { firstRow, type RunRow, rowChanges } from '../history/run-row.ts';
import type { RunState, RunSummary } from '../history/run-summary.ts';
import { FIRST_LABEL } from '../workflow/definition.ts';

export interface CatalogRow extends RunRow {
  /** The number of events, and the time of the last. Together they tell whether a cached copy is current. */
  readonly length: number;
  readonly last: number;
  /** 1 if the run depends on the files or the trust of the node that executes it. */
  readonly pinned: number;
  /** 1 if the run has requested an approval. */
  readonly approvals: number;
  /** The keys of the run's skill packages, separated by spaces. Null once a release of data format 4 has written the row. */
  readonly packages: string | null;
  /** The size of the events and their values. Null once a release of data format 4 has written the row. */
  readonly bytes: number | null;
}

/** Abbreviates the hash of a package. A collision only keeps an unused package for longer. */
export const packageKeyOf = (hash: string): string => hash.slice(0, 8);

function withPackagesOf({ body }: JournalEvent, known: string | null): string | null {
  const keys = packagesIn(body).map(packageKeyOf);
  if (known === null || keys.length === 0) return known;
  return [...new Set([...known.split(' '), ...keys])].join(' ').trim();
}

/** The order of the fields in a stored summary. New fields may only be added at the end. */
export const FIELDS = [
  'correlation',
  'tenant',
  'node',
  'plan',
  'skills',
  'labels',
  'started',
  'state',
  'code',
  'elapsed',
  'wake',
  'changed',
  'imported',
  'length',
  'last',
  'pinned',
  'approvals',
  'arriving',
  'continued',
  'midway',
  'packages',
  'bytes',
  'queued',
] as const satisfies readonly (keyof CatalogRow)[];

export const encodeRow = (row: CatalogRow): Json => FIELDS.map((field) => row[field] ?? null);

export const decodeRow = (summary: Json): CatalogRow =>
  Object.fromEntries(
    FIELDS.map((field, at) => [field, (summary as readonly Json[])[at] ?? null]),
  ) as unknown as CatalogRow;

const LABELS_AT = FIELDS.indexOf('labels');

/** It may also be true for a run that has such text in the value of a label. */
export const isContinuation = (summary: Json): boolean =>
  String((summary as readonly Json[])[LABELS_AT]).includes(`"${FIRST_LABEL}=`);

/** Returns a run as it appears in a list. */
export const summaryOf = (runId: RunId, row: RunRow): RunSummary => ({
  runId,
  plan: row.plan,
  correlationId: row.correlation as CorrelationId,
  tenant: row.tenant as TenantId,
  node: row.node as NodeId,
  startedAtMs: row.started,
  state: row.state as RunState,
  code: row.code,
  elapsedMs: row.elapsed,
  changedAtMs: row.changed,
});

/** Returns when an event happened. A copied event carries its original time in its body. */
export const timeOf = ({ body }: JournalEvent, writtenAtMs: number): number =>
  (body as { readonly atMs?: number } | null)?.atMs ?? writtenAtMs;

/** Returns a run's row after more events, or undefined if it has not started. */
export function rowAfter(
  before: CatalogRow | undefined,
  events: readonly JournalEvent[],
  writtenAtMs: number,
): CatalogRow | undefined {
  let row = before;
  for (const recorded of events) {
    const event = { type: recorded.type, ...(recorded.body as object) } as RunEvent;
    const last = timeOf(recorded, writtenAtMs);
    const length = (row?.length ?? 0) + 1;
    if (event.type === 'run.started') {
      row = {
        ...firstRow(event, last),
        length,
        last,
        pinned: event.isNodeBound ? 1 : 0,
        approvals: 0,
        bytes: 0,
        packages: withPackagesOf(recorded, ''),
      };
    } else if (row) {
      const { state } = row;
      const approvals = event.type === 'run.approval' ? 1 : row.approvals;
      const packages = withPackagesOf(recorded, row.packages);
      row = { ...row, ...rowChanges(event, last, () => state), length, last, approvals, packages };
    }
  }
  return row;
}

const time = Type.Number();
const checkRow = checker(
  Type.Object({
    correlation: Type.String(),
    tenant: Type.String(),
    node: Type.String(),
    plan: Type.String(),
    skills: Type.String({ pattern: '^\\[' }),
    started: time,
    state: Type.String(),
    code: Type.Union([Type.String(), Type.Null()]),
    elapsed: Type.Union([time, Type.Null()]),
    wake: Type.Union([time, Type.Null()]),
    changed: time,
    imported: time,
    arriving: Type.Union([time, Type.Null()]),
    last: time,
  }),
);

/**
 * Returns whether events begin with the start of a run, and give a valid row at every point. The
 * catalog of every later owner would fail on an invalid one.
 */
export function isHistoryOf(run: string, events: readonly JournalEvent[]): boolean {
  let row: CatalogRow | undefined;
  for (const event of events) {
    const { runId, outcome, type = event.type } = Object(event.body);
    const isStart = event.type === 'run.started';
    const isEnd = event.type === 'run.completed';
    if (type !== event.type || isStart !== (row === undefined) || (isStart && runId !== run))
      return false;
    if (isEnd && !outcome?.ok && !outcome?.error) return false;
    row = rowAfter(row, [event], 0);
    if (!checkRow(row).ok) return false;
  }
  return row !== undefined;
}
