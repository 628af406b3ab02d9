/**
 * Actor references. Messages are sent through a context or a system instead of through the ref, so
 * that they always carry the sender, deadline and correlation ID.
 */
import { formatAddress, type NodeId, type ThreadName } from '../contracts/index.ts';
import { registerWireType } from '../transport/index.ts';
import type { Cell } from './cell.ts';

/** Maps each message type of an actor to the types of its payload and reply. */
// biome-ignore lint/suspicious/noExplicitAny: a ref of unknown protocol accepts any message
export type Protocol = Record<string, { payload: any; reply: any }>;

/**
 * A location-transparent reference to an actor, typed by its protocol. It is a value: it can be
 * stored, compared by `address`, and sent in messages to any thread or node.
 */
// biome-ignore lint/suspicious/noExplicitAny: see Protocol
export class ActorRef<P extends Protocol = any> {
  /** Exists only for the type checker. */
  declare readonly protocol: P;
  readonly node: NodeId;
  readonly thread: ThreadName;
  /**
   * The explicit name, or undefined for a generated one. In a ref without `parent` it is the whole
   * path.
   */
  readonly label: string | undefined;
  /**
   * Distinguishes this actor from earlier ones at the same path. 0 addresses whichever actor is
   * there now.
   */
  readonly incarnation: number;
  /**
   * Caches the local actor, so that the path is resolved at most once per ref.
   * @internal
   */
  cell: Cell | undefined = undefined;

  /** Set on refs that were spawned on this thread, whose path is built only when it is read. */
  readonly parent: ActorRef | undefined;

  /** @internal */
  constructor(
    node: NodeId,
    thread: ThreadName,
    label: string | undefined,
    incarnation: number,
    parent?: ActorRef,
  ) {
    this.node = node;
    this.thread = thread;
    this.label = label;
    this.incarnation = incarnation;
    this.parent = parent;
  }

  /** The names from the root to this actor, such as `root/orders/42`. */
  get path(): string {
    const { parent } = this;
    return parent ? `${parent.path}/${this.name}` : (this.label ?? '');
  }

  /** The full address: `skein://<node>/<thread>/<path>`. */
  get address(): string {
    return formatAddress(this);
  }

  /** The last name in the path. */
  get name(): string {
    const { label } = this;
    if (label === undefined) return `$${this.incarnation}`;
    return this.parent ? label : label.slice(label.lastIndexOf('/') + 1);
  }

  /** Returns the address. */
  toString(): string {
    return this.address;
  }

  /** Returns the address, so that a ref appears in JSON as a string. */
  toJSON(): string {
    return this.address;
  }
}

type RefFields = [node: NodeId, thread: ThreadName, path: string, incarnation: number];

registerWireType({
  type: 0x41,
  class: ActorRef,
  pack: (ref: ActorRef): RefFields => {
    ref.cell?.publish();
    return [ref.node, ref.thread, ref.path, ref.incarnation];
  },
  unpack: ([node, thread, path, incarnation]: RefFields) =>
    new ActorRef(node, thread, path, incarnation),
});
