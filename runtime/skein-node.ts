/** A node as a program holds it: what it can be asked and told. */
import type { CallContract, ProfileRequest, Quarantine, SandboxStatus } from '../actors/index.ts';
import type { VirtualActors } from '../cluster/index.ts';
import type {
  CapabilityGrants,
  Ceiling,
  NodeId,
  Result,
  SkillPackage,
  StructuredOutcome,
} from '../contracts/index.ts';
import type { ActorSystem, DeadLetter, SystemEnd } from '../kernel/index.ts';
import type {
  ExecuteRequest,
  NodeApprovals,
  RunControl,
  RunEvent,
  ScheduledRuns,
} from '../runs/index.ts';
import type { Generation, Promotion, PublishOptions } from '../skills/index.ts';
import type {
  DrainReport,
  NodeFacts,
  SupervisorReport,
  ThreadGroup,
  TreeReport,
} from '../supervisor/index.ts';
import type { ClusterStatus } from './cluster/open-cluster.ts';
import type { BackedUp } from './features/feature-types.ts';
import type { AccountsApi, AlertsApi, MemoriesApi } from './features/hooks.ts';
import type { HaltControl, HaltStatus } from './halt/node-halts.ts';
import type { NodeActivity } from './observability/node-activity.ts';
import type { Trace } from './observability/node-traces.ts';
import type { PolicyStatus } from './policy/node-policy.ts';
import type { Query, QueryAnswers } from './queries/query.ts';
import type { Readiness } from './readiness.ts';
import type { NodeActors } from './services/node-actors.ts';
import type { NodeFaults } from './services/node-faults.ts';
import type { RegistryReport } from './services/node-skills.ts';

/** All that `skein status` says of a node. */
export interface NodeStatus {
  readonly node: NodeId;
  readonly pid: number;
  readonly uptimeMs: number;
  readonly durability: 'memory' | 'fsynced';
  readonly threads: readonly { readonly name: string; readonly life: number }[];
  readonly sandboxes: readonly SandboxStatus[];
  readonly skills: number;
  readonly actors: number;
  readonly activeRuns: number;
  /** Whether it takes runs. */
  readonly work: NodeFacts['work'];
  /** Whether work should be sent to it now. */
  readonly readiness: Readiness;
  /** What the kill switch holds. */
  readonly halts: HaltStatus;
  readonly deadLetters: number;
  /** Skills that do not run for a while, since their processes died repeatedly. */
  readonly quarantined: readonly Quarantine[];
  /** The supervisor of the worker threads. */
  readonly supervision: SupervisorReport | null;
  /** Every actor of the node itself, with its state and restarts. */
  readonly tree: TreeReport;
  readonly processors: number;
  /** What is wrong with it on purpose. */
  readonly faults: readonly string[];
  readonly cluster: ClusterStatus | null;
  readonly policy: PolicyStatus;
}

