/**
 * The cluster's members as a node's main thread sees them. The gossip actor runs on a dedicated
 * thread with its own supervisor. A monitor in the node's supervision tree restarts that thread if
 * it exits or hangs.
 */

import {
  describeThreadExit,
  type NodeId,
  type ThreadExit,
  type ThreadHandle,
  type ThreadName,
  type Threads,
  type Timers,
} from '../../contracts/index.ts';
import { moduleBeside } from '../../host/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import {
  type MonitoredThreads,
  onControl,
  postControl,
  threadMonitor,
  treeOf,
} from '../../supervisor/index.ts';
import type { FromGossip, GossipReport, ToGossip } from './gossip-control.ts';
import { isGone, type MemberFacts, type MemberReport } from './member.ts';
import type { GossipBoot } from './run-gossip-thread.ts';

export interface MembersOptions {
  /** The thread's startup arguments. The epoch is that of its first incarnation. */
  readonly boot: GossipBoot;
  /** Must be configured with `GOSSIP_MAIN_URL` as its main module. */
  readonly threads: Threads;
  readonly timers: Timers;
  readonly system: ActorSystem;
  readonly onChange?: (member: MemberReport) => void;
}

/** The main module of the membership thread. */
export const GOSSIP_MAIN_URL = moduleBeside(import.meta.url, 'gossip-thread');

/** The heap limit of the membership thread. */
export const GOSSIP_HEAP_MIB = 128;
const REPORT_MS = 1_000;
const LEAVE_MS = 2_000;
/** How long a restarted thread has to rediscover the live members. */
const CONFIRM_MS = 30_000;

/** Provides the membership view to a node's main thread. */
export class Members implements MonitoredThreads {
  readonly #options: MembersOptions;
  readonly #reports = new Map<NodeId, MemberReport>();
  readonly #waiting = new Map<number, (report: GossipReport | undefined) => void>();
  readonly #onRestart: (reason: string) => void;
  #thread: ThreadHandle | undefined;
  /** True from the thread's unexpected end until the next one is ready. */
  #isThreadLost = false;
  #facts: MemberFacts;
  #lastRequestId = 0;
  #starts = 0;
  #isClosed = false;

  constructor(options: MembersOptions) {
    this.#options = options;
    this.#facts = options.boot.facts;
    const args = { group: this, thread: 'gossip', drainMs: LEAVE_MS } as const;
    const tree = treeOf(options.system);
    tree.add('membership', { name: 'gossip-thread', actor: { definition: threadMonitor, args } });
    this.#onRestart = tree.attach('membership', 'gossip', {
      thread: 'gossip' as ThreadName,
      isRunning: () => !this.#isThreadLost,
      kill: (reason) => this.#post({ kind: 'kill', reason }),
    });
  }

  /** Returns the members that are not dead or left, including this node, sorted by ID. */
  list(): readonly MemberReport[] {
    const { self } = this.#options.boot;
    const own: MemberReport = {
      node: self,
      status: 'alive',
      incarnation: 0,
      by: self,
      facts: this.#facts,
    };
    const all = this.#reports.has(self) ? [] : [own];
    for (const report of this.#reports.values()) if (!isGone(report)) all.push(report);
    return all.toSorted((a, b) => (a.node < b.node ? -1 : 1));
  }

  /** Returns the members that were declared dead and have not rejoined. */
  dead(): readonly NodeId[] {
    const all = [...this.#reports.values()];
    return all.filter(({ status }) => status === 'dead').map(({ node }) => node);
  }

  describe(facts: MemberFacts): void {
    this.#facts = facts;
    this.#post({ kind: 'describe', facts });
  }

  /** Returns the gossip report, or undefined if the thread does not reply within a second. */
  report(): Promise<GossipReport | undefined> {
    const { promise, resolve } = Promise.withResolvers<GossipReport | undefined>();
    const id = ++this.#lastRequestId;
    const settle = (report: GossipReport | undefined): void => {
      this.#waiting.delete(id);
      timeout.cancel();
      resolve(report);
    };
    const timeout = this.#options.timers.after(REPORT_MS, () => settle(undefined));
    this.#waiting.set(id, settle);
    this.#post({ kind: 'report', id });
    return promise;
  }

  /** Announces that this node is leaving, and stops the thread. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.stop('gossip', LEAVE_MS);
  }

  async start(name: string, onExit: (exit: ThreadExit) => void): Promise<void> {
    if (this.#isClosed) return;
    const { threads, boot } = this.#options;
    const { promise: ready, resolve, reject } = Promise.withResolvers<void>();
    const thread = threads.start({
      name,
      boot: { ...boot, facts: this.#facts, epoch: boot.epoch + this.#starts++ },
    });
    this.#thread = thread;
    let isReady = false;
    onControl<FromGossip>(thread.control, (message) => {
      this.#onThreadMessage(message);
      if (message.kind !== 'ready') return;
      isReady = true;
      resolve();
    });
    void thread.exited.then((exit) => {
      this.#thread = undefined;
      this.#isThreadLost = !this.#isClosed;
      if (this.#isClosed) resolve();
      else if (isReady) onExit(exit);
      else reject(new Error(`the thread ${describeThreadExit(exit)} before it was ready`));
    });
    const before = [...this.#reports.values()].filter((each) => !isGone(each));
    await ready;
    if (before.length > 0)
      this.#options.timers.after(CONFIRM_MS, () => this.#expireUnconfirmed(before, thread));
  }

  /**
   * Marks members as dead if a restarted thread has not rediscovered them. It never knew them, so
   * it would never report them.
   */
  #expireUnconfirmed(before: readonly MemberReport[], thread: ThreadHandle): void {
    if (this.#thread !== thread) return;
    const by = this.#options.boot.self;
    for (const member of before)
      if (member.node !== by && this.#reports.get(member.node) === member)
        this.#onThreadMessage({ kind: 'changed', member: { ...member, status: 'dead', by } });
  }

  async stop(_name: string, drainMs: number): Promise<void> {
    const thread = this.#thread;
    if (!thread) return;
    const timeout = this.#options.timers.after(drainMs, () =>
      thread.terminate({ kind: 'stopped' }),
    );
    this.#post({ kind: 'leave' });
    await thread.exited;
    timeout.cancel();
  }

  terminate(_name: string, reason: ThreadExit): void {
    this.#thread?.terminate(reason);
  }

  heartbeats(): number {
    return this.#thread?.heartbeats() ?? 0;
  }

  #onThreadMessage(message: FromGossip): void {
    switch (message.kind) {
      case 'ready':
        this.#isThreadLost = false;
        return;
      case 'restarted':
        return this.#onRestart(message.reason);
      case 'changed':
        this.#reports.set(message.member.node, message.member);
        this.#options.onChange?.(message.member);
        return;
      case 'report':
        this.#waiting.get(message.id)?.(message.report);
    }
  }

  #post(message: ToGossip): void {
    if (this.#thread) postControl<ToGossip>(this.#thread.control, message);
  }
}
