/** The public interface of a node. */

import type {
  ActorMessage,
  AffinityStatus,
  ApplicationFaults,
  CallContract,
  HostsStatus,
  ProfileRequest,
  Quarantine,
  SandboxStatus,
} from '../actors/index.ts';
import type { ActorNames, VirtualActors } from '../cluster/index.ts';
import type {
  CapabilityGrants,
  CorrelationId,
  Json,
  NodeId,
  RemovalOptions,
  ResourceLimits,
  Result,
  SkillPackage,
  StructuredOutcome,
  TraceContext,
} from '../contracts/index.ts';
import type { ActorSystem, DeadLetter, SystemEnd } from '../kernel/index.ts';
import type { ToolDescription } from '../runs/code/index.ts';
import type {
  CallLimiter,
  ConnectedTools,
  DependencyControl,
  ExecuteRequest,
  NodeApprovals,
  PartitionStatus,
  RuleDifference,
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
import type { CredentialRecords } from './access/credential-records.ts';
import type { Sessions } from './access/sessions.ts';
import type { ClusterStatus } from './cluster/open-cluster.ts';
import type { ConfigControl } from './cluster-config/config-control.ts';
import type { NodeDeployments } from './deployments/node-deployments.ts';
import type { NodeErasures } from './erasure/node-erasures.ts';
import type { BackedUp } from './features/feature-types.ts';
import type { AccountsApi, AlertsApi, MemoriesApi, WorkersApi } from './features/hooks.ts';
import type { NodeRoute } from './features/node-route.ts';
import type { HaltControl, HaltStatus } from './halt/node-halts.ts';
import type { RunJobs } from './jobs/run-jobs.ts';
import type { ClusterNodes } from './members/cluster-nodes.ts';
import type { NodeSetup } from './node-setup.ts';
import type { ClusterWork } from './observability/cluster-work.ts';
import type { NodeActivity } from './observability/node-activity.ts';
import type { Trace } from './observability/node-traces.ts';
import type { TracingApi } from './observability/whole-trace.ts';
import type { PolicyStatus } from './policy/node-policy.ts';
import type { ActorBrowser } from './queries/actor-browser.ts';
import type { Query, QueryAnswers } from './queries/query.ts';
import type { Readiness } from './readiness.ts';
import type { ActorRepairs } from './services/actor-repairs.ts';
import type { CodeOutcome, CodeTools, RunCodeOptions } from './services/code-options.ts';
import type { NodeActors } from './services/durable-actors.ts';
import type { NodeFaults } from './services/fault-injection.ts';
import type { FaultRelay } from './services/fault-relay.ts';
import type { GatewaySupport } from './services/gateway-support.ts';
import type { RegistryReport } from './services/node-skills.ts';
import type { RunStreams } from './services/run-streams.ts';
import type { TenantStorage } from './storage/tenant-storage.ts';
import type { NodeTenants } from './tenants/node-tenants.ts';
import type { NodeTriggers } from './triggers/node-triggers.ts';
import type { DataFormats } from './upgrade/data-formats.ts';
import type { NodeUsage } from './usage/node-usage.ts';

/** The status of a node, as `skein status` shows it. */
export interface NodeStatus {
  readonly node: NodeId;
  readonly pid: number;
  readonly uptimeMs: number;
  readonly durability: 'memory' | 'fsynced';
  /** The two differ until an upgrade is finalised. Earlier releases omit them. */
  readonly dataFormats?: DataFormats;
  readonly threads: readonly { readonly name: string; readonly life: number }[];
  readonly sandboxes: readonly SandboxStatus[];
  /** Absent while the skill pool does not answer. */
  readonly hosts?: HostsStatus;
  /** Where tenants' code executes. Absent outside a cluster, and in earlier releases. */
  readonly affinity?: AffinityStatus;
  readonly skills: number;
  readonly actors: number;
  readonly activeRuns: number;
  /** The runs that wait for their turn, and how long the oldest has waited. Earlier releases omit it. */
  readonly queuedRuns?: { readonly count: number; readonly longestMs: number };
  /** Whether the node accepts runs or is draining. */
  readonly work: NodeFacts['work'];
  /** Whether work should be sent to the node now. */
  readonly readiness: Readiness;
  /** The active halt orders. */
  readonly halts: HaltStatus;
  readonly deadLetters: number;
  /** Skills that are temporarily blocked because their sandbox processes crashed repeatedly. */
  readonly quarantined: readonly Quarantine[];
  /** The supervisor of the worker threads. */
  readonly supervision: SupervisorReport | null;
  /** Every actor of the node itself, with its state and restarts. */
  readonly tree: TreeReport;
  readonly processors: number;
  /** The size of a blob store in NATS, and its limit, once this node has written to it. */
  readonly blobStore?: { readonly bytes: number; readonly maxBytes: number } | undefined;
  /** The size of the journal, and its limit. It is first measured ten seconds after the start. */
  readonly journal?: { readonly bytes: number; readonly maxBytes: number };
  /** Descriptions of the injected faults. */
  readonly faults: readonly string[];
  readonly cluster: ClusterStatus | null;
  /** The node's share of its cluster's partitions. Null for a node that is in no cluster. */
  readonly partitions?: PartitionStatus | null;
  readonly policy: PolicyStatus;
  /** The policies, approvers and secret names in which the members that answer differ. */
  readonly differences?: readonly RuleDifference[];
  /** The settings that `skein doctor --production` checks. Earlier releases omit them. */
  readonly setup?: NodeSetup;
}

/** A running node, as `startNode` returns it. */
export interface SkeinNode {
  /** Lists and decides the actions that wait for approval. */
  readonly approvals: NodeApprovals;
  /** The node ID, derived from the node's public key. */
  readonly id: NodeId;
  /** The actor system of the main thread. */
  readonly system: ActorSystem;
  readonly threads: ThreadGroup;
  /** Registers and calls virtual actors, which are addressed by type and key on any node. */
  readonly virtual: VirtualActors;
  /** Registers plain actors under names, and finds them from any node. */
  readonly names: ActorNames;
  /** Registers trusted durable actors, and calls both them and the sandboxed ones of skill packages. */
  readonly actors: Pick<NodeActors, 'ask' | 'active' | 'live' | 'actor' | 'register'>;
  /** @internal Calls an actor for the HTTP API or the CLI, if its type exposes the method. */
  readonly askExposed: (
    message: ActorMessage,
    trace?: TraceContext,
    correlationId?: CorrelationId,
  ) => Promise<Result<Json>>;
  /** @internal Lists and inspects the cluster's actors as a tenant sees them. */
  readonly actorBrowser: Pick<ActorBrowser, 'types' | 'list' | 'inspect' | 'probe'>;
  /** @internal */
  readonly actorActivity?: Pick<ActorBrowser, 'active' | 'failures'>;
  /** @internal */
  readonly actorRepairs?: Pick<ActorRepairs, 'failing' | 'repair'>;
  /** @internal The events, schedules and webhooks of tenants. */
  readonly triggers: Pick<NodeTriggers, 'answer'>;
  /** @internal What tenants have used. */
  readonly usage: Pick<NodeUsage, 'of' | 'list'>;
  /** @internal Makes the cluster write this release's data format. Fails with CLUSTER_NOT_UPGRADED while an older node runs. */
  readonly finalizeUpgrade: () => Promise<Result<DataFormats>>;
  /** @internal Lists the cluster's nodes by name, and passes an operator's requests on to them. */
  readonly members: Pick<ClusterNodes, 'names' | 'list' | 'ask'>;
  /** @internal The recent work of this node and of its cluster, by tenant. */
  readonly work?: ClusterWork;
  /** @internal The workflows and actors that tenants have uploaded. */
  readonly deployments: NodeDeployments;
  /** @internal Erases runs and tenants. */
  readonly erasures: NodeErasures;
  /** @internal Applies an action to all runs of a filter. Skein always sets it. */
  readonly jobs?: RunJobs;
  /** @internal Measures the data of tenants. */
  readonly storage: TenantStorage;
  /** @internal The tenants that are managed at run time. */
  readonly tenants: NodeTenants;
  /** @internal Serves the tokens and subscriptions of HTTP gateways. */
  readonly gateway: GatewaySupport;
  /** @internal The sessions of people who have logged in. Skein always sets it. */
  readonly sessions?: Sessions;
  /** @internal What gateways report about credentials. Skein always sets it. */
  readonly credentials?: CredentialRecords;
  /** @internal The routes that the optional features add to the control socket. */
  readonly featureRoutes: () => Promise<readonly NodeRoute<SkeinNode>[]>;
  /** Describes the damaged files that `recoverJournal` quarantined at startup. */
  readonly recovered: readonly string[];
  /** The Prometheus endpoint, if the node was started with `metrics`. */
  readonly metricsUrl: string | undefined;
  /** The URL of the HTTP API and the console, if the node was started with `http`. */
  readonly httpUrl: string | undefined;
  /**
   * Runs a plan or a skill and returns its outcome. Never rejects: a failure is an outcome with
   * `ok: false`.
   * `onEvent` receives the run's events. Aborting `left` detaches the caller without cancelling the
   * run; the outcome is then RUN_INTERRUPTED if the run suspends, and the run can be followed by
   * its ID. At its tenant's `runsAtOnce` or `runsPerSecond` the start waits, unless `failsAtQuota` is set.
   * @example
   * const outcome = await node.execute({
   *   target: { kind: 'skill', skill: 'hello' },
   *   input: { name: 'Ada' },
   * });
   * console.log(outcome.ok ? outcome.value : outcome.error.code);
   */
  readonly execute: (
    request: ExecuteRequest,
    onEvent?: (event: RunEvent) => void,
    left?: AbortSignal,
    options?: { readonly failsAtQuota?: boolean },
  ) => Promise<StructuredOutcome>;
  /**
   * Runs the body of an async function, given as TypeScript or JavaScript text, as a durable workflow
   * in the sandbox. The code has the variables `tools` and `input`. Never rejects.
   * @example
   * const outcome = await node.runCode('return (await tools.search({ q: input.q })).length', {
   *   tools: { search },
   *   input: { q: 'tea' },
   * });
   * console.log(outcome.ok ? outcome.value : outcome.error.message, outcome.logs);
   */
  readonly runCode: (source: string, options?: RunCodeOptions) => Promise<CodeOutcome>;
  /**
   * Describes tools for `declarationsOf` and `searchTools`. Fails with ARGUMENT_INVALID or
   * SKILL_NOT_FOUND.
   */
  readonly describeTools: (tools: CodeTools) => Result<readonly ToolDescription[]>;
  /** @internal Describes the tools that code from HTTP and MCP may call. */
  readonly publicTools: () => readonly ToolDescription[];
  /** Follows, cancels, pauses, signals, retries and forks runs, and reads their streams. */
  readonly runs: RunControl & RunStreams;
  /** The alerts of the node and its cluster. */
  readonly alerts: AlertsApi;
  /** The ledger in which the node pays other nodes, and its disputes with them. */
  readonly accounts: AccountsApi;
  /** @internal The limits and pauses of tools and hosts. Skein always sets it. */
  readonly callLimits?: {
    readonly limiter: Pick<CallLimiter, 'size' | 'failing'>;
    readonly control: Pick<DependencyControl, 'list' | 'setPaused'>;
  };
  /** @internal Accepts and lists the replicas of applications. */
  readonly replicas: Pick<ConnectedTools, 'accept' | 'queue' | 'list' | 'publicTools'>;
  /** @internal Accepts and lists workers. */
  readonly workers: WorkersApi;
  /** Injects faults for a live chaos experiment. */
  readonly faults: Pick<NodeFaults, 'inject' | 'reach' | 'holdRestartsWith'> & {
    /** Sends a request of the experiment to another node of the same operator. */
    readonly relay: FaultRelay['send'];
    /** @internal The faults of the application's calls and replicas on this node. */
    readonly application?: Pick<ApplicationFaults, 'set' | 'onHit'>;
    /** @internal Counts the turns of this node's actors. */
    readonly turns?: Pick<NodeFaults['turns'], 'read'>;
  };
  /** The agent memories and document indexes of all tenants. */
  readonly memories: MemoriesApi;
  /** Reads and changes the configuration of the node's cluster. */
  readonly config: ConfigControl;
  /** Lists, pauses and triggers scheduled plans. */
  readonly schedules: Pick<
    ScheduledRuns,
    'list' | 'pause' | 'resume' | 'trigger' | 'steer' | 'startErrors'
  >;
  /** Finds a skill by `name`, `name@range` or folder path. Fails with SKILL_NOT_FOUND. */
  readonly describe: (skill: string) => Promise<Result<SkillPackage>>;
  /**
   * Stores a skill package on every node of the cluster, or only on this one if it is a guest. The
   * audit log records `by`.
   */
  readonly register: (
    skill: SkillPackage,
    options?: { readonly by?: string },
  ) => Promise<Result<SkillPackage>>;
  /**
   * Publishes a signed package, given as the text of its file, to every node that trusts its
   * signer. Fails with PACKAGE_INVALID, PACKAGE_TAMPERED, SIGNATURE_REFUSED, VERSION_REFUSED,
   * STATE_UNAVAILABLE or FILE_UNWRITABLE. The audit log records `by` and the signer.
   */
  readonly publish: (
    text: string,
    options?: PublishOptions & { readonly by?: string | undefined },
  ) => Promise<Result<SkillPackage>>;
  /**
   * Removes a registered version. Actors that need its code keep it while the package has another
   * version. Fails with SKILL_NOT_FOUND, FILE_UNWRITABLE, or VERSION_REFUSED if it is published.
   * `onImpact` receives what the removal means for stored actors, as it does for `yank`.
   */
  readonly remove: (
    name: string,
    version: string,
    options?: RemovalOptions & { readonly by?: string },
  ) => Promise<Result<void>>;
  /**
   * Excludes a published version from range resolution; an exact version still finds it. An
   * undefined reason restores it. Fails with SKILL_NOT_FOUND, STATE_UNAVAILABLE or FILE_UNWRITABLE.
   */
  readonly yank: (
    name: string,
    version: string,
    reason: string | undefined,
    options?: RemovalOptions & { readonly by?: string | undefined },
  ) => Promise<Result<void>>;
  /**
   * Makes a version the default for its skill's name. Fails with VERSION_REFUSED, LINEAGE_BROKEN or
   * FILE_UNWRITABLE.
   */
  readonly promote: (promotion: Promotion) => Result<Generation>;
  /** Counts a promotion that the caller's own comparison of the versions has refused, in `skein_promotions_total`. */
  readonly countRefusedPromotion: () => void;
  /**
   * Lists every skill that the node holds or has refused, with its origin, its signer and whether
   * it may run.
   */
  readonly registry: () => RegistryReport;
  /**
   * Returns the limits and capabilities that a call of the skill would get: the strictest of its
   * manifest, the caller's grants and profile, and the node's limits. Fails with SKILL_NOT_FOUND or
   * CAPABILITY_DENIED.
   */
  readonly resourceContract: (
    skill: string,
    terms?: { readonly grants?: CapabilityGrants; readonly profile?: ResourceLimits },
  ) => Promise<Result<CallContract>>;
  /**
   * Reads runs, logs, traces, stored values or the policy. The answer's type follows from `kind`.
   * @example
   * const failed = await node.query({ kind: 'runs', state: 'failed', limit: 10 });
   */
  readonly query: <Q extends Query>(query: Q) => Promise<Result<QueryAnswers[Q['kind']]>>;
  /** Returns the skill packages that the node holds. */
  readonly skills: () => readonly SkillPackage[];
  /**
   * Returns the spans of a correlation ID by start time, from all threads and from every node that
   * answers within two seconds.
   */
  readonly trace: Trace;
  /** @internal Finds everything in a trace, and takes the spans of a gateway's requests. */
  readonly tracing?: TracingApi;
  /**
   * Copies the data directory into a new folder while the node runs. The streams of an external NATS
   * are not copied: use `skein backup` for those. Fails with FILE_UNWRITABLE.
   */
  readonly backUp: (folder: string) => Promise<Result<BackedUp>>;
  /** Returns the status that `skein status` shows. */
  readonly status: () => Promise<NodeStatus>;
  /** Samples what the node's threads, skills and actors are doing. */
  readonly activity: () => Promise<NodeActivity>;
  /**
   * Writes a CPU or heap profile of one thread to a new file. Fails with ARGUMENT_INVALID or
   * FILE_UNWRITABLE.
   */
  readonly profile: (thread: string, request: ProfileRequest) => Promise<Result<null>>;
  /** Returns the latest messages that could not be delivered. */
  readonly deadLetters: () => readonly DeadLetter[];
  /** Resends a dead letter by its number. Returns false when it is no longer kept. */
  readonly resend: (letter: number) => boolean;
  /** Returns the part of the status that is cheap enough to poll often. */
  readonly facts: () => NodeFacts;
  /**
   * Stops accepting runs, waits for the active ones, and hands off what the node owns. The node
   * stays up. After DRAIN_TIMEOUT it keeps refusing runs until `resume` is called.
   */
  readonly drain: (options: { readonly timeoutMs: number }) => Promise<Result<DrainReport>>;
  /** Registers a further hand-off that a drain waits for. It is called once no run is active. */
  readonly onDrain: (handOver: () => Promise<void>) => void;
  /** Accepts runs again after a drain. */
  readonly resume: () => void;
  /** The kill switch: gives, lists and releases halt orders. */
  readonly halts: HaltControl;
  /**
   * Creates an invitation with which one node or group can join the cluster (`cluster.join`), once
   * and within a day. Treat it as a password. Fails with FILE_UNWRITABLE, or with ARGUMENT_INVALID
   * on a node that is in a group or in no cluster.
   */
  readonly invite: (name: string) => Result<string>;
  /** Settles when the node's actor system has ended, by `close` or by a failure. */
  readonly ended: Promise<SystemEnd>;
  /**
   * Shuts the node down gracefully, and settles once all its threads, processes and connections have
   * ended. Later calls that need the node fail at once with SYSTEM_STOPPING. Calls in flight get
   * `graceMs` to finish, by default 25 s, and are then cut off as in a crash.
   */
  readonly close: {
    (): Promise<void>;
    (options?: { readonly graceMs?: number }): Promise<void>;
  };
}
