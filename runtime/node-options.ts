/** What a node is started with. Every setting has a default that suits one machine. */

import type { LeaseTerms, VirtualActorsOptions } from '../cluster/index.ts';
import type {
  CapabilityGrants,
  Ceiling,
  EffectsFile,
  Terms,
  WhileAway,
} from '../contracts/index.ts';
import type { KeepSettings, Schedules } from '../runs/index.ts';
import type { SandboxSettings } from '../sandbox/index.ts';
import type { Logging, MetricsOptions } from '../telemetry/index.ts';

export interface ClusterMembership {
  /** Letters, digits, `-` and `_`, 64 characters at most. Default: that of the invitation, else `default`. */
  readonly name?: string;
  /** An invitation, as a member of the cluster gave it (`SkeinNode.invite`). Default: the node begins a cluster, or is a member already. */
  readonly join?: string;
  /** Whoever has invited may be told salted hashes of this machine and its network. Default: no. */
  readonly sharesDevice?: boolean;
  /** Default: that of the invitation, else a nats-server of this node's own, on a free loopback port. */
  readonly natsUrl?: string;
  /** A `.creds` file or one with the seed of an nkey. Default: the key of the node, which a server of Skein's own takes. */
  readonly natsCredsFile?: string;
  /** PEM file of the authorities that vouch for the server's certificate. */
  readonly natsCaFile?: string;
  /** Address of this machine on which peers of other machines may dial; without it only those of this machine do. */
  readonly directHost?: string;
  /**
   * Public keys of the only other nodes that are let in, as the status of each shows its own. Nodes that name each other need no invitation.
   * It cannot be combined with `join` or `memberKeysFile`.
   */
  readonly trustedKeys?: readonly string[];
  /**
   * The list of members that the node's group keeps, a file. Default: the node keeps its own, `member-keys` in its data directory, and
   * exchanges it with the others.
   */
  readonly memberKeysFile?: string;
  /** Messages to other nodes while NATS is away: they wait, which is the default, or are refused at once with PEER_AWAY. */
  readonly whileAway?: WhileAway;
  /**
   * A node that has heard nothing of halt orders for so long halts what skills do, until it has read them again; 0: it goes on.
   * Default CONTROL_LEASE_MS, 60,000.
   */
  readonly controlLeaseMs?: number;
  /** Short for `terms.audit`: the least chance, from 0 to 100, that a wrong answer of another node is caught before it is used. */
  readonly auditPercent?: number;
  /** What sets this node apart for those who choose one: up to 32, as `zone: a`. */
  readonly labels?: Readonly<Record<string, string>>;
}

export interface EffectSettings {
  /** YAML or JSON: secrets that skills use by name. Its owner alone may read it; it is read again when it changes. */
  readonly secretsFile?: string;
  /** Channels that skills may send notes to. */
  readonly notify?: EffectsFile['notify'];
  /** Models that skills may ask. */
  readonly llm?: EffectsFile['llm'];
  /** How what agents remember is searched. */
  readonly memory?: EffectsFile['memory'];
}

/** How the leases and the state of virtual actors are kept. */
export interface VirtualSettings
  extends Partial<Pick<VirtualActorsOptions, 'patienceMs' | 'handOverAfterMs'>> {
  /** Of the lease of each active key; default VIRTUAL_TERMS and, for the rest, DEFAULT_TERMS. */
  readonly terms?: Partial<LeaseTerms>;
  /** Servers that keep a copy of the state, when this node is the first to open it; default 1. */
  readonly replicas?: number;
}

/** What a node is started with. */
export interface NodeOptions {
  /** Where journal and key-value store live; created when missing. `memory` keeps nothing. */
  readonly dataDir: string | 'memory';
  /** Worker threads, 1 to 16; default 2. */
  readonly threads?: number;
  readonly log?: Logging;
  /** Host processes kept ready on each thread; default 1. */
  readonly warmHosts?: number;
  /** What the operating system is asked for around skills, and which skills run without compilers. */
  readonly sandbox?: SandboxSettings;
  /** Skill actors on each thread; default 4. */
  readonly slotsPerThread?: number;
  /** Heap of a worker thread; default LIMITS.threadHeapMiB. */
  readonly threadHeapMiB?: number;
  /** Sets a damaged journal aside and goes on with what came before the damage. Default: refuse to start. */
  readonly recoverJournal?: boolean;
  /** Plans that run by themselves, as `readSchedules` gives them. */
  readonly schedules?: Schedules;
  /** For how long runs that are over can be looked up, and how large the journal may grow. Default: 30 and 90 days, 10 GiB. */
  readonly keep?: KeepSettings;
  /**
   * Where published packages and large values of runs that are over live: a folder, `nats://HOST:PORT/BUCKET` or `ipfs+http://HOST:PORT/FOLDER`.
   * Default: in the NATS of the cluster, and in the journal.
   */
  readonly store?: string | undefined;
  /** Goes on with the runs that earlier lives of the node have left. Default true. */
  readonly resumesRuns?: boolean;
  /** Folders of skill packages to load beside the built-in ones. */
  readonly skillFolders?: readonly string[];
  /**
   * Whose packages run here: YAML, read again whenever it has changed. Default: `trusted-signers.yaml` in the data directory; without
   * one nobody is trusted.
   */
  readonly signersFile?: string;
  /** Runs nothing but what a trusted signer has signed and what comes with Skein. Default: folders run as they are, too. */
  readonly requireSigned?: boolean;
  /** The operator's ceiling over every run: skills, resources and grants that nobody gets past. */
  readonly policy?: Ceiling;
  /** What skills reach beyond the node, under their grants. */
  readonly effects?: EffectSettings;
  /**
   * What the actors of skill packages may have, under the manifest of each and `policy`. Default: what a policy file permits; without
   * one log lines alone.
   */
  readonly actorGrants?: CapabilityGrants;
  /** The operator's policy in Cedar, which decides about every run and host call. Default: `policy.cedar` in the data directory. */
  readonly policyFile?: string;
  /** Serves Prometheus at `http://HOST:PORT/metrics`; port 0 takes a free one, the host is loopback by default. */
  readonly metrics?: MetricsOptions;
  /** Joins the nodes of one name through NATS. Default: the node stays by itself. */
  readonly cluster?: ClusterMembership;
  /** On which it gives calls to other nodes, and takes theirs. Default: nothing is checked, paid or limited. */
  readonly terms?: Terms;
  /** The channel of `effects.notify` that is told when something is wrong. Default: nobody is told. */
  readonly alertsTo?: string | undefined;
  /** How the leases and the state of virtual actors are kept. */
  readonly virtual?: VirtualSettings;
  /** Called for each phase of the start. */
  readonly onPhase?: (phase: { readonly name: string; readonly elapsedMs: number }) => void;
}

/** With `auditPercent` as the least for each risk. */
export function termsIn({ terms = {}, cluster }: NodeOptions): Terms {
  const { low = 0, medium = low, high = medium } = terms.audit ?? {};
  const atLeast = (confidence: number) => Math.max(confidence, (cluster?.auditPercent ?? 0) / 100);
  const audit = { low: atLeast(low), medium: atLeast(medium), high: atLeast(high) };
  return cluster?.auditPercent ? { ...terms, audit } : terms;
}
