/** Takes one erasure through its states. Each is safe to repeat, so any node can continue from the stored one. */

import {
  DEFAULT_TENANT,
  type ErasureRemainder,
  type ErasureReport,
  errorOf,
  FAILED_TENANT_LABEL,
  type KeyedMutex,
  type Ports,
  resultOf,
  sleep,
  valueIn,
} from '../../contracts/index.ts';
import {
  type ErasedRun,
  eraseRuns,
  type RunFilter,
  type RunSummary,
  type RunTarget,
} from '../../runs/index.ts';
import type { StoredJob } from '../jobs/job-store.ts';
import type { AuditEvent } from '../policy/audit-operator.ts';
import type { NodeTenants } from '../tenants/node-tenants.ts';
import type { ErasureLog } from './erasure-log.ts';
import type { Erasure, ErasureStore } from './erasure-store.ts';
import { remainder } from './remainders.ts';

/** How many things of one kind a step has deleted. */
export type Deleted = readonly [what: keyof ErasureReport['erased'], count: number];

/** The data of the whole cluster. Every function rejects if it is unavailable. */
export interface ErasableData {
  readonly search: (filter: RunFilter) => Promise<readonly RunSummary[]>;
  readonly endRuns: (runs: readonly ErasedRun[]) => Promise<unknown>;
  /** Returns how many of the runs existed. */
  readonly deleteRuns: (tenant: string, runs: readonly ErasedRun[]) => Promise<number>;
  /** Withdraws the runs that wait for their start, and returns their number. */
  readonly withdrawRuns: (tenant: string, target: RunTarget) => Promise<number>;
  /** Returns whether the platform may have runs that were started by the failures of other tenants. */
  readonly hasFailureHandlers?: () => Promise<boolean>;
  /** Deletes everything of a tenant but its runs, in steps. */
  readonly deleteTenant: (tenant: string) => AsyncIterator<Deleted, void>;
  /** Removes the deleted runs and events, and the other data of a deleted tenant, from the cluster's streams. */
  readonly purge: (tenant: string, isDeleted: boolean) => Promise<readonly ErasureRemainder[]>;
  /** Lists the nodes that must confirm an erasure, and the names of all members by their IDs. */
  readonly nodes: () => {
    readonly running: readonly string[];
    readonly names: ReadonlyMap<string, string>;
  };
}

export interface ErasureJobParts {
  readonly store: ErasureStore;
  readonly notices: ErasureLog;
  readonly data: ErasableData;
  readonly tenants: Pick<NodeTenants, 'markDeleting' | 'forget' | 'deleting'>;
  readonly ports: Pick<Ports, 'clock' | 'timers' | 'random'>;
  readonly audit: (event: AuditEvent) => Promise<void>;
  readonly stopping: AbortSignal;
}

/** What the erasures of one leader share. */
export interface SharedByJobs {
  /** A tenant deletes for one erasure at a time, and tenants take turns for each step. */
  readonly byTenant: KeyedMutex;
  readonly inTurn: <T>(step: () => Promise<T>) => Promise<T>;
  readonly onPurged: () => void;
}

const CONFIRM_POLL_MS = 250;
const CONFIRM_POLL_MS_MAX = 2_000;

export class ErasureJob {
  readonly #parts: ErasureJobParts;
  readonly #shared: SharedByJobs;
  #stored: StoredJob<Erasure>;

  constructor(stored: StoredJob<Erasure>, parts: ErasureJobParts, shared: SharedByJobs) {
    this.#stored = stored;
    this.#parts = parts;
    this.#shared = shared;
  }

