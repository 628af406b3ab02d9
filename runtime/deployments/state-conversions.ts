/** Converts the state of one actor between versions, without storing it. Each method rejects if a failure may pass. */
import { isDeepStrictEqual } from 'node:util';
import {
  type ActorCode,
  adoptState,
  convertState,
  type DurableActorTurn,
  type KindDependencies,
  type StoredActorState,
} from '../../actors/index.ts';
import {
  isOutage,
  type Result,
  type SkeinError,
  type SkillPackage,
  success,
  type TenantId,
  unpackValue,
  valueIn,
} from '../../contracts/index.ts';
import type { StoredActorCode } from './actor-source.ts';
import type { ActorVersion, DownMigration } from './routing.ts';

export type DescribedVersion = StoredActorCode & ActorVersion;
/** A conversion in either direction. */
export type Step = DownMigration<DescribedVersion>;
export type ActorId = Pick<DurableActorTurn, 'tenant' | 'skill' | 'key'>;

/** Returns the migration to the state version that some code declares. */
export const upTo = (by: DescribedVersion): Step => ({ by, to: by.shape.stateVersion });

export const mayPass = (error: SkeinError): boolean =>
  error.retryable || isOutage(error) || error.code === 'HALTED';

export async function codeOf(
  tenant: TenantId,
  kind: string,
  code: StoredActorCode,
): Promise<ActorCode> {
  return { tenant, skill: (await code.load()).get(kind) as SkillPackage };
}

export class StateConversions {
  readonly #deps: KindDependencies;

  constructor(deps: KindDependencies) {
    this.#deps = deps;
  }

  /** Skips a step to the state version that the state has already. */
  async through(
    { tenant, skill, key }: ActorId,
    start: StoredActorState,
    steps: readonly Step[],
  ): Promise<Result<StoredActorState>> {
    let state = start;
    for (const { by, to } of steps) {
      if (to === (state.stateVersion ?? 1)) continue;
      const next = await convertState(
        await codeOf(tenant, skill, by),
        { key, state, to },
        this.#deps,
      );
      if (!next.ok) return mayPass(next.error) ? valueIn(next) : next;
      state = next.value;
    }
    return success(state);
  }

  /** Returns the labels that a version would derive from a state that it can migrate. */
  async summaryBy(
    version: DescribedVersion,
    actor: ActorId,
    state: StoredActorState,
  ): Promise<Result<StoredActorState['$summary']>> {
    const migrated = await this.through(actor, state, [upTo(version)]);
    if (!migrated.ok) return migrated;
    const code = await codeOf(actor.tenant, actor.skill, version);
    const record = await adoptState(code, actor.key, migrated.value.data, this.#deps);
    return record.ok ? success(record.value.$summary) : record;
  }

  /** Returns whether steps that lead back to a state's own version lose nothing of it. */
  async isLossless(
    actor: ActorId,
    state: StoredActorState,
    steps: readonly Step[],
  ): Promise<Result<boolean>> {
    const returned = await this.through(actor, state, steps);
    const defaults = new Set(steps.flatMap(({ by }) => by.shape.fields));
    return returned.ok ? success(isRestored(state.data, returned.value.data, defaults)) : returned;
  }
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' &&
  value !== null &&
  [Object.prototype, null].includes(Object.getPrototypeOf(value));

/** A field that has only got its default on the way is no difference. */
export const isRestored = (
  before: unknown,
  after: unknown,
  defaults: ReadonlySet<string>,
): boolean => differsOnlyBy(unpackValue(before), unpackValue(after), defaults, '');

function differsOnlyBy(
  before: unknown,
  after: unknown,
  defaults: ReadonlySet<string>,
  path: string,
): boolean {
  if (!isRecord(before) || !isRecord(after)) return isDeepStrictEqual(before, after);
  return Object.keys({ ...before, ...after }).every((name) =>
    Object.hasOwn(before, name)
      ? differsOnlyBy(before[name], after[name], defaults, `${path}${name}.`)
      : defaults.has(path + name),
  );
}
