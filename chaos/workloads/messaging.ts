/**
 * The messaging workload: numbered messages, asks and watches between all threads of all nodes.
 * Facts go directly to the checkers and bypass the simulated network.
 */
import type { NodeId, ThreadName } from '../../contracts/index.ts';
import {
  type ActorContext,
  ActorRef,
  type AskResult,
  defineActor,
  provideModule,
} from '../../kernel/index.ts';
import type { ChildSpec } from '../../supervisor/index.ts';
import type { Fact } from '../facts/fact.ts';

export const WORKLOAD_URL = 'skein:simulated-workload';

export interface Place {
  readonly node: NodeId;
  readonly thread: ThreadName;
}

export interface MessagingOptions {
  readonly emit: (fact: Fact) => void;
  /** Every thread of the cluster, running or not. */
  readonly places: readonly Place[];
  readonly uniform: () => number;
  /** Sleeps on a timer of that thread, which hangs and dies with it. */
  readonly sleep: (place: Place, ms: number) => Promise<void>;
  /** Returns the fraction of normal traffic to generate, from 0 to 1. */
  readonly traffic: () => number;
}

let terms: MessagingOptions;
let incarnations = 0;

/**
 * Binds the workload to a simulation. This is module state, so a thread runs one simulation at a
 * time.
 */
export function bindMessagingWorkload(next: MessagingOptions): void {
  terms = next;
  incarnations = 0;
}

const ASK_MS = 2_000;
const TICK_MS = 40;
const BURST_MAX = 6;
const NAP_MS_MAX = 3_000;
/** Long enough for other asks to arrive meanwhile. */
const REST_MS = 5;

interface HubState {
  readonly self: string;
  /** The threads that this hub talks to: all of them, or a sample in a large cluster. */
  readonly others: readonly Place[];
  readonly streams: Map<string, number>;
  readonly watches: Map<string, string>;
  asked: number;
  watched: number;
  guest: ActorRef;
  readonly sleeper: ActorRef;
  readonly gate: ActorRef;
  /** The `guest` child of another hub, which may have stopped. */
  met: ActorRef | undefined;
}

const keyOf = ({ address, incarnation }: ActorRef): string => `${address}#${incarnation}`;

/** A short-lived child, which gives hubs something to watch and to send late messages to. */
const guest = defineActor({
  kind: 'guest',
  initial: (_none: undefined, ctx: ActorContext) => ({ self: keyOf(ctx.self) }),
  receive: {
    leave: (_state, _none: undefined, ctx: ActorContext) => ctx.stop(),
    fuss: () => {
      throw new Error('a guest makes a fuss');
    },
    note: (_state, { stream, id }: Numbered) => terms.emit({ kind: 'received', stream, id }),
  },
  signals: { stopped: (state) => terms.emit({ kind: 'ended', actor: state?.self ?? '' }) },
});

const SLEEPER_IDLE_MS = 100;

/** A slow child, so that asks expire in its mailbox. Between asks it is passivated. */
const sleeper = defineActor({
  kind: 'sleeper',
  passivateAfterIdleMs: SLEEPER_IDLE_MS,
  initial: () => undefined,
  receive: {
    nap: async (
      _state,
      { ask, napMs }: { readonly ask: string; readonly napMs: number },
      ctx: ActorContext,
    ) => {
      terms.emit({ kind: 'ran', ask });
      await terms.sleep(ctx.self, napMs);
      return napMs;
    },
  },
});

const GATE_MS = 150;

/** A child that stashes messages while it is closed. They must still be handled in order. */
const gate = defineActor({
  kind: 'gate',
  initial: (_none: undefined, ctx: ActorContext) => {
    ctx.every('turn', GATE_MS, 'turn');
    return { isOpen: true };
  },
  receive: {
    note: (state, { stream, id }: Numbered, ctx: ActorContext) => {
      if (state.isOpen) terms.emit({ kind: 'received', stream, id });
      else ctx.stash();
    },
    turn: (state, _none: undefined, ctx: ActorContext) => {
      state.isOpen = !state.isOpen || terms.traffic() === 0;
      if (state.isOpen) ctx.unstashAll();
    },
  },
});

interface Numbered {
  readonly stream: string;
  readonly id: number;
}

