/**
 * Keeps at most one unfinished run for each business key. The runs of a key are numbered and lie in one
 * partition, whose owner decides on one request for the key at a time.
 */

import {
  failure,
  type Journal,
  type Json,
  KeyedMutex,
  type Result,
  type RunId,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { loadValue } from '../../store/index.ts';
import { withNonce } from '../engine/calls/call-identity.ts';
import type {
  KeyHandover,
  RelatedDefinition,
  RunDefinition,
  Signalled,
} from '../engine/run/run-args.ts';
import { runIdBeside } from '../engine/start/colocated-run-id.ts';
import type { DeploymentLookup } from '../engine/start/deployment-lookup.ts';
import type { RelatedRuns } from '../engine/start/related-runs.ts';
import { onServingCode } from '../engine/start/serving-code.ts';
import type { RunRecord } from '../history/run-record.ts';
import type { RunTable } from '../history/run-table.ts';
import {
  BUSINESS_KEY_LABEL,
  continuationOf,
  GENERATION_DIGITS,
  GENERATION_LABEL,
  SUCCESSOR_LABEL,
  withCode,
} from '../workflow/definition.ts';

/** What a signal-with-start would have started. */
type DeferredStart = Pick<RunDefinition, 'input' | 'terms' | 'callerTrace'> &
  Pick<RunDefinition['plan'], 'labels' | 'budget'>;

export interface BusinessKeysParts {
  readonly journal: Journal;
  readonly index: Pick<RunTable, 'generations'>;
  readonly related: Pick<RelatedRuns, 'createAfter'>;
  readonly deployments?: DeploymentLookup | undefined;
}

const keyIdIn = (generation: string): RunId => generation.split('.')[0] as RunId;

/** Labels a run as the next one of its key. `previous` is the last generation, or the ID of a key that has none. */
export function asNextOfKey<Run extends RelatedDefinition>(
  run: Run,
  key: string,
  previous: string,
): Run {
  const number = String(Number(previous.split('.')[1] ?? 0) + 1).padStart(GENERATION_DIGITS, '0');
  const labels = {
    ...run.plan.labels,
    [BUSINESS_KEY_LABEL]: key,
    [GENERATION_LABEL]: `${keyIdIn(previous)}.${number}`,
  };
  return { ...run, plan: { ...run.plan, labels } };
}

export function deferredStart({
  input,
  terms,
  callerTrace,
  plan: { labels, budget },
}: RunDefinition): Json {
  const start: DeferredStart = { input, terms, callerTrace, labels, budget };
  return JSON.parse(JSON.stringify(start));
}

export class BusinessKeys implements KeyHandover {
  readonly #parts: BusinessKeysParts;
  readonly #mutex = new KeyedMutex();

  constructor(parts: BusinessKeysParts) {
    this.#parts = parts;
  }

  /** Calls `act` with the newest run that a key has started, if any. No other starts until it has settled. */
  withNewest<T>(
    keyId: RunId,
    tenant: TenantId,
    act: (newest?: { readonly runId: RunId; readonly generation: string }) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    return this.#mutex.take(keyId, async () => {
      const found = await this.#parts.index.generations(keyId, tenant, 1);
      return found.ok ? act(found.value[0]) : found;
    });
  }

  /** Reopens a failed run. Fails with RUN_CONFLICT if its key has passed to a later run. */
  reopen(record: RunRecord, retry: () => Promise<Result<void>>): Promise<Result<void>> {
    const { runId, tenant, labels = {} } = record.started;
    const own = labels[GENERATION_LABEL];
    if (own === undefined) return retry();
    return this.withNewest(keyIdIn(own), tenant, async (newest) => {
      // A retry would pass on the same signals again, if their run has expired meanwhile.
      const later =
        newest && newest.generation !== own ? newest.runId : record.labels[SUCCESSOR_LABEL];
      if (later === undefined) return retry();
      const state = `superseded by ${later}, which has its business key`;
      return failure('RUN_CONFLICT', { runId, state, wish: 'retry' });
    });
  }

  /**
   * Starts the next run of a key with the signals that an ending run has not read, as if they had arrived
   * after its end. Idempotent. Fails as the journal does.
   */
  handOver(
    ending: RunDefinition,
    record: RunRecord,
    unread: () => readonly Signalled[],
  ): Promise<Result<RunId>> {
    const { journal, related, deployments } = this.#parts;
    const { [GENERATION_LABEL]: own = '', [BUSINESS_KEY_LABEL]: key = '' } = record.labels;
    const runId = runIdBeside(ending.runId, withNonce(`after ${ending.runId}`, record.started));
    return this.#mutex.take(keyIdIn(own), async () => {
      const [first, ...others] = unread();
      // The signal that starts a run is not passed on again, so code that never reads it causes no loop.
      const { start, ...signal } = first as Required<Signalled>;
      const loaded = await loadValue(start, journal);
      if (!loaded.ok) return loaded;
      const { input, terms, callerTrace, labels, budget } =
        loaded.value as unknown as DeferredStart;
      const same = continuationOf(ending, runId, input);
      const plan = {
        plan: same.plan.plan,
        steps: same.plan.steps,
        labels,
        ...(budget && { budget }),
      };
      const asBefore = withCode({ ...same, terms, callerTrace, plan }, same.skills);
      const next = await onServingCode(asBefore, deployments);
      const created = await related.createAfter(asNextOfKey(next, key, own), record, [
        signal,
        ...others,
      ]);
      return created.ok ? success(runId) : created;
    });
  }
}
