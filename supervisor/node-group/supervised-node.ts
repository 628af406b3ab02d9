/**
 * A node of a group over all its lives: a process that is started again when it ends unasked, as often as the strategy lets it.
 *
 *     starting -> joining -> ready <-> draining -> drained
 *         ready, draining, drained <-> unresponsive (it says nothing), then killed
 *         any of these -> waiting (ended unasked) -> starting | failed -> starting (a minute later, where that may help)
 *         any of these -> stopping -> stopped (asked to)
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
import type { DownNode, DrainReport, FromNode, NodeFacts } from './group-lines.ts';
import { describeProcessExit, fateOf } from './node-fate.ts';
import { NodeProcess } from './node-process.ts';
import type { ShownNode } from './node-settings.ts';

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

/** What a group says of one of its nodes. */
export interface GroupNode {
  readonly name: string;
  readonly group: string;
  readonly state: NodeState;
  readonly dataDir: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Node ID, once the first life has said it; it stays over the lives. */
  readonly node: string | null;
  readonly pid: number | null;
  readonly uptimeMs: number;
  /** Starts that nobody asked for. */
  readonly restarts: number;
  readonly facts: NodeFacts | null;
  /** How long ago it said so; null when it has not. */
  readonly heardMsAgo: number | null;
  /** Why it is not running. */
  readonly error: SkeinError | null;
}

/** Who hears whom among those that are ready, by name: `n1` and `n2, n3` when the network between them is parted; else one part, or none. */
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

export interface SupervisedNodeParts extends Ports {
  readonly start: (settings: ShownNode) => ProcessHandle;
  readonly strategy: Strategy;
  readonly log: Log;
  /** Without a further phase of its start for so long a process counts as stuck. */
  readonly startMs: number;
  readonly stopMs: number;
  readonly onChange: (change: NodeChange) => void;
  readonly onFacts: () => void;
}

/** Over the deadline of the drain itself, for the answer. */
const DRAIN_ANSWER_MS = 2_000;
/** So many ends in so long are no accident. */
const DEATHS_MIN = 3;
const DYING_MS = 60_000;
/** After more restarts than the strategy lets it have. */
const PAUSE_MS = 60_000;
const RUNNING: readonly NodeState[] = ['joining', 'ready', 'draining', 'drained'];
/** Where a node speaks up again and again. */
const AT_WORK: readonly NodeState[] = ['ready', 'draining', 'drained', 'unresponsive'];

export class SupervisedNode {
  readonly #parts: SupervisedNodeParts;
  #settings: ShownNode;
  #state: NodeState = 'stopped';
  #process: NodeProcess | undefined;
  #node: string | undefined;
  #facts: NodeFacts | undefined;
  #error: SkeinError | undefined;
  #bornMs = 0;
  #heardMs = 0;
  #lastDeath: SkeinError | undefined;
  /** Why its supervisor killed it. */
  #killedFor: string | undefined;
  #wasReady = false;
  #restarts = 0;
  #recentMs: readonly number[] = [];
  #timer: TimerHandle | undefined;
  #heldUntilMs = 0;
  /** It would have begun by now. */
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

