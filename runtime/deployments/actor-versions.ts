/** Executes each turn of a sandboxed actor on the version that `routeTurn` chooses, of a deployment or of a registered package. */
import { gt } from 'semver';
import {
  actorName,
  codeIdOf,
  type DurableActorTurn,
  describeActor,
  isTooLarge,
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
  formatDeployment,
  isOutage,
  type Json,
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
import { type ActorSource, asMissingActor, type StoredActorCode } from './actor-source.ts';
import type { DeployedLookup } from './deployed-lookup.ts';
import {
  type ActorVersion,
  abandonedMigration,
  routeTurn,
  type StateOrigin,
  type TurnNeeds,
  type TurnRoute,
} from './routing.ts';
import {
  codeOf,
  type DescribedVersion,
  isRestored,
  mayPass,
  StateConversions,
  upTo,
} from './state-conversions.ts';
import { TurnCounts } from './turn-counts.ts';

type Ended = Awaited<ReturnType<TurnRunner>>;
type Execution = Extract<TurnRoute<DescribedVersion>, { readonly kind: 'execute' }>;

const SHAPES_MAX = 10_000;
const WARNED_MAX = 10_000;

export class ActorVersions {
  readonly turns: TurnCounts;
  readonly conversions: StateConversions;
  readonly #deps: KindDependencies;
  readonly #runTurn: TurnRunner;
  readonly #shapes = new Map<string, ActorShape>();
  readonly #warned = new Map<string, true>();

  constructor(deps: KindDependencies, runTurn: TurnRunner = sandboxedTurns(deps)) {
    this.#deps = deps;
    this.#runTurn = runTurn;
    this.conversions = new StateConversions(deps);
    this.turns = new TurnCounts(deps.system.clock);
  }

  run(source: ActorSource, ...[turn, state, ctx]: Parameters<TurnRunner>): Promise<Ended> {
    const { preferred } = source;
    const skill = preferred.ok ? preferred.value.packages.get(turn.skill) : undefined;
    const isOfOtherCode =
      skill && (state.stateVersion ?? 1) > 1 && state.$fields?.code !== codeIdOf(skill);
    if (!preferred.ok || !isOfOtherCode) return this.#route(source, turn, state, ctx);
    return resultOf(() =>
      this.#withoutAbandonedMigration(source, preferred.value.codeId, turn, state),
    ).then((start) => (start.ok ? this.#route(source, turn, start.value, ctx) : start));
  }

  /** Nearly every turn suits the preferred version, so the others are looked at only once it has been found unfit. */
  async #route(
    { preferred, stored }: ActorSource,
    turn: DurableActorTurn,
    state: Readonly<StoredActorState>,
    ctx: VirtualContext,
  ): Promise<Ended> {
    const attempt = (): Promise<Ended> | Ended =>
      preferred.ok
        ? this.#execute({ ...turn, deployed: preferred.value.packages }, state, ctx)
        : asMissingActor(preferred);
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

  /**
   * Undoes the migration of a version that was rolled back, if the preferred one would migrate the state otherwise.
   * The actor then gets what it would have got with a turn between the rollback and the corrected version.
   */
  async #withoutAbandonedMigration(
    { stored }: ActorSource,
    codeId: string,
    turn: DurableActorTurn,
    state: StoredActorState,
  ): Promise<StoredActorState> {
    const all = await stored();
    if (!all.some(({ isAbandoned }) => isAbandoned)) return state;
    const versions = await this.describe(turn.tenant, turn.skill, all);
    const preferred = versions.find((each) => each.codeId === codeId);
    const abandoned = preferred && abandonedMigration(preferred, versions, originOf(state));
    if (!preferred || !abandoned?.downMigrations) return state;
    const { conversions } = this;
    const undone = await conversions.through(turn, state, abandoned.downMigrations);
    if (!undone.ok) return state;
    const corrected = await conversions.through(turn, undone.value, [upTo(preferred)]);
    const repeated = await conversions.through(turn, undone.value, [
      upTo(abandoned.writer),
      upTo(preferred),
    ]);
    const defaults = new Set(abandoned.writer.shape.fields);
    // A down migration may drop data, so a state stays as it is if both versions migrate alike.
    const differs =
      corrected.ok &&
      repeated.ok &&
      !isRestored(corrected.value.data, repeated.value.data, defaults);
    return differs ? undone.value : state;
  }

  async #execute(...[turn, state, ctx]: Parameters<TurnRunner>): Promise<Ended> {
    const code = turn.deployed?.get(turn.skill);
    if (code) ctx.describe?.({ version: versionNameOf(code) });
    const ended = await this.#runTurn(turn, state, ctx);
    const [version, outcome] = [code?.deployment, outcomeOf(ended)];
    // One poison message fails again and again, whichever version is deployed meanwhile.
    const isRepeated = outcome === 'failed' && ctx.isRetry;
    if (version && outcome && !isRepeated) this.turns.count(turn.tenant, version, outcome);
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
    for (let failed: Ended | undefined; ;) {
      const route = routeTurn(preferred, versions, needs);
      if (route.kind === 'refuse') return undefined;
      if (route.kind === 'wait') return failed ?? noVersionFor(turn, state);
      const prepared = await this.#prepare(route, preferred, turn, state);
      const { version } = route;
      const stopped = first?.ok ? first.value.stopped : undefined;
      const hasRun = version === preferred && first && (!stopped || stopped.output);
      if (prepared.ok && hasRun) return undefined;
      if (prepared.ok) {
        const other = { ...turn, deployed: await version.load() };
        const ended = await this.#execute(other, prepared.value, ctx);
        return preferred && version !== preferred
          ? this.#summarised(ended, preferred, turn)
          : ended;
      }
      if (!awaitsCode(prepared.error)) this.#warnOfMigration(turn, version, prepared.error, ctx);
      // A state that cannot be migrated is no fault of the work, which waits for a deploy that can.
      if (route.downMigrations.length === 0) failed = awaitingCode(prepared.error);
      unreachable.push(version.shape.stateVersion);
    }
  }

  /**
   * Searches use the labels of the preferred version, so an actor must not lose them to a turn of other code. The turn
   * has had its effects by now, so it keeps its own labels if those cannot be derived.
   */
  async #summarised(
    ended: Ended,
    preferred: DescribedVersion,
    turn: DurableActorTurn,
  ): Promise<Ended> {
    if (!ended.ok || ended.value.stopped || ended.value.erase) return ended;
    const { summary: _, ...output } = ended.value;
    const { state, version, stateVersion = 1 } = output;
    if (stateVersion > preferred.shape.stateVersion) return ended;
    const stored = { data: state as Json, version, stateVersion };
    const derived = await resultOf(async () =>
      valueIn(await this.conversions.summaryBy(preferred, turn, stored)),
    );
    if (!derived.ok) return ended;
    return success(derived.value ? { ...output, summary: derived.value } : output);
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
    { version, downMigrations, restoredBy, undoneBy }: Execution,
    preferred: DescribedVersion | undefined,
    turn: DurableActorTurn,
    state: Readonly<StoredActorState>,
  ): Promise<Result<StoredActorState>> {
    if (state.data === null) return success(state);
    const { stateVersion: to, packageVersion, isOneFile } = version.shape;
    const { conversions } = this;
    if (to > (state.stateVersion ?? 1)) {
      const tried = await conversions.through(turn, state, [upTo(version)]);
      if (!tried.ok) return tried;
      if (!undoneBy) return success(state);
      const isBehind = preferred && preferred.shape.stateVersion > (state.stateVersion ?? 1);
      const start = await conversions.through(turn, state, isBehind ? [upTo(preferred)] : []);
      const isLossless = start.ok
        ? await conversions.isLossless(turn, start.value, [upTo(version), ...undoneBy])
        : start;
      return isLossless.ok && isLossless.value ? success(state) : noVersionFor(turn, state);
    }
    const down = await conversions.through(turn, state, downMigrations);
    if (!down.ok) return down;
    if (restoredBy) {
      const isLossless = await conversions.isLossless(turn, state, [
        ...downMigrations,
        upTo(restoredBy),
      ]);
      if (!isLossless.ok || !isLossless.value) return noVersionFor(turn, state);
    }
    const converted = down.value;
    // The route says that this package can read what a later one has written, so its own check must pass.
    const isOfLater = !isOneFile && gt(state.version ?? packageVersion, packageVersion);
    return success(isOfLater ? { ...converted, version: packageVersion } : converted);
  }
}

