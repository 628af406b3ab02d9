/**
 * Failover of runs. Each node holds a lease on its own name. When the lease expires, another node
 * takes it together with the runs, and hands both back when the node returns. There is one lease
 * per node, however many runs it has.
 */

import type { MemberReport } from '../../cluster/index.ts';
import { candidatesAmong, Ownership } from '../../cluster/index.ts';
import {
  type Journal,
  type NodeId,
  type Ports,
  type Result,
  type RunId,
  type SharedState,
  type SkeinError,
  within,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { Contents } from '../../store/index.ts';
import type { NodeRuns } from '../engine/node-runs.ts';
import type { RunControl } from '../engine/run-control.ts';
import { type MissedCommand, RunReplicator } from './run-replication.ts';

export interface RunFailoverParts {
  readonly system: ActorSystem;
  readonly ports: Ports & { readonly endedRunsMax?: number };
  readonly journal: Journal;
  readonly contents: Contents;
  readonly members: () => readonly MemberReport[];
  readonly runs: () => NodeRuns;
  /**
   * `open` lists the unfinished runs in this node's journal, and `unfinished` those of them that
   * are not suspended or paused.
   */
  readonly open: () => Promise<readonly { readonly run: RunId; readonly node: NodeId }[]>;
  readonly unfinished: () => Promise<readonly RunId[]>;
  /** Controls runs on any node of the cluster. */
  readonly control: () => Pick<RunControl, 'cancel' | 'signal'>;
  readonly openState: () => Promise<Result<SharedState>>;
  /** Catches up on how other nodes have used the approvals that this node holds. */
  readonly hearApprovals: () => Promise<void>;
  /** Returns whether this node may take over other nodes' runs. A stopping node may not. */
  readonly takesWork: () => boolean;
  /** Returns whether a node responds, whatever its membership status says. */
  readonly answers: (node: NodeId) => Promise<boolean>;
}

/** The loss of a node is detected within 5.5 s, and its runs resume shortly afterwards. */
const TERMS = { ttlMs: 5_000, stopMs: 500 };
const TIMEOUTS = { patienceMs: 500, handOverAfterMs: 5_000 };
/**
 * How often the logs of a node that this one stands in for are rescanned. That node may have still
 * been writing, or may have returned and failed again.
 */
const RESCAN_MS = 1_000;
const RETRY_MS = 2_000;
/**
 * How often the free space of the shared state is checked. The last tenth is reserved for runs that
 * have already started.
 */
const SPACE_CHECK_MS = 5_000;
const FREE_SPACE_MIN = 0.1;
const REDELIVERY_ATTEMPTS = 15;
/**
 * How long startup waits for the shared state: normally, and after journal damage, when other nodes
 * may hold the lost runs.
 */
const START_MS = 3_000;
const RECOVERY_MS = 60_000;
/** How long shutdown waits for pending replication. */
const SETTLE_MS = 2_000;

/** Takes over the runs of unavailable nodes, and recovers this node's own runs at startup. */
export class RunFailover {
  readonly #parts: RunFailoverParts;
  #shared: RunReplicator | undefined;
  #ownership: Ownership | undefined;
  #state: SharedState | undefined;
  #stopWatching: () => void = () => undefined;
  #hasRoom = true;
  #isClosed = false;

  constructor(parts: RunFailoverParts) {
    this.#parts = parts;
  }

  /**
   * Returns the replicator, or undefined until it is known which of this node's earlier runs others
   * have taken over.
   */
  readonly shared = (): RunReplicator | undefined => this.#shared;

  /**
   * Resumes the runs that earlier incarnations of this node left, except those that another node
   * has taken over, which are handed back later. Only the shared state knows which those are, so
   * nothing resumes until it has been read. If `damage` is set, the journal has lost its tail, and
   * runs that were not replicated are failed. Settles when that is done or after a timeout.
   */
  async open(damage?: SkeinError): Promise<void> {
    await within(this.#parts.ports.timers, damage ? RECOVERY_MS : START_MS, this.#open(damage));
  }

  /** Returns whether the cluster has space for the event history of another run. */
  readonly hasRoom = (): boolean => this.#hasRoom || this.#parts.members().length < 2;

  /** Reacts to a change in membership. */
  reconsider(): void {
    this.#ownership?.reconsider();
    this.#parts.runs().share();
  }

  /**
   * Hands this node's runs over if it drains while another node holds its lease, as can happen
   * shortly after a restart. That node takes them over at once, so a copy that stayed here would
   * accept signals that the run never receives.
   */
  yieldIfReplaced(): void {
    const { system, takesWork, runs } = this.#parts;
    if (this.#isClosed || !this.#shared || takesWork()) return;
    const holder = this.#ownership?.ownerOf(system.node)?.holder ?? system.node;
    if (holder !== system.node) void runs().leave(this.#shared.runsOf(system.node));
  }

  /** Releases the leases, so that other nodes can take over at once. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopWatching();
    const { timers } = this.#parts.ports;
    if (this.#shared) await within(timers, SETTLE_MS, this.#shared.settled());
    await this.#ownership?.close();
    this.#shared?.close();
    await this.#state?.close();
  }

  async #open(damage: SkeinError | undefined): Promise<void> {
    const { system, ports, journal, contents, members } = this.#parts;
    const { node, log } = system;
    const opened = await this.#parts.openState();
    if (!opened.ok && !this.#isClosed) ports.timers.after(RETRY_MS, () => void this.#open(damage));
    if (!opened.ok) return;
    const state = opened.value;
    if (this.#isClosed) return state.close();
    this.#state = state;
    const isNeeded = (): boolean => members().length > 1;
    const shared = new RunReplicator({
      state,
      node,
      journal,
      contents,
      isNeeded,
      timers: ports.timers,
      random: ports.random,
      endedRunsMax: ports.endedRunsMax,
    });
    await this.#recover(shared, damage);
    if (this.#isClosed) return;
    const ownership = Ownership.open({
      state,
      ports,
      log,
      node,
      kind: 'runs',
      hasHomes: true,
      candidates: () => candidatesAmong(members()),
      terms: TERMS,
      ...TIMEOUTS,
      activate: (owner) => this.#takeOver(owner as NodeId, shared),
      onStanding: () => this.yieldIfReplaced(),
    });
    if (!ownership.ok) return;
    this.#ownership = ownership.value;
    this.#stopWatching = shared.watchOwners((owner) => void ownership.value.claim(owner));
  }

  async #recover(shared: RunReplicator, damage: SkeinError | undefined): Promise<void> {
    const { system } = this.#parts;
    const runs = this.#parts.runs();
    const recalled = new Set<RunId>();
    const collect = (some: readonly RunId[]) => {
      for (const run of some) recalled.add(run);
    };
    const logs = shared.logsOf(system.node);
    this.#stopWatching = () => logs.close();
    do await logs.caughtUp();
    while (!this.#isClosed && !(await shared.recover(logs, collect)));
    const missed = await shared.missedCommands(logs);
    logs.close();
    if (this.#isClosed) return;
    for (const run of new Set(missed.map((command) => command.run)))
      await runs.appendEvent(run, { type: 'run.moved' }, false);
    // The local copies of runs that have moved are stale and must not wake. The runs of other owner
    // nodes come back only if this node stands in for them again.
    const lost: { readonly run: RunId }[] = [];
    for (const { run, node } of await this.#parts.open()) {
      if (runs.known(run)) continue;
      if (node !== system.node || shared.elsewhere.has(run))
        await runs.appendEvent(run, { type: 'run.moved' }, false);
      else if (damage && !recalled.has(run)) lost.push({ run });
    }
    if (damage) await runs.giveUpAll(lost, damage);
    this.#shared = shared;
    void this.#checkSpace();
    void this.#redeliver(missed);
    runs.share();
    await this.#parts.hearApprovals();
    runs.resume(await this.#parts.unfinished());
    await runs.wakeDue();
  }

  async #checkSpace(): Promise<void> {
    if (this.#isClosed) return;
    const room = await this.#state?.room();
    // If the check fails, the previous answer stands.
    if (room?.ok) this.#hasRoom = room.value > FREE_SPACE_MIN;
    this.#parts.ports.timers.after(SPACE_CHECK_MS, () => void this.#checkSpace());
  }

  /**
   * Delivers missed signals and cancellations, and retries while the other nodes are unreachable.
   */
  async #redeliver(
    missed: readonly MissedCommand[],
    triesLeft = REDELIVERY_ATTEMPTS,
  ): Promise<void> {
    const { system, ports, control } = this.#parts;
    const left: MissedCommand[] = [];
    for (const command of missed) {
      const { run, signal } = command;
      const result = signal
        ? await control().signal(run, signal.name, signal)
        : await control().cancel(run, 'an earlier request');
      const isLater = !result.ok && result.error.code !== 'RUN_CONFLICT' && triesLeft > 0;
      const said = signal ? `the signal ${signal.name}` : 'the cancellation';
      if (isLater) left.push(command);
      else if (result.ok) system.log.warn('signal or cancellation delivered late', { run, said });
      else
        system.log.error('signal or cancellation could not be delivered', {
          run,
          said,
          error: result.error,
        });
    }
    if (left.length === 0 || this.#isClosed) return;
    ports.timers.after(RETRY_MS, () => void this.#redeliver(left, triesLeft - 1));
  }

  /**
   * Executes the runs of an owner node, which is this node or one that is unavailable. Returns a
   * function that hands them back.
   */
  async #takeOver(owner: NodeId, shared: RunReplicator): Promise<() => Promise<void>> {
    const { system, ports, runs, members } = this.#parts;
    const isOwn = owner === system.node;
    const logs = shared.logsOf(owner);
    let isOver = false;
    // A node that has returned or just joined executes its own runs, and gets its lease back
    // shortly. A draining node does not.
    const isAway = () =>
      candidatesAmong(members()).every(({ node, weight }) => node !== owner || weight === 0);
    let count = 0;
    const resume = (adopted: readonly RunId[]): void => {
      if (isOver) for (const run of adopted) shared.release(run);
      else runs().resume(adopted);
      count += isOver ? 0 : adopted.length;
    };
    let seen = -1;
    let knowsEnds = false;
    const adopt = async (): Promise<boolean> => {
      const all = logs.all();
      if (isOwn) return shared.adopt(owner, all, resume);
      if (!this.#parts.takesWork() || !isAway()) return false;
      // The node may have restarted and resumed its runs before membership shows it. If it writes
      // after this check, that write fences this node off.
      const isIdle = all?.every((log) => log.isOver);
      if (!isIdle && (await this.#parts.answers(owner))) return false;
      return shared.adopt(owner, all, resume);
    };
    const scan = async (): Promise<void> => {
      // This node may have lost its lease for a while, and another may have taken over some of its
      // runs.
      if (isOwn) await runs().leave(shared.overtaken(logs));
      const { changes } = logs;
      const isWhole = seen === changes || (await adopt());
      if (isWhole) seen = changes;
      if (count > 0 && !isOwn)
        system.log.info('taking over runs of an unavailable node', { home: owner, runs: count });
      count = 0;
      // Finished runs are copied once, after the unfinished ones.
      if (!isOwn && isWhole && !knowsEnds) await shared.copyFinished(owner, logs.all());
      knowsEnds ||= isWhole;
      if (isOver || this.#isClosed) return;
      if (isOwn && isWhole) logs.close();
      else ports.timers.after(RESCAN_MS, scan);
    };
    void logs.caughtUp().then(scan);
    return async () => {
      isOver = true;
      logs.close();
      // A node keeps its own runs even while it cannot renew its lease, because NATS may be down.
      // If another node has taken over a run, the next write here is rejected. Only a draining node
      // hands its runs over. When a node stops, they resume after its restart or on the node that
      // takes its lease.
      if (!isOwn || (isAway() && !this.#isClosed)) await runs().leave(shared.runsOf(owner));
    };
  }
}
