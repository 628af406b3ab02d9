/**
 * The pool of skill actors: for each skill and tenant a few on the worker threads, started when they are needed. It picks an
 * idle one, or one whose calls wait for something outside, keeps replicas apart, queues what must wait, and supervises: a host that dies natively is counted against its
 * skill, and a skill that keeps dying is quarantined. A lost thread is nobody's fault and is not counted.
 */

import {
  describeExit,
  describeSandboxExit,
  type ExitReason,
  type Failure,
  failure,
  LIMITS,
  type SandboxExit,
  type SkillPackage,
  skeinError,
  type ThreadName,
} from '../contracts/index.ts';
import { identityOf } from '../contracts/schemas.ts';
import { moduleBeside } from '../host/index.ts';
import {
  type ActorContext,
  type ActorRef,
  defineActor,
  keptAcrossRestarts,
  type RefOf,
  recordPause,
} from '../kernel/index.ts';
import {
  type HaltJudge,
  NOBODY_WAITS,
  type SandboxSettings,
  type SkillPolicy,
} from '../sandbox/index.ts';
import { judgeRestart, type RestartIntensity } from '../supervisor/index.ts';
import {
  type Execution,
  executionOf,
  failedExecution,
  failedWith,
  type Invocation,
} from './execution.ts';
import type { skillActor } from './skill-actor.ts';

/** What the pool needs of its node. */
export interface SkillPoolArgs {
  readonly kv: ActorRef;
  /** What else there is for skills on this node. */
  readonly effects?: ActorRef;
  /** Hears their log lines. */
  readonly lines?: ActorRef;
  /** The operator's file of secrets. */
  readonly secretsFile?: string;
  /** Host processes kept ready on each thread. */
  readonly warmHosts: number;
  readonly sandbox?: SandboxSettings;
  /** Skill actors on one thread, over all skills and tenants. */
  readonly slotsPerThread: number;
  /** Decides about every run and host call. Without one everything is denied. */
  readonly policy?: SkillPolicy;
  /** Of the policy that is in force now. */
  readonly policyGeneration?: () => number;
  /** Why no host process may get this skill now; asked before each call. Default: every skill runs. */
  readonly refusal?: (skill: SkillPackage) => Failure | undefined;
  /** What the kill switch lets run; default: all. */
  readonly halted?: HaltJudge;
}

interface Slot {
  readonly ref: RefOf<typeof skillActor>;
  readonly key: string;
  readonly skill: string;
  readonly version: string;
  readonly tenant: string;
  /** A call would not begin in it at once. */
  isBusy: boolean;
  /** Its host process starts. Whatever is free first takes the calls that wait. */
  isOpening: boolean;
  /** Calls that it was given, and those of them that are over. */
  given: number;
  over: number;
  /** It takes no more calls, and ends with the last that it has. */
  isEnding: boolean;
  /** It was asked to say when all of its calls wait for something outside. */
  isAsked: boolean;
  usedAtMs: number;
}

interface Waiting {
  readonly invocation: Invocation;
  readonly key: string;
  /** Of the monotonic clock. */
  readonly sinceMs: number;
  /** Of the monotonic clock. Nobody waits for it after that. */
  readonly untilMs: number;
  /** Actors that were started for it and could not be. */
  failedStarts: number;
  readonly start: (slot: Slot) => void;
  readonly refuse: (execution: Execution) => void;
}

/** A skill that does not run now. */
export interface Quarantine {
  readonly skill: string;
  readonly tenant: string;
  readonly deaths: number;
  /** Unix epoch. */
  readonly untilMs: number;
}

interface PoolState extends SkillPoolArgs {
  readonly slots: Set<Slot>;
  readonly deaths: Map<string, readonly number[]>;
  /** `endsAtMs`: of the monotonic clock. */
  readonly quarantined: Map<string, Quarantine & { readonly endsAtMs: number }>;
  waiting: Waiting[];
  /** It will see soon whether a call has waited for long. */
  isLooking: boolean;
}

