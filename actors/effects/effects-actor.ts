/**
 * The node services that skills use besides the network: workspaces, notification channels, models,
 * agent memory and virtual actors. One actor on the main thread owns them, so that skills on all
 * threads share the same state and limits apply to the whole node. This file also has the proxies
 * that call it.
 */
import {
  type CallerContext,
  type CallOutcome,
  type DeploymentVersion,
  failure,
  formatDeployment,
  type Json,
  LIMITS,
  type Result,
  type RunId,
  type TraceContext,
  type WaitReason,
} from '../../contracts/index.ts';
import {
  type ActorContext,
  type ActorRef,
  type AskResult,
  type Detached,
  defineActor,
  type RefOf,
} from '../../kernel/index.ts';
import type {
  ActorCall,
  Actors,
  Completion,
  Embedding,
  FileRequest,
  Files,
  GuardLink,
  HaltableCalls,
  HostEffects,
  Memories,
  MemoryCall,
  Models,
  Note,
  Notify,
  WorkspaceOwner,
  Workspaces,
} from '../../sandbox/index.ts';
import type { AttemptOfRun, TransientEvent } from '../run-protocol.ts';
import {
  GUARD_ASK,
  type GuardedCaller,
  type GuardRequest,
  remoteGuardLink,
  serveGuardRequest,
} from './guard-requests.ts';
import { OutputSender } from './output-sender.ts';
import { OpenStorages } from './storage-reads.ts';
import { TextTaps } from './text-taps.ts';
import type { TurnCallKeys } from './turn-call-keys.ts';

/** An HTTP request that needs a permit of its host. */
export interface HostRequest {
  readonly id: string;
  /** Its call, for which its run may have reserved a permit. */
  readonly task: string | undefined;
  readonly host: string;
  readonly tenant: string;
  readonly attempt: number;
  readonly digest: string;
  readonly timeoutMs: number;
  /** How long it may wait for room, and how long for the first answer about the limits. */
  readonly patienceMs: number;
  readonly checkMs: number;
  /** The permit is only reserved, for a later request of `task`. */
  readonly isReservation?: boolean;
}

/** Without `waitsFor`, the request may be sent. */
export interface HostTicket {
  readonly waitsFor?: WaitReason;
}

/** Applies the operator's limits of hosts. */
export interface HostPermits {
  acquire(request: HostRequest): Promise<HostTicket>;
  /** Ends the wait of a request, or releases its permit. */
  end(id: string, outcome?: CallOutcome): void;
}

export interface NodeEffects {
  readonly hosts: () => HostPermits;
  readonly workspaces: Workspaces;
  readonly notify: Required<Notify>;
  readonly models: Models;
  readonly actors: Actors;
  readonly memories: Memories;
  /** Serves the guards of calls that have no run. */
  readonly guardsOf: (caller: GuardedCaller, trace: TraceContext | undefined) => GuardLink;
  /** Applies the kill switch to all calls of these services. */
  readonly calls: HaltableCalls;
}

/** Identifies one call of a run. */
export interface CallOfRun {
  readonly run: RunId;
  readonly step: string;
  readonly call: number;
}

const SWEEP_MS = LIMITS.workspaceIdleMs / 6;
const ASK_MS = 30_000;
/** Added to a call's own timeout, so that the service can report the timeout itself. */
const GRACE_MS = 5_000;