  /** Its ID while its process is in the cluster. */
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
      uptimeMs: isAlive ? nowMs - this.#bornMs : 0,
      restarts: this.#restarts,
      facts: this.#facts ?? null,
      heardMsAgo: isAlive && this.#facts ? nowMs - this.#heardMs : null,
      error: this.#error ?? null,
    };
  }

  /** Begins a life, and with it a new count of restarts. */
  begin(settings = this.#settings): void {
    this.#settings = settings;
    this.#recentMs = [];
    this.#launch();
  }

  /** It knows the others of its group. */
  joined(): void {
    if (this.#state !== 'joining' || !this.#facts) return;
    this.#wasReady = true;
    this.#set(this.#facts.work);
    this.#expectWord();
  }

  /** Failures: DRAIN_TIMEOUT as the node gives it, NODE_UNREACHABLE when it ends or does not answer. */
  drain(timeoutMs: number): Promise<Result<DrainReport>> {
    const { promise, resolve } = Promise.withResolvers<Result<DrainReport>>();
    if (!this.#process?.say({ kind: 'drain', timeoutMs })) {
      resolve(this.#unreachable(`it is ${this.#state}`));
      return promise;
    }
    const deadline = this.#parts.timers.after(timeoutMs + DRAIN_ANSWER_MS, () =>
      this.#draining?.(this.#unreachable('it did not answer')),
    );
    this.#draining?.(this.#unreachable('it was asked again'));
    this.#draining = (result) => {
      this.#draining = undefined;
      deadline.cancel();
      resolve(result);
    };
    return promise;
  }

  /** A process of it that ends is followed by none for so long from now, and its end does not count against it; 0: by the next at once. */
  hold(forMs: number): void {
    this.#heldUntilMs = this.#parts.clock.monotonicMs() + forMs;
    if (this.#isHeld) this.#beginWhenFree();
  }

  /** Tells it which others of its group are down. */
  tell(nodes: readonly DownNode[]): void {
    this.#process?.say({ kind: 'down', nodes: [...nodes] });
  }

  /** Ought to run and does not, or ends again and again. */
  get down(): DownNode | undefined {
    const isDown = this.#state === 'failed' || this.#state === 'waiting';
    const sinceMs = this.#parts.clock.monotonicMs() - DYING_MS;
    const deaths = this.#recentMs.filter((atMs) => atMs >= sinceMs).length;
    if (!isDown && deaths < DEATHS_MIN) return undefined;
    const { code, message = 'it ended' } = this.#lastDeath ?? {};
    const { name } = this.#settings;
    const how = isDown ? 'does not run' : `has ended ${deaths} times within a minute`;
    return {
      name,
      why: `${how}: ${message}`.slice(0, 1_000),
      ...(code ? { code } : {}),
      ...(this.#node === undefined ? {} : { node: this.#node }),
    };
  }

  /** Takes work again after a drain. */
  resume(): Result<void> {
    const isTold = this.#process?.say({ kind: 'resume' }) === true;
    return isTold ? success(undefined) : this.#unreachable(`it is ${this.#state}`);
  }

  /** Ends it for as long as nobody begins it again; settles when its process is gone. */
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
    this.#bornMs = clock.monotonicMs();
    const process: NodeProcess = new NodeProcess({
      handle: start(this.#settings),
      timers,
      onMessage: (message) => {
        if (this.#process === process) this.#receive(message);
      },
    });
    this.#process = process;
    this.#expectPhase(process, 'it began');
    this.#set('starting', `process ${process.pid ?? 'none'}`);
    void process.gone.then((exit) => this.#ended(process, exit));
  }

  /** On a busy machine a start takes long; one that is stuck makes no step at all. */
  #expectPhase(process: NodeProcess, last: string): void {
    const { timers, startMs } = this.#parts;
    this.#timer?.cancel();
    this.#timer = timers.after(startMs, () =>
      this.#kill(process, `it was not ready and made no step in ${startMs} ms; the last: ${last}`),
    );
  }

  /**
   * What runs speaks several times a second. Timers follow each other, so that a supervisor that was paused itself gives its nodes time to
   * be heard.
   */
  #expectWord(): void {
    const process = this.#process;
    if (!process) return;
    const { timers } = this.#parts;
    this.#timer?.cancel();
    this.#timer = timers.after(LIMITS.nodeSilentMs, () => {
      this.#set('unresponsive', `nothing heard for ${LIMITS.nodeSilentMs} ms`);
      const restMs = LIMITS.nodeHangMs - LIMITS.nodeSilentMs;
      this.#timer = timers.after(restMs, () =>
        this.#kill(process, `it did not answer for ${LIMITS.nodeHangMs} ms`),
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
        this.#bornMs = this.#parts.clock.monotonicMs() - message.upMs;
        if (this.#state !== 'starting' || !this.#process) return;
        this.#expectPhase(this.#process, 'it runs, and has not seen all the others');
        return this.#set('joining');
      case 'facts': {
        this.#facts = message.facts;
        this.#heardMs = this.#parts.clock.monotonicMs();
        const { work } = message.facts;
        if (AT_WORK.includes(this.#state)) {
          this.#expectWord();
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
    this.#draining?.(this.#unreachable('it ended'));
    if (this.#state === 'stopping') return this.#set('stopped');
    const how = this.#killedFor ?? describeProcessExit(exit);
    if (this.#parts.clock.monotonicMs() < this.#heldUntilMs) {
      this.#set('waiting', `${how}; a fault keeps it from starting again`);
      return this.#beginWhenFree();
    }
    this.#error = process.error ?? this.#startFailure(how);
    this.#lastDeath = this.#error;
    const { strategy, clock, timers, random, log } = this.#parts;
    const { name } = this.#settings;
    const { error } = process;
    const ended = { exit, error, wasReady: this.#wasReady, recentMs: this.#recentMs };
    const fate = fateOf({ ...ended, nowMs: clock.monotonicMs() }, strategy, random);
    if (fate.kind === 'failed') {
      if (fate.why === 'too many restarts')
        this.#error = skeinError('RESTART_INTENSITY_EXCEEDED', {
          supervisor: 'the group supervisor',
          ...strategy.intensity,
          reason: `node ${name}: ${error?.message ?? how}; it is started again a minute later`,
        });
      // What it lacked may come back at night: room on a disk, memory, a network.
      const isHopeless = fate.why !== 'too many restarts';
      const next = isHopeless ? 'it stays down' : `the next start is in ${PAUSE_MS / 1_000} s`;
      log.error('a node ended too often, or cannot start', { name, how, why: fate.why, next });
      if (!isHopeless) this.#timer = timers.after(PAUSE_MS, () => this.#again([]));
      return this.#set('failed', `${how}; ${fate.why}; ${next}`);
    }
    const delayMs = Math.round(fate.delayMs);
    log.warn('a node ended and is started again', { name, how, delayMs });
    this.#set('waiting', `${how}; starts again in ${delayMs} ms`);
    this.#timer = timers.after(fate.delayMs, () => this.#again(fate.recentMs));
  }

  #beginWhenFree(): void {
    const { clock, timers } = this.#parts;
    const leftMs = this.#heldUntilMs - clock.monotonicMs();
    this.#isHeld = leftMs > 0;
    this.#timer?.cancel();
    if (this.#isHeld) this.#timer = timers.after(leftMs, () => this.#beginWhenFree());
    else this.#again(this.#recentMs);
  }

  #again(recentMs: readonly number[]): void {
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