/** What a call waits for in a trace, when nothing is free to carry it out. */
export const SLOT_WAIT = 'for a free slot';

/** Where a thread finds the actor of a skill. */
export const SKILL_ACTOR = { url: moduleBeside(import.meta.url, 'skill-actor') };
/** With the third death within ten minutes a skill waits for as long. */
const QUARANTINE: RestartIntensity = { maxRestarts: 2, windowMs: 600_000 };
/** On top of the limits: what a busy machine adds to them, lease of a fresh host, hops, queues. */
const GRACE_MS = 90_000;
/** Of one tenant: others find room in the queue. */
const WAITING_OF_ONE_MAX = LIMITS.waitingCalls / 2;
/** What a host process takes to start, about. */
const START_MS = 100;
/** So long a skill without a slot waits for one of others. */
const SHUT_OUT_MS = 1_000;
/** Times that one call may be moved from an actor that ends to another, or wait for one that does not start. */
const MOVES_MAX = 5;

/** Gives each call to a skill actor that is free. */
export const skillPoolActor = defineActor({
  kind: 'skill-pool',
  mailbox: { capacity: LIMITS.waitingCalls },
  initial: (args: SkillPoolArgs, ctx: ActorContext): PoolState => ({
    ...args,
    // A restart of the pool must not release a skill from quarantine.
    ...keptAcrossRestarts(ctx, () => ({ deaths: new Map(), quarantined: new Map() })),
    slots: new Set(),
    waiting: [],
    isLooking: false,
  }),
  receive: {
    invoke: (state, invocation: Invocation, ctx) => {
      const refused = state.refusal?.(invocation.skill);
      if (refused) return failedExecution(refused, invocation, '');
      const key = keyOf(invocation);
      const halted = state.halted?.(subjectOf(invocation));
      if (halted) return failedWith(halted, invocation);
      const quarantined = state.quarantined.get(key);
      if (quarantined && quarantined.endsAtMs > ctx.clock.monotonicMs())
        return failedWith(skeinError('SKILL_QUARANTINED', quarantined), invocation);
      state.quarantined.delete(key);
      if (state.waiting.length >= LIMITS.waitingCalls)
        return unavailable(invocation, 'too many calls wait');
      const { tenant: own } = invocation;
      if (
        state.waiting.filter((each) => each.invocation.tenant === own).length >= WAITING_OF_ONE_MAX
      )
        return unavailable(invocation, `too many calls of tenant ${own} wait`);
      const { ask, tell } = ctx.detached();
      const { promise, resolve } = Promise.withResolvers<Execution>();
      const { timeLeftMs = Number.POSITIVE_INFINITY } = invocation;
      const untilMs = ctx.clock.monotonicMs() + timeLeftMs;
      let moves = MOVES_MAX;
      const { trace } = ctx;
      const waitsSinceMs = ctx.clock.wallMs();
      const start = (slot: Slot): void => {
        const { skill, tenant, avoidThreads, place, ...asked } = invocation;
        const policyGeneration = state.policyGeneration?.() ?? 0;
        recordPause(trace, SLOT_WAIT, waitsSinceMs, ctx.clock.wallMs());
        const timeLeftMs = untilMs - ctx.clock.monotonicMs();
        const request = {
          ...asked,
          policyGeneration,
          ...(timeLeftMs === Number.POSITIVE_INFINITY ? {} : { timeLeftMs }),
        };
        const { cpuMs, wallMs } = request.resources;
        const timeoutMs = cpuMs + wallMs + GRACE_MS;
        const answer = ask(slot.ref, 'invoke', request, { timeoutMs });
        void answer.then((result) => {
          // A call that certainly was not run (its actor was ending) goes to another actor instead.
          if (result.kind === 'not-delivered' && --moves >= 0) tell(ctx.self, 'again', waiting);
          else resolve(executionOf(result, invocation, slot.ref.thread));
        });
        ctx.pipeToSelf(answer, 'callOver', (result) => ({
          slot,
          exit: result.kind === 'answered' ? result.value.exit : undefined,
        }));
      };
      const sinceMs = ctx.clock.monotonicMs();
      const call = { invocation, key, sinceMs, untilMs, failedStarts: 0 };
      const waiting: Waiting = { ...call, start, refuse: resolve };
      state.waiting.push(waiting);
      assign(state, ctx);
      return ctx.replyLater(promise);
    },
    /** A call comes back: it stood first once, so it stands first again. */
    again: (state, waiting: Waiting, ctx) => {
      const { invocation, refuse } = waiting;
      const error = state.halted?.(subjectOf(invocation));
      if (error) return refuse(failedWith(error, invocation));
      state.waiting.unshift(waiting);
      assign(state, ctx);
    },
    callOver: (
      state,
      { slot, exit }: { readonly slot: Slot; readonly exit?: SandboxExit },
      ctx,
    ) => {
      if (exit && isSkillsDoing(exit)) {
        ctx.log.warn('a sandbox host died', { skill: slot.key, exit: describeSandboxExit(exit) });
        countDeath(state, slot, ctx);
      }
      slot.usedAtMs = ctx.clock.monotonicMs();
      if (++slot.over === slot.given) {
        slot.isBusy = slot.isEnding;
        if (slot.isEnding) ctx.stop(slot.ref);
      }
      assign(state, ctx);
    },
    /** Its host has started, or its calls wait. What it was given since, it did not know of. */
    slotFree: (state, { slot, given }: { readonly slot: Slot; readonly given: number }, ctx) => {
      slot.isOpening = false;
      slot.isAsked = false;
      if (slot.given === given) slot.isBusy = slot.isEnding;
      assign(state, ctx);
    },
    look: (state, _none: void, ctx) => {
      state.isLooking = false;
      assign(state, ctx);
    },
    /** The kill switch was thrown: what waits is refused, and the actors of what may not run end. @returns how many */
    halt: (state, _none: void, ctx): number => {
      const { halted = () => undefined } = state;
      state.waiting = state.waiting.filter(({ invocation, refuse }) => {
        const error = halted(subjectOf(invocation));
        if (error) refuse(failedWith(error, invocation));
        return !error;
      });
      const ending = [...state.slots].filter((slot) => halted(slot) !== undefined);
      for (const slot of ending) {
        slot.isBusy = slot.isEnding = true;
        // The keepers of the threads end its calls, which then say why.
        if (underWayIn(slot) === 0) ctx.stop(slot.ref);
      }
      return ending.length;
    },
    /** A run has ended before its calls: those that wait are not made. */
    giveUp: (state, run: string) => {
      state.waiting = state.waiting.filter(({ invocation, refuse }) => {
        const isOver = runOf(invocation) === run;
        if (isOver) refuse(failedWith(NOBODY_WAITS, invocation));
        return !isOver;
      });
    },
    counts: (state, _none: void, ctx) => ({
      slots: state.slots.size,
      busy: [...state.slots].filter((slot) => slot.isBusy).length,
      waiting: state.waiting.length,
      quarantined: [...state.quarantined.values()].flatMap(({ endsAtMs, ...told }) =>
        endsAtMs > ctx.clock.monotonicMs() ? [told] : [],
      ),
    }),
  },
  signals: {
    /** The skill actors stop with the pool, which ends their calls and frees their hosts. Queued calls have to be ended here. */
    restarting: (state, reason, ctx) => {
      const facts = { actor: ctx.self.address, reason: describeExit(reason) };
      const error = skeinError('ACTOR_RESTARTED', facts);
      for (const { invocation, refuse } of state.waiting.splice(0))
        refuse(failedWith(error, invocation));
    },
    childFailed: (state, exit, ctx) => {
      const slot = [...state.slots].find(({ ref }) => ref.incarnation === exit.child.incarnation);
      ctx.system.logExit('a skill actor failed', exit);
      if (slot) state.slots.delete(slot);
      if (slot?.isOpening) countFailedStart(state, slot, exit.reason);
      ctx.stop(exit.child);
      assign(state, ctx);
    },
    childStopped: (state, exit, ctx) => {
      for (const slot of state.slots) {
        if (slot.ref.incarnation === exit.child.incarnation) state.slots.delete(slot);
      }
      assign(state, ctx);
    },
  },
});

