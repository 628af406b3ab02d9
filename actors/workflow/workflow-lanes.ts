/** Spreads the runs of each tenant's workflow packages and deployments over lanes. */

import {
  type Activation,
  type ActivationReport,
  formatDeployment,
  keepNewest,
  type NodeId,
  type Result,
} from '../../contracts/index.ts';
import { identityOf } from '../../contracts/schemas.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../kernel/index.ts';
import { encodedBytesOf } from '../../sandbox/index.ts';
import type { TenantAffinity } from '../affinity/tenant-affinity.ts';
import type { skillPoolActor } from '../skill/skill-pool-actor.ts';
import type { WorkflowProgram } from './activation-call.ts';
import { DeploymentGroup } from './deployment-group.ts';
import { Lane, type LaneKind } from './lane.ts';
import { LaneSession, type LaneSource, type Sharing } from './lane-session.ts';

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
  /** The optional arguments are those of `SessionOptions`. */
  readonly open: (
    program: WorkflowProgram,
    onQueued?: (isQueued: boolean) => void,
    isBackground?: boolean,
  ) => WorkflowSession;
}

const PROGRAMS_MAX = 1_000;
/** The most shared lanes of a package and tenant. Runs that need much memory get more. */
const LANES_MAX = 4;
const LANES_MAX_FOR_MEMORY = 12;
/** A lane takes no new runs while it has this many. */
const SESSIONS_PER_LANE = 64;
const INSTANCES_MAX = 256;
/** A package keeps its lanes on this many other nodes. */
const FORWARDED_LANES_MAX = 8;
/** After runs have overflowed a host, a lane keeps this share of their number, for this long. */
const OVERFLOW_SHARE = 2 / 3;
const OVERFLOW_MS = 600_000;
/** A package of which fewer instances fit a host would leave its deployment's lanes too little room. */
const SHARED_FIT_MIN = 32;
/** How long a package keeps to its own hosts after a run has failed in the sandbox. */
const APART_MS = 600_000;

/**
 * Estimates how many instances fit a host before any has overflowed it. One of the AI SDK takes a little more
 * memory than its bundle has characters, and the garbage collector needs as much again.
 */
const likelyFit = ({ contract }: WorkflowProgram, sourceLength: number): number =>
  Math.ceil((contract.resources.memoryMiB * 1024 * 1024) / (3 * sourceLength));

/** The lanes of a package, and its place in those of its deployment. */
interface Placement {
  readonly lanes: ProgramLanes;
  readonly sharing: Sharing | undefined;
  apartUntilMs: number;
}

export interface WorkflowLanesOptions {
  /** Busy runs are spread over a lane for each. */
  readonly cores?: number;
  /** How many hosts the pool can keep busy. */
  readonly hosts?: number;
  /** Whether the workflows of a deployment share hosts, and their runs a context if they ask for that. Default: they do. */
  readonly sharesHosts?: boolean;
  /** The workflows that need hosts without compilers, which those of their deployment have. */
  readonly jitless?: readonly string[] | undefined;
  /** Default: all code executes on this node. */
  readonly affinity?: TenantAffinity | undefined;
}

/** What the lanes of all packages have in common. */
interface NodeLanes {
  readonly system: ActorSystem;
  readonly pool: RefOf<typeof skillPoolActor>;
  readonly cores: number;
  /** The shared lanes that have runs, other than the first of each package. */
  readonly extra: Set<Lane>;
  readonly extraMax: number;
  readonly affinity: TenantAffinity | undefined;
}

/** Executes workflow code in the node's sandbox hosts. */
export class WorkflowLanes implements WorkflowSandbox {
  readonly #node: NodeLanes;
  readonly #programs = new Map<string, Placement>();
  readonly #groups = new Map<string, readonly (readonly [DeploymentGroup, ProgramLanes])[]>();
  readonly #sharesHosts: boolean;
  readonly #jitless: readonly string[];
  /** The packages for which the node has reported that it shares no context. */
  readonly #warned = new Map<string, true>();
  #instances = 0;

