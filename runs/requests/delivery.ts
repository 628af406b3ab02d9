/** The requests that the owner of a run, or of a business key, carries out once however often they arrive. */
import { hash } from 'node:crypto';
import type {
  Json,
  Result,
  RunId,
  StructuredOutcome,
  TenantId,
  TraceHeaders,
} from '../../contracts/index.ts';
import { runIdBeside } from '../engine/start/colocated-run-id.ts';
import type { NewRun } from '../engine/start/run-placement.ts';
import type { RunEvent } from '../history/events.ts';

export interface NamedSignal {
  readonly name: string;
  readonly value?: Json;
  readonly callerTrace?: TraceHeaders | undefined;
}

export interface Envelope {
  readonly tenant: TenantId;
  /** The ID of the run or, with `key`, that of the business key. It selects the partition. */
  readonly run: RunId;
  readonly key?: string | undefined;
  readonly by: string;
  readonly idempotencyKey: string;
}

export interface StartDelivery<Run = NewRun> extends Envelope {
  readonly action: 'start';
  readonly start: Run;
  readonly signal?: NamedSignal | undefined;
}

export type Delivery<Run = NewRun> =
  | StartDelivery<Run>
  | (Envelope & { readonly action: 'signal'; readonly signal: NamedSignal })
  | (Envelope & { readonly action: 'cancel' | 'find' });

/** The run that a request has reached. */
export interface Delivered {
  readonly runId: RunId;
  /** Whether the request has started it. */
  readonly isNew?: boolean;
  /** The answer to `find` has the run's workflow or plan, and its business key. */
  readonly workflow?: string;
  readonly key?: string | undefined;
  /** The answer to `find` has it if the run has finished. */
  readonly hasEnded?: boolean;
}

/** Reaches the runs of the whole cluster. */
export interface RunDeliveries {
  readonly follow: (
    run: RunId,
    onEvent: (event: RunEvent) => void,
    left?: AbortSignal,
  ) => Promise<Result<StructuredOutcome>>;
  readonly deliver: (delivery: Delivery) => Promise<Result<Delivered>>;
}

const idOf = (...parts: readonly string[]): RunId =>
  `run-${hash('sha256', JSON.stringify(parts)).slice(0, 16)}` as RunId;

/** Returns the ID in whose partition all runs of a business key lie. Stored runs depend on this formula. */
export const idOfKey = (tenant: TenantId, workflow: string, key: string): RunId =>
  idOf('key', tenant, workflow, key);

/** Returns the ID of the run that a request starts for a business key, whose own ID is `run`. */
export const keyedRunId = (run: RunId, idempotencyKey: string): RunId =>
  runIdBeside(run, `start ${run} ${idempotencyKey}`);

/** Returns the request to start a run. The run gets an ID that follows from the request, so a repeat finds it. */
export function startDelivery(
  {
    definition,
    context,
  }: Pick<NewRun, 'context'> & { readonly definition: Omit<NewRun['definition'], 'runId'> },
  request: Pick<StartDelivery, 'key' | 'signal' | 'by' | 'idempotencyKey'>,
): StartDelivery {
  const { tenant, plan } = definition;
  const { key, idempotencyKey } = request;
  const run =
    key === undefined ? idOf('start', tenant, idempotencyKey) : idOfKey(tenant, plan.plan, key);
  const runId = key === undefined ? run : keyedRunId(run, idempotencyKey);
  const start = { definition: { ...definition, runId }, context, hasChosenId: true };
  const signal = request.signal && { ...request.signal, callerTrace: definition.callerTrace };
  return { ...request, signal, action: 'start', tenant, run, start };
}
