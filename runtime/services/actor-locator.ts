/** Finds out how an actor is addressed, from what the hosts of its type announce. */
import { type ActorName, type IsSharedKind, moduleKey } from '../../actors/index.ts';
import {
  type ApiUse,
  formOf,
  refuseUnexposed,
  type TypeAccess,
  type VirtualActors,
} from '../../cluster/index.ts';
import {
  type Failure,
  failure,
  NO_HOST,
  type Result,
  type SkeinError,
  success,
  type TenantId,
} from '../../contracts/index.ts';

export interface LocateOptions {
  readonly timeoutMs: number;
  /** How long to wait for a type that no node hosts. The default suits a call. */
  readonly hostWaitMs?: number | undefined;
  /** Set for a request through the HTTP API or the CLI, which the type must expose. */
  readonly api?: Pick<ApiUse, 'method' | 'events'> | undefined;
}

export interface LocatedActor {
  /** The type and the key under which the actor is stored. */
  readonly kind: string;
  readonly key: string;
  /** False for a type of `node.virtual`, whose messages have no envelope. */
  readonly isDurable: boolean;
  /** Repeats the checks for the hosts that the type has later. */
  readonly refuse: (hosts: readonly TypeAccess[]) => Failure | undefined;
}

/** The part of `NodeActors` that a subscription needs. */
export interface ActorLocator {
  readonly virtual: Pick<VirtualActors, 'queries' | 'gatewayRequests' | 'accessOf'>;
  readonly isSharedKind?: IsSharedKind;
  readonly isHalted?: (kind: string, tenant: TenantId) => boolean;
  readonly locate: (actor: ActorName, options: LocateOptions) => Promise<Result<LocatedActor>>;
}

export const hasNoHost = ({ code, details }: SkeinError): boolean =>
  code === 'VIRTUAL_UNREACHABLE' && (details as { readonly reason: string }).reason === NO_HOST;

/** `hosts` must not be empty. Fails with ACTOR_NOT_EXPOSED, SKILL_NOT_FOUND or NAME_TAKEN. */
export function locateActor(
  hosts: readonly TypeAccess[],
  { kind, tenant, key }: ActorName,
  api: LocateOptions['api'],
): Result<LocatedActor> {
  const form = formOf(hosts);
  if (form === 'internal') return failure('SKILL_NOT_FOUND', { skill: kind, isActor: true });
  const refuse: LocatedActor['refuse'] = (current) =>
    // A message in one form must not reach a host that expects another.
    current.some((host) => host.form !== form)
      ? failure('NAME_TAKEN', { actor: `skein://${kind}` })
      : api && refuseUnexposed(current, { kind, tenant, ...api });
  const isDurable = form === 'durable';
  return (
    refuse(hosts) ??
    success({ kind, key: isDurable ? moduleKey(tenant, key) : key, isDurable, refuse })
  );
}
