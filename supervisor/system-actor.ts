/** What the tree knows about one long-lived actor: whether it is running, and how often it was restarted. */
import { type ExitReason, LIMITS, skeinError, sleep, type ThreadName } from '../contracts/index.ts';
import type { ActorRef, ActorSystem } from '../kernel/index.ts';

/** One long-lived actor of a node, for operators. */
export interface SystemActorReport {
  readonly name: string;
  readonly thread: string;
  readonly state: 'running' | 'restarting';
  readonly restarts: number;
  readonly lastFailure: { readonly atMs: number; readonly reason: string } | null;
}

/** An actor on a thread that exchanges no messages with this one. It has a supervisor there, which escalates by ending the thread. */
export interface IsolatedActor {
  readonly thread: ThreadName;
  readonly isRunning: () => boolean;
  readonly kill: (reason: ExitReason) => void;
}

/** The text in the failure reason of an actor that was killed by fault injection. */
export const KILLED_ON_PURPOSE = 'killed on purpose';
const PING_AGAIN_MS = 100;

/** The record of one actor in the tree. */
export class SystemActor {
  readonly name: string;
  readonly #system: ActorSystem;
  readonly #actor: ActorRef | IsolatedActor;
  #restarts = 0;
  #lastFailure: SystemActorReport['lastFailure'] = null;
  /** For an actor on a worker thread: the last restart after which it has replied. */
  #confirmedRestarts = 0;

  constructor(system: ActorSystem, name: string, actor: ActorRef | IsolatedActor) {
    this.name = name;
    this.#system = system;
    this.#actor = actor;
  }

  report(): SystemActorReport {
    return {
      name: this.name,
      thread: this.#actor.thread,
      state: this.#isDown() ? 'restarting' : 'running',
      restarts: this.#restarts,
      lastFailure: this.#lastFailure,
    };
  }

  /** Records that the actor has failed and that its supervisor restarts it. */
  failed(reason: string): void {
    const actor = this.#actor;
    this.#restarts++;
    this.#lastFailure = { atMs: this.#system.clock.wallMs(), reason };
    if (!('kill' in actor) && actor.thread !== this.#system.thread) void this.#confirm(actor);
  }

  /** Makes the actor fail between two messages, as if a handler had thrown. */
  kill(): void {
    const actor = this.#actor;
    const facts = { actor: this.name, type: 'an injected fault', reason: KILLED_ON_PURPOSE };
    const reason: ExitReason = { kind: 'failed', error: skeinError('ACTOR_FAILED', facts) };
    if ('kill' in actor) actor.kill(reason);
    else this.#system.signal(actor, { kind: 'fail', reason });
  }

  /** The first start does not count as down: the node's own startup waits for whatever it needs. */
  #isDown(): boolean {
    const actor = this.#actor;
    if ('kill' in actor) return !actor.isRunning();
    if (actor.thread !== this.#system.thread) return this.#confirmedRestarts < this.#restarts;
    const lifecycle = this.#system.cells.find(actor.path)?.lifecycle;
    if (lifecycle === 'starting') return this.#restarts > 0;
    return lifecycle === 'suspended' || lifecycle === 'restarting';
  }

  /** An actor takes no message before it has started, so an answer proves that it runs again. */
  async #confirm(ref: ActorRef): Promise<void> {
    const system = this.#system;
    const restarts = this.#restarts;
    while (restarts === this.#restarts && !system.isStopping) {
      await new Promise<void>((linked) => system.remote.whenConnected(ref.thread, linked));
      const answer = await system.ask(ref, 'ping', undefined, { timeoutMs: LIMITS.threadStartMs });
      if (answer.kind === 'answered') {
        this.#confirmedRestarts = Math.max(this.#confirmedRestarts, restarts);
        return;
      }
      await sleep(system.timers, PING_AGAIN_MS);
    }
  }
}
