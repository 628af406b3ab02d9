/** Executes each turn of a sandboxed actor on the version that `routeTurn` chooses, of a deployment or of a registered package. */
import { isDeepStrictEqual } from 'node:util';
import { gt } from 'semver';
import {
  type ActorCode,
  convertState,
  type DurableActorTurn,
  describeActor,
  type KindDependencies,
  type StoredActorState,
  sandboxedTurns,
  type TurnRunner,
} from '../../actors/index.ts';
import type { VirtualContext } from '../../cluster/index.ts';
import {
  type ActorShape,
  awaitingCode,
  awaitsCode,
  type Failure,
  failure,
  isOutage,
  keepNewest,
  type Outcomes,
  type Result,
  resultOf,
  type SkeinError,
  type SkillPackage,
  success,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import type { ActorSource, StoredActorCode } from './actor-source.ts';
import type { DeployedLookup } from './deployed-lookup.ts';
import { type ActorVersion, routeTurn, type TurnNeeds, type TurnRoute } from './routing.ts';
import { TurnCounts } from './turn-counts.ts';

export type DescribedVersion = StoredActorCode & ActorVersion;

type Ended = Awaited<ReturnType<TurnRunner>>;
type Execution = Extract<TurnRoute<DescribedVersion>, { readonly kind: 'execute' }>;

const SHAPES_MAX = 10_000;
const WARNED_MAX = 10_000;

export class ActorVersions {
  readonly turns: TurnCounts;
  readonly #deps: KindDependencies;
  readonly #runTurn: TurnRunner;
  readonly #shapes = new Map<string, ActorShape>();
  readonly #warned = new Map<string, true>();

  constructor(deps: KindDependencies) {
    this.#deps = deps;
    this.#runTurn = sandboxedTurns(deps);
    this.turns = new TurnCounts(deps.system.clock);
  }

  /** Nearly every turn suits the preferred version, so the others are looked at only once it has been found unfit. */
  async run(
    { preferred, stored }: ActorSource,
    turn: DurableActorTurn,
    state: Readonly<StoredActorState>,
    ctx: VirtualContext,
  ): Promise<Ended> {
    const attempt = (): Promise<Ended> | Ended =>
      preferred.ok
        ? this.#execute({ ...turn, deployed: preferred.value.packages }, state, ctx)
        : preferred;
    const codeId = preferred.ok ? preferred.value.codeId : undefined;
    const known = state.stateVersion && this.#shapes.get(`${codeId} ${turn.skill}`);
    const first =
      known && known.stateVersion < (state.stateVersion ?? 1) ? undefined : await attempt();
    if (first && !mayBeUnfit(first, turn, state, preferred)) return first;
    const rerouted = await resultOf(async () => {
      const all = await stored();
      if (all.every((each) => each.codeId === codeId)) return undefined;
      const versions = await this.describe(turn.tenant, turn.skill, all);
      const tried = versions.find((each) => each.codeId === codeId);
      return this.#reroute(tried, versions, first, turn, state, ctx);
    });
    return rerouted.ok ? (rerouted.value ?? first ?? attempt()) : rerouted;
  }

  async runDeployed(
    lookup: Pick<DeployedLookup, 'actorSource' | 'earlierFields'>,
    ...[turn, state, ctx]: Parameters<TurnRunner>
  ): Promise<Ended> {
    const { tenant, skill, key } = turn;
    const source = await lookup.actorSource(tenant, skill, key);
    if (state.data === null || state.$fields || !source.preferred.ok)
      return this.run(source, turn, state, ctx);
    const fields = await lookup.earlierFields(tenant, skill, source.preferred.value.codeId);
    return fields.ok
      ? this.run(source, { ...turn, earlierFields: fields.value }, state, ctx)
      : fields;
  }

  /** Leaves out a version whose code cannot be loaded. Rejects if that may pass. */
  async describe(
    tenant: TenantId,
    kind: string,
    stored: readonly StoredActorCode[],
  ): Promise<readonly DescribedVersion[]> {
    const described: DescribedVersion[] = [];
    for (const each of stored) {
      const key = `${each.codeId} ${kind}`;
      const known = this.#shapes.get(key);
      const shape = known
        ? success(known)
        : await describeActor(await codeOf(tenant, kind, each), this.#deps);
      if (!shape.ok && mayPass(shape.error)) valueIn(shape);
      if (!shape.ok) continue;
      keepNewest(this.#shapes, key, shape.value, SHAPES_MAX);
      described.push({ ...each, shape: shape.value });
    }
    return described;
  }

  /** Returns a state as `by` converts it to a state version, without storing it. Rejects if a failure may pass. */
  async convert(
    { tenant, skill, key }: Pick<DurableActorTurn, 'tenant' | 'skill' | 'key'>,
    state: StoredActorState,
    { by, to }: { readonly by: StoredActorCode; readonly to: number },
  ): Promise<Result<StoredActorState>> {
    const code = await codeOf(tenant, skill, by);
    const converted = await convertState(code, { key, state, to }, this.#deps);
    if (!converted.ok && mayPass(converted.error)) valueIn(converted);
    return converted;
  }

  async #execute(...[turn, state, ctx]: Parameters<TurnRunner>): Promise<Ended> {
    const ended = await this.#runTurn(turn, state, ctx);
    const [version, outcome] = [turn.deployed?.get(turn.skill)?.deployment, outcomeOf(ended)];
    if (version && outcome) this.turns.count(turn.tenant, version, outcome);
    return ended;
  }

  /** Returns undefined if the outcome of the preferred version stands. */
  async #reroute(
    preferred: DescribedVersion | undefined,
    versions: readonly DescribedVersion[],
    first: Ended | undefined,
    turn: DurableActorTurn,
    state: Readonly<StoredActorState>,
    ctx: VirtualContext,
  ): Promise<Ended | undefined> {
    const unreachable: number[] = [];
    const isInputRefused = first?.ok === true && first.value.stopped?.input !== undefined;
    const needs = { ...needsOf(turn, state), isInputRefused, unreachable };
    for (let failed: Ended | undefined; ; ) {
      const route = routeTurn(preferred, versions, needs);
      if (route.kind === 'refuse') return undefined;
      if (route.kind === 'wait') return failed ?? noVersionFor(turn, state);
      const prepared = await this.#prepare(route, turn, state);
      const { version } = route;
      const hasRun = version === preferred && first?.ok === false;
      if (prepared.ok && hasRun) return undefined;
      if (prepared.ok)
        return this.#execute({ ...turn, deployed: await version.load() }, prepared.value, ctx);
      if (!awaitsCode(prepared.error)) this.#warnOfMigration(turn, version, prepared.error, ctx);
      // A state that cannot be migrated is no fault of the work, which waits for a deploy that can.
      if (route.downMigrations.length === 0) failed = awaitingCode(prepared.error);
      unreachable.push(version.shape.stateVersion);
    }
  }

  /** The migration is tried again at each turn, so its failure is logged once for an actor and a version. */
  #warnOfMigration(
    { address: actor }: DurableActorTurn,
    { id: version }: ActorVersion,
    error: SkeinError,
    { log }: VirtualContext,
  ): void {
    const key = `${version} ${actor}`;
    if (this.#warned.has(key)) return;
    keepNewest(this.#warned, key, true, WARNED_MAX);
    log.warn('a migration has failed, so the actor stays on code that can read its state', {
      actor,
      version,
      error,
    });
  }

  /** Returns the state for a route. It fails if a migration does, which must not be taken for a failure of the handler. */
  async #prepare(
    { version, downMigrations, restoredBy }: Execution,
    turn: DurableActorTurn,
    state: Readonly<StoredActorState>,
  ): Promise<Result<StoredActorState>> {
    if (state.data === null) return success(state);
    const { stateVersion: to, packageVersion, isOneFile } = version.shape;
    if (to > (state.stateVersion ?? 1)) {
      const tried = await this.convert(turn, state, { by: version, to });
      return tried.ok ? success(state) : tried;
    }
    let converted: StoredActorState = state;
    for (const step of downMigrations) {
      const next = await this.convert(turn, converted, step);
      if (!next.ok) return next;
      converted = next.value;
    }
    if (restoredBy) {
      const step = { by: restoredBy, to: restoredBy.shape.stateVersion };
      const restored = await this.convert(turn, converted, step);
      if (!restored.ok || !isDeepStrictEqual(restored.value.data, state.data))
        return noVersionFor(turn, state);
    }
    // The route says that this package can read what a later one has written, so its own check must pass.
    const isOfLater = !isOneFile && gt(state.version ?? packageVersion, packageVersion);
    return success(isOfLater ? { ...converted, version: packageVersion } : converted);
  }
}

const mayPass = (error: SkeinError): boolean =>
  error.retryable || isOutage(error) || error.code === 'HALTED';

/** An outage, a refused input and a turn that is meant for other code say nothing about a version. */
function outcomeOf(ended: Ended): keyof Outcomes | undefined {
  if (ended.ok && !ended.value.stopped) return 'succeeded';
  if (ended.ok) return ended.value.stopped?.output ? 'failed' : undefined;
  const { error } = ended;
  const isUnfit = error.code === 'MESSAGE_UNHANDLED' || error.code === 'INPUT_INVALID';
  return isUnfit || isOutage(error) || awaitsCode(error) || error.code === 'HALTED'
    ? undefined
    : 'failed';
}

async function codeOf(tenant: TenantId, kind: string, code: StoredActorCode): Promise<ActorCode> {
  return { tenant, skill: (await code.load()).get(kind) as SkillPackage };
}

/** Whether another version may do better. An error that the code has thrown may come from a migration. */
function mayBeUnfit(
  ended: Ended,
  { skill, caller }: DurableActorTurn,
  { data, version }: Readonly<StoredActorState>,
  preferred: ActorSource['preferred'],
): boolean {
  if (ended.ok) {
    const { hasNoHandler, isStateTooNew, input } = ended.value.stopped ?? {};
    const isFromRun = caller?.kind === 'code' && caller.version !== undefined;
    return Boolean(hasNoHandler ?? isStateTooNew ?? (isFromRun && input));
  }
  const { code } = ended.error;
  if (!preferred.ok) return code === 'SKILL_NOT_FOUND';
  if (code === 'MESSAGE_UNHANDLED') return true;
  const isOtherVersion = version !== preferred.value.packages.get(skill)?.manifest.version;
  return code === 'SKILL_THREW' && data !== null && isOtherVersion;
}

const needsOf = (
  { cause, caller }: DurableActorTurn,
  { data, stateVersion, version }: Readonly<StoredActorState>,
): TurnNeeds => ({
  handler:
    cause.kind === 'message'
      ? { kind: 'method', name: cause.type }
      : { kind: 'reminder', name: cause.name },
  caller,
  state: data === null ? undefined : { stateVersion, writtenBy: version },
});

function noVersionFor(turn: DurableActorTurn, state: Readonly<StoredActorState>): Failure {
  const { kind, name } = needsOf(turn, state).handler;
  const reason = `no stored version has the ${kind} ${name} and can read state version ${state.stateVersion ?? 1}. Deploy one that does, or roll back`;
  return awaitingCode(failure('VIRTUAL_STATE_INVALID', { actor: turn.address, reason }).error);
}
