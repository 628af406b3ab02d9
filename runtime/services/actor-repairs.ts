/** Finds and repairs the stuck actors of a tenant, for the CLI, the HTTP API and the console. */
import { type ActorName, actorName, namesOfStored, SHARED_TYPE } from '../../actors/index.ts';
import { formOf, type VirtualActors } from '../../cluster/index.ts';
import {
  type ActorRepair,
  checkedJson,
  DEFAULT_TENANT,
  type FailingWork,
  type FailingWorkId,
  type FailingWorkList,
  type Failure,
  failure,
  mayBeProcessed,
  type RepairResult,
  type Result,
  resultOf,
  valueIn,
} from '../../contracts/index.ts';
import { refuseBeforeUpgrade } from '../../runs/index.ts';
import type { auditTo } from '../policy/audit-operator.ts';
import type { ActorBrowser, ActorViewer, Place } from '../queries/actor-browser.ts';

export interface ActorRepairsParts {
  readonly browser: Pick<ActorBrowser, 'placesOf'>;
  readonly virtual: Pick<VirtualActors, 'repairs' | 'accessOf'>;
  /** Returns whether a kind has the operator's code, whose rules a tenant must not bypass. */
  readonly isOperatorsKind: (kind: string) => boolean;
  /** The same holds for the code that the platform has locked in a tenant. */
  readonly isLockedKind: (tenant: string, kind: string) => Promise<Result<boolean>>;
  /** Hosts the deployed kinds, which a node that has just started may not know yet. */
  readonly hostDeployed: () => Promise<Result<void>>;
  readonly refusalOf: (tenant: string) => Failure | undefined;
  readonly format: () => number | undefined;
  readonly audit: ReturnType<typeof auditTo>;
}

type Target = Pick<ActorName, 'kind' | 'key'>;

const LISTED_MAX = 1_000;
const AUDIT_TYPES = {
  pause: 'actor.paused',
  resume: 'actor.resumed',
  retry: 'actor.retried',
  discard: 'actor.discarded',
  replaceState: 'actor.state-replaced',
} as const satisfies Record<ActorRepair['action'], string>;

const invalid = (argument: string, found: string, expected: string): Failure =>
  failure('ARGUMENT_INVALID', { argument, found, expected });

/** Its methods can fail as those of `ActorBrowser` do. */
export class ActorRepairs {
  readonly #parts: ActorRepairsParts;

  constructor(parts: ActorRepairsParts) {
    this.#parts = parts;
  }