const keyOf = ({ skill, tenant }: Invocation): string =>
  `${identityOf(skill)}@${skill.manifest.version} ${skill.contentHash.slice(0, 12)} of tenant ${tenant}`;

/** Calls of runs are named `run/step/index`. */
const runOf = ({ task = '' }: Invocation): string => task.split('/', 1)[0] ?? '';

const subjectOf = ({ skill: { manifest }, tenant }: Invocation) => ({
  skill: manifest.name,
  version: manifest.version,
  tenant,
});

/** A host that was killed from outside, or did not start, says nothing about the skill. */
const isSkillsDoing = ({ kind }: SandboxExit): boolean =>
  kind === 'native-abort' || kind === 'protocol';

/**
 * Starts what can be started: of the tenant first that has the least under way, else in the order it came, so that whoever floods the
 * queue waits behind everybody else. A call that finds no place lets later ones pass.
 */
function assign(state: PoolState, ctx: ActorContext): void {
  refuseLate(state, ctx.clock.monotonicMs());
  const busy = new Map<string, number>();
  for (const { tenant, isBusy } of state.slots)
    if (isBusy) busy.set(tenant, (busy.get(tenant) ?? 0) + 1);
  const underWay = ({ invocation }: Waiting): number => busy.get(invocation.tenant) ?? 0;
  const started = new Set<Waiting>();
  /** Skills for which nothing more can be done now: thousands may wait for one. */
  const hopeless = new Set<string>();
  for (const each of state.waiting.toSorted((a, b) => underWay(a) - underWay(b))) {
    const { invocation, key, start } = each;
    if (hopeless.has(key) && !invocation.avoidThreads) continue;
    const threads = threadsFor(invocation, ctx);
    const isFit = (one: Slot): boolean => one.key === key && threads.includes(one.ref.thread);
    const free = [...state.slots].filter((one) => !one.isBusy && !isFull(one) && isFit(one));
    const [slot] = free.sort((a, b) => underWayIn(a) - underWayIn(b));
    const isOpened = (!slot || underWayIn(slot) > 0) && openAnother(state, each, { threads, ctx });
    if (!slot) {
      askForRoom(state, isFit, ctx);
      if (!isOpened && !invocation.avoidThreads) hopeless.add(key);
      continue;
    }
    slot.isBusy = true;
    slot.given++;
    started.add(each);
    start(slot);
  }
  if (started.size > 0) state.waiting = state.waiting.filter((each) => !started.has(each));
}

