/**
 * Sends the activations of workflow runs to the sandbox. A lane is one sandbox host for a package and
 * tenant. It has one batch in flight, and the activations that arrive meanwhile form the next.
 *
 * A batch shares the limits of one activation. If it exceeds them, each of its runs is replayed and
 * continues alone, so that only the run at fault fails. If the batch started new runs, those are the
 * likely cause, and the others are first replayed where they are.
 */
import {
  type Activation,
  type ActivationReport,
  keepNewest,
  type Result,
  success,
} from '../../contracts/index.ts';
import { identityOf } from '../../contracts/schemas.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import { ATTEMPT_MS, executionOf } from '../execution.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import { activationCall, reportsIn, type WorkflowProgram } from './activation-call.ts';
import { batchBytesOf, bytesInBatch } from './batch-size.ts';

/** The connection to one instance of a workflow. It takes one activation at a time. */
export interface WorkflowSession {
  /** Fails as a skill call does. */
  readonly activate: (
    activation: Omit<Activation, 'instance'>,
  ) => Promise<Result<ActivationReport>>;
  readonly close: () => void;
}

/** Executes the code of workflows. */
export interface WorkflowSandbox {
  readonly open: (program: WorkflowProgram) => WorkflowSession;
}

/** What else was in the batch of an activation. */
interface BatchFacts {
  readonly wasAlone: boolean;
  readonly hadNewRuns: boolean;
}

interface Queued {
  readonly activation: Activation;
  readonly settle: (report: Result<ActivationReport>, batch: BatchFacts) => void;
}

const LANES_MAX = 4;
const PROGRAMS_MAX = 1_000;
/** A lane takes no new runs while it has this many, or while one batch takes this long. */
const SESSIONS_PER_LANE = 64;
const BLOCKED_MS = 500;
/** A batch that spends longer than this outside the sandbox was queued, or waited for a host to start. */
const DELAYED_MS = 100;
const BATCH_ACTIVATIONS = 64;
/** A lane whose batches are this long keeps a core busy, and the node waits for it. */
const CROWDED_ACTIVATIONS = 12;
const CROWDED_MS = 5_000;
/**
 * How often a run stays in its lane after a batch with new runs exceeded a limit. Without a bound, a
 * stream of new runs would hide an older one that is at fault.
 */
const SHARED_RETRIES = 2;
/** After these errors, another run in the same batch or isolate may have been the cause. */
const SHARED_LIMITS: ReadonlySet<string> = new Set([
  'SKILL_CPU_EXCEEDED',
  'SKILL_WALL_EXCEEDED',
  'SKILL_HEAP_EXCEEDED',
  'SKILL_OUTPUT_TOO_LARGE',
  'SANDBOX_DIED',
]);

/** Executes workflow code in the node's sandbox hosts. */
export class WorkflowLanes implements WorkflowSandbox {
  readonly #system: ActorSystem;
  readonly #pool: RefOf<typeof skillPoolActor>;
  readonly #programs = new Map<string, Map<string, Lane>>();
  /** The shared lanes that have runs, other than the first of each package. */
  readonly #extraLanes = new Set<Lane>();
  readonly #extraMax: number;
  readonly #cores: number;
  #instances = 0;

  /**
   * `pool` is the node's own skill pool, which has `slots` hosts. Busy runs are spread over a lane
   * for each of the `cores`.
   */
  constructor(system: ActorSystem, pool: ActorRef, cores = 1, slots = 2 * LANES_MAX) {
    this.#cores = cores;
    // With more, a backlog of runs would take the hosts of the skills that those runs wait for.
    this.#extraMax = Math.floor(slots / 2) - 1;
    this.#system = system;
    this.#pool = pool as RefOf<typeof skillPoolActor>;
  }

