/**
 * The registrations that this node holds. Other nodes ask `root/names` whether one still stands, so
 * a directory entry that outlives its actor or its process never resolves.
 */
import { failure, type Result, success } from '../../contracts/index.ts';
import {
  type ActorContext,
  type ActorRef,
  type ActorSystem,
  defineActor,
} from '../../kernel/index.ts';
import { followChild, treeOf } from '../../supervisor/index.ts';

/** The name under which other nodes address the names actor. */
export const NAMES = 'names';
/** A watch on an actor that is not back yet fires immediately, so it is renewed after a pause. */
const WATCH_AGAIN_MS = 100;

export interface Registration {
  /** Unique to one call of `register`. The directory entry carries it. */
  readonly id: string;
  readonly name: string;
  readonly isSupervised: boolean;
  /** Returns the actor's latest ref, or undefined once its supervisor has given it up. */
  readonly current: () => ActorRef | undefined;
}

interface NamesActorArgs {
  readonly names: Pick<LocalNames, 'resolve'>;
  readonly onStart: (ctx: ActorContext) => void;
  readonly onTerminated: (ref: ActorRef) => void;
}

const namesActor = defineActor({
  kind: NAMES,
  initial: (args: NamesActorArgs, ctx: ActorContext) => {
    args.onStart(ctx);
    return args;
  },
  receive: {
    resolve: ({ names }, request: unknown) => {
      const { name, id } = Object(request) as Readonly<Record<string, unknown>>;
      return (
        (typeof name === 'string' && typeof id === 'string' && names.resolve(name, id)) || null
      );
    },
  },
  signals: { terminated: ({ onTerminated }, { ref }) => onTerminated(ref) },
});

const watchKey = ({ address, incarnation }: ActorRef): string => `${address}#${incarnation}`;

export class LocalNames {
  readonly #system: ActorSystem;
  readonly #onStopped: (registration: Registration) => void;
  readonly #byId = new Map<string, Registration>();
  /** The IDs of the registrations of each watched actor. */
  readonly #watched = new Map<string, Set<string>>();
  #watcher: ActorContext | undefined;

  /** `onStopped` is called when a registered actor has stopped and will not be restarted. */
  constructor(system: ActorSystem, onStopped: (registration: Registration) => void) {
    this.#system = system;
    this.#onStopped = onStopped;
    treeOf(system).start('peers', NAMES, namesActor, {
      names: this,
      onStart: (ctx) => {
        this.#watcher = ctx;
      },
      onTerminated: (ref) => this.#terminated(ref),
    });
  }

  /** Adds a registration for an actor of this node. Fails with ACTOR_NOT_FOUND or ARGUMENT_INVALID. */
  add(name: string, ref: ActorRef): Result<Registration> {
    const system = this.#system;
    const follow = followChild(system, ref);
    const exact = follow ? success(ref) : this.#incarnationOf(ref);
    if (!exact.ok) return exact;
    const registration: Registration = {
      id: Buffer.from(system.random.bytes(12)).toString('hex'),
      name,
      isSupervised: follow !== undefined,
      current: follow ?? (() => exact.value),
    };
    this.#byId.set(registration.id, registration);
    return success(registration);
  }

  /** Starts to watch the actor of a registration, unless that has been removed. */
  watch(id: string): void {
    const registration = this.#byId.get(id);
    if (!registration) return;
    const ref = registration.current();
    if (!ref) return this.#onStopped(registration);
    const key = watchKey(ref);
    this.#watched.set(key, (this.#watched.get(key) ?? new Set<string>()).add(id));
    this.#watcher?.watch(ref);
  }

  resolve(name: string, id: string): ActorRef | undefined {
    const registration = this.#byId.get(id);
    return registration?.name === name ? registration.current() : undefined;
  }

  remove(id: string): void {
    const ref = this.#byId.get(id)?.current();
    this.#byId.delete(id);
    if (ref) this.#watched.get(watchKey(ref))?.delete(id);
  }

  list(): readonly Registration[] {
    return [...this.#byId.values()];
  }

  /** A death watch needs the incarnation, which a ref from `refAt` lacks. */
  #incarnationOf(ref: ActorRef): Result<ActorRef> {
    const { thread, cells } = this.#system;
    if (ref.thread !== thread) {
      if (ref.incarnation !== 0) return success(ref);
      return failure('ARGUMENT_INVALID', {
        argument: 'ref',
        found: `only the address ${ref.address}`,
        expected: 'the ref that spawning the actor returned',
      });
    }
    const found = cells.find(ref.path)?.ref;
    return found && (ref.incarnation === 0 || ref.incarnation === found.incarnation)
      ? success(found)
      : failure('ACTOR_NOT_FOUND', { actor: ref.address });
  }

  #terminated(ref: ActorRef): void {
    const ids = this.#watched.get(watchKey(ref)) ?? [];
    this.#watched.delete(watchKey(ref));
    for (const id of ids) {
      const registration = this.#byId.get(id);
      if (registration?.isSupervised && registration.current())
        this.#system.timers.after(WATCH_AGAIN_MS, () => this.watch(id));
      else if (registration) this.#onStopped(registration);
    }
  }
}