/** The call that has waited longest gives up when it happens again and again; the next one tries anew. */
function countFailedStart(state: PoolState, { key }: Slot, why: ExitReason): void {
  const first = state.waiting.find((each) => each.key === key);
  if (!first || ++first.failedStarts <= MOVES_MAX) return;
  state.waiting = state.waiting.filter((each) => each !== first);
  first.refuse(unavailable(first.invocation, `its actor does not start: ${describeExit(why)}`));
}

const underWayIn = ({ given, over }: Slot): number => given - over;
const isFull = (slot: Slot): boolean => underWayIn(slot) >= LIMITS.callsOfOneHost;

/** Whoever asked for them no longer waits. */
function refuseLate(state: PoolState, nowMs: number): void {
  const late = state.waiting.filter(({ untilMs }) => untilMs <= nowMs);
  if (late.length === 0) return;
  state.waiting = state.waiting.filter((each) => !late.includes(each));
  for (const { refuse, invocation } of late) refuse(failedWith(NOBODY_WAITS, invocation));
}

/** Those that the call does not avoid; all of them when it avoids them all, as a verification does on a node with one thread. */
function threadsFor({ avoidThreads = [] }: Invocation, { system }: ActorContext) {
  const workers = system.remote.threads.filter((name) => name !== system.thread);
  const all = workers.length > 0 ? workers : [system.thread];
  const others = all.filter((thread) => !avoidThreads.includes(thread));
  return others.length > 0 ? others : all;
}

