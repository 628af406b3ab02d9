/** Accepts erasures, leads them on one node of the cluster, and keeps every node's own disk up to date. */

import { hash } from 'node:crypto';
import {
  type ErasureReport,
  failure,
  KeyedMutex,
  type Log,
  limitConcurrency,
  type Result,
  resultOf,
  tenantOverload,
  valueIn,
} from '../../contracts/index.ts';
import { JobLeader } from '../jobs/job-leader.ts';
import type { StoredJob } from '../jobs/job-store.ts';
import { ErasureJob, type ErasureJobParts, type SharedByJobs } from './erasure-job.ts';
import type { Erasure } from './erasure-store.ts';
import type { LocalCopies } from './local-copies.ts';
import { usualRemainders } from './remainders.ts';

/** `run` is a run ID, and `label` has the form `team=a`. */
export type ErasureTarget = { readonly run: string } | { readonly label: string } | 'tenant';

export interface ErasureRequest {
  readonly target: ErasureTarget;
  readonly by: string;
  readonly idempotencyKey?: string | undefined;
}

export interface NodeErasuresParts extends ErasureJobParts {
  readonly copies: Pick<LocalCopies, 'catchUp' | 'dropRuns'>;
  readonly log: Pick<Log, 'warn' | 'debug'>;
  readonly isInCluster: boolean;
  readonly isLeader: () => boolean;
}

const UNFINISHED_MAX = 20;
const STEPS_AT_ONCE = 2;
/** A label selects the runs that had started by the request, according to the clocks of their own nodes. */
const CLOCK_SKEW_MS = 5_000;
const ID = /^erasure-[0-9a-f]{24}$/;

export class NodeErasures {
  readonly #parts: NodeErasuresParts;
  readonly #requests = new KeyedMutex();
  readonly #leader: JobLeader<Erasure>;
  readonly #shared: SharedByJobs = {
    byTenant: new KeyedMutex(),
    inTurn: limitConcurrency(STEPS_AT_ONCE),
    onPurged: () => this.#follow(),
  };

  constructor(parts: NodeErasuresParts) {
    this.#parts = parts;
    const execute = (stored: StoredJob<Erasure>) =>
      new ErasureJob(stored, parts, this.#shared).run();
    this.#leader = new JobLeader(parts, 'erasure', execute);
  }

  /** Polls for work until the node stops. */
  start(): void {
    this.#leader.start(() => this.#follow());
  }

  /** Resolves once the erasure is durable. Fails with OVERLOADED, or as the store does. */
  request(tenant: string, request: ErasureRequest): Promise<Result<ErasureReport>> {
    return this.#requests.take(tenant, () => resultOf(() => this.#accept(tenant, request)));
  }

  /** Fails with ERASURE_NOT_FOUND, or as the store does. */
  report(tenant: string, id: string): Promise<Result<ErasureReport>> {
    return resultOf(async () => {
      const report = ID.test(id) ? await this.#parts.store.report(tenant, id) : undefined;
      return report ?? valueIn<never>(failure('ERASURE_NOT_FOUND', { id: id.slice(0, 100) }));
    });
  }

  /** Deletes this node's copies of erased runs. Fails as the stores do. */
  dropErased(): Promise<Result<void>> {
    return resultOf(() => this.#parts.copies.dropRuns());
  }

  async #accept(tenant: string, request: ErasureRequest): Promise<ErasureReport> {
    const { store, tenants, audit } = this.#parts;
    const erasure = this.#newErasure(tenant, request);
    const { id, scope } = erasure.report;
    const repeated = await store.report(tenant, id);
    if (repeated) return repeated;
    const open = (await store.unfinished(tenant)).map(({ report }) => report);
    const deletion = open.find((each) => each.scope === 'tenant');
    if (scope === 'tenant' && deletion && tenants.deleting().includes(tenant)) return deletion;
    if (scope !== 'tenant' && open.length >= UNFINISHED_MAX)
      valueIn(tenantOverload(tenant, UNFINISHED_MAX, 'unfinished erasures'));
    const written = await resultOf(() => store.write(erasure, 0));
    // Another node has accepted a repeat of the request.
    if (!written.ok && written.error.code === 'JOURNAL_CONFLICT') return erasure.report;
    valueIn(written);
    const run = erasure.target?.run;
    await audit({
      type: 'erasure.requested',
      body: { id, tenant, by: request.by, scope, ...(run && { run }) },
    });
    if (scope === 'tenant') valueIn(await tenants.markDeleting(tenant));
    this.#leader.lead();
    return erasure.report;
  }

  #newErasure(tenant: string, { target, by, idempotencyKey }: ErasureRequest): Erasure {
    const { ports, isInCluster } = this.#parts;
    const nowMs = ports.clock.wallMs();
    const seed = JSON.stringify([tenant, target, idempotencyKey ?? [...ports.random.bytes(16)]]);
    const scope = target === 'tenant' ? target : 'run' in target ? 'run' : 'label';
    return {
      tenant,
      by,
      target: target === 'tenant' ? {} : { ...target, untilMs: nowMs + CLOCK_SKEW_MS },
      report: {
        id: `erasure-${hash('sha256', seed).slice(0, 24)}`,
        scope,
        state: 'deleting',
        requestedAt: new Date(nowMs).toISOString(),
        erased: { runs: 0, actors: 0, kvKeys: 0, memories: 0, deployments: 0 },
        remains: usualRemainders(scope, isInCluster),
      },
    };
  }

  #follow(): void {
    void this.#leader.once('copies', () => this.#parts.copies.catchUp());
  }
}
