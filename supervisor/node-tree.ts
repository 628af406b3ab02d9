/**
 * The supervision tree of a node. Every actor that the node itself spawns is started through it;
 * `tree-branches.ts` says how each branch is supervised. Branches are created on first use and stop
 * in reverse order, so work ends before the services it uses.
 */
import {
  describeExit,
  type ExitReason,
  invariant,
  MAIN_THREAD,
  type PEER_ACTORS,
  type SERVICE_ACTORS,
  type SkeinError,
  skeinError,
  type ThreadName,
} from '../contracts/index.ts';
import {
  type ActorContext,
  type ActorDefinition,
  type ActorModule,
  ActorRef,
  type ActorSystem,
  type ChildExit,
  type Handlers,
  type ProtocolOf,
} from '../kernel/index.ts';
import type { ChildSpec } from './child-spec.ts';
import type { RestartIntensity } from './restart-intensity.ts';
import type { Strategy } from './strategy.ts';
import { type IsolatedActor, SystemActor, type SystemActorReport } from './system-actor.ts';
import {
  type PermanentBranch,
  RESTART_LIMIT,
  strategiesOf,
  TEMPORARY_BRANCHES,
  type TemporaryBranch,
  TREE_ROOT,
} from './tree-branches.ts';
import {
  type BranchHandle,
  permanentSupervisor,
  rootSupervisor,
  temporarySupervisor,
} from './tree-supervisors.ts';

/** A node's supervision tree, for operators. */
export interface TreeReport {
  /** The restarts of all long-lived actors since the node started. */
  readonly restarts: number;
  /** Why the tree gave up and stopped the node, or null if it has not. */
  readonly failure: string | null;
  readonly branches: readonly {
    readonly name: PermanentBranch;
    /** The restart limit, or null if there is none. */
    readonly limit: RestartIntensity | null;
    readonly actors: readonly SystemActorReport[];
  }[];
  /** Short-lived actors are counted, not listed. */
  readonly temporary: readonly {
    readonly name: TemporaryBranch;
    readonly actors: number;
    readonly failures: number;
  }[];
}

interface Permanent extends BranchHandle {
  readonly strategy: Strategy;
  readonly actors: Map<string, SystemActor>;
}

interface Temporary {
  readonly ctx: ActorContext;
  failures: number;
}

interface RegisteredNames {
  readonly services: (typeof SERVICE_ACTORS)[number];
  readonly peers: (typeof PEER_ACTORS)[number];
}

/**
 * Returns the tree of a node's main thread, or its subtree on the gossip thread. Only the first
 * call's `limit` applies.
 */
export const treeOf = (system: ActorSystem, limit = RESTART_LIMIT): NodeTree =>
  system.extension('tree', () => ({
    value: new NodeTree(system, limit),
    close: async () => undefined,
  }));

/** Starts the actors of a node under their supervisors, and reports on them. */
export class NodeTree {
  readonly #system: ActorSystem;
  readonly #strategies: Record<PermanentBranch, Strategy>;
  readonly #root: ActorContext;
  readonly #permanent = new Map<PermanentBranch, Permanent>();
  readonly #temporary = new Map<TemporaryBranch, Temporary>();
  #failure: string | null = null;

