/**
 * The calls of a run to tools that replicas serve. The replica is recorded before it gets a call, so the
 * run's next incarnation can fetch the result from it, on any node.
 */

import {
  type Execution,
  isOnce,
  type LocalCall,
  missedHeartbeat,
  resultOfToolReply,
  timedOut,
  toolRequestOf,
} from '../../actors/index.ts';
import {
  failure,
  type Json,
  type Result,
  type SkeinError,
  TOOL_PROTOCOL,
} from '../../contracts/index.ts';
import type { ActorContext } from '../../kernel/index.ts';
import { type CallRecord, isLost } from '../history/run-record.ts';
import type { ConnectedTools } from '../tools/connected-tools.ts';
import type { DeliveryEnd, ToolDelivery } from '../tools/deliveries.ts';
import type { Slot } from '../tools/replica-slots.ts';
import { refuseConnectedTool } from '../workflow/uploaded-tools.ts';
import { warn } from '../workflow/warnings.ts';
import { nameOf, placeOf } from './attempt.ts';
import type { ConnectedTarget, LiveCall } from './live-step.ts';
import type { RunEnd } from './run-args.ts';
import type { RunContext } from './run-context.ts';
import { CANCELLED_MS, drainMsOf, ignoredCancellation, isLong } from './workflow-call-options.ts';

export type ConnectedCall = LiveCall & { readonly connected: ConnectedTarget };

export const isConnected = (call: LiveCall): call is ConnectedCall => call.connected !== undefined;

/** `new`: this incarnation sends it. `stale`: the replica may have executed and dropped it since. */
type Age = 'new' | 'inherited' | 'stale';

/** A replay costs more than a short wait in memory. */
const AWAKE_MS = 5_000;
/** A name that no replica has ever served may be misspelt, or belong to a service that is still being deployed. */
const UNKNOWN_TOOL_MS = 300_000;
/** The time that an overdue call gets to deliver a result which its replica already has. */
const LAST_POLL_MS = 5_000;
const ID_BYTES = 12;

export class ConnectedCalls {
  readonly #run: RunContext;
  readonly #ctx: ActorContext;
  readonly #tools: ConnectedTools;
  /** The calls that wait for a replica, each with whether it keeps the run in memory. */
  readonly #waiting = new Map<ConnectedCall, boolean>();
  readonly #open = new Map<ToolDelivery, Slot>();
  #end: RunEnd['kind'] | undefined;

  constructor(run: RunContext, ctx: ActorContext, tools: ConnectedTools) {
    this.#run = run;
    this.#ctx = ctx;
    this.#tools = tools;
  }