/** Serves the node services to the skills on all threads. */
export const effectsActor = defineActor({
  kind: 'effects',
  mailbox: { capacity: LIMITS.waitingCalls },
  initial: (effects: NodeEffects, ctx: ActorContext) => {
    ctx.after('sweep', SWEEP_MS, 'sweep');
    return { ...effects, taps: new TextTaps() };
  },
  receive: {
    file: (
      { calls, workspaces },
      { owner, request }: { readonly owner: WorkspaceOwner; readonly request: FileRequest },
      ctx,
    ) => ctx.replyLater(calls.serve(owner, () => workspaces.serve(owner, request))),
    notify: ({ calls, notify }, note: Note, ctx) =>
      ctx.replyLater(calls.serve(note, (signal) => notify.send(note, signal))),
    checkNote: ({ notify }, note: Note, ctx) => ctx.replyLater(notify.check(note)),
    complete: (
      { calls, models },
      { to, ...request }: Completion & { readonly to?: AttemptOfRun },
      ctx,
    ) => {
      const output = to && new OutputSender(to, ctx.detached());
      const answer = calls.serve(request, (signal) =>
        models.complete(request, signal, output?.addText),
      );
      return ctx.replyLater(
        answer.then(async (result) => {
          if (!result.ok) output?.abandonText();
          await output?.drained;
          return result;
        }),
      );
    },
    /** Like `complete`, but the caller reads the streamed text. The reply has what it has not read yet. */
    completeTapped: (
      { calls, models, taps },
      { tap, ...request }: Completion & { readonly tap: string },
      ctx,
    ) => {
      const onText = taps.open(tap);
      const answer = calls.serve(request, (signal) => models.complete(request, signal, onText));
      return ctx.replyLater(answer.then((result) => ({ result, unread: taps.close(tap) })));
    },
    readTap: ({ taps }, tap: string, ctx) => ctx.replyLater(taps.read(tap)),
    guard: (
      { guardsOf },
      { caller, request }: { readonly caller: GuardedCaller; readonly request: GuardRequest },
      ctx,
    ) => ctx.replyLater(serveGuardRequest(guardsOf(caller, ctx.trace), request)),
    embed: ({ calls, models }, request: Embedding, ctx) =>
      ctx.replyLater(calls.serve(request, (signal) => models.embed(request, signal))),
    price: ({ models }, model: string, ctx) => ctx.replyLater(models.price(model)),
    memory: ({ calls, memories }, request: MemoryCall, ctx) =>
      ctx.replyLater(calls.serve(request.owner, () => memories.serve(request))),
    askActor: ({ calls, actors }, call: ActorCall, ctx) =>
      ctx.replyLater(calls.serve({ tenant: call.tenant }, () => actors.ask(call))),
    tellActor: ({ calls, actors }, call: ActorCall, ctx) =>
      ctx.replyLater(calls.serve({ tenant: call.tenant }, () => actors.tell(call))),
    admitRequest: ({ hosts }, request: HostRequest, ctx) =>
      ctx.replyLater(hosts().acquire(request)),
    endRequest: (
      { hosts },
      { id, outcome }: { readonly id: string; readonly outcome: CallOutcome | undefined },
    ) => hosts().end(id, outcome),
    readStorage: (
      _effects,
      { id, requests }: { readonly id: number; readonly requests: Json },
      ctx,
    ) => OpenStorages.of(ctx.system).read(id, requests),
    /** Aborts the calls that the kill switch covers, and returns how many there were. */
    halt: ({ calls }): number => calls.halt(),
    /** Releases the workspace of a run that has finished. */
    runEnded: ({ workspaces }, { hasFailed, ...owner }: WorkspaceOwner & { hasFailed?: boolean }) =>
      void (hasFailed ? workspaces.leave(owner) : workspaces.end(owner)),
    sweep: ({ workspaces }, _none: void, ctx) => {
      ctx.after('sweep', SWEEP_MS, 'sweep');
      void workspaces.endIdle();
    },
  },
});

/**
 * Forwards the log lines of skills on all threads to their runs' followers. Under overload, lines
 * are dropped here and remain only in the node's log.
 */
export const linesActor = defineActor({
  kind: 'lines',
  initial: (publish: (run: RunId, line: TransientEvent) => void) => publish,
  receive: {
    line: (publish, { run, line }: { readonly run: RunId; readonly line: TransientEvent }) =>
      publish(run, line),
    /** Replies once the lines that were sent earlier have been forwarded. */
    flush: (_publish, _none: void) => undefined,
  },
  mailbox: { capacity: 1_000, overflow: 'drop-oldest' },
});

/** Returns the function through which a turn on another thread reads its actor's storage. */
export const remoteStorage =
  (ref: ActorRef, id: number, send: Detached) =>
  async (requests: Json): Promise<Result<Json>> => {
    const effects = ref as RefOf<typeof effectsActor>;
    const answer = await send.ask(effects, 'readStorage', { id, requests }, { timeoutMs: ASK_MS });
    return answer.kind === 'answered' ? answer.value : { ok: false, error: answer.error };
  };

/** Returns the link to the node, which serves the guards of a call that has no run. */
export function nodeGuardLink(
  ref: ActorRef | undefined,
  { code, ...rest }: GuardedCaller,
  send: Detached,
): GuardLink {
  const caller = { ...rest, code: { ...code, source: '' } };
  return remoteGuardLink(async (request) => {
    if (ref)
      return send.ask(ref as RefOf<typeof effectsActor>, 'guard', { caller, request }, GUARD_ASK);
    return {
      kind: 'answered',
      value: failure('CAPABILITY_DENIED', {
        capability: 'guards',
        reason: 'this node cannot execute them',
      }),
    };
  });
}

