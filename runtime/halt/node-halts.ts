/**
 * Connects the kill switch to a node: what it stops, where orders come from, and the operator's
 * methods.
 */

import { resolve } from 'node:path';
import type { effectsActor, SandboxKeeperArgs, skillPoolActor } from '../../actors/index.ts';
import type { VirtualActors } from '../../cluster/index.ts';
import {
  type Journal,
  type NodeId,
  type Ports,
  type Result,
  type SkeinError,
  success,
  type ThreadName,
} from '../../contracts/index.ts';
import type { ActorRef, ActorSystem, AskResult, RefOf } from '../../kernel/index.ts';
import type { NodeRuns } from '../../runs/index.ts';
import {
  addStopped,
  CONTROL_LEASE_MS,
  type Confirmation,
  ControlChannel,
  collectReceipts,
  HALTS,
  type HaltCheck,
  type HaltOrder,
  type HaltRecord,
  type HaltRequest,
  haltsActor,
  isFormatOrder,
  KillSwitch,
  LEASE,
  NOTHING_STOPPED,
  namesNode,
  type Stopped,
  unreadOrder,
} from '../../sandbox/index.ts';
import type { DefinitionSandbox } from '../../skills/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { keyText, type NodeKey, nodeIdOf } from '../../transport/index.ts';
import type { NodeCluster } from '../cluster/node-cluster.ts';
import type { Cluster } from '../cluster/open-cluster.ts';
import type { NodeOptions } from '../node-options.ts';
import { auditTo } from '../policy/audit-operator.ts';
import { haltThread } from '../services/sandbox-managers.ts';

/** The active halt orders of a node, and whether it can receive more. */
export interface HaltStatus {
  /** The ID of the order that halts the whole node, if any. */
  readonly haltedBy: string | null;
  readonly standing: readonly HaltOrder[];
  /**
   * Whether the cluster's control channel is reachable (`heard`). Null when the node is in no
   * cluster.
   */
  readonly channel: 'heard' | 'away' | null;
}

/** An order, with the acknowledgement of every node. */
export interface HaltAnswer {
  readonly record: HaltRecord;
  readonly confirmations: readonly Confirmation[];
}

/** The orders that were released. */
export interface HaltReleased {
  readonly released: readonly HaltAnswer[];
  /** Damaged order files that were quarantined and no longer apply. */
  readonly setAside: readonly string[];
}

/** The kill switch of a node. */
export interface HaltControl {
  readonly status: () => HaltStatus;
  /**
   * Sends a halt order to the cluster or to this node only, and waits for acknowledgements. Fails
   * with OVERLOADED or IDEMPOTENCY_KEY_REUSED.
   */
  readonly order: (request: HaltRequest, timeoutMs: number) => Promise<Result<HaltAnswer>>;
  /** Releases one order, or all active ones. Fails with ARGUMENT_INVALID. */
  readonly release: (
    order: string | 'all',
    cause: Pick<HaltOrder, 'reason' | 'by'>,
    timeoutMs: number,
  ) => Promise<Result<HaltReleased>>;
}

export interface NodeHaltsParts {
  readonly system: ActorSystem;
  readonly ports: Ports;
  readonly key: NodeKey;
  readonly options: Pick<NodeOptions, 'dataDir' | 'cluster' | 'virtual'>;
  readonly journal: Journal;
  readonly cluster: Cluster | undefined;
  readonly threads: readonly ThreadName[];
}

/** The parts that a halt stops. They exist only once the node has been assembled. */
export interface HaltedParts {
  readonly pool: ActorRef;
  readonly keepers: ActorRef;
  readonly effects: ActorRef;
  readonly runs: Pick<NodeRuns, 'halt'>;
  readonly virtual: Pick<VirtualActors, 'halt'>;
  readonly definitions: Pick<DefinitionSandbox, 'obey'>;
  readonly place: Pick<NodeCluster, 'members' | 'dead'> | undefined;
  /** Called when the whole node is halted or released. */
  readonly onWhole: () => void;
}

