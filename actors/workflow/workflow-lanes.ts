/** Spreads the runs of each workflow package and tenant over lanes. */

import {
  type Activation,
  type ActivationReport,
  keepNewest,
  type Result,
} from '../../contracts/index.ts';
import { identityOf } from '../../contracts/schemas.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import { encodedBytesOf } from '../../sandbox/index.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import type { WorkflowProgram } from './activation-call.ts';
import { Lane, type LaneKind } from './lane.ts';
import { LaneSession, type LaneSource } from './lane-session.ts';

/** The connection to one instance of a workflow. It takes one activation at a time. */
export interface WorkflowSession {
  /** Fails as a skill call does. `onCpu` receives the CPU time, unless this is a replay. */
  readonly activate: (
    activation: Omit<Activation, 'instance'>,
    onCpu?: (cpuMs: number) => void,
  ) => Promise<Result<ActivationReport>>;
  readonly close: () => void;
}

/** Executes the code of workflows. */
export interface WorkflowSandbox {
  /** `onQueued` is called when an activation starts and stops waiting for a host. */
  readonly open: (
    program: WorkflowProgram,
    onQueued?: (isQueued: boolean) => void,
  ) => WorkflowSession;
}

const PROGRAMS_MAX = 1_000;
/** The most shared lanes of a package and tenant. Runs that need much memory get more. */
const LANES_MAX = 4;
const LANES_MAX_FOR_MEMORY = 12;
/** A lane takes no new runs while it has this many. */
const SESSIONS_PER_LANE = 64;
const INSTANCES_MAX = 256;
/** After runs have overflowed a host, a lane keeps this share of their number, for this long. */
const OVERFLOW_SHARE = 2 / 3;
const OVERFLOW_MS = 600_000;

/**
 * Estimates how many instances fit a host before any has overflowed it. One of the AI SDK takes a little more
 * memory than its bundle has characters, and the garbage collector needs as much again.
 */
const likelyFit = ({ skill, contract }: WorkflowProgram): number =>
  Math.ceil((contract.resources.memoryMiB * 1024 * 1024) / (3 * skill.source.length));

/** What the lanes of all packages have in common. */
interface NodeLanes {
  readonly system: ActorSystem;
  readonly pool: RefOf<typeof skillPoolActor>;
  readonly cores: number;
  /** The shared lanes that have runs, other than the first of each package. */
  readonly extra: Set<Lane>;
  readonly extraMax: number;
}

/** Executes workflow code in the node's sandbox hosts. */
export class WorkflowLanes implements WorkflowSandbox {
  readonly #node: NodeLanes;
  readonly #programs = new Map<string, ProgramLanes>();
  #instances = 0;

  /**
   * `pool` is the node's own skill pool, which can keep `hosts` hosts busy. Busy runs are spread over
   * a lane for each of the `cores`.
   */
  constructor(system: ActorSystem, pool: ActorRef, cores = 1, hosts = 2 * LANES_MAX) {
    // With more, a backlog of runs would take the hosts of the skills that those runs wait for.
    const extraMax = Math.floor(hosts / 2) - 1;
    this.#node = { system, pool: pool as NodeLanes['pool'], cores, extra: new Set(), extraMax };
  }

  readonly open: WorkflowSandbox['open'] = (program, onQueued) => {
    const { skill, tenant, contract } = program;
    const { cpuMs, memoryMiB, inputBytes, outputBytes, logBytes } = contract.resources;
    const mayLog = contract.grants.log === true;
    const responseBytes = encodedBytesOf(contract.grants.http);
    const terms = [memoryMiB, cpuMs, inputBytes, outputBytes, logBytes, mayLog, responseBytes].join(
      ' ',
    );
    const key = `${identityOf(skill)} ${skill.contentHash} ${tenant} ${terms}`;
    const lanes = this.#programs.get(key) ?? new ProgramLanes(this.#node, program, terms);
    keepNewest(this.#programs, key, lanes, PROGRAMS_MAX);
    return new LaneSession(lanes, String(++this.#instances), onQueued);
  };
}

class ProgramLanes implements LaneSource {
  readonly #node: NodeLanes;
  readonly #program: WorkflowProgram;
  readonly #terms: string;
  readonly #shared: Lane[] = [];
  #alone: Lane | undefined;
  #overflow = { instancesMax: INSTANCES_MAX, untilMs: 0 };

  constructor(node: NodeLanes, program: WorkflowProgram, terms: string) {
    this.#node = node;
    this.#program = program;
    this.#terms = terms;
  }

  readonly instancesMax = (): number => {
    const { instancesMax, untilMs } = this.#overflow;
    return this.#node.system.clock.monotonicMs() < untilMs ? instancesMax : INSTANCES_MAX;
  };

  overflowedWith(instances: number): void {
    const instancesMax = Math.min(this.instancesMax(), Math.floor(instances * OVERFLOW_SHARE));
    this.#overflow = { instancesMax, untilMs: this.#node.system.clock.monotonicMs() + OVERFLOW_MS };
  }

  laneFor(kind: LaneKind, instance: string): Lane {
    if (kind === 'shared') return this.#sharedLane();
    if (kind === 'exclusive') return this.#create(kind, `exclusive ${instance}`);
    this.#alone ??= this.#create(kind, kind);
    return this.#alone;
  }

  #sharedLane(): Lane {
    const { extra, extraMax, cores } = this.#node;
    const sessionsMax = Math.min(SESSIONS_PER_LANE, this.instancesMax(), likelyFit(this.#program));
    const lanesMax = sessionsMax < SESSIONS_PER_LANE ? LANES_MAX_FOR_MEMORY : LANES_MAX;
    const lanes: Lane[] = [];
    const crowded: Lane[] = [];
    for (const lane of extra) if (lane.sessions === 0) extra.delete(lane);
    const mayAdd = extra.size < extraMax;
    for (let at = 0; at < lanesMax && crowded.length < cores; at++) {
      const lane = this.#shared[at] ?? this.#create('shared', String(at));
      this.#shared[at] = lane;
      if (at > 0 && !mayAdd && !extra.has(lane)) continue;
      if (at > 0) extra.add(lane);
      lanes.push(lane);
      if (lane.sessions >= sessionsMax || lane.isBlocked) continue;
      if (!lane.isCrowded) return lane;
      crowded.push(lane);
    }
    const candidates = crowded.length > 0 ? crowded : lanes;
    return candidates.reduce((best, each) => (each.sessions < best.sessions ? each : best));
  }

  #create(kind: LaneKind, name: string): Lane {
    const { system, pool } = this.#node;
    return new Lane({
      system,
      pool,
      kind,
      program: this.#program,
      name: `${name} (${this.#terms})`,
      instancesMax: this.instancesMax,
    });
  }
}
