/** Plans the changes of `skein apply`. */
import { hash } from 'node:crypto';
import { failure, type Result, success } from '../../contracts/index.ts';
import { refuseAmbiguous } from './ambiguous-schedules.ts';
import type { CachedItem } from './config-cache.ts';
import { checkItem, checkItemName } from './config-files.ts';
import type { NodeReach } from './config-peers.ts';
import { isRevoked } from './conflict-rules.ts';
import { type Item, isSecret } from './entry.ts';

/** A change to the configuration of a cluster or a standalone node. */
export interface ApplyRequest {
  /**
   * The new content by item name: `policy`, `tenants`, `approvers`, `signers`, `schedules/NAME`,
   * `keys/ID` or `secrets/NAME`. Null removes an item. Other items stay as they are. A secret is
   * JSON with the fields that it has in a secrets file, and is reported without its value.
   */
  readonly items: Readonly<Record<string, string | null>>;
  /** Who makes the change, for the audit log. */
  readonly by: string;
  /** Only reports the changes. */
  readonly dryRun?: boolean;
  /** The `revision` of a dry run. The request fails if it would now make other changes. */
  readonly revision?: string;
  /** Lets a guest change the cluster's configuration. */
  readonly force?: boolean;
}

/** One item before and after a change. Null means that it does not exist. */
export interface ConfigChange {
  readonly name: string;
  readonly before: string | null;
  readonly after: string | null;
}

/** What `apply` has changed, and where that is in effect. */
export interface ApplyReport {
  /** Identifies the changes together with the versions that they replace. */
  readonly revision: string;
  readonly changes: readonly ConfigChange[];
  /** Empty for a dry run. */
  readonly nodes: readonly NodeReach[];
}

export interface ApplyPlan extends Omit<ApplyReport, 'nodes'> {
  readonly writes: ReadonlyMap<string, Item | null>;
}

/** Validates every item before any is written. Fails with CONFIG_CONFLICT, or as `checkItem` does. */
export function planApply(
  request: ApplyRequest,
  current: ReadonlyMap<string, CachedItem>,
): Result<ApplyPlan> {
  const writes = new Map<string, Item | null>();
  const changes: ConfigChange[] = [];
  const versions: unknown[] = [];
  for (const name of Object.keys(request.items).sort()) {
    const text = request.items[name] ?? null;
    const named = checkItemName(name);
    if (!named.ok) return named;
    const item = text === null ? success(null) : checkItem(name, text);
    if (!item.ok) return item;
    const { entry, text: before = null } = current.get(name) ?? {};
    const ambiguous = item.value && refuseAmbiguous(new Map([[name, item.value]]), () => [before]);
    if (ambiguous) return ambiguous;
    const wanted = item.value?.hash ?? null;
    // Setting a secret that a node has provided makes it independent of that node.
    const isTakenOver = isSecret(name) && wanted !== null && entry?.origin !== null;
    if ((wanted === (entry?.hash ?? null) && !isTakenOver) || isRevoked(entry)) continue;
    writes.set(name, item.value);
    changes.push({ name, before, after: item.value?.text ?? null });
    versions.push([name, entry?.version, wanted]);
  }
  const revision = hash('sha256', JSON.stringify(versions)).slice(0, 16);
  if (request.revision === undefined || request.revision === revision)
    return success({ revision, changes, writes });
  return failure('CONFIG_CONFLICT', { reason: 'the configuration has changed since the diff' });
}