/** A process more, where there is room: at once on a thread that has none for this skill; else one after the other, for a call that has waited as long as one takes to start. @returns whether one starts */
function openAnother(
  state: PoolState,
  { invocation, key, sinceMs }: Waiting,
  { threads, ctx }: { readonly threads: readonly ThreadName[]; readonly ctx: ActorContext },
): boolean {
  const own = [...state.slots].filter((slot) => slot.key === key);
  const without = threads.filter((thread) => !own.some(({ ref }) => ref.thread === thread));
  const waitsOnMs = sinceMs + START_MS - ctx.clock.monotonicMs();
  const isDue = waitsOnMs <= 0 && !own.some(({ isOpening }) => isOpening);
  const hasNone = own.length === 0;
  const shutOutMs = ctx.clock.monotonicMs() - sinceMs;
  const thread =
    threadWithRoom(state, isDue ? threads : without) ??
    (hasNone && shutOutMs >= SHUT_OUT_MS ? sideDoor(state, threads) : undefined);
  if (thread !== undefined) openSlot(state, invocation, { thread, ctx });
  else {
    if (isDue || hasNone) makeRoom(state, { key, hasOne: !hasNone }, { threads, ctx });
    const lookInMs = hasNone ? SHUT_OUT_MS - shutOutMs : waitsOnMs;
    if (lookInMs > 0 && !state.isLooking) {
      state.isLooking = true;
      ctx.after('look', lookInMs, 'look');
    }
  }
  return thread !== undefined;
}

/** Has those that are at work say when one more call would begin at once: that is long before they are idle when theirs wait for something outside. */
function askForRoom({ slots }: PoolState, isFit: (slot: Slot) => boolean, ctx: ActorContext): void {
  for (const slot of slots) {
    const { isAsked, isOpening, given, ref } = slot;
    if (isAsked || isOpening || isFull(slot) || !isFit(slot)) continue;
    slot.isAsked = true;
    const answer = ctx.detached().ask(ref, 'room', undefined, { timeoutMs: GRACE_MS });
    ctx.pipeToSelf(answer, 'slotFree', (room) => ({
      slot,
      given: room.kind === 'answered' ? given : Number.NaN,
    }));
  }
}

function openSlot(
  state: PoolState,
  invocation: Invocation,
  { thread, ctx }: { readonly thread: ThreadName; readonly ctx: ActorContext },
): void {
  const { skill, tenant } = invocation;
  const { kv, warmHosts, effects, lines, secretsFile, sandbox, policy } = state;
  const args = {
    skill,
    tenant,
    kv,
    warmHosts,
    ...(effects ? { effects } : {}),
    ...(lines ? { lines } : {}),
    ...(secretsFile === undefined ? {} : { secretsFile }),
    ...(sandbox ? { sandbox } : {}),
    ...(policy ? { policy } : {}),
  };
  const ref = ctx.spawnOn(SKILL_ACTOR, args, { thread }) as Slot['ref'];
  const slot: Slot = {
    ref,
    key: keyOf(invocation),
    ...subjectOf(invocation),
    isBusy: true,
    isOpening: true,
    isAsked: false,
    isEnding: false,
    given: 0,
    over: 0,
    usedAtMs: ctx.clock.monotonicMs(),
  };
  state.slots.add(slot);
  const opened = ctx.detached().ask(ref, 'open', undefined, { timeoutMs: GRACE_MS });
  ctx.pipeToSelf(opened, 'slotFree', () => ({ slot, given: 0 }));
}

