/**
 * Moves one run between lanes, so that it fails only at a limit that it has exceeded itself. A run
 * that has moved has lost its instance, and is replayed.
 */
import {
  type Activation,
  type ActivationReport,
  isOutage,
  type Result,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import type { Member } from './deployment-group.ts';
import type { Lane, LaneKind, LaneOutcome, Unfinished } from './lane.ts';

/** The lanes of a tenant's package or deployment. */
export interface LaneSource {
  readonly laneFor: (kind: LaneKind, instance: string) => Lane;
  /** Returns a shared lane on another node, if the tenant's next run should execute there. */
  readonly forwardedLane: () => Lane | undefined;
  readonly instancesMax: () => number;
  /** Reports that this many runs have exceeded the memory of a host together. */
  readonly overflowedWith: (instances: number) => void;
}

/** What the lanes need to know about a run. */
interface SessionOptions {
  /** Called when an activation starts and stops waiting for a host. */
  readonly onQueued?: ((isQueued: boolean) => void) | undefined;
  /** See `Invocation.isBackground`. */
  readonly isBackground?: boolean;
}

/** The place of a package among the workflows of its deployment. */
export interface Sharing {
  readonly lanes: LaneSource;
  readonly member: Member;
  /** Reports that a run has harmed a host, so the next runs of the package keep to their own. */
  readonly keepApart: () => void;
}

/** After these errors, another run in the same batch or isolate may have been the cause. */
const SHARED_LIMITS: ReadonlySet<string> = new Set([
  'SKILL_CPU_EXCEEDED',
  'SKILL_WALL_EXCEEDED',
  'SKILL_HEAP_EXCEEDED',
  'SKILL_OUTPUT_TOO_LARGE',
  'SANDBOX_DIED',
]);
/** A run leaves a lane in which the failures of other runs have cost it this many instances in a row. */
const LOSSES_MAX = 2;
const LOST: Result<ActivationReport> = success(null);

export class LaneSession {
  readonly #ownLanes: LaneSource;
  readonly #sharing: Sharing | undefined;
  /** Those of the deployment, until a batch there has failed. */
  #lanes: LaneSource;
  readonly #instance: string;
  readonly #options: SessionOptions;
  #lane: Lane;
  #isClosed = false;
  #unfinished: Unfinished;
  #failuresSeen: number;
  #losses = 0;
  /** The number of instances in the host whose memory this run exhausted, until it has passed alone. */
  #overflowedWith: number | undefined;

  constructor(
    { lanes, sharing }: { readonly lanes: LaneSource; readonly sharing: Sharing | undefined },
    instance: string,
    options: SessionOptions = {},
  ) {
    this.#options = options;
    this.#ownLanes = lanes;
    this.#sharing = sharing;
    this.#lanes = sharing?.lanes ?? lanes;
    this.#instance = instance;
    this.#lane = this.#lanes.forwardedLane() ?? this.#lanes.laneFor('shared', instance);
    this.#lane.join(instance);
    this.#failuresSeen = this.#lane.failures;
  }

  readonly activate = async (
    activation: Omit<Activation, 'instance'>,
    onCpu?: (cpuMs: number) => void,
  ): Promise<Result<ActivationReport>> => {
    const { onQueued, isBackground = false } = this.#options;
    const own = { ...activation, instance: this.#instance };
    const outcome = await this.#lane.submit({
      activation: own,
      member: this.#isInDeployment ? this.#sharing?.member : undefined,
      follows: this.#unfinished,
      onQueued,
      isBackground,
    });
    onQueued?.(false);
    if (!activation.isReplay) onCpu?.(outcome.cpuMs ?? 0);
    const { report } = outcome;
    if (this.#isClosed) return report;
    this.#unfinished = report.ok ? unfinishedAfter(own, report.value) : undefined;
    if (this.#lane.isForwarded && !(report.ok && report.value)) return this.#afterSetback(report);
    if (!report.ok) return this.#afterFailure(report.error, outcome);
    if (report.value === null) this.#afterLoss();
    else if (!activation.isReplay) this.#afterProgress();
    return report;
  };

  readonly close = (): void => {
    this.#isClosed = true;
    this.#lane.leave(this.#instance);
  };

  get #isInDeployment(): boolean {
    return this.#lanes !== this.#ownLanes;
  }

  #afterProgress(): void {
    if (this.#overflowedWith)
      for (const lanes of [this.#ownLanes, this.#sharing?.lanes])
        lanes?.overflowedWith(this.#overflowedWith);
    this.#overflowedWith = undefined;
    this.#losses = 0;
  }

  /**
   * A run never fails in a host of another node, because the runs of other owners may be the cause. It tries
   * the tenant's nodes again after a lost instance or node, and otherwise returns to this node for good.
   */
  #afterSetback(report: Result<ActivationReport>): Result<ActivationReport> {
    const mayStay = (report.ok || isOutage(report.error)) && ++this.#losses < LOSSES_MAX;
    const forwarded = mayStay ? this.#lanes.forwardedLane() : undefined;
    if (!forwarded) this.#losses = 0;
    this.#moveTo('shared', forwarded);
    return LOST;
  }

  #afterLoss(): void {
    const { kind, failures, sessions } = this.#lane;
    if (failures > this.#failuresSeen) this.#losses++;
    this.#failuresSeen = failures;
    if (kind === 'shared' && sessions > this.#lanes.instancesMax() && this.#losses <= LOSSES_MAX)
      this.#moveTo('shared');
    else if (kind !== 'exclusive' && this.#losses >= LOSSES_MAX)
      this.#moveTo(kind === 'shared' ? 'alone' : 'exclusive');
  }

  /**
   * Memory is measured for a whole host, so only a run that has one to itself fails for memory. A run that
   * has crashed a host gets its own too, because its retries would otherwise have the lane of other runs quarantined.
   */
  #afterFailure(
    error: SkeinError,
    { report, isOwn, neighbours }: LaneOutcome,
  ): Result<ActivationReport> {
    const { code } = error;
    const isLimit = SHARED_LIMITS.has(code);
    if (isOutage(error)) return report;
    // A refusal in the lane of a deployment may be meant for another package, or name the deployment.
    if (!isLimit && this.#isInDeployment) {
      this.#lanes = this.#ownLanes;
      this.#moveTo('shared');
      return LOST;
    }
    if (isOwn || !isLimit) this.#sharing?.keepApart();
    if (!isLimit || this.#lane.kind === 'exclusive') return report;
    const isHeap = code === 'SKILL_HEAP_EXCEEDED';
    if (isOwn && !isHeap && code !== 'SANDBOX_DIED') return report;
    if (isOwn && isHeap && neighbours > 0) this.#overflowedWith = neighbours + 1;
    this.#moveTo(isOwn ? 'exclusive' : 'alone');
    return LOST;
  }

  #moveTo(kind: LaneKind, chosen?: Lane): void {
    if (kind !== 'shared') this.#lanes = this.#ownLanes;
    if (kind !== this.#lane.kind) this.#losses = 0;
    this.#lane.leave(this.#instance);
    this.#lane = (chosen ?? this.#lanes.laneFor(kind, this.#instance)).join(this.#instance);
    this.#failuresSeen = this.#lane.failures;
  }
}

/** A long replay takes turns with the other runs of its lane, as a backlog does. */
function unfinishedAfter({ isReplay }: Activation, report: ActivationReport): Unfinished {
  if (report?.deferred !== undefined) return 'backlog';
  return report && isReplay ? 'replay' : undefined;
}