const versionNameOf = ({ deployment, manifest }: SkillPackage): string =>
  deployment ? formatDeployment(deployment) : `${manifest.name}@${manifest.version}`;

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

/** Whether another version may do better. Any failure of a turn that has migrated the state may come from the migration. */
function mayBeUnfit(
  ended: Ended,
  { skill, senderVersion }: DurableActorTurn,
  { data, version, stateVersion = 1 }: Readonly<StoredActorState>,
  preferred: ActorSource['preferred'],
): boolean {
  const mayHaveMigrated = (): boolean =>
    data !== null &&
    preferred.ok &&
    version !== preferred.value.packages.get(skill)?.manifest.version;
  if (ended.ok) {
    const { stopped, state, stateVersion: written = 1 } = ended.value;
    if (!stopped) return written > stateVersion && data !== null && isTooLarge(state);
    if (stopped.output) return mayHaveMigrated();
    return Boolean(
      stopped.hasNoHandler ?? stopped.isStateTooNew ?? (senderVersion && stopped.input),
    );
  }
  const { code } = ended.error;
  if (!preferred.ok) return code === 'SKILL_NOT_FOUND';
  if (code === 'MESSAGE_UNHANDLED') return true;
  return mayHaveMigrated() && !mayPass(ended.error);
}

const originOf = ({ stateVersion, version, $fields }: Readonly<StoredActorState>): StateOrigin => ({
  stateVersion,
  writtenBy: version,
  writerId: $fields?.code,
});

const needsOf = (
  { cause, caller, senderVersion }: DurableActorTurn,
  state: Readonly<StoredActorState>,
): TurnNeeds => ({
  handler:
    cause.kind === 'message'
      ? { kind: 'method', name: cause.type }
      : { kind: cause.kind, name: cause.name },
  caller,
  sender: senderVersion,
  state: state.data === null ? undefined : originOf(state),
});

function noVersionFor(turn: DurableActorTurn, state: Readonly<StoredActorState>): Failure {
  const { kind, name } = needsOf(turn, state).handler;
  const reason = `no stored version has the ${kind === 'connection' ? 'handler' : kind} ${name} and can read state version ${state.stateVersion ?? 1}. Deploy one that does, or roll back`;
  const actor = actorName(turn.skill, turn.key);
  return awaitingCode(failure('VIRTUAL_STATE_INVALID', { actor, reason }).error);
}
