/**
 * The links from this thread to threads of other nodes. The first message in either direction opens
 * one.
 */
import {
  type FramePort,
  invariant,
  isGeneratedName,
  isSafeName,
  type NodeId,
  parseAddress,
  skeinError,
  type ThreadName,
  type WhileAway,
} from '../contracts/index.ts';
import {
  betweenNodes,
  CLOSED_BY_REMOTE,
  Link,
  type OtherMessage,
  type Peer,
  type RefText,
  type UserMessage,
} from '../transport/index.ts';
import { ActorRef } from './actor-ref.ts';
import type { ActorSystem } from './actor-system.ts';
import { checkAnswer, readForeignSignal } from './cross-node-signals.ts';
import type { Envelope } from './envelope.ts';

/**
 * Returns a port to a remote thread immediately. The port closes with a reason if the thread does
 * not respond.
 */
export type OpenPeer = (peer: Peer) => FramePort;

type Receive = (link: Link, from: Peer, message: UserMessage) => void;

/** Encodes a ref as `address#incarnation`. */
const refText: RefText = {
  isRef: (value) => value instanceof ActorRef,
  write: (ref) => {
    const { address, incarnation, cell } = ref as ActorRef;
    cell?.publish();
    return `${address}#${incarnation}`;
  },
  read: (text) => {
    const cut = text.lastIndexOf('#');
    const parsed = parseAddress(text.slice(0, cut));
    const incarnation = Number(text.slice(cut + 1));
    invariant(
      parsed.ok && Number.isSafeInteger(incarnation) && incarnation >= 0,
      'a ref must have a valid address and incarnation',
    );
    const { node, thread, path } = parsed.value;
    return new ActorRef(node, thread, path, incarnation);
  },
};
const dialect = betweenNodes(refText);

const SYSTEM_ENDED = 'the system ended';

/** Close reasons that are normal and need no warning. */
const ORDERLY: ReadonlySet<string> = new Set([SYSTEM_ENDED, CLOSED_BY_REMOTE]);
const TYPE_LENGTH_MAX = 128;
const LEFT_MS_MAX = 2 ** 31;

export interface NodeLinkRules {
  /** Called when a frame cannot be decoded. */
  readonly refuse: (peer: Peer) => void;
  readonly whileAway: WhileAway;
  /**
   * Subtrees that other nodes may not send to: a path such as `root/kv`, or a prefix such as
   * `root/run-*`.
   */
  readonly privatePaths: readonly string[];
}

const isWithin = (path: string, above: string): boolean =>
  path === above || path.startsWith(`${above}/`);

export class NodeLinks {
  readonly #system: ActorSystem;
  readonly #receive: Receive;
  readonly #links = new Map<NodeId, Map<ThreadName, Link>>();
  /** The tells that wait on each link that has not connected yet. */
  readonly #unsent = new Map<Link, Envelope[]>();
  #open: OpenPeer | undefined;
  #whileAway: WhileAway = 'park';
  #private: readonly string[] = [];
  #refuse: (peer: Peer) => void = () => undefined;

  constructor(system: ActorSystem, receive: Receive) {
    this.#system = system;
    this.#receive = receive;
  }

  /** Enables messages to other nodes. */
  use(open: OpenPeer, { refuse, whileAway, privatePaths }: NodeLinkRules): void {
    this.#open = open;
    this.#refuse = refuse;
    this.#whileAway = whileAway;
    this.#private = privatePaths;
  }

