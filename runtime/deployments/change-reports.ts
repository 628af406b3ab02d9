/** Works out which version a change replaces with which, and reports its impact. */
import {
  type DeploymentImpact,
  type DeploymentResult,
  type DeploymentVersion,
  type Ports,
  type Result,
  resultOf,
  type TenantId,
  valueIn,
  within,
} from '../../contracts/index.ts';
import { type DeployedCode, namesIn, packagesOf } from '../../skills/index.ts';
import {
  type Catalog,
  type DeploymentRecord,
  deploymentIn,
  existingDeployment,
  refuse,
} from './catalog.ts';
import type { DeployedLookup } from './deployed-lookup.ts';
import { impactOfLeftOut } from './impact.ts';
import type { LiveWork } from './live-work.ts';
import { type DeployRequest, refuseUpload } from './uploads.ts';

/** A change has taken effect before its report, which must not hold up the answer for long. */
export const REPORT_MS = 10_000;

/** Returns the findings about a change that takes effect in any case, or a warning that they are missing. */
export async function reportInTime(
  timers: Ports['timers'],
  name: string,
  reported: Promise<Result<readonly DeploymentImpact[]>>,
): Promise<readonly DeploymentImpact[]> {
  const ended = await within(timers, REPORT_MS, reported);
  if (ended !== 'late' && ended.ok) return ended.value;
  const reason = ended === 'late' ? `it took over ${REPORT_MS} ms` : ended.error.message;
  const message = `The change has been made, but the check of its impact has not finished: ${reason}`;
  return [{ kind: 'unchecked', name, severity: 'warning', count: 0, message }];
}

/** Returns the version that loses work and the one that gains it, or undefined if no work moves. */
function movementOf(
  old: DeploymentRecord | undefined,
  { current, ramp }: DeploymentRecord,
): { readonly from: string | undefined; readonly to: string } | undefined {
  if (!old) return { from: undefined, to: current };
  if (old.ramp && ramp?.version === old.ramp.version) {
    if (current !== old.current) return { from: old.current, to: current };
    if (ramp.share === old.ramp.share) return undefined;
    if (ramp.share < old.ramp.share) return { from: ramp.version, to: current };
  }
  if (ramp) return { from: old.current, to: ramp.version };
  // A promotion gives the ramped version the work that the old current one still had.
  const from = old.ramp && old.ramp.version !== current ? old.ramp.version : old.current;
  return from === current ? undefined : { from, to: current };
}

export class ChangeReports {
  readonly #work: LiveWork;
  readonly #lookup: DeployedLookup;
  readonly #timers: Ports['timers'];

  constructor(work: LiveWork, lookup: DeployedLookup, timers: Ports['timers']) {
    this.#work = work;
    this.#lookup = lookup;
    this.#timers = timers;
  }

  /** Reports on code that is not stored. */
  async ofNewCode(
    tenant: string,
    catalog: Catalog,
    { access, isPlatform, share }: DeployRequest,
    { name, version }: DeploymentVersion,
    code: DeployedCode,
  ): Promise<DeploymentResult> {
    const id = { name, version };
    refuse(refuseUpload(catalog, { ...id, access, isPlatform }, code));
    const replaced = deploymentIn(catalog, name)?.current;
    const isRamp = share !== undefined && replaced !== undefined;
    const impact = await this.#work.impactOf(tenant as TenantId, {
      catalog,
      from: replaced === undefined ? undefined : { name, version: replaced },
      to: id,
      isRamp,
      packages: packagesOf({ ...id, access }, code),
    });
    return {
      ...id,
      ...namesIn(code),
      current: isRamp ? replaced : version,
      impact: [...impactOfLeftOut(code), ...impact],
    };
  }

  /** Call it before the removal, because it reads the deployment's code. */
  ofRemoval(tenant: string, catalog: Catalog, name: string): Promise<readonly DeploymentImpact[]> {
    const removed = existingDeployment(catalog, name);
    const reported = resultOf(() =>
      this.#work.impactOfRemoval(tenant as TenantId, catalog, removed),
    );
    return reportInTime(this.#timers, name, reported);
  }

  /** Only a dry run fails if the report does, because any other change has been made. */
  async ofChange(
    tenant: string,
    before: Catalog,
    catalog: Catalog,
    name: string,
    isDryRun = false,
  ): Promise<readonly DeploymentImpact[]> {
    const deployment = existingDeployment(catalog, name);
    const movement = movementOf(deploymentIn(before, name), deployment);
    if (!movement) return [];
    const from = movement.from === undefined ? undefined : { name, version: movement.from };
    const to = { name, version: movement.to };
    const isRamp = deployment.ramp?.version === to.version;
    const reported = resultOf(async () => {
      const packages = await this.#lookup.load(tenant, catalog, to);
      return this.#work.impactOf(tenant as TenantId, { catalog, from, to, isRamp, packages });
    });
    if (isDryRun) return valueIn(await reported);
    return reportInTime(this.#timers, name, reported);
  }
}