/** One slot more than there are: whoever computes without end in all of them keeps out no other skill. */
const sideDoor = (state: PoolState, threads: readonly ThreadName[]): ThreadName | undefined =>
  [...state.slots].every(({ isOpening }) => !isOpening)
    ? threadWithRoom(state, threads, state.slotsPerThread + 1)
    : undefined;

/** The one with the fewest slots. */
function threadWithRoom(
  state: PoolState,
  threads: readonly ThreadName[],
  slotsMax = state.slotsPerThread,
): ThreadName | undefined {
  const load = (thread: string) =>
    [...state.slots].filter((slot) => slot.ref.thread === thread).length;
  return threads.toSorted((a, b) => load(a) - load(b)).find((thread) => load(thread) < slotsMax);
}

/**
 * Makes room for a skill: the idle slot of another that was used longest ago goes. Where none is idle and the skill has no slot at all, one takes no more
 * calls and goes when those that it has are over: as long as another skill is called again and again, none would ever be idle.
 */
function makeRoom(
  state: PoolState,
  { key, hasOne }: { readonly key: string; readonly hasOne: boolean },
  { threads, ctx }: { readonly threads: readonly ThreadName[]; readonly ctx: ActorContext },
): void {
  const others = [...state.slots].filter(
    (slot) => slot.key !== key && !slot.isOpening && threads.includes(slot.ref.thread),
  );
  // One that has just begun is there for a call that waits.
  const isWanted = (slot: Slot) => state.waiting.some((each) => each.key === slot.key);
  const idle = others.filter((slot) => !slot.isBusy && underWayIn(slot) === 0 && !isWanted(slot));
  const [oldest] = idle.sort((a, b) => a.usedAtMs - b.usedAtMs);
  if (oldest) {
    oldest.isBusy = oldest.isEnding = true;
    ctx.stop(oldest.ref);
  } else if (!hasOne && !others.some(({ isEnding }) => isEnding)) {
    const [emptiest] = others.sort((a, b) => underWayIn(a) - underWayIn(b));
    if (emptiest) emptiest.isBusy = emptiest.isEnding = true;
  }
}

function countDeath(
  state: PoolState,
  { key, skill, version, tenant }: Slot,
  ctx: ActorContext,
): void {
  const limit = QUARANTINE;
  const nowMs = ctx.clock.monotonicMs();
  forgetOld(state, nowMs, limit.windowMs);
  const verdict = judgeRestart(state.deaths.get(key) ?? [], nowMs, limit);
  if (verdict.kind === 'restart') state.deaths.set(key, verdict.recent);
  else {
    state.deaths.delete(key);
    const untilMs = ctx.clock.wallMs() + limit.windowMs;
    const told = { skill: `${skill}@${version}`, tenant, deaths: limit.maxRestarts + 1, untilMs };
    state.quarantined.set(key, { ...told, endsAtMs: nowMs + limit.windowMs });
    const error = skeinError('SKILL_QUARANTINED', told);
    ctx.log.error('a skill is quarantined', { skill: key, reason: error.message });
    const [refused, kept] = [
      state.waiting.filter((w) => w.key === key),
      state.waiting.filter((w) => w.key !== key),
    ];
    state.waiting = kept;
    for (const { refuse, invocation } of refused) refuse(failedWith(error, invocation));
  }
}

/** What is no longer judged by would stay for ever, a line for each tenant and version. */
function forgetOld({ deaths, quarantined }: PoolState, nowMs: number, windowMs: number): void {
  for (const [key, diedAtMs] of deaths)
    if (nowMs - (diedAtMs.at(-1) ?? 0) >= windowMs) deaths.delete(key);
  for (const [key, { endsAtMs }] of quarantined) if (endsAtMs <= nowMs) quarantined.delete(key);
}

const unavailable = (invocation: Invocation, reason: string): Execution =>
  failedExecution(failure('SANDBOX_UNAVAILABLE', { reason }), invocation, '');