  get keepsAwake(): boolean {
    // The history does not say which calls the code has cancelled.
    for (const [{ live }, isAwake] of this.#waiting) if (isAwake || live.cancellation) return true;
    return false;
  }

  /** Why calls wait, if any do: no replica has their tool, or all are busy. */
  get waitCode(): 'TOOL_MISSING' | 'OVERLOADED' | undefined {
    if (this.#waiting.size === 0) return undefined;
    return this.#waiting.keys().every((call) => this.#isServed(call))
      ? 'OVERLOADED'
      : 'TOOL_MISSING';
  }

  /** Assigns an attempt that has started to a replica, or makes it wait for one. */
  dispatch(call: ConnectedCall): void {
    const run = this.#run;
    const { queue } = this.#tools;
    const place = { runId: run.args.runId, step: call.step.id };
    const again = (): void => {
      if (this.#waiting.has(call)) this.dispatch(call);
    };
    const error = this.#whyUnwanted(call);
    const onReady = (): void => void run.system.tell(this.#ctx.self, 'due', again);
    const slot =
      !error && !run.isResting && queue.request({ ...call.connected.wanted, ...place }, onReady);
    if (slot) return this.#send(call, slot);
    this.#wait(call, again);
    if (!error) return;
    this.#waiting.delete(call);
    queue.withdraw(place.runId, place.step);
    run.completeCall(call.live, call.call, { ok: false, error });
  }

  /** Follows a delivery of an earlier incarnation. */
  recover(call: ConnectedCall, delivery: NonNullable<CallRecord['delivery']>): void {
    const { nowMs, record } = this.#run;
    const { atMs, replica, effects } = delivery;
    const isStale =
      nowMs - atMs > TOOL_PROTOCOL.resultKeptMs / 2 || (record.retriedAtMs ?? 0) > atMs;
    this.#open.set(delivery, this.#tools.slots.occupy(replica, effects));
    this.#follow(call, delivery, isStale ? 'stale' : 'inherited');
  }

  /** Ends this incarnation. Its tools are cancelled only if the run is over. */
  release(end: RunEnd['kind']): void {
    const { queue, deliveries } = this.#tools;
    const { runId } = this.#run.args;
    this.#end = end;
    if (end === 'parked' && !this.#run.isResting) queue.suspend(runId);
    else queue.withdraw(runId);
    for (const [delivery, slot] of this.#open) {
      slot.release();
      if (end === 'over') deliveries.acknowledge(delivery);
    }
  }

  #isServed({ connected }: ConnectedCall): boolean {
    return this.#tools.slots.candidates(connected.wanted).length > 0;
  }

  #deadlineOf(call: ConnectedCall): number | null {
    const { attempt, connected, startWallMs } = call;
    if (!connected.unknown || attempt > 1 || this.#isServed(call)) return null;
    return Math.ceil(Math.max(startWallMs, this.#run.record.retriedAtMs ?? 0) + UNKNOWN_TOOL_MS);
  }

  #whyUnwanted(call: ConnectedCall): SkeinError | undefined {
    const { step, live, connected } = call;
    const { error, effects } = this.#run.recordOf(step.id, call.call) ?? {};
    // A cancelled call is repeated only if it was cut off, to learn whether it took effect.
    const isInDoubt = error && isLost(error) && effects === 'idempotent' && !isLong(step);
    if (live.cancellation && !isInDoubt) return live.cancellation;
    if (this.#tools.slots.isPrivate(connected.wanted))
      return refuseConnectedTool(connected.wanted.tool).error;
    return this.#run.nowMs >= (this.#deadlineOf(call) ?? Infinity) ? connected.unknown : undefined;
  }

  #wait(call: ConnectedCall, again: () => void): void {
    const run = this.#run;
    const { step, live, connected } = call;
    const { state, waitsFor } = run.recordOf(step.id, call.call) ?? {};
    const wait = {
      kind: 'tool',
      name: connected.wanted.tool,
      untilMs: this.#deadlineOf(call),
    } as const;
    if (state !== 'waiting' || waitsFor?.untilMs !== wait.untilMs)
      run.emit({ type: 'step.paused', step: step.id, call: call.call, wait });
    if (wait.untilMs !== null)
      this.#ctx.after(`unknown ${step.id}`, Math.max(1, wait.untilMs - run.nowMs), 'due', again);
    if (this.#waiting.has(call)) return;
    if (wait.untilMs !== null && state !== 'waiting')
      warn(
        run,
        `no replica has ever served ${wait.name}. Unless one does soon, the call fails: ${connected.unknown?.message}`,
      );
    this.#waiting.set(call, state !== 'waiting' && this.#isServed(call));
    live.interruptWait = again;
    this.#ctx.after(`awake ${step.id}`, AWAKE_MS, 'due', () => {
      if (this.#waiting.has(call)) this.#waiting.set(call, false);
    });
    run.budget.settle(nameOf(call, call.attempt));
  }

  #send(call: ConnectedCall, slot: Slot): void {
    const run = this.#run;
    const { replica, effects } = slot;
    const id = Buffer.from(run.system.random.bytes(ID_BYTES)).toString('base64url');
    const delivery = { id, replica, ...(effects && { effects }) };
    this.#waiting.delete(call);
    call.live.interruptWait = undefined;
    this.#open.set(delivery, slot);
    run.emit({ type: 'attempt.reached', ...placeOf(call), delivery });
    this.#follow(call, delivery, 'new');
  }

  #follow({ retriesThrown: _, ...given }: ConnectedCall, delivery: ToolDelivery, age: Age): void {
    const run = this.#run;
    const call = { ...given, ...given.connected.withEffects(delivery.effects) };
    run.after(this.#execute(call, delivery, age), (answer) => {
      this.#open.get(delivery)?.release();
      this.#open.delete(delivery);
      if (answer === 'detached') return run.rest();
      if (answer === 'unsent') this.dispatch(call);
      else run.onAttemptDone(call, answer);
      void run.durable().then((error) => {
        if (error || this.#end === 'cut') return;
        if (isLong(call.step)) this.#tools.deliveries.revoke(delivery);
        else this.#tools.deliveries.acknowledge(delivery);
      });
    });
  }

  /** The timeout of a long call must not start again with each deploy of the nodes. */
  #timeLeftMs({ step, call }: ConnectedCall, { timeoutMs }: LocalCall): number {
    const { nowMs } = this.#run;
    const { atMs = nowMs } = this.#run.recordOf(step.id, call)?.delivery ?? {};
    return Math.min(timeoutMs, Math.max(LAST_POLL_MS, atMs + timeoutMs - nowMs));
  }

  async #execute(
    call: ConnectedCall,
    delivery: ToolDelivery,
    age: Age,
  ): Promise<Execution | SkeinError | 'unsent' | 'detached'> {
    const run = this.#run;
    const { wanted, input, perform } = call.connected;
    const isRepeatAfterCancel =
      age === 'new' && call.live.cancellation !== undefined && !isLong(call.step);
    const refused = await run.beforeEffect(call);
    if (refused) return refused;
    const long = isLong(call.step)
      ? { restarting: run.restarting, cancelledMs: CANCELLED_MS }
      : undefined;
    const drain = long && { drainMs: drainMsOf(!isOnce(call.skill)) };
    let state: DeliveryEnd['state'] | undefined;
    const execution = await perform(call, async (local) => {
      if (call.live.cancellation && !isRepeatAfterCancel) local.abort.abort();
      const allowed =
        age === 'new' && (await run.args.workflows.calls.authorizeTool(wanted.tool, input, local));
      if (allowed && !allowed.ok) return allowed;
      const end = await this.#tools.deliveries.follow(delivery, {
        wanted,
        request:
          age === 'new' ? { ...toolRequestOf(wanted.tool, input, local), ...drain } : undefined,
        timeoutMs:
          long && age !== 'new' ? this.#timeLeftMs(call, local) : Math.max(0, local.timeoutMs),
        heartbeatTimeoutMs: local.heartbeatTimeoutMs,
        sink: local.sink,
        long,
        cancellation: local.abort.signal,
        isDetached: () => this.#end !== undefined,
        isMoving: () => run.isResting && !run.record.paused,
        losses: run.recordOf(call.step.id, call.call)?.lost ?? 0,
      });
      ({ state } = end);
      if (state === 'ignored') return ignoredCancellation(call.skill);
      return resultOf(end, wanted.tool, delivery, local);
    });
    if (state === 'detached' || (state === 'unsent' && age !== 'stale')) return state;
    return { ...execution, thread: `replica/${delivery.replica}` };
  }
}

function resultOf(
  end: DeliveryEnd,
  tool: string,
  { replica }: ToolDelivery,
  call: LocalCall,
): Result<Json> {
  if (end.state === 'done') return resultOfToolReply(tool, end.reply, call);
  if (end.state === 'timeout') return timedOut(tool, call);
  if (end.state === 'silent') return missedHeartbeat(tool, call);
  if (end.state === 'refused') return { ok: false, error: end.error };
  const reason =
    end.state === 'lost'
      ? `the replica ${replica} stopped or lost its connection during the call`
      : `the run was stopped during the call, and the replica ${replica} no longer has its result`;
  const { error } = failure('THREAD_LOST', { thread: replica, reason });
  return { ok: false, error: { ...error, message: reason } };
}
