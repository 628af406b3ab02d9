/**
 * Makes the calls of a closed node fail at once with SYSTEM_STOPPING. Otherwise each would fail with
 * the error of the first closed part that it reaches, or write to a data directory that the node no
 * longer owns. Calls that only describe the node, such as `status`, keep working.
 */
import {
  type Failure,
  NO_USAGE,
  newCorrelationId,
  newRunId,
  type Result,
  skeinError,
} from '../contracts/index.ts';
import type { ActorSystem } from '../kernel/index.ts';
import { refusedCode } from '../runs/code/index.ts';
import { RUN_OPERATIONS } from '../runs/index.ts';
import type { SkeinNode } from './skein-node.ts';

/** The names of the methods of `Api` that may return `Refusal`. */
type CallsOf<Api, Refusal> = {
  [Name in keyof Api]: Api[Name] extends (...args: never[]) => infer Returned
    ? Refusal extends Returned
      ? Name
      : never
    : never;
}[keyof Api];

export class CloseGuard {
  readonly #system: ActorSystem;
  readonly #failure: Failure;
  #isClosed = false;
  readonly #features = new WeakSet<object>();

  constructor(system: ActorSystem) {
    this.#system = system;
    this.#failure = { ok: false, error: skeinError('SYSTEM_STOPPING', { thread: system.thread }) };
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Guards the calls of a node that has started. */
  guardNode(node: SkeinNode): void {
    const { error } = this.#failure;
    const { random } = this.#system;
    this.#guard(node, ['execute'], async () => ({
      ...this.#failure,
      runId: newRunId(random),
      correlationId: newCorrelationId(random),
      attempts: 0,
      usage: NO_USAGE,
      elapsedMs: 0,
    }));
    this.#guard(node, ['runCode'], async () => ({ ...refusedCode(error), isTypeChecked: false }));
    this.#guard(node, ['promote', 'invite'], (): Result<never> => this.#failure);
    this.#guardAsync(node, ['register', 'publish', 'remove', 'yank', 'query']);
    this.#guardAsync(node, ['backUp', 'profile', 'drain', 'finalizeUpgrade']);
    const runMethods = Object.values(RUN_OPERATIONS).map(({ method }) => method);
    this.#guardAsync(node.runs, ['follow', 'resume', 'completeCallback', ...runMethods]);
    this.#guardAsync(node.approvals, ['list', 'show', 'vote']);
    this.#guardAsync(node.schedules, ['list', 'pause', 'resume', 'trigger', 'steer']);
    this.#guardAsync(node.actors, ['ask', 'register']);
    this.#guardAsync(node.halts, ['order', 'release']);
    this.#guardAsync(node.config, ['apply', 'sync']);
  }

  /** Guards the API of a feature, which is loaded on first use. */
  guardFeature<Api extends object>(
    api: Api,
    names: readonly CallsOf<Api, Promise<Failure>>[],
  ): Api {
    if (!this.#features.has(api)) this.#guardAsync(api, names);
    this.#features.add(api);
    return api;
  }

  #guardAsync<Api>(api: Api, names: readonly CallsOf<Api, Promise<Failure>>[]): void {
    this.#guard(api, names, async () => this.#failure);
  }

  /** Replaces the methods in place, so that a caller who holds `node.runs` is refused too. */
  #guard<Api, Refusal>(
    api: Api,
    names: readonly CallsOf<Api, NoInfer<Refusal>>[],
    refusal: () => Refusal,
  ): void {
    for (const name of names) {
      const call = api[name] as (...args: unknown[]) => unknown;
      const guarded = (...args: unknown[]) => (this.#isClosed ? refusal() : call.apply(api, args));
      Object.assign(api as object, { [name]: guarded });
    }
  }
}