/** Each thread has one hub, which sends to, asks and watches the other hubs. */
export const hub = defineActor({
  kind: 'hub',
  initial: (_none: undefined, ctx: ActorContext): HubState => {
    ctx.every('tick', TICK_MS, 'tick');
    return {
      // A restart keeps the ref but resets the counters, so each incarnation needs its own name.
      self: `${keyOf(ctx.self)}/${++incarnations}`,
      others: choosePeers(),
      streams: new Map(),
      watches: new Map(),
      asked: 0,
      watched: 0,
      guest: ctx.spawn(guest, undefined, { name: 'guest' }),
      sleeper: ctx.spawn(sleeper, undefined, { name: 'sleeper' }),
      gate: ctx.spawn(gate, undefined, { name: 'gate' }),
      met: undefined,
    };
  },
  receive: {
    tick: (state, _none: undefined, ctx: ActorContext) => act(state, ctx),
    item: (_state, { stream, id }: Numbered) => terms.emit({ kind: 'received', stream, id }),
    add: (_state, { ask, value }: { readonly ask: string; readonly value: number }) => {
      terms.emit({ kind: 'ran', ask });
      return value + 1;
    },
    guest: (state) => state.guest,
    rest: (state, ask: string, ctx: ActorContext) =>
      ctx.forward(state.sleeper, 'nap', { ask, napMs: REST_MS }),
    met: (state, found: AskResult<ActorRef | undefined>, ctx: ActorContext) => {
      const ref = found.kind === 'answered' ? found.value : undefined;
      state.met = ref;
      if (!ref || state.watches.has(keyOf(ref))) return;
      const watch = `${state.self} watch ${++state.watched} of ${keyOf(ref)}`;
      state.watches.set(keyOf(ref), watch);
      terms.emit({ kind: 'watched', watch, actor: keyOf(ref) });
      ctx.watch(ref);
    },
  },
  signals: {
    terminated: (state, { ref }) => {
      const watch = state.watches.get(keyOf(ref));
      if (watch === undefined) return;
      state.watches.delete(keyOf(ref));
      terms.emit({ kind: 'terminated', watch });
    },
    childStopped: (state, _exit, ctx) => {
      state.guest = ctx.spawn(guest, undefined, { name: 'guest' });
    },
  },
});
provideModule(WORKLOAD_URL, { hub });

/**
 * Even in a large cluster an actor talks to few others. With all pairs, the workload would dominate
 * the simulation.
 */
const PEERS_MAX = 40;

function choosePeers(): readonly Place[] {
  const { places, uniform } = terms;
  if (places.length <= PEERS_MAX) return places;
  return Array.from(
    { length: PEERS_MAX },
    () => places[Math.floor(uniform() * places.length)] as Place,
  );
}

/** Performs one random action, unless traffic has been turned down. */
function act(state: HubState, ctx: ActorContext): void {
  const traffic = terms.traffic();
  if (traffic === 0 || (traffic < 1 && terms.uniform() >= traffic)) return;
  const place = state.others[Math.floor(terms.uniform() * state.others.length)];
  if (!place) return;
  const to = hubAt(place.node, place.thread);
  const roll = terms.uniform();
  if (roll < 0.5) return send(state, ctx, to, 'item');
  if (roll < 0.8) return ask(state, ctx, to);
  if (roll < 0.84) return nap(state, ctx);
  if (roll < 0.86) return send(state, ctx, state.gate, 'note');
  if (roll < 0.9 && state.met) return send(state, ctx, state.met, 'note');
  if (roll < 0.97) {
    return ctx.pipeToSelf(ctx.ask(to, 'guest', undefined, { timeoutMs: ASK_MS }), 'met');
  }
  // The notes that follow wait in the mailbox of an actor that is about to stop or fail.
  ctx.tell(state.guest, roll < 0.98 ? 'fuss' : 'leave');
  send(state, ctx, state.guest, 'note');
}

function send(state: HubState, ctx: ActorContext, to: ActorRef, type: 'item' | 'note'): void {
  const stream = `${state.self} > ${keyOf(to)}`;
  const burst = 1 + Math.floor(terms.uniform() * BURST_MAX);
  for (let each = 0; each < burst; each++) {
    const id = state.streams.get(stream) ?? 0;
    state.streams.set(stream, id + 1);
    const result = ctx.tell(to, type, { stream, id });
    terms.emit({ kind: 'sent', stream, id, isAccepted: result.kind === 'accepted' });
  }
}

function ask(state: HubState, ctx: ActorContext, to: ActorRef): void {
  const name = `${state.self} ask ${++state.asked} of ${to.address}`;
  const value = Math.floor(terms.uniform() * 1_000);
  terms.emit({ kind: 'asked', ask: name, timeoutMs: ASK_MS, isLocal: false });
  const asked = ctx.ask(to, 'add', { ask: name, value }, { timeoutMs: ASK_MS });
  void asked.then((result) => settled(name, result, value + 1));
}

/** Asks the hub's own slow child. The asks queue up, and some time out. */
function nap(state: HubState, ctx: ActorContext): void {
  const name = `${state.self} nap ${++state.asked}`;
  const napMs = Math.floor(terms.uniform() * NAP_MS_MAX);
  terms.emit({ kind: 'asked', ask: name, timeoutMs: ASK_MS, isLocal: true });
  const asked = ctx.ask(state.sleeper, 'nap', { ask: name, napMs }, { timeoutMs: ASK_MS });
  void asked.then((result) => settled(name, result, napMs));
}

function settled(ask: string, result: AskResult<unknown>, wanted: unknown): void {
  const code = result.kind === 'answered' ? undefined : result.error.code;
  const isRight = result.kind === 'answered' && result.value === wanted;
  terms.emit({ kind: 'settled', ask, result: result.kind, code, isRight });
}

/** Returns a ref to whichever hub runs on that thread when a message arrives. */
export const hubAt = (node: NodeId, thread: ThreadName): ActorRef =>
  new ActorRef(node, thread, `root/launcher/hub-${thread}`, 0);

/** Returns the child specs of one supervised hub per thread. */
export const hubSpecs = (threads: readonly ThreadName[]): readonly ChildSpec[] =>
  threads.map((thread) => ({
    name: `hub-${thread}`,
    actor: { module: { url: WORKLOAD_URL, exportName: 'hub' }, thread, args: undefined },
  }));
