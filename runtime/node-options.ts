/** The options of `startNode`. Every default suits a single machine. */

import type { LeaseTerms, VirtualActorsOptions } from '../cluster/index.ts';
import type { Tools } from '../contracts/authoring/workflow/index.ts';
import type {
  CapabilityGrants,
  EffectsFile,
  MemoryBackend,
  ResourceLimits,
  Terms,
  WhileAway,
} from '../contracts/index.ts';
import type { KeepSettings, Schedules } from '../runs/index.ts';
import type { SandboxSettings } from '../sandbox/index.ts';
import type { Logging, MetricsOptions } from '../telemetry/index.ts';

/** How a node joins a cluster. */
export interface ClusterMembership {
  /**
   * The cluster name: up to 64 letters, digits, `-` and `_`. Default: the invitation's, or
   * `default`.
   */
  readonly name?: string;
  /**
   * An invitation from a member (`node.invite`). Without one, the node creates a cluster or rejoins
   * its own.
   */
  readonly join?: string;
  /**
   * The reusable secret, of at least 16 characters, with which any number of nodes create or join
   * the cluster at `natsUrl`. Cannot be combined with `join` or `trustedKeys`.
   */
  readonly joinSecret?: string;
  /** A file that holds the join secret, instead of `joinSecret`. */
  readonly joinSecretFile?: string;
  /** Encrypts the cluster's keys in the data directory. It has at least 32 random characters. Further lines are earlier master keys. */
  readonly masterKey?: string;
  /** A file that holds the master key, instead of `masterKey`. */
  readonly masterKeyFile?: string;
  /** A shell command that prints the master key, instead of `masterKey`. */
  readonly masterKeyCommand?: string;
  /** How long a member that joined with the secret may be stopped before it is removed. Default: 30 days. */
  readonly keepMembersMs?: number;
  /** The name by which commands and the console show the node. Default with a join secret: the host name. */
  readonly nodeName?: string;
  /**
   * Allows sending salted hashes of this machine and its network to the inviting node. Default
   * false.
   */
  readonly sharesDevice?: boolean;
  /**
   * The NATS server, or several separated by commas. Default: the invitation's, or an embedded
   * nats-server on a free loopback port.
   */
  readonly natsUrl?: string;
  /**
   * A `.creds` file or an nkey seed file. Default: the node's key, which an embedded server
   * accepts.
   */
  readonly natsCredsFile?: string;
  /** A PEM file of the certificate authorities that are trusted for the NATS server. */
  readonly natsCaFile?: string;
  /** When the nats-server that Skein starts syncs to disk. Default: `always`, before it acknowledges. */
  readonly natsSync?: 'always' | 'periodic';
  /**
   * The number of copies of the cluster's data in JetStream, from 1 to 5. It is also applied to
   * existing streams. Default: 3 if NATS has three JetStream servers, otherwise 1.
   */
  readonly replicas?: number;
  /**
   * The size limit of the cluster's retained runs in JetStream, from 16. It raises the limit of an
   * existing cluster, and never lowers it. Default: 10,240, or less if NATS cannot reserve that.
   */
  readonly storageMiB?: number;
  /**
   * The size limits of single streams, such as `{ nodes: 4096 }` for the audit log. They are raised
   * and never lowered. Default: a share of what NATS offers.
   */
  readonly streamStorageMiB?: Readonly<Record<string, number>>;
  /**
   * The address on which nodes of other machines may connect directly. Default: local nodes only.
   */
  readonly directHost?: string;
  /**
   * The public keys of the only other nodes that are admitted; `status` shows each node's key.
   * Nodes that list each other need no invitation. Cannot be combined with `join` or
   * `memberKeysFile`.
   */
  readonly trustedKeys?: readonly string[];
  /**
   * The member list file of the node's group. Default: the node keeps its own list in `member-keys`
   * and exchanges it with the other members.
   */
  readonly memberKeysFile?: string;
  /**
   * Whether messages to other nodes wait while NATS is unreachable (default) or fail with
   * PEER_AWAY.
   */
  readonly whileDisconnected?: WhileAway;
  /** An alias of `whileDisconnected`. */
  readonly whileAway?: WhileAway;
  /**
   * A node that cannot read the cluster's halt orders for this long halts its skills until it can.
   * 0 disables that. Default 60,000.
   */
  readonly controlLeaseMs?: number;
  /**
   * Shorthand for `terms.audit`: the minimum chance, in percent, that a wrong result from another
   * node is caught before it is used.
   */
  readonly auditPercent?: number;
  /** Up to 32 labels that placement can select by, such as `zone: a`. */
  readonly labels?: Readonly<Record<string, string>>;
}