  constructor(system: ActorSystem, limit: RestartIntensity) {
    this.#system = system;
    this.#strategies = strategiesOf(limit);
    const onEscalation = (reason: ExitReason): void => {
      this.#failure = describeExit(reason);
      const what = system.thread === MAIN_THREAD ? 'the node' : 'the thread';
      system.log.error(`a supervisor gave up; stopping ${what}`, { reason: this.#failure });
    };
    this.#root = handedOver<ActorContext>((onStart) =>
      system.spawn(rootSupervisor, { onStart, onEscalation }, { name: TREE_ROOT }),
    );
  }

  /** Returns the supervisor of a branch, which answers `report`. `strategy` replaces the default if this call creates it. */
  branch(name: PermanentBranch, strategy?: Strategy): ActorRef {
    return this.#branch(name, strategy).ref;
  }

  /**
   * Starts a long-lived actor and registers it as `root/<name>`. The returned ref names that
   * address, so it reaches every later incarnation from any thread.
   * @throws SkeinException with NAME_TAKEN or SYSTEM_STOPPING.
   */
  start<B extends keyof RegisteredNames, S, A, H extends Handlers<S>>(
    branch: B,
    name: RegisteredNames[B],
    definition: ActorDefinition<S, A, H>,
    args: A,
  ): ActorRef<ProtocolOf<H>> {
    // Older nodes reject an answer with an error code that they do not know, so peer actors keep ACTOR_FAILED.
    const own = branch === 'services' ? { ...definition, errorForAsker: asRestart } : definition;
    const registered = this.#system.register(name, `${this.branch(branch).path}/${name}`);
    this.add(branch, { name, actor: { definition: own, args } });
    return registered;
  }

  /** Starts a long-lived actor on a worker thread, as `<kind>-<thread>`. It must answer `ping`. */
  startOn(
    branch: 'sandboxes' | 'verifiers',
    kind: string,
    actor: { readonly module: ActorModule; readonly thread: ThreadName; readonly args?: unknown },
  ): ActorRef {
    return this.add(branch, { name: `${kind}-${actor.thread}`, actor });
  }

  /** Starts a long-lived actor without registering its name. */
  add(branch: PermanentBranch, spec: ChildSpec): ActorRef {
    const { startChild, actors } = this.#branch(branch);
    const { node, thread, path } = startChild(spec);
    const ref = new ActorRef(node, thread, path, 0);
    actors.set(spec.name, new SystemActor(this.#system, spec.name, ref));
    return ref;
  }

  /**
   * Lists an actor that is supervised on its own thread. Returns the function to call for each of
   * its restarts.
   */
  attach(branch: PermanentBranch, name: string, actor: IsolatedActor): (reason: string) => void {
    const record = new SystemActor(this.#system, name, actor);
    this.#branch(branch).actors.set(name, record);
    return (reason) => record.failed(reason);
  }

  /**
   * Starts a short-lived actor.
   * @throws SkeinException with NAME_TAKEN or SYSTEM_STOPPING.
   */
  spawn<S, A, H extends Handlers<S>>(
    branch: TemporaryBranch,
    definition: ActorDefinition<S, A, H>,
    args: A,
    options?: { readonly name: string },
  ): ActorRef<ProtocolOf<H>> {
    const { ctx } = this.#temporary.get(branch) ?? this.#openTemporary(branch);
    return ctx.spawn(definition, args, options);
  }

  /** Returns the names of the long-lived actors, in branch order. */
  names(): readonly string[] {
    return this.#actors().map(({ name }) => name);
  }

  /** Makes a long-lived actor fail. Returns false if the node has no actor with that name. */
  kill(name: string): boolean {
    const actor = this.#actors().find((each) => each.name === name);
    actor?.kill();
    return actor !== undefined;
  }

  report(): TreeReport {
    const branches = [...this.#permanent].map(([name, { strategy, actors }]) => ({
      name,
      limit: Number.isFinite(strategy.intensity.maxRestarts) ? strategy.intensity : null,
      actors: [...actors.values()].map((actor) => actor.report()),
    }));
    const temporary = [...this.#temporary].map(([name, { ctx, failures }]) => ({
      name,
      actors: this.#system.cells.find(ctx.self.path)?.children.size ?? 0,
      failures,
    }));
    let restarts = 0;
    for (const { actors } of branches) for (const actor of actors) restarts += actor.restarts;
    return { restarts, failure: this.#failure, branches, temporary };
  }

  #actors(): readonly SystemActor[] {
    return [...this.#permanent.values()].flatMap(({ actors }) => [...actors.values()]);
  }

  #branch(name: PermanentBranch, strategy = this.#strategies[name]): Permanent {
    const known = this.#permanent.get(name);
    if (known) return known;
    const actors = new Map<string, SystemActor>();
    const onExit = ({ child, reason }: ChildExit): void =>
      actors.get(child.name)?.failed(describeExit(reason));
    const { ref, startChild } = handedOver<BranchHandle>((onStart) =>
      this.#root.spawn(permanentSupervisor, { strategy, onStart, onExit }, { name }),
    );
    const branch = { ref, strategy, startChild, actors };
    this.#permanent.set(name, branch);
    return branch;
  }

  #openTemporary(name: TemporaryBranch): Temporary {
    const directive = TEMPORARY_BRANCHES[name];
    const onFailure = (): void => void branch.failures++;
    const ctx = handedOver<ActorContext>((onStart) =>
      this.#root.spawn(temporarySupervisor, { directive, onStart, onFailure }, { name }),
    );
    const branch: Temporary = { ctx, failures: 0 };
    this.#temporary.set(name, branch);
    return branch;
  }
}

/** Spawns a supervisor and returns what it hands over while it starts. */
function handedOver<T>(spawn: (onStart: (value: T) => void) => void): T {
  let given: T | undefined;
  spawn((value) => {
    given = value;
  });
  invariant(given, 'a supervisor starts synchronously');
  return given;
}

/** The actor is about to be restarted, so the caller may retry. */
function asRestart({ details }: SkeinError<'ACTOR_FAILED'>): SkeinError {
  return skeinError('ACTOR_RESTARTED', { actor: details.actor, reason: details.reason });
}
