/** The row that describes a run in an index, and how each event changes it. */
import type { RunEvent, RunStarted } from './events.ts';

/** The state of a copy whose run an earlier release handed to another node. Queries omit such runs. */
export const MOVED = 'moved';

/** A debounce delays a run on purpose, so its wait has no age. */
export const DEBOUNCED = 0;

/** The searchable facts of a run. The field names are the columns of the `runs` table. */
export interface RunRow {
  readonly correlation: string;
  readonly tenant: string;
  readonly node: string;
  readonly plan: string;
  /** A JSON array, as is `labels`. */
  readonly skills: string;
  readonly labels: string;
  readonly started: number;
  readonly state: string;
  readonly code: string | null;
  readonly elapsed: number | null;
  /** When a suspended run is due. */
  readonly wake: number | null;
  readonly changed: number;
  /** When the run was migrated from an earlier data format, or 0. */
  readonly imported: number;
  /** The time of acceptance of a run that has not reached its first flow control gate. */
  readonly arriving: number | null;
  /** 1 if the run's latest end was a midway failure. */
  readonly midway?: number | null;
  /** 1 if the run has continued as new. The rows of data format 4 do not tell. */
  readonly continued: 1 | null;
  /** Since when the run waits at a flow control gate, or DEBOUNCED. Rows that an earlier release has written do not tell. */
  readonly queued?: number | null;
}

const labelsColumn = (labels: RunStarted['labels'] | undefined): string =>
  JSON.stringify(Object.entries(labels ?? {}).map((pair) => pair.join('=')));

const labelsIn = (event: RunEvent): Partial<RunRow> =>
  'labels' in event && event.labels ? { labels: labelsColumn(event.labels) } : {};

/** Returns the row of a run that has just started. */
export const firstRow = (event: RunStarted, atMs: number): RunRow => ({
  correlation: event.correlationId,
  tenant: event.tenant,
  node: event.node,
  plan: event.plan,
  skills: JSON.stringify(event.skills),
  labels: labelsColumn(event.labels),
  started: atMs,
  state: 'running',
  code: null,
  elapsed: null,
  wake: event.startByMs ?? null,
  changed: atMs,
  imported: event.imported?.atMs ?? 0,
  arriving: event.acceptedAtMs ?? null,
  continued: null,
});

/** Returns the fields that a later event changes, if any. `state` returns the run's current state. */
export function rowChanges(
  event: RunEvent,
  changed: number,
  state: () => unknown,
): Partial<RunRow> | undefined {
  switch (event.type) {
    case 'run.parked':
      return { state: 'waiting', code: event.code ?? null, wake: event.wakeAtMs, changed };
    // The event may have arrived while no node was executing the run. Making the run due lets the
    // next one resume it.
    case 'run.signalled':
    case 'run.approval':
    case 'run.cancelling':
    case 'run.upgraded':
      return state() === 'waiting'
        ? { wake: changed, changed, ...labelsIn(event) }
        : { changed, ...labelsIn(event) };
    case 'run.queued':
      return { arriving: null, queued: event.gate === 'debounce' ? DEBOUNCED : changed };
    case 'run.admitted':
      return { arriving: null, queued: null };
    case 'run.labelled':
      return { labels: labelsColumn(event.labels) };
    case 'run.moved':
      return { state: MOVED, wake: null, changed };
    case 'run.paused': {
      const code = event.spent?.code === 'TOOL_MISSING' ? event.spent.code : null;
      return { state: 'paused', code, wake: null, changed };
    }
    case 'run.resumed':
      return { state: event.isPaused ? 'paused' : 'running', code: null, wake: null, changed };
    case 'run.undoing':
    case 'run.retried':
      return {
        state: 'running',
        code: null,
        elapsed: null,
        wake: null,
        changed,
        ...labelsIn(event),
      };
    case 'run.completed': {
      const { outcome } = event;
      const code = outcome.ok ? null : outcome.error.code;
      return {
        state: outcome.ok ? 'succeeded' : 'failed',
        code,
        midway: event.isMidway ? 1 : null,
        elapsed: outcome.elapsedMs,
        wake: null,
        arriving: null,
        queued: null,
        continued: outcome.ok && outcome.continuedAs ? 1 : null,
        changed,
      };
    }
    default:
      return undefined;
  }
}