  /** Returns whether the path is in a subtree that other nodes may not send to. */
  isPrivate(path: string): boolean {
    return this.#private.some((each) =>
      each.endsWith('*') ? path.startsWith(each.slice(0, -1)) : isWithin(path, each),
    );
  }

  /**
   * Returns whether the link is unavailable and the policy is to reject messages instead of
   * buffering them.
   */
  refuses(link: Link): boolean {
    return this.#whileAway === 'refuse' && link.isAway;
  }

  /** Accepts a link from a remote thread, replacing any previous one. */
  accept(peer: Peer, port: FramePort): Link {
    this.#find(peer)?.close('replaced by a new link');
    const link: Link = new Link(
      port,
      {
        onUser: (message) => this.#receive(link, peer, this.#checked(peer, message)),
        onAnswer: (askId, answer) =>
          this.#system.asks.settleNumber(askId, peer, checkAnswer(answer)),
        onOther: (message) => this.#receiveSignal(peer, message),
        onClosed: (reason) => this.#closed(peer, link, reason),
        onUnreadable: () => this.#refuse(peer),
      },
      dialect,
    );
    const threads = this.#links.get(peer.node) ?? new Map<ThreadName, Link>();
    this.#links.set(peer.node, threads.set(peer.thread, link));
    if (port.onConnect) {
      this.#unsent.set(link, []);
      port.onConnect(() => this.#unsent.delete(link));
    }
    link.listen();
    return link;
  }

  /** Keeps a tell until its link has connected, so that it becomes a dead letter if the link never does. */
  keepUntilConnected(link: Link, tell: Envelope): void {
    if (this.#unsent.size > 0) this.#unsent.get(link)?.push(tell);
  }

  linkTo({ node, thread }: Peer): Link | undefined {
    return this.#links.get(node)?.get(thread) ?? this.#opened({ node, thread });
  }

  flush(): void {
    for (const threads of this.#links.values()) {
      for (const link of threads.values()) link.flush();
    }
  }

  close(): void {
    this.#open = undefined;
    for (const threads of [...this.#links.values()]) {
      for (const link of [...threads.values()]) link.close(SYSTEM_ENDED);
    }
  }

  #find({ node, thread }: Peer): Link | undefined {
    return this.#links.get(node)?.get(thread);
  }

  #opened(peer: Peer): Link | undefined {
    return this.#open ? this.accept(peer, this.#open(peer)) : undefined;
  }

  #closed(peer: Peer, link: Link, reason: string): void {
    const threads = this.#links.get(peer.node);
    if (threads?.get(peer.thread) !== link) return;
    threads.delete(peer.thread);
    if (threads.size === 0) this.#links.delete(peer.node);
    const { node, thread } = peer;
    const logAt = ORDERLY.has(reason) ? this.#system.log.info : this.#system.log.warn;
    logAt('a link to another node closed', { peer: `${node}/${thread}`, reason });
    for (const tell of this.#unsent.get(link) ?? [])
      this.#system.undelivered(tell, skeinError('LINK_CLOSED', { thread: `${node}/${thread}` }));
    this.#unsent.delete(link);
    this.#system.peerLost(peer, reason);
  }

  /**
   * Validates a message from another node.
   * @throws if no correct node would send it, which closes the link
   */
  #checked(peer: Peer, message: UserMessage): UserMessage {
    const { target, sender, type, leftMs } = message;
    const { node, thread } = this.#system;
    const isHere = target instanceof ActorRef && target.node === node && target.thread === thread;
    invariant(isHere, 'a message must be addressed to this thread');
    // Replies go to the sender. A forged sender would make this node message actors that the remote
    // node cannot reach itself.
    const isItsOwn = sender instanceof ActorRef && sender.node === peer.node;
    invariant(sender === undefined || isItsOwn, 'the sender must be an actor of the sending node');
    const isType = typeof type === 'string' && type.length > 0 && type.length <= TYPE_LENGTH_MAX;
    invariant(isType, 'a message type must be a short string');
    invariant(
      leftMs === undefined || Math.abs(leftMs) < LEFT_MS_MAX,
      'a deadline must be within range',
    );
    return message;
  }

  /** @throws unless the watcher or the terminated actor belongs to the sending thread */
  #receiveSignal(peer: Peer, message: OtherMessage): void {
    const { to, incarnation, signal, subject } = readForeignSignal(message);
    const isItsOwn = subject.node === peer.node && subject.thread === peer.thread;
    invariant(isItsOwn, 'a thread may signal only for its own actors');
    invariant(
      to.split('/').every((name) => isSafeName(name) || isGeneratedName(name)),
      'a path must consist of valid names',
    );
    const { node, thread } = this.#system;
    this.#system.signal(new ActorRef(node, thread, to, incarnation), signal);
  }
}