  readonly open: WorkflowSandbox['open'] = (program) => {
    const instance = String(++this.#instances);
    let lane = this.#sharedLane(program);
    let isExclusive = false;
    let retries = SHARED_RETRIES;
    lane.sessions++;
    const activate: WorkflowSession['activate'] = (activation) =>
      new Promise((resolve) => {
        const settle: Queued['settle'] = (report, { wasAlone, hadNewRuns }) => {
          if (report.ok || !SHARED_LIMITS.has(report.error.code)) return resolve(report);
          const isHeap = report.error.code === 'SKILL_HEAP_EXCEEDED';
          if (wasAlone && (isExclusive || !isHeap)) return resolve(report);
          if (hadNewRuns && !isNewRun(activation) && retries-- > 0) return resolve(success(null));
          isExclusive = wasAlone;
          lane.release(instance);
          lane = this.#laneOf(program, isExclusive ? `exclusive ${instance}` : ALONE);
          lane.sessions++;
          resolve(success(null));
        };
        lane.submit({ activation: { ...activation, instance }, settle });
      });
    return { activate, close: () => lane.release(instance) };
  };

  #sharedLane(program: WorkflowProgram): Lane {
    const lanes: Lane[] = [];
    const crowded: Lane[] = [];
    for (const extra of this.#extraLanes) if (extra.sessions === 0) this.#extraLanes.delete(extra);
    const mayAdd = this.#extraLanes.size < this.#extraMax;
    for (let at = 0; at < LANES_MAX && crowded.length < this.#cores; at++) {
      const lane = this.#laneOf(program, String(at));
      if (at > 0 && !mayAdd && !this.#extraLanes.has(lane)) continue;
      if (at > 0) this.#extraLanes.add(lane);
      lanes.push(lane);
      if (lane.sessions >= SESSIONS_PER_LANE || lane.isBlocked) continue;
      if (!lane.isCrowded) return lane;
      crowded.push(lane);
    }
    const candidates = crowded.length > 0 ? crowded : lanes;
    return candidates.reduce((best, each) => (each.sessions < best.sessions ? each : best));
  }

  #laneOf(program: WorkflowProgram, name: string): Lane {
    const { skill, tenant, contract } = program;
    const { cpuMs, memoryMiB, inputBytes, outputBytes, logBytes } = contract.resources;
    const mayLog = contract.grants.log === true;
    const terms = [memoryMiB, cpuMs, inputBytes, outputBytes, logBytes, mayLog].join(' ');
    const create = () => new Lane(this.#system, this.#pool, program, name, terms);
    // Such a lane serves one run, and its host ends when it has been idle.
    if (name.startsWith('exclusive')) return create();
    const key = `${identityOf(skill)} ${skill.contentHash} ${tenant} ${terms}`;
    const lanes = this.#programs.get(key) ?? new Map<string, Lane>();
    keepNewest(this.#programs, key, lanes, PROGRAMS_MAX);
    const lane = lanes.get(name) ?? create();
    lanes.set(name, lane);
    return lane;
  }
}

const isNewRun = ({ from, isReplay }: Pick<Activation, 'from' | 'isReplay'>): boolean =>
  from === 0 && !isReplay;

/** The lane whose batches have one activation each. */
const ALONE = 'alone';

class Lane {
  sessions = 0;
  readonly #system: ActorSystem;
  readonly #pool: RefOf<typeof skillPoolActor>;
  readonly #program: WorkflowProgram;
  readonly #name: string;
  readonly #batchMax: number;
  readonly #queue: Queued[] = [];
  readonly #released: string[] = [];
  #busySinceMs: number | undefined;
  /** The last batch reached its host at once. */
  #isPrompt = false;
  #crowdedUntilMs = 0;

  constructor(
    system: ActorSystem,
    pool: RefOf<typeof skillPoolActor>,
    program: WorkflowProgram,
    name: string,
    terms: string,
  ) {
    this.#system = system;
    this.#pool = pool;
    this.#program = program;
    this.#name = `${name} (${terms})`;
    this.#batchMax = name === ALONE ? 1 : BATCH_ACTIVATIONS;
  }

  /** A lane that is slow because the node is overloaded does not count: another would add to the load. */
  get isBlocked(): boolean {
    const busyMs = this.#system.clock.monotonicMs() - (this.#busySinceMs ?? Infinity);
    return this.#isPrompt && busyMs > BLOCKED_MS;
  }

  get isCrowded(): boolean {
    const hadLongBatch = this.#system.clock.monotonicMs() < this.#crowdedUntilMs;
    return hadLongBatch && this.sessions >= CROWDED_ACTIVATIONS;
  }

  submit(queued: Queued): void {
    this.#queue.push(queued);
    if (this.#busySinceMs === undefined) void this.#drain();
  }

  release(instance: string): void {
    this.sessions--;
    this.#released.push(instance);
  }

  async #drain(): Promise<void> {
    while (this.#queue.length > 0) {
      this.#busySinceMs = this.#system.clock.monotonicMs();
      const batch = this.#queue.splice(0, this.#nextBatchLength());
      if (batch.length >= CROWDED_ACTIVATIONS)
        this.#crowdedUntilMs = this.#busySinceMs + CROWDED_MS;
      const reports = await this.#execute(batch);
      const hadNewRuns = batch.some(({ activation }) => isNewRun(activation));
      const facts = { wasAlone: batch.length === 1, hadNewRuns };
      for (const [at, { settle }] of batch.entries())
        settle(reports.ok ? success(reports.value[at] ?? null) : reports, facts);
    }
    this.#busySinceMs = undefined;
  }

  /** A replay has a larger CPU allowance, which must not extend to the new inputs of other runs. */
  #nextBatchLength(): number {
    const isReplay = this.#queue[0]?.activation.isReplay;
    const bytesMax = batchBytesOf(this.#program.contract);
    let bytes = 0;
    for (const [at, { activation }] of this.#queue.entries()) {
      for (const input of activation.inputs) bytes += bytesInBatch(input);
      const isFull = at >= this.#batchMax || bytes > bytesMax;
      if (at > 0 && (isFull || activation.isReplay !== isReplay)) return at;
    }
    return this.#queue.length;
  }

  async #execute(queued: readonly Queued[]): Promise<Result<readonly ActivationReport[]>> {
    const activations = queued.map(({ activation }) => activation);
    const batch = { activations, released: this.#released.splice(0) };
    const rebuildsLane = activations.some(({ isReplay }) => isReplay);
    const invocation = { ...activationCall(this.#program, batch), lane: this.#name, rebuildsLane };
    const answer = await this.#system.ask(this.#pool, 'invoke', invocation, {
      timeoutMs: ATTEMPT_MS,
    });
    const { result, usage } = executionOf(answer, invocation);
    const elapsedMs = this.#system.clock.monotonicMs() - (this.#busySinceMs ?? 0);
    this.#isPrompt = elapsedMs - usage.wallMs < DELAYED_MS;
    return reportsIn(result, this.#program);
  }
}