/** The secrets and external services that skills can be granted. */
export interface EffectSettings {
  /**
   * A YAML or JSON file of named secrets, readable only by its owner. It is reloaded when it
   * changes.
   */
  readonly secretsFile?: string;
  /** The notification channels that skills may send to. */
  readonly notify?: EffectsFile['notify'];
  /** The language models that skills may call. */
  readonly llm?: EffectsFile['llm'];
  /** The limits of the hosts that sandboxed code sends requests to. */
  readonly hosts?: EffectsFile['hosts'];
  /** The embedding model with which agent memory and indexes are searched. */
  readonly memory?: EffectsFile['memory'];
  /** Where they are stored: `default`, `in-memory`, or a name in the option `memoryBackends`. */
  readonly memoryBackend?: string;
  /** The model under `llm` that orders the best results of a search of them. */
  readonly memoryReranker?: string;
}

/** The timing of a node's lease, and whether the shared state can lose it. */
export interface LeaseSettings extends Partial<Omit<LeaseTerms, 'isStateForgetful'>> {
  /**
   * Whether the shared state can lose acknowledged writes, as a single replica does in a power cut.
   * If so, a node that starts or reconnects delays takeovers by up to `ttlMs`. Defaults to true. Set
   * it to false if NATS keeps three replicas on separate machines.
   */
  readonly mayLoseWrites?: boolean;
  /** An alias of `mayLoseWrites`. */
  readonly isStateForgetful?: boolean;
}

/** Lease and storage settings of virtual actors. */
export interface VirtualSettings
  extends Partial<Pick<VirtualActorsOptions, 'handOverAfterMs' | 'activeMiB' | 'partitions'>> {
  /** The timing of the lease with which the node holds its actors. */
  readonly terms?: LeaseSettings;
  /** How long a node waits before it retries a partition that it failed to claim. Defaults to 500. */
  readonly claimRetryMs?: number;
  /** An alias of `claimRetryMs`. */
  readonly patienceMs?: number;
  /** The earlier name of `cluster.replicas`, which takes precedence. */
  readonly replicas?: number;
}

/** Where a node serves the HTTP API and the console. */
export interface HttpSettings {
  /** 0 picks a free port, which `node.httpUrl` shows. */
  readonly port: number;
  /** Default `127.0.0.1`. Any address other than loopback needs `tls` or `behindProxy`. */
  readonly host?: string;
  /** Allows plain HTTP on any address, because a proxy terminates TLS. Default false. */
  readonly behindProxy?: boolean;
  /** The addresses or ranges of the proxies whose `X-Forwarded-For` is believed. Default: the peer, with `behindProxy`. */
  readonly trustedProxies?: readonly string[];
  /** A YAML file that names the OpenID Connect provider with which people log in, and their roles. */
  readonly loginFile?: string;
  /** Checks reads against the policy and records them in the audit log, like changes. Default false. */
  readonly auditReads?: boolean;
  /** Host names to accept in addition to `host` and the loopback names. */
  readonly names?: readonly string[];
  /** @internal The key with which `skein/app` acts as the admin of its own node. It is never stored. */
  readonly ownKey?: string;
  /** PEM text. With `clientCa`, clients need a certificate from that CA as well as an API key. */
  readonly tls?: { readonly cert: string; readonly key: string; readonly clientCa?: string };
}