  /** `pool` is the node's own skill pool. */
  constructor(system: ActorSystem, pool: ActorRef, options: WorkflowLanesOptions = {}) {
    const { cores = 1, hosts = 2 * LANES_MAX, sharesHosts = true, affinity } = options;
    this.#sharesHosts = sharesHosts;
    this.#jitless = options.jitless ?? [];
    // With more, a backlog of runs would take the hosts of the skills that those runs wait for.
    const extraMax = Math.floor(hosts / 2) - 1;
    this.#node = {
      system,
      pool: pool as NodeLanes['pool'],
      cores,
      extra: new Set(),
      extraMax,
      affinity,
    };
  }

  readonly open: WorkflowSandbox['open'] = (given, onQueued, isBackground = false) => {
    const program = this.#permitted(given);
    const { skill, tenant, contract, reusesContext } = program;
    const { cpuMs, memoryMiB, inputBytes, outputBytes, logBytes } = contract.resources;
    const mayLog = contract.grants.log === true;
    const responseBytes = encodedBytesOf(contract.grants.http);
    const limits = [memoryMiB, cpuMs, inputBytes, outputBytes, logBytes, mayLog, responseBytes];
    const terms = `${limits.join(' ')}${reusesContext ? ' reuseContext' : ''}`;
    const version = skill.deployment ? formatDeployment(skill.deployment) : '';
    const key = `${identityOf(skill)} ${skill.contentHash} ${version} ${tenant} ${terms}`;
    const placement = this.#programs.get(key) ?? this.#place(program, terms);
    keepNewest(this.#programs, key, placement, PROGRAMS_MAX);
    const { lanes, sharing, apartUntilMs } = placement;
    const isApart = this.#node.system.clock.monotonicMs() < apartUntilMs;
    const places = { lanes, sharing: isApart ? undefined : sharing };
    return new LaneSession(places, String(++this.#instances), { onQueued, isBackground });
  };

  /** A strict node refuses such a deployment, but can get one through another node or an earlier start. */
  #permitted(program: WorkflowProgram): WorkflowProgram {
    if (!program.reusesContext || this.#sharesHosts) return program;
    const { skill, tenant } = program;
    if (!this.#warned.has(skill.contentHash))
      this.#node.system.log.warn(
        'reuseContext does not apply at the sandbox level strict, so each run gets a fresh context',
        { tenant, workflow: skill.manifest.name },
      );
    keepNewest(this.#warned, skill.contentHash, true, PROGRAMS_MAX);
    return { ...program, reusesContext: false };
  }

  #place(program: WorkflowProgram, terms: string): Placement {
    const { length } = program.skill.source;
    const isJitless = this.#jitless.includes(program.skill.manifest.name);
    const mayShare =
      this.#sharesHosts && !isJitless && likelyFit(program, length) >= SHARED_FIT_MIN;
    const shared = mayShare ? this.#joinGroup(program, terms) : undefined;
    const keepApart = (): void => {
      placement.apartUntilMs = this.#node.system.clock.monotonicMs() + APART_MS;
    };
    const placement = {
      lanes: new ProgramLanes(this.#node, { program, sourceLength: length }, terms),
      sharing: shared && { ...shared, keepApart },
      apartUntilMs: -Infinity,
    };
    return placement;
  }

  /** Returns undefined unless the package is one of several workflows of a deployment. */
  #joinGroup(program: WorkflowProgram, terms: string): Omit<Sharing, 'keepApart'> | undefined {
    const { skill, tenant } = program;
    if (!skill.deployment || skill.deployment.workflows.length < 2) return undefined;
    const key = `${formatDeployment(skill.deployment)} ${tenant} ${terms}`;
    const groups = this.#groups.get(key) ?? [];
    for (const [group, lanes] of groups) {
      const member = group.add(skill);
      if (member) return { lanes, member };
    }
    const group = new DeploymentGroup(program);
    const lanes = new ProgramLanes(this.#node, group, `group ${groups.length}, ${terms}`);
    keepNewest(this.#groups, key, [...groups, [group, lanes]], PROGRAMS_MAX);
    const member = group.add(skill);
    return member && { lanes, member };
  }
}

type Code = Pick<DeploymentGroup, 'program' | 'sourceLength'>;

class ProgramLanes implements LaneSource {
  readonly #node: NodeLanes;
  readonly #code: Code;
  readonly #terms: string;
  readonly #shared: Lane[] = [];
  readonly #forwarded = new Map<NodeId, Lane>();
  #alone: Lane | undefined;
  #overflow = { instancesMax: INSTANCES_MAX, untilMs: 0 };

  constructor(node: NodeLanes, code: Code, terms: string) {
    this.#node = node;
    this.#code = code;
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

  /** It has the name of the first local lane, so all owners share that host with the node's own runs. */
  forwardedLane(): Lane | undefined {
    const { affinity } = this.#node;
    // Runs that have overflowed a host would displace those of the other owners.
    if (!affinity?.isForwarding || this.instancesMax() < INSTANCES_MAX) return undefined;
    const { tenant, skill } = this.#code.program;
    const lanes = [...this.#shared, ...this.#forwarded.values()];
    const sessions = lanes.reduce((sum, lane) => sum + lane.sessions, 0);
    const node = affinity.nodeFor(tenant, skill, sessions / this.#sessionsMax);
    if (!node) return undefined;
    const lane = this.#forwarded.get(node) ?? this.#create('shared', '0', node);
    keepNewest(this.#forwarded, node, lane, FORWARDED_LANES_MAX);
    return lane.isBlocked ? undefined : lane;
  }

  get #sessionsMax(): number {
    const fit = likelyFit(this.#code.program, this.#code.sourceLength);
    return Math.min(SESSIONS_PER_LANE, this.instancesMax(), fit);
  }

  #sharedLane(): Lane {
    const { extra, extraMax, cores } = this.#node;
    const sessionsMax = this.#sessionsMax;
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

  #create(kind: LaneKind, name: string, node?: NodeId): Lane {
    const { system, pool, affinity } = this.#node;
    return new Lane({
      system,
      pool,
      kind,
      program: this.#code.program,
      name: `${name} (${this.#terms})`,
      instancesMax: node ? () => INSTANCES_MAX : this.instancesMax,
      affinity,
      node,
    });
  }
}