/** A running node, for programs. */
export interface SkeinNode {
  /** Actions that wait for people, and what people say to them. */
  readonly approvals: NodeApprovals;
  readonly id: NodeId;
  readonly system: ActorSystem;
  readonly threads: ThreadGroup;
  /** Actors that are addressed by kind and key, wherever they live. */
  readonly virtual: VirtualActors;
  /** Actors that skill packages bring, behind the wall. */
  readonly actors: Pick<NodeActors, 'ask' | 'active'>;
  readonly recovered: readonly string[];
  /** Where Prometheus scrapes, when the node was started with `metrics`. */
  readonly metricsUrl: string | undefined;
  /**
   * Runs a plan or a skill. Never throws or rejects. `left`: whoever asks waits no longer; the run goes on, and can be followed by its ID. The
   * outcome is RUN_INTERRUPTED then, when the run comes to wait.
   */
  readonly execute: (
    request: ExecuteRequest,
    onEvent?: (event: RunEvent) => void,
    left?: AbortSignal,
  ) => Promise<StructuredOutcome>;
  /** Runs that were begun: followed, cancelled, paused, tried again. */
  readonly runs: RunControl;
  /** What is wrong with the node, or with its cluster, for people. */
  readonly alerts: AlertsApi;
  /** The books in which it pays other nodes, and its disputes with them. */
  readonly accounts: AccountsApi;
  /** What people break on purpose. */
  readonly faults: Pick<NodeFaults, 'inject' | 'reach'>;
  /** What agents remember, of all tenants. */
  readonly memories: MemoriesApi;
  /** Plans that run by themselves. */
  readonly schedules: Pick<ScheduledRuns, 'list' | 'steer'>;
  readonly describe: (skill: string) => Promise<Result<SkillPackage>>;
  /** Holds a package from now on, after every restart too. */
  readonly register: (skill: SkillPackage) => Promise<Result<SkillPackage>>;
  /**
   * Holds a signed package, given as the text of its file; in a cluster all nodes do that trust its signer. Failures:
   * PACKAGE_INVALID, PACKAGE_TAMPERED, SIGNATURE_REFUSED, VERSION_REFUSED, STATE_UNAVAILABLE, FILE_UNWRITABLE.
   */
  readonly publish: (text: string, options?: PublishOptions) => Promise<Result<SkillPackage>>;
  /** Forgets a version that was registered. Failures: SKILL_NOT_FOUND, VERSION_REFUSED when it is published, FILE_UNWRITABLE. */
  readonly remove: (name: string, version: string) => Promise<Result<void>>;
  /**
   * Takes a published version out of what ranges find; who names the very version still gets it. Undefined puts it back.
   * Failures: SKILL_NOT_FOUND, STATE_UNAVAILABLE, FILE_UNWRITABLE.
   */
  readonly yank: (
    name: string,
    version: string,
    reason: string | undefined,
  ) => Promise<Result<void>>;
  /** Lets the name of a skill stand for a version. Failures: VERSION_REFUSED, LINEAGE_BROKEN, FILE_UNWRITABLE. */
  readonly promote: (promotion: Promotion) => Result<Generation>;
  /** Every skill that the node holds or was offered: where it came from, who signed it, whether it would run. */
  readonly registry: () => RegistryReport;
  /**
   * What a call of the skill would be held to: its manifest's figures and capabilities, under the caller's grants and profile
   * and the node's policy; the tighter wins. Failures: SKILL_NOT_FOUND, CAPABILITY_DENIED.
   */
  readonly resourceContract: (
    skill: string,
    terms?: { readonly grants?: CapabilityGrants; readonly profile?: Ceiling },
  ) => Promise<Result<CallContract>>;
  readonly query: <Q extends Query>(query: Q) => Promise<Result<QueryAnswers[Q['kind']]>>;
  readonly skills: () => readonly SkillPackage[];
  /** The spans of a request, by start; those of every thread included, and of other nodes that answer in two seconds. */
  readonly trace: Trace;
  /** Copies what it keeps into a new folder, while it works. Failure: FILE_UNWRITABLE. */
  readonly backUp: (folder: string) => Promise<Result<BackedUp>>;
  readonly status: () => Promise<NodeStatus>;
  /** What its threads, skills and actors do now. */
  readonly activity: () => Promise<NodeActivity>;
  /** Writes a profile of one of its threads into a new file. Failures: ARGUMENT_INVALID, FILE_UNWRITABLE. */
  readonly profile: (thread: string, wish: ProfileRequest) => Promise<Result<null>>;
  readonly deadLetters: () => readonly DeadLetter[];
  /** Sends one of them again; false: it is no longer there. */
  readonly resend: (letter: number) => boolean;
  /** The little of the status that costs nothing to say often. */
  readonly facts: () => NodeFacts;
  /**
   * Takes no more runs, waits for those that are active, hands over what it owns and says so to the cluster. The node stays up.
   * Failure: DRAIN_TIMEOUT; it goes on refusing runs until it is asked again or told to `resume`.
   */
  readonly drain: (options: { readonly timeoutMs: number }) => Promise<Result<DrainReport>>;
  /** What else the node has to give away before it is drained; called when no run is active. */
  readonly onDrain: (handOver: () => Promise<void>) => void;
  /** Takes runs again. */
  readonly resume: () => void;
  /** The kill switch. */
  readonly halts: HaltControl;
  /**
   * Text by which one node or group joins this node's cluster (`ClusterMembership.join`), once and within a day: keep it as a password.
   * Failures: ARGUMENT_INVALID, also for a node in no cluster or of a group, FILE_UNWRITABLE.
   */
  readonly invite: (name: string) => Result<string>;
  readonly ended: Promise<SystemEnd>;
  /** Ends the node in order; settles when nothing of it is left. */
  readonly close: () => Promise<void>;
}