  /** Lists what keeps failing, most failures first. For one actor, it lists everything that has failed at least once. */
  failing(viewer: ActorViewer, { kind, key }: Partial<Target>): Promise<Result<FailingWorkList>> {
    const { virtual, format } = this.#parts;
    return resultOf(async () => {
      if (kind === undefined && key !== undefined)
        valueIn(invalid('key', 'a key without a kind', 'both'));
      const places = valueIn(
        refuseBeforeUpgrade('failing', format()) ?? (await this.#placesOf(viewer, kind)),
      );
      const failing: FailingWork[] = [];
      let isTruncated = false;
      for (const [name, place] of places) {
        if (kind === undefined && !this.#isListed(viewer, name, place)) continue;
        const { type, prefix } = place;
        const list = valueIn(
          key === undefined
            ? await virtual.repairs.failingAmong(type, prefix)
            : await virtual.repairs.failingOf({ kind: type, key: prefix + key }),
        );
        isTruncated ||= list.isTruncated;
        for (const { to, ...work } of list.failing)
          failing.push({
            ...work,
            kind: name,
            key: work.key.slice(prefix.length),
            ...(to && { to: prefix === '' ? to : receiverName(viewer, to) }),
          });
      }
      failing.sort((a, b) => b.failures - a.failures || a.key.localeCompare(b.key, 'en'));
      isTruncated ||= failing.length > LISTED_MAX;
      return { failing: failing.slice(0, LISTED_MAX), isTruncated };
    });
  }

  /** Fails with ACTOR_PAUSED, FAILING_WORK_NOT_FOUND, VIRTUAL_STATE_INVALID, QUOTA_EXCEEDED or ROLE_MISSING. */
  async repair(
    viewer: ActorViewer,
    { kind, key }: Target,
    repair: ActorRepair,
    by: string,
  ): Promise<Result<RepairResult>> {
    const { virtual, format, refusalOf, audit } = this.#parts;
    const { tenant } = viewer;
    const refused =
      checkRepair(repair) ?? refuseBeforeUpgrade(repair.action, format()) ?? refusalOf(tenant);
    if (refused) return refused;
    const places = await this.#placesOf(viewer, kind);
    if (!places.ok) return places;
    const [place] = places.value.values();
    if (!place) return failure('ACTOR_TYPE_NOT_FOUND', { kind });
    const forbidden =
      this.#refuseKind(viewer, kind, place) ?? (await this.#refuseLocked(viewer, kind));
    if (forbidden) return forbidden;
    const done = await virtual.repairs.repair(
      { kind: place.type, key: place.prefix + key },
      { ...repair, actor: actorName(kind, key), by },
    );
    const isUncertain =
      !done.ok && (mayBeProcessed(done.error) || done.error.code === 'LEASE_LOST');
    if (done.ok ? done.value.changed === 0 : !isUncertain) return done;
    const { reminder, message }: FailingWorkId =
      repair.action === 'retry' || repair.action === 'discard' ? repair : {};
    const work = { ...(reminder && { reminder }), ...(message && { message }) };
    const outcome = done.ok ? done.value : { isUncertain };
    const body = { tenant, kind, key, ...work, ...outcome, by };
    await audit({ type: AUDIT_TYPES[repair.action], body });
    return done;
  }

  async #placesOf(
    viewer: ActorViewer,
    kind: string | undefined,
  ): ReturnType<ActorBrowser['placesOf']> {
    const hosted = await this.#parts.hostDeployed();
    return hosted.ok ? this.#parts.browser.placesOf(viewer, kind) : hosted;
  }

  /** The actors of a type without tenants count as the default tenant's. */
  #isListed({ tenant }: ActorViewer, kind: string, { prefix }: Place): boolean {
    return !this.#isInternal(kind) && (prefix !== '' || tenant === DEFAULT_TENANT);
  }

  #isInternal(kind: string): boolean {
    return kind === SHARED_TYPE || formOf(this.#parts.virtual.accessOf(kind)) === 'internal';
  }

  async #refuseLocked(
    { tenant, isOperator }: ActorViewer,
    kind: string,
  ): Promise<Failure | undefined> {
    if (isOperator) return undefined;
    const locked = await this.#parts.isLockedKind(tenant, kind);
    if (!locked.ok) return locked;
    return locked.value ? failure('ROLE_MISSING', { role: 'operator', has: 'runner' }) : undefined;
  }

  #refuseKind(viewer: ActorViewer, kind: string, place: Place): Failure | undefined {
    const isDeployed = place.type !== kind || !this.#parts.isOperatorsKind(kind);
    if (!viewer.isOperator && !isDeployed)
      return failure('ROLE_MISSING', { role: 'operator', has: 'runner' });
    if (place.type !== kind) return undefined;
    if (this.#isInternal(kind))
      return invalid('kind', `${kind}, which is part of Skein`, "an application's actor type");
    return this.#isListed(viewer, kind, place)
      ? undefined
      : invalid('tenant', viewer.tenant, `${DEFAULT_TENANT}, because ${kind} has no tenants`);
  }
}

/** Returns the receiver of a message from an actor with tenants, as the sender's code has named it. */
function receiverName({ tenant }: ActorViewer, stored: Target): Target {
  if (!stored.key.startsWith(`${tenant}/`)) return stored;
  const { skill: kind, key } = namesOfStored(stored.kind, stored.key);
  return { kind, key };
}

function checkRepair(repair: ActorRepair): Failure | undefined {
  if (repair.action === 'replaceState') {
    const text = checkedJson(repair.state, 'state');
    return text.ok ? undefined : text;
  }
  if (repair.action !== 'retry' && repair.action !== 'discard') return undefined;
  const named = [repair.reminder, repair.message].filter((each) => each !== undefined);
  if (named.length > 1) return invalid('message', 'a reminder too', 'only one of them');
  return named.length === 0 && repair.action === 'discard'
    ? invalid('discard', 'no selection', 'the name of a reminder or the ID of a message')
    : undefined;
}
