/** One node's replica of the cluster's skill registry. */
import type { Result, SharedState, SkillPackage } from '../../contracts/index.ts';
import { realTimers } from '../../host/index.ts';
import {
  type PackageStore,
  type PublishOptions,
  RegistryReplica,
  type RegistryTrust,
  type SignedPackage,
  SkillRegistry,
} from '../../skills/index.ts';
import type { Objects } from '../../store/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { recordingLog } from './systems.ts';

export interface ReplicaParts {
  readonly state: SharedState;
  readonly objects: Objects;
  readonly store: PackageStore;
  readonly trust: RegistryTrust;
}

export interface OpenReplica {
  readonly registry: () => SkillRegistry;
  readonly replica: () => RegistryReplica;
  readonly publish: (
    signed: SignedPackage,
    options?: PublishOptions,
  ) => Promise<Result<SkillPackage>>;
  readonly yank: (
    name: string,
    version: string,
    reason: string | undefined,
  ) => Promise<Result<void>>;
  readonly restart: () => Promise<void>;
  readonly close: () => Promise<void>;
}

/** Opens a replica. `restart` reopens it on the same store. */
export async function openReplica({
  state,
  objects,
  store,
  trust,
}: ReplicaParts): Promise<OpenReplica> {
  const open = async () => {
    const registry = valueIn(await SkillRegistry.open(store, trust));
    const parts = { state, objects, registry, timers: realTimers, log: recordingLog().log };
    return { registry, replica: valueIn(RegistryReplica.start(parts)) };
  };
  let current = await open();
  return {
    registry: () => current.registry,
    replica: () => current.replica,
    publish: (signed, options) => current.replica.publish(signed, options),
    yank: (...named) => current.replica.yank(...named),
    restart: async () => {
      await current.replica.close();
      current = await open();
    },
    close: () => current.replica.close(),
  };
}