export class NodeHalts implements HaltControl {
  readonly #parts: NodeHaltsParts;
  readonly #killSwitch: KillSwitch;
  #halted: HaltedParts | undefined;
  #channel: ControlChannel | undefined;

  /** Loads the orders of earlier incarnations. */
  constructor(parts: NodeHaltsParts) {
    const { system, ports, key, journal } = parts;
    const { dataDir } = parts.options;
    this.#parts = parts;
    this.#killSwitch = new KillSwitch({
      key,
      clock: ports.clock,
      timers: ports.timers,
      random: ports.random,
      log: system.log,
      dataDir: dataDir === 'memory' ? undefined : dataDir,
      audit: auditTo(journal, system.log),
      stop: () => this.#stop(),
    });
    if (parts.cluster) this.#killSwitch.lease(() => unreadOrder(0));
  }

  get judge(): HaltCheck {
    return this.#killSwitch.judge;
  }

  /** The arguments with which the sandbox managers read the orders. */
  get keeperArgs(): Pick<SandboxKeeperArgs, 'dataDir'> {
    const { dataDir } = this.#parts.options;
    return dataDir === 'memory' ? {} : { dataDir: resolve(dataDir) };
  }

  /** Returns the error of the order that halts the whole node, if there is one. */
  readonly whole = (): SkeinError | undefined => this.#killSwitch.judge({});

  /**
   * Starts accepting orders from other nodes. Settles once the cluster's orders have been read;
   * nothing may run before that.
   */
  async open(halted: HaltedParts): Promise<void> {
    const { cluster, ports, system, options } = this.#parts;
    const leaseMs = options.cluster?.controlLeaseMs ?? CONTROL_LEASE_MS;
    this.#halted = halted;
    void halted.definitions.obey(this.whole);
    this.#killSwitch.onChange(() => halted.onWhole());
    this.#killSwitch.watchFolder();
    const args = { killSwitch: this.#killSwitch, trusts: this.#trusts };
    if (cluster) {
      treeOf(system).start('peers', HALTS, haltsActor, args);
      this.#channel = new ControlChannel({
        killSwitch: this.#killSwitch,
        trusts: this.#trusts,
        leaseMs,
        log: system.log,
        clock: ports.clock,
        timers: ports.timers,
        openState: () => cluster.openState('halts', system.log),
      });
      await this.#channel.firstRead();
      if (leaseMs === 0) this.#killSwitch.lease(() => undefined);
    }
    // Threads read the order files as they start. This sends them the orders that exist only on the
    // control channel, and tells them that the channel has been read.
    if (cluster || this.#killSwitch.standing().length > 0) await this.#stop();
    halted.onWhole();
  }

  status(): HaltStatus {
    const standing = this.#killSwitch.standing();
    const error = this.whole();
    const haltedBy = error ? String((error.details as { readonly order: string }).order) : null;
    const channel = this.#channel && (this.#channel.isFresh ? 'heard' : 'away');
    return { haltedBy, standing, channel: channel ?? null };
  }

  async order(request: HaltRequest, timeoutMs: number): Promise<Result<HaltAnswer>> {
    const record = this.#killSwitch.order(request);
    if (!record.ok) return record;
    const answer = await this.#distribute(record.value, timeoutMs);
    // A different order with the same key may have been given on another node first.
    const merged = request.idempotencyKey === undefined ? record : this.#killSwitch.order(request);
    return merged.ok ? success(answer) : merged;
  }

  async release(
    order: string | 'all',
    cause: Pick<HaltOrder, 'reason' | 'by'>,
    timeoutMs: number,
  ): Promise<Result<HaltReleased>> {
    const standing = this.#killSwitch.standing().map(({ id }) => id);
    const ids =
      order === 'all' ? standing.filter((id) => id !== LEASE && !isFormatOrder(id)) : [order];
    const released: HaltRecord[] = [];
    const setAside: string[] = [];
    for (const id of ids) {
      const record = this.#killSwitch.release(id, cause);
      if (!record.ok) return record;
      if ('setAside' in record.value) setAside.push(record.value.setAside);
      else released.push(record.value);
    }
    const answers = released.map((record) => this.#distribute(record, timeoutMs));
    return success({ released: await Promise.all(answers), setAside });
  }

  async close(): Promise<void> {
    this.#killSwitch.close();
    await this.#channel?.close();
  }

  /** Applies the record here and on all other nodes concurrently, unless it is a local order. */
  async #distribute(record: HaltRecord, timeoutMs: number): Promise<HaltAnswer> {
    const { system, ports } = this.#parts;
    const self = system.node;
    const { place } = this.#halted ?? {};
    const members = place?.members().map(({ node }) => node) ?? [];
    const dead = place?.dead() ?? [];
    const known = [self, ...members, ...dead];
    const { scope } = record.order ?? {};
    const isElsewhere =
      scope?.kind === 'node' && !known.some((node) => namesNode(scope.name, node));
    const named = isElsewhere ? [scope.name as NodeId] : [];
    const isLocal = record.order?.reach === 'local';
    const nodes = isLocal ? [self] : [...new Set([...known, ...named])];
    const trusts = this.#trusts;
    const collecting = {
      system,
      killSwitch: this.#killSwitch,
      clock: ports.clock,
      timers: ports.timers,
      timeoutMs,
      trusts,
    };
    const confirmations = await collectReceipts(record, nodes, collecting);
    return { record, confirmations };
  }

  readonly #trusts = (key: string, node: string): boolean => {
    const { key: own, cluster } = this.#parts;
    const publicKey = Buffer.from(key, 'base64url');
    // An order of data format 1 is signed under the short form of the node's ID.
    const signer = namesNode(node, nodeIdOf(publicKey)) ? nodeIdOf(publicKey) : (node as NodeId);
    if (signer === own.id) return keyText(own.publicKey) === key;
    return cluster?.book.accepts(signer, publicKey) ?? false;
  };

  /** Stops everything that the orders forbid, on all threads. */
  async #stop(): Promise<Result<Stopped>> {
    const { system, threads } = this.#parts;
    const { judge } = this.#killSwitch;
    const parts = this.#halted;
    if (!parts) return success(NOTHING_STOPPED);
    const orders = { records: this.#killSwitch.records(), passing: this.#killSwitch.passing() };
    const threadAnswers = threads.map((thread) =>
      haltThread(system, parts.keepers, thread, orders),
    );
    // The threads stop the calls, so they must not wait while this one ends the runs.
    system.remote.flush();
    const pool = parts.pool as RefOf<typeof skillPoolActor>;
    const ended = system.ask(pool, 'halt', undefined);
    const effects = parts.effects as RefOf<typeof effectsActor>;
    const cancelled = system.ask(effects, 'halt', undefined);
    const runs = parts.runs.halt(judge);
    const whole = this.whole();
    const virtual = whole ? parts.virtual.halt(whole) : Promise.resolve(0);
    await parts.definitions.obey(this.whole);
    const actors = await ended;
    if (actors.kind !== 'answered') return { ok: false, error: actors.error };
    // These calls belong to runs, so the threads count them.
    const calls = await cancelled;
    if (calls.kind !== 'answered') return { ok: false, error: calls.error };
    let stopped: Stopped = { ...NOTHING_STOPPED, runs, actors: actors.value + (await virtual) };
    for (const [at, answer] of (await Promise.all(threadAnswers)).entries()) {
      if (answer.kind === 'answered') {
        // The node counts runs, and the threads count their calls.
        stopped = addStopped(stopped, { ...answer.value, runs: 0 });
      } else if (!isThreadLost(answer, threads[at], system))
        return { ok: false, error: answer.error };
    }
    return success(stopped);
  }
}

/** Nothing runs on a lost thread, and its replacement reads the orders as it starts. */
const isThreadLost = (
  answer: AskResult<unknown>,
  thread: string | undefined,
  system: ActorSystem,
) =>
  answer.kind === 'not-delivered' &&
  thread !== undefined &&
  !system.remote.threads.includes(thread as ThreadName);
