/** Applies a tenant's current quotas to a retry or a fork, which starts the work of an earlier run again. */
import type { Result } from '../../contracts/index.ts';
import { forkIdForKey, type RunReport, refuseUnlistedSkills } from '../../runs/index.ts';
import type { ApiRequest } from './operation.ts';
import { tenantRun } from './tenant-runs.ts';

/** Calls `start` if the tenant's quotas allow it to execute a run's skills again. */
const withinQuotas = <T>(
  { caller: { tenant }, node, quotas }: ApiRequest,
  run: RunReport,
  start: () => Promise<Result<T>>,
): Promise<Result<T>> =>
  quotas.admit(
    { tenant, node },
    async ({ skills }) => refuseUnlistedSkills(run, skills) ?? start(),
  );

/** A retry starts work again, so the tenant's current quotas apply. They do not apply to a repeat, which starts nothing. */
export async function retryWithinQuotas(
  request: ApiRequest,
  run: RunReport,
  post: (more?: object) => Promise<Result<unknown>>,
): Promise<Result<unknown>> {
  const repeated = request.idempotencyKey !== undefined && (await post({ isRepeatOnly: true }));
  if (repeated && (repeated.ok || repeated.error.code !== 'RUN_CONFLICT')) return repeated;
  return withinQuotas(request, run, () => post());
}

/** Like `retryWithinQuotas`, for a fork. */
export async function forkWithinQuotas<T>(
  request: ApiRequest,
  run: RunReport,
  post: () => Promise<Result<T>>,
): Promise<Result<T>> {
  const { idempotencyKey: key } = request;
  const isRepeat =
    key !== undefined && (await tenantRun(request, forkIdForKey(run.run.runId, key))).ok;
  return isRepeat ? post() : withinQuotas(request, run, post);
}
