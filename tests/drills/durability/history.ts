/**
 * What the clients and the payment service observed. Nothing here comes from a node's disk or log.
 * Times are milliseconds on the drill's monotonic clock.
 */

/** The client is about to send a key for the first time. */
export interface Order {
  readonly type: 'order';
  readonly atMs: number;
  readonly key: string;
  /** The steps that pay. The output of a succeeded run maps each to its payment ID. */
  readonly steps: readonly string[];
  /** How long the workflow sleeps between two payments. */
  readonly sleepMs: number;
  /** The length of the statement in the input and in the output of each payment. */
  readonly statementBytes?: number;
}

export interface RunView {
  readonly id: string;
  readonly state: string;
  readonly code: string | null;
  readonly output?: unknown;
}

export type Answer<T> =
  | { readonly kind: 'ok'; readonly value: T }
  | {
      readonly kind: 'refused';
      readonly status: number;
      readonly code: string;
      readonly retryable: boolean;
    }
  /** The connection failed or timed out, so the request may or may not have had an effect. */
  | { readonly kind: 'unanswered'; readonly why: string };

/** One `POST /v1/runs`. An `ok` answer is an acknowledgement. */
export interface Submission {
  readonly type: 'submission';
  /** When the request ended. */
  readonly atMs: number;
  readonly key: string;
  readonly node: string;
  readonly answer: Answer<RunView>;
}

export const DETAILS = ['calls', 'plan', 'receipt', 'trace'] as const;
export type Detail = (typeof DETAILS)[number];

/** A node's last answers about an acknowledged run, after all faults have ended. */
export interface FinalRead {
  readonly type: 'read';
  readonly key: string;
  readonly node: string;
  readonly run: Answer<RunView>;
  /** The number of calls, plan steps, receipt signatures and spans. Read only for a finished run. */
  readonly details: Partial<Record<Detail, Answer<number>>>;
}

/** A request that reached the payment service. The service does not deduplicate. */
export interface Payment {
  readonly type: 'payment';
  readonly atMs: number;
  readonly key: string;
  readonly step: string;
  readonly id: string;
}

/** The start of a fault. It only attributes stalls, and never excuses a violation. */
export interface FaultStart {
  readonly type: 'fault';
  readonly atMs: number;
  readonly kind: string;
  readonly target: string;
}

export type Entry = Order | Submission | FinalRead | Payment | FaultStart;
export type Recorder = (entry: Entry) => void;

export const nowMs = (): number => Math.round(performance.now());

export const isFinished = ({ state }: RunView): boolean =>
  state === 'succeeded' || state === 'failed';

export const entriesOf = <T extends Entry['type']>(
  history: readonly Entry[],
  type: T,
): Extract<Entry, { type: T }>[] =>
  history.filter((entry): entry is Extract<Entry, { type: T }> => entry.type === type);

/** Groups the entries by idempotency key, in their original order. */
export function byKey(history: readonly Entry[]): ReadonlyMap<string, readonly Entry[]> {
  const groups = new Map<string, Entry[]>();
  for (const entry of history) {
    if (entry.type === 'fault') continue;
    const group = groups.get(entry.key) ?? [];
    group.push(entry);
    groups.set(entry.key, group);
  }
  return groups;
}

export const acknowledgementsIn = (history: readonly Entry[]): RunView[] =>
  entriesOf(history, 'submission').flatMap(({ answer }) =>
    answer.kind === 'ok' ? [answer.value] : [],
  );