/** Returns a proxy for one run's workspace. An unanswered request fails with FILE_FAILED. */
export function remoteFiles(ref: ActorRef, owner: WorkspaceOwner, send: Detached): Files {
  const effects = ref as RefOf<typeof effectsActor>;
  return {
    serve: async (request) => {
      const answer: AskResult<Result<Json>> = await send.ask(
        effects,
        'file',
        { owner, request },
        { timeoutMs: ASK_MS },
      );
      if (answer.kind === 'answered') return answer.value;
      return failure('FILE_FAILED', {
        path: request.path.slice(0, 200),
        reason: answer.error.message,
      });
    },
  };
}

/**
 * Returns proxies for the node's channels, models, agent memory and virtual actors. The caller is
 * either an actor (`from`) or a call of a run, which has an `output`.
 */
export function remoteServices(
  ref: ActorRef,
  send: Detached,
  {
    from,
    keys,
    output,
    deployment,
    context,
  }: {
    readonly from?: string | undefined;
    readonly keys?: TurnCallKeys | undefined;
    readonly output?: OutputSender | undefined;
    readonly deployment?: DeploymentVersion | undefined;
    readonly context?: CallerContext | undefined;
  } = {},
): Required<Pick<HostEffects, 'notify' | 'llm' | 'actor' | 'memory'>> {
  const effects = ref as RefOf<typeof effectsActor>;
  const answered = (answer: AskResult<Result<Json>>): Result<Json> =>
    answer.kind === 'answered' ? answer.value : { ok: false, error: answer.error };
  const within = (timeoutMs: number) => ({ timeoutMs: timeoutMs + GRACE_MS });
  const sender = {
    ...(deployment && { version: formatDeployment(deployment) }),
    ...(context && { context }),
  };
  const askActor = async (request: ActorCall): Promise<Result<Json>> => {
    const call = { ...request, ...sender, ...(from !== undefined && { from }) };
    return answered(await send.ask(effects, 'askActor', call, within(call.timeoutMs)));
  };
  const tellActor = async (call: ActorCall): Promise<Result<Json>> =>
    answered(await send.ask(effects, 'tellActor', { ...call, ...sender }, within(ASK_MS)));
  const keyed = (deliver: typeof askActor) => (call: ActorCall, callId?: string) =>
    keys && callId ? keys.send(call, callId, deliver) : deliver(call);
  let taps = 0;
  const completeTapped = async (
    request: Completion,
    { run, step, call, attempt }: AttemptOfRun,
    onText: (text: string, at: number) => void,
  ): Promise<Result<Json>> => {
    const tap = `${run.path} ${step} ${call} ${attempt} ${++taps}`;
    const options = within(request.timeoutMs);
    const completed = send.ask(effects, 'completeTapped', { ...request, tap }, options);
    let at = 0;
    for (;;) {
      const read = await send.ask(effects, 'readTap', tap, options);
      if (read.kind !== 'answered' || read.value === null) break;
      onText(read.value, at);
      at += read.value.length;
    }
    const answer = await completed;
    if (answer.kind !== 'answered') return { ok: false, error: answer.error };
    onText(answer.value.unread, at);
    return answer.value.result;
  };
  return {
    notify: {
      send: async (note) =>
        answered(await send.ask(effects, 'notify', note, within(LIMITS.skillWallMsMax))),
      check: async (note) => answered(await send.ask(effects, 'checkNote', note, within(ASK_MS))),
    },
    llm: {
      price: async (model) => {
        const answer = await send.ask(effects, 'price', model, within(ASK_MS));
        return answer.kind === 'answered' ? answer.value : undefined;
      },
      complete: async (request, _signal, onText) => {
        const to = request.stream ? output?.to : undefined;
        // The text follows the items that were emitted before.
        if (to) await output?.drained;
        if (to && onText) return completeTapped(request, to, onText);
        const asked = to ? { ...request, to } : request;
        return answered(await send.ask(effects, 'complete', asked, within(request.timeoutMs)));
      },
      embed: async (request) =>
        answered(await send.ask(effects, 'embed', request, within(request.timeoutMs))),
    },
    memory: {
      serve: async (call) => answered(await send.ask(effects, 'memory', call, within(ASK_MS))),
    },
    actor: { ask: keyed(askActor), tell: keyed(tellActor) },
  };
}