/** The options of `startNode`. */
export interface NodeOptions {
  /** The data directory, created if it is missing. With `memory`, nothing is persisted. */
  readonly dataDir: string | 'memory';
  /** The number of worker threads, from 1 to 16. Default 2. */
  readonly threads?: number;
  readonly log?: Logging;
  /** The number of idle sandbox host processes kept ready on each thread, for each memory class in use. Default 1. */
  readonly warmHosts?: number;
  /** The operating system isolation around skills, and which skills run without a JIT compiler. */
  readonly sandbox?: SandboxSettings;
  /** The maximum number of sandbox hosts in use on each thread. Default: as many as fit `hostMemoryMiB`. */
  readonly slotsPerThread?: number;
  /** The memory budget for sandbox hosts. Default: half of the memory of the machine or container. */
  readonly hostMemoryMiB?: number;
  /** The heap limit of each worker thread. */
  readonly threadHeapMiB?: number;
  /**
   * Quarantines a damaged journal and continues with its intact prefix. Default: refuse to start.
   */
  readonly recoverJournal?: boolean;
  /** Plans that run on a schedule. */
  readonly schedules?: Schedules;
  /**
   * A schedules file, which is reloaded when it changes. It takes the place of `schedules`. The start
   * fails if the file is missing or invalid.
   */
  readonly schedulesFile?: string | undefined;
  /**
   * Uses only the node's own policy, tenants, approvers, signers, keys and added skills, instead of
   * the cluster's. Default false.
   */
  readonly ownConfig?: boolean | undefined;
  /**
   * Retention of finished runs and audit records, and the journal's size limit. Default: 30 days for
   * succeeded runs, 90 for failed ones, no end for audit records, 10 GiB.
   */
  readonly keep?: KeepSettings;
  /**
   * The blob store for published packages and for large values of finished runs: a folder,
   * `nats://HOST:PORT/BUCKET`, `s3+https://HOST/BUCKET/PREFIX` or
   * `ipfs+http://HOST:PORT/FOLDER`. Default: the cluster's NATS and
   * the journal.
   */
  readonly store?: string | undefined;
  /** The size limit of a blob store in NATS, which is never lowered. Default: up to 10,240. */
  readonly storeMiB?: number | undefined;
  /** Resumes the runs that were unfinished when the node last stopped. Default true. */
  readonly resumesRuns?: boolean;
  /** Folders of skill packages to load in addition to the built-in skills. */
  readonly skillFolders?: readonly string[];
  /**
   * Functions of this program that workflows may call by name. They run outside the sandbox. Every node
   * of a cluster needs the same ones.
   */
  readonly tools?: Tools;
  /** @internal The most calls of `tools` that execute at once, which is the `concurrency` of `skein/app`. Default: no limit. */
  readonly toolConcurrency?: number | undefined;
  /**
   * The YAML file of trusted signers, reloaded when it changes. Default: `trusted-signers.yaml` in
   * the data directory. Without the file, no signer is trusted.
   */
  readonly signersFile?: string;
  /**
   * Runs only built-in skills and packages from a trusted signer. Default: unsigned folders run
   * too.
   */
  readonly requireSigned?: boolean;
  /** The operator's limits on the skills, resources and grants of every run. */
  readonly policy?: ResourceLimits;
  /** The secrets and external services that skills can be granted. */
  readonly effects?: EffectSettings;
  /**
   * This program's own stores for agent memory and indexes, by name. `effects.memoryBackend` selects
   * one. Every node of a cluster needs the same ones. The node does not close them.
   */
  readonly memoryBackends?: Readonly<Record<string, MemoryBackend>>;
  /**
   * The grants of actors from skill packages, limited by each manifest and by `policy`. Default:
   * what the policy file permits, or only logging when there is no policy file.
   */
  readonly actorGrants?: CapabilityGrants;
  /**
   * The Cedar policy that authorises every run and host call. Default: `policy.cedar` in the data
   * directory.
   */
  readonly policyFile?: string;
  /**
   * Serves Prometheus metrics at `http://HOST:PORT/metrics`. Port 0 picks a free one; the default
   * host is loopback.
   */
  readonly metrics?: MetricsOptions;
  /**
   * Opens the control socket, through which `skein` commands on the data directory reach the node.
   * Default: true, unless `dataDir` is `memory`.
   */
  readonly control?: boolean;
  /** Serves the HTTP API and the console from this process. It needs a data directory. */
  readonly http?: HttpSettings;
  /**
   * The address at which callers reach the HTTP API, such as `https://skein.example.com`. The callback
   * URLs of workflows start with it. Default: the address of `http`, unless that is behind a proxy or
   * on all interfaces.
   */
  readonly publicUrl?: string | undefined;
  /**
   * Restores defaults of release 60d2dff7 for the programs that depend on them. With `sorted-keys`, new runs see
   * the keys of objects sorted. With `undated-recall`, the text of `recall` has no dates.
   */
  readonly legacy?: readonly ('sorted-keys' | 'undated-recall')[] | undefined;
  /** Makes the node a member of a cluster. Default: it runs alone. */
  readonly cluster?: ClusterMembership;
  /**
   * The terms on which nodes execute calls for each other. Default: no spot checks, payments or
   * rate limits.
   */
  readonly terms?: Terms;
  /** The channel of `effects.notify` that receives alerts. Default: alerts are only logged. */
  readonly alertsTo?: string | undefined;
  /** The wait after which a tenant's queued runs raise an alert, or 0 for never. Default: one minute. */
  readonly alertBacklogMs?: number | undefined;
  /** Sends the audit log to the OTLP endpoint for logs. Default false. */
  readonly exportAudit?: boolean | undefined;
  /**
   * The spans that are exported. `all` adds the runtime's own, and `legacy` also keeps names such as `run` and
   * `attempt 1`. Default `application`.
   */
  readonly exportSpans?: 'application' | 'all' | 'legacy' | undefined;
  /** Lease and storage settings of virtual actors. */
  readonly virtual?: VirtualSettings;
  /** Called after each startup phase. */
  readonly onPhase?: (phase: { readonly name: string; readonly elapsedMs: number }) => void;
}

/** Returns the node's terms, with `auditPercent` as the minimum confidence for each risk level. */
export function delegationTermsOf({ terms = {}, cluster }: NodeOptions): Terms {
  const { low = 0, medium = low, high = medium } = terms.audit ?? {};
  const atLeast = (confidence: number) => Math.max(confidence, (cluster?.auditPercent ?? 0) / 100);
  const audit = { low: atLeast(low), medium: atLeast(medium), high: atLeast(high) };
  return cluster?.auditPercent ? { ...terms, audit } : terms;
}