  /** Rejects if a step fails, or if another node has taken the erasure over. */
  async run(): Promise<void> {
    const { tenant, target } = this.#stored.job;
    try {
      if (target) await this.#shared.byTenant.take(tenant, () => this.#delete(target));
      if (this.#report.state === 'purging') await this.#purge();
      if (this.#report.state === 'scrubbing') await this.#finish(await this.#awaitNodes());
    } catch (thrown) {
      await resultOf(() => this.#save({ problem: errorOf(thrown).code }));
      throw thrown;
    }
    await this.#parts.store.archive(this.#stored.job);
  }

  get #report(): ErasureReport {
    return this.#stored.job.report;
  }

  get #isOfTenant(): boolean {
    return this.#report.scope === 'tenant';
  }

  async #delete(target: RunTarget): Promise<void> {
    const { tenant } = this.#stored.job;
    await this.#save({});
    if (this.#isOfTenant) await this.#deleteTenant(tenant);
    else {
      await this.#count(['runs', await this.#parts.data.withdrawRuns(tenant, target)]);
      await this.#deleteRuns(target);
    }
    await this.#save({ state: 'purging' }, { target: undefined });
  }

  /** A call that was in flight may write behind a pass, so the last pass must find nothing. */
  async #deleteTenant(tenant: string): Promise<void> {
    const { data, tenants } = this.#parts;
    valueIn(await tenants.markDeleting(tenant));
    for (let before: unknown; before !== this.#report.erased;) {
      before = this.#report.erased;
      await this.#deleteRuns({});
      const steps = data.deleteTenant(tenant);
      const next = () => this.#shared.inTurn(() => steps.next());
      for (let step = await next(); !step.done; step = await next()) await this.#count(step.value);
      if (!(await this.#affectsPlatform())) continue;
      const handlers = { label: `${FAILED_TENANT_LABEL}=${tenant}` };
      await this.#count(['runs', await data.withdrawRuns(DEFAULT_TENANT, handlers)]);
      await this.#deleteRuns(handlers, DEFAULT_TENANT);
    }
  }

  /** The platform's handlers of a tenant's failures hold IDs of that tenant, so they are erased with it. */
  async #affectsPlatform(): Promise<boolean> {
    return this.#isOfTenant && (await this.#parts.data.hasFailureHandlers?.()) === true;
  }

  #deleteRuns(target: RunTarget, tenant: string = this.#stored.job.tenant): Promise<void> {
    const { data, notices } = this.#parts;
    const { inTurn } = this.#shared;
    return eraseRuns(target, {
      search: (filter) =>
        inTurn(async () => {
          const runs = await data.search({ ...filter, tenant, isWhole: true });
          // A leader that was frozen must not erase what a tenant has started since the erasure ended.
          if (runs.length > 0) await this.#save({});
          return runs;
        }),
      end: (runs) => inTurn(() => data.endRuns(runs)),
      remove: (runs) =>
        inTurn(async () => {
          await notices.append({ kind: 'runs', runs });
          await this.#count(['runs', await data.deleteRuns(tenant, runs)]);
        }),
    });
  }

  async #purge(): Promise<void> {
    const left = await this.#parts.data.purge(this.#stored.job.tenant, this.#isOfTenant);
    if (await this.#affectsPlatform()) await this.#parts.data.purge(DEFAULT_TENANT, false);
    await this.#save({ state: 'scrubbing', remains: [...this.#report.remains, ...left] });
  }

  /** Waits until the running nodes have erased their copies, and returns the others. */
  async #awaitNodes(): Promise<readonly ErasureRemainder[]> {
    const { notices, data, ports, stopping } = this.#parts;
    const { tenant } = this.#stored.job;
    if (await this.#affectsPlatform())
      await notices.append({ kind: 'purged', tenant: DEFAULT_TENANT, isDeleted: false });
    const position = await notices.append({ kind: 'purged', tenant, isDeleted: this.#isOfTenant });
    this.#shared.onPurged();
    for (
      let polls = 1;
      (await notices.behind(data.nodes().running, position)).length > 0;
      polls++
    ) {
      await sleep(ports.timers, Math.min(polls * CONFIRM_POLL_MS, CONFIRM_POLL_MS_MAX));
      stopping.throwIfAborted();
    }
    const { names } = data.nodes();
    const down = await notices.behind([...names.keys()], position);
    return down.map((node) => remainder('node', names.get(node)));
  }

  async #finish(left: readonly ErasureRemainder[]): Promise<void> {
    const { tenants, audit, ports } = this.#parts;
    const { tenant, by, report } = this.#stored.job;
    const { id, scope, erased } = report;
    const remains = [...report.remains, ...left];
    await this.#save({});
    if (scope === 'tenant') valueIn(await tenants.forget(tenant));
    const kinds = remains.map(({ kind, name }) => (name ? `${kind} ${name}` : kind));
    await audit({
      type: 'erasure.finished',
      body: { id, tenant, by, scope, erased, remains: kinds },
    });
    await this.#save({
      state: 'done',
      remains,
      finishedAt: new Date(ports.clock.wallMs()).toISOString(),
    });
  }

  #count([what, count]: Deleted): Promise<void> {
    const { erased } = this.#report;
    return this.#save(count > 0 ? { erased: { ...erased, [what]: erased[what] + count } } : {});
  }

  /** The write is conditional, so it also stops a node that is no longer the leader. */
  async #save(changes: Partial<ErasureReport>, more: Pick<Erasure, 'target'> = {}): Promise<void> {
    const { job: erasure, revision } = this.#stored;
    const report = { ...erasure.report, problem: undefined, ...changes };
    this.#parts.stopping.throwIfAborted();
    this.#stored = await this.#parts.store.write({ ...erasure, ...more, report }, revision);
  }
}
