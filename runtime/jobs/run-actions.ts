/** Applies the action of a job to one run, under the same rules as a request for that run alone. */
import type { JobResult, Result, RunId, TenantId } from '../../contracts/index.ts';
import {
  type RunControl,
  type RunDeliveries,
  type RunReport,
  refuseUnlistedSkills,
} from '../../runs/index.ts';
import type { ApiCall } from '../policy/node-policy.ts';
import type { RunJob } from './run-job-store.ts';

export interface RunActionParts {
  readonly control: () => RunControl;
  readonly deliver: RunDeliveries['deliver'];
  readonly permit: (call: ApiCall) => Promise<Result<unknown>>;
  /** Calls `start` if the tenant's quotas allow another run. */
  readonly admit: (tenant: TenantId, start: () => Promise<Result<void>>) => Promise<Result<void>>;
  /** Returns the skills that a tenant may call, or undefined for all. */
  readonly skillsOf: (tenant: TenantId) => readonly string[] | undefined;
  readonly report: (run: RunId) => Promise<Result<RunReport>>;
}

const LOOKUPS_MAX = 10;

export class RunActions {
  readonly #parts: RunActionParts;

  constructor(parts: RunActionParts) {
    this.#parts = parts;
  }

  /** Acts on the run, or on its latest continuation. Fails with POLICY_DENIED, or as the action does. */
  readonly act = async (job: RunJob, selected: JobResult): Promise<Result<unknown>> => {
    const { deliver, permit } = this.#parts;
    const { caller, signal, runKey: idempotencyKey } = job;
    const { action, by } = job.report;
    const [run, tenant] = [selected.run as RunId, selected.tenant as TenantId];
    const permitted =
      caller && (await permit({ ...caller, tenant, operation: `${action}Run`, on: run }));
    if (permitted && !permitted.ok) return permitted;
    const envelope = { run, tenant, by, idempotencyKey };
    if (signal) return deliver({ ...envelope, action: 'signal', signal });
    if (action === 'cancel') return deliver({ ...envelope, action });
    let refused: { readonly runId: RunId; readonly answer: Result<unknown> } | undefined;
    // The run may continue as new between the lookup and the action, which then finds it finished.
    for (let lookups = 1; ; lookups++) {
      const latest = await deliver({ ...envelope, action: 'find' });
      if (!latest.ok) return latest;
      const { runId } = latest.value;
      if (runId === refused?.runId) return refused.answer;
      const answer = await this.#steer(job, runId, tenant);
      if (answer.ok || answer.error.code !== 'RUN_CONFLICT' || lookups === LOOKUPS_MAX)
        return answer;
      refused = { runId, answer };
    }
  };

  #steer(job: RunJob, run: RunId, tenant: TenantId): Promise<Result<unknown>> {
    const control = this.#parts.control();
    const { action, by } = job.report;
    if (action === 'pause') return control.pause(run, by);
    if (action === 'resume') return control.resume(run);
    return action === 'upgrade' ? control.upgrade(run, { by }) : this.#retry(job, run, tenant);
  }

  /** A retry starts work again, so the tenant's quotas apply to an API key. A repeat starts nothing. */
  async #retry(job: RunJob, run: RunId, tenant: TenantId): Promise<Result<void>> {
    const { control, admit, skillsOf, report } = this.#parts;
    const { by, newCode } = job.report;
    const how = { by, newCode, idempotencyKey: job.runKey };
    if (!job.caller) return control().retry(run, how);
    const allowed = skillsOf(tenant);
    const found = allowed && (await report(run));
    if (found && !found.ok) return found;
    const retried =
      (found && refuseUnlistedSkills(found.value, allowed)) ??
      (await admit(tenant, () => control().retry(run, how)));
    if (retried.ok || retried.error.code !== 'QUOTA_EXCEEDED') return retried;
    const repeated = await control().retry(run, { ...how, isRepeatOnly: true });
    return repeated.ok ? repeated : retried;
  }
}
