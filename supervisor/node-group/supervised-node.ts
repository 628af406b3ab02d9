/**
 * One node of a group across its restarts. Its process is restarted after an unexpected exit, as
 * far as the strategy allows.
 *
 *     starting -> joining -> ready <-> draining -> drained
 *     ready, draining, drained <-> unresponsive (no status reports), then killed
 *     any of these -> waiting (unexpected exit) -> starting
 *     any of these -> failed -> starting (a minute later, if a restart may help)
 *     any of these -> stopping -> stopped (on request)
 */
import {
  failure,
  LIMITS,
  type Log,
  type Ports,
  type ProcessExit,
  type ProcessHandle,
  type Result,
  type SkeinError,
  skeinError,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import type { Strategy } from '../strategy.ts';
import { NodeProcess } from './node-process.ts';
import type { DownNode, DrainReport, FromNode, NodeFacts } from './node-protocol.ts';
import type { ShownNode } from './node-settings.ts';
import { decideRestart, describeProcessExit } from './restart-policy.ts';

export type NodeState =
  | 'starting'
  | 'joining'
  | 'ready'
  | 'draining'
  | 'drained'
  | 'unresponsive'
  | 'waiting'
  | 'stopping'
  | 'stopped'
  | 'failed';

/** The status of one node in a group, as returned by `NodeGroup.nodes`. */
export interface GroupNode {
  readonly name: string;
  readonly group: string;
  readonly state: NodeState;
  readonly dataDir: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The node ID, or null until the node first reports it. It is stable across restarts. */
  readonly node: string | null;
  readonly pid: number | null;
  readonly uptimeMs: number;
  /** The number of automatic restarts. */
  readonly restarts: number;
  readonly facts: NodeFacts | null;
  /** The age of `facts`, the node's latest status report, or null if there is none. */
  readonly heardMsAgo: number | null;
  /** The reason why the node is not running, if it failed. */
  readonly error: SkeinError | null;
}

/**
 * Returns the distinct membership views of the ready nodes, by name. A partition gives, for
 * example, `n1` and `n2, n3`.
 */
export function partsOf(nodes: readonly GroupNode[]): readonly string[] {
  const ready = nodes.filter(({ state }) => state === 'ready');
  const views = ready.map(({ node: self, facts }) =>
    ready
      .filter(({ node }) => node === self || (node && facts?.members.includes(node)))
      .map(({ name }) => name)
      .join(', '),
  );
  return [...new Set(views)];
}

export type NodeChange =
  | { readonly kind: 'phase'; readonly phase: string; readonly phaseMs: number }
  | { readonly kind: 'state'; readonly state: NodeState; readonly detail?: string };

/**
 * A startup phase or state change of a node. `name` is the node's name in the group, and `atMs` is
 * the time since the group started. `node` (the node ID) and `pid` are null while unknown.
 */
export type GroupEvent = NodeChange & {
  readonly atMs: number;
  readonly name: string;
  readonly node: string | null;
  readonly pid: number | null;
};

export interface SupervisedNodeParts extends Ports {
  readonly start: (settings: ShownNode) => ProcessHandle;
  readonly strategy: Strategy;
  readonly log: Log;
  /** A process that reports no new startup phase for this long is considered stuck. */
  readonly startMs: number;
  readonly stopMs: number;
  readonly onChange: (change: NodeChange) => void;
  readonly onFacts: () => void;
}

/** Added to the drain timeout to allow for the reply. */
const DRAIN_ANSWER_MS = 2_000;
/** This many exits within this window count as a crash loop. */
const CRASH_LOOP_EXITS = 3;
const CRASH_LOOP_WINDOW_MS = 60_000;
/** The cooldown after the restart limit is exceeded. */
const COOLDOWN_MS = 60_000;
const RUNNING: readonly NodeState[] = ['joining', 'ready', 'draining', 'drained'];
/** The states in which a node sends periodic status reports. */
const REPORTING: readonly NodeState[] = ['ready', 'draining', 'drained', 'unresponsive'];

export class SupervisedNode {
  readonly #parts: SupervisedNodeParts;
  #settings: ShownNode;
  #state: NodeState = 'stopped';
  #process: NodeProcess | undefined;
  #node: string | undefined;
  #facts: NodeFacts | undefined;
  #error: SkeinError | undefined;
  #startedMs = 0;
  #lastReportMs = 0;
  #lastExitError: SkeinError | undefined;
  /** The reason why the supervisor killed the process. */
  #killedFor: string | undefined;
  #wasReady = false;
  #restarts = 0;
  #recentMs: readonly number[] = [];
  #timer: TimerHandle | undefined;
  #heldUntilMs = 0;
  /** Whether a restart is due but delayed by `hold`. */
  #isHeld = false;
  #draining: ((result: Result<DrainReport>) => void) | undefined;

  constructor(settings: ShownNode, parts: SupervisedNodeParts) {
    this.#settings = settings;
    this.#parts = parts;
  }

  get state(): NodeState {
    return this.#state;
  }

  get settings(): ShownNode {
    return this.#settings;
  }

  get facts(): NodeFacts | undefined {
    return this.#facts;
  }

  /** The node ID while the process is a cluster member. */
  get member(): string | undefined {
    return RUNNING.includes(this.#state) ? this.#node : undefined;
  }

  get error(): SkeinError | undefined {
    return this.#error;
  }

  describe(): GroupNode {
    const { name, group, dataDir, settings } = this.#settings;
    const isAlive = this.#process !== undefined;
    const nowMs = this.#parts.clock.monotonicMs();
    return {
      name,
      group,
      state: this.#state,
      dataDir,
      labels: settings.labels ?? {},
      node: this.#node ?? null,
      pid: this.#process?.pid ?? null,
      uptimeMs: isAlive ? nowMs - this.#startedMs : 0,
      restarts: this.#restarts,
      facts: this.#facts ?? null,
      heardMsAgo: isAlive && this.#facts ? nowMs - this.#lastReportMs : null,
      error: this.#error ?? null,
    };
  }

  /** Starts a process and resets the restart window. */
  begin(settings = this.#settings): void {
    this.#settings = settings;
    this.#recentMs = [];
    this.#launch();
  }

  /** Records that the node sees the rest of its group. */
  joined(): void {
    if (this.#state !== 'joining' || !this.#facts) return;
    this.#wasReady = true;
    this.#set(this.#facts.work);
    this.#expectReport();
  }

  /**
   * Drains the node. Fails with the node's DRAIN_TIMEOUT, or NODE_UNREACHABLE if it exits or does
   * not reply.
   */
  drain(timeoutMs: number): Promise<Result<DrainReport>> {
    const { promise, resolve } = Promise.withResolvers<Result<DrainReport>>();
    if (!this.#process?.send({ kind: 'drain', timeoutMs })) {
      resolve(this.#unreachable(`the node's state is ${this.#state}`));
      return promise;
    }
    const deadline = this.#parts.timers.after(timeoutMs + DRAIN_ANSWER_MS, () =>
      this.#draining?.(this.#unreachable('the node did not reply')),
    );
    this.#draining?.(this.#unreachable('a newer drain request replaced this one'));
    this.#draining = (result) => {
      this.#draining = undefined;
      deadline.cancel();
      resolve(result);
    };
    return promise;
  }

  /**
   * Delays restarts for the next `forMs`. An exit during the hold does not count towards the
   * restart limit. 0 lifts the hold.
   */
  hold(forMs: number): void {
    this.#heldUntilMs = this.#parts.clock.monotonicMs() + forMs;
    if (this.#isHeld) this.#restartAfterHold();
  }

  /** Tells the node which nodes of its group are down. */
  reportDown(nodes: readonly DownNode[]): void {
    this.#process?.send({ kind: 'down', nodes: [...nodes] });
  }

  /** Describes the node if it is down or crash-looping. */
  get down(): DownNode | undefined {
    const isDown = this.#state === 'failed' || this.#state === 'waiting';
    const sinceMs = this.#parts.clock.monotonicMs() - CRASH_LOOP_WINDOW_MS;
    const exits = this.#recentMs.filter((atMs) => atMs >= sinceMs).length;
    if (!isDown && exits < CRASH_LOOP_EXITS) return undefined;
    const { code, message = 'the process exited' } = this.#lastExitError ?? {};
    const { name } = this.#settings;
    const how = isDown ? 'is not running' : `has exited ${exits} times within a minute`;
    return {
      name,
      why: `${how}: ${message}`.slice(0, 1_000),
      ...(code ? { code } : {}),
      ...(this.#node === undefined ? {} : { node: this.#node }),
    };
  }

  /** Lets the node accept work again after a drain. */
  resume(): Result<void> {
    const isSent = this.#process?.send({ kind: 'resume' }) === true;
    return isSent ? success(undefined) : this.#unreachable(`the node's state is ${this.#state}`);
  }

  /** Stops the node until `begin` is called. Resolves when its process has exited. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#isHeld = false;
    const process = this.#process;
    if (process) {
      this.#set('stopping');
      await process.stop(this.#parts.stopMs);
    } else if (this.#state !== 'stopped') this.#set('stopped');
  }

  #launch(): void {
    const { start, clock, timers } = this.#parts;
    this.#facts = undefined;
    this.#error = undefined;
    this.#killedFor = undefined;
    this.#wasReady = false;
    this.#startedMs = clock.monotonicMs();
    const process: NodeProcess = new NodeProcess({
      handle: start(this.#settings),
      timers,
      onMessage: (message) => {
        if (this.#process === process) this.#receive(message);
      },
    });
    this.#process = process;
    this.#expectPhase(process, 'process started');
    this.#set('starting', `process ${process.pid ?? 'none'}`);
    void process.exited.then((exit) => this.#ended(process, exit));
  }

  /**
   * Restarts the startup timeout at each phase. A busy machine starts slowly, but a stuck process
   * makes no progress at all.
   */
  #expectPhase(process: NodeProcess, last: string): void {
    const { timers, startMs } = this.#parts;
    this.#timer?.cancel();
    this.#timer = timers.after(startMs, () =>
      this.#kill(process, `startup made no progress for ${startMs} ms; last phase: ${last}`),
    );
  }

  /**
   * Restarts the liveness timeout; a running node reports several times a second. The two timers
   * are chained, so a supervisor that was paused itself still gives its nodes time to report.
   */
  #expectReport(): void {
    const process = this.#process;
    if (!process) return;
    const { timers } = this.#parts;
    this.#timer?.cancel();
    this.#timer = timers.after(LIMITS.nodeSilentMs, () => {
      this.#set('unresponsive', `no status report for ${LIMITS.nodeSilentMs} ms`);
      const restMs = LIMITS.nodeHangMs - LIMITS.nodeSilentMs;
      this.#timer = timers.after(restMs, () =>
        this.#kill(process, `the node was unresponsive for ${LIMITS.nodeHangMs} ms`),
      );
    });
  }

  #kill(process: NodeProcess, why: string): void {
    this.#killedFor = why;
    process.kill();
  }

  #receive(message: FromNode): void {
    switch (message.kind) {
      case 'phase':
        if (this.#process) this.#expectPhase(this.#process, message.name);
        return this.#parts.onChange({
          kind: 'phase',
          phase: message.name,
          phaseMs: message.elapsedMs,
        });
      case 'ready':
        this.#node = message.node;
        this.#startedMs = this.#parts.clock.monotonicMs() - message.upMs;
        if (this.#state !== 'starting' || !this.#process) return;
        this.#expectPhase(this.#process, 'waiting to see the other nodes');
        return this.#set('joining');
      case 'facts': {
        this.#facts = message.facts;
        this.#lastReportMs = this.#parts.clock.monotonicMs();
        const { work } = message.facts;
        if (REPORTING.includes(this.#state)) {
          this.#expectReport();
          if (this.#state !== work) this.#set(work);
        }
        return this.#parts.onFacts();
      }
      case 'drained':
        return this.#draining?.(success(message.report));
      case 'not-drained':
        return this.#draining?.({ ok: false, error: message.error });
      case 'failed':
        return;
    }
  }

  #ended(process: NodeProcess, exit: ProcessExit): void {
    if (this.#process !== process) return;
    this.#process = undefined;
    this.#timer?.cancel();
    this.#draining?.(this.#unreachable('the process exited'));
    if (this.#state === 'stopping') return this.#set('stopped');
    const how = this.#killedFor ?? describeProcessExit(exit);
    if (this.#parts.clock.monotonicMs() < this.#heldUntilMs) {
      this.#set('waiting', `${how}; an injected fault delays the restart`);
      return this.#restartAfterHold();
    }
    this.#error = process.error ?? this.#startFailure(how);
    this.#lastExitError = this.#error;
    const { strategy, clock, timers, random, log } = this.#parts;
    const { name } = this.#settings;
    const { error } = process;
    const ended = { exit, error, wasReady: this.#wasReady, recentMs: this.#recentMs };
    const decision = decideRestart({ ...ended, nowMs: clock.monotonicMs() }, strategy, random);
    if (decision.kind === 'failed') {
      if (decision.why === 'too many restarts')
        this.#error = skeinError('RESTART_INTENSITY_EXCEEDED', {
          supervisor: 'the group supervisor',
          ...strategy.intensity,
          reason: `node ${name}: ${error?.message ?? how}; it will be restarted in a minute`,
        });
      // The cause may clear without an operator, for example a full disk, low memory or a network
      // outage.
      const isPermanent = decision.why !== 'too many restarts';
      const next = isPermanent
        ? 'it will not be restarted'
        : `restarting in ${COOLDOWN_MS / 1_000} s`;
      log.error('node is crash-looping or cannot start', { name, how, why: decision.why, next });
      if (!isPermanent) this.#timer = timers.after(COOLDOWN_MS, () => this.#restart([]));
      return this.#set('failed', `${how}; ${decision.why}; ${next}`);
    }
    const delayMs = Math.round(decision.delayMs);
    log.warn('node exited; restarting', { name, how, delayMs });
    this.#set('waiting', `${how}; restarting in ${delayMs} ms`);
    this.#timer = timers.after(decision.delayMs, () => this.#restart(decision.recentMs));
  }

  #restartAfterHold(): void {
    const { clock, timers } = this.#parts;
    const leftMs = this.#heldUntilMs - clock.monotonicMs();
    this.#isHeld = leftMs > 0;
    this.#timer?.cancel();
    if (this.#isHeld) this.#timer = timers.after(leftMs, () => this.#restartAfterHold());
    else this.#restart(this.#recentMs);
  }

  #restart(recentMs: readonly number[]): void {
    this.#recentMs = recentMs;
    this.#restarts++;
    this.#launch();
  }

  #set(state: NodeState, detail?: string): void {
    this.#state = state;
    this.#parts.onChange({ kind: 'state', state, detail });
  }

  #startFailure(reason: string): SkeinError {
    return skeinError('NODE_START_FAILED', { node: this.#settings.name, reason });
  }

  #unreachable(reason: string) {
    return failure('NODE_UNREACHABLE', { endpoint: this.#settings.name, reason });
  }
}
