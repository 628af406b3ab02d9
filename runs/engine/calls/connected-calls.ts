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
  withToolFaults,
} from '../../../actors/index.ts';
import {
  failure,
  type Json,
  type Result,
  type SkeinError,
  TOOL_PROTOCOL,
  type WaitReason,
} from '../../../contracts/index.ts';
import type { CallRecord } from '../../history/run-record.ts';
import type { Permit } from '../../limits/call-limiter.ts';
import { outcomeOfTool } from '../../limits/dependency.ts';
import type { ConnectedTools } from '../../tools/connected-tools.ts';
import type { DeliveryEnd, ToolDelivery } from '../../tools/deliveries.ts';
import type { Slot } from '../../tools/replica-slots.ts';
import { refuseConnectedTool } from '../../workflow/uploaded-tools.ts';
import { warn } from '../../workflow/warnings.ts';
import type { RunContext } from '../run/run-context.ts';
import type { RunEnd } from '../run/state-machine.ts';
import { placeOf } from './attempt.ts';
import type { CallPermits } from './call-permits.ts';
import type { CallWaits } from './call-waits.ts';
import type { ConnectedTarget, LiveCall } from './live-step.ts';
import {
  CANCELLED_MS,
  drainMsOf,
  ignoredCancellation,
  isInDoubtAfterCancel,
  isLong,
} from './workflow-call-options.ts';

export type ConnectedCall = LiveCall & { readonly connected: ConnectedTarget };

export const isConnected = (call: LiveCall): call is ConnectedCall => call.connected !== undefined;

/** `new`: this incarnation sends it. `stale`: the replica may have executed and dropped it since. */
type Age = 'new' | 'inherited' | 'stale';

/** A call counts against its tool's concurrency for this long after its run has let go of it, until the next incarnation follows it. */
const HANDOVER_MS = 20_000;
/** A name that no replica has ever served may be misspelt, or belong to a service that is still being deployed. */
const UNKNOWN_TOOL_MS = 300_000;
/** The time that an overdue call gets to deliver a result which its replica already has. */
const LAST_POLL_MS = 5_000;
const ID_BYTES = 12;

/** What a call holds while a replica has it. */
interface Held {
  readonly slot: Slot;
  /** Undefined for a call of an earlier incarnation that counts against no limit. */
  readonly permit: Permit | undefined;
}

export class ConnectedCalls {
  readonly #run: RunContext;
  readonly #tools: ConnectedTools;
  readonly #waits: CallWaits;
  readonly #permits: CallPermits;
  readonly #open = new Map<ToolDelivery, Held>();
  #end: RunEnd['kind'] | undefined;

  constructor(run: RunContext, tools: ConnectedTools, waits: CallWaits, permits: CallPermits) {
    this.#run = run;
    this.#tools = tools;
    this.#waits = waits;
    this.#permits = permits;
  }

  /**
   * Assigns an attempt that has started to a replica, or makes it wait. It gets its permit first, so that it
   * holds no slot while the tool's limits delay it.
   */
  dispatch(call: ConnectedCall): void {
    const run = this.#run;
    const { queue, slots } = this.#tools;
    const { wanted } = call.connected;
    const place = { runId: run.args.runId, step: call.step.id };
    const again = (): void => this.dispatch(call);
    const onChange = this.#waits.notifier(call, again);
    const error = this.#whyUnwanted(call);
    const mayStart = !error && !run.isDraining;
    const dependency = mayStart ? slots.dependencyOf(wanted) : undefined;
    const request = dependency && { call, dependency, keepsPermit: this.#tools.awaitsSlot(place) };
    const limit = request && this.#permits.check(request, onChange);
    if (!request) this.#permits.withdraw(call);
    if (limit || error) queue.withdraw(place.runId, place.step);
    const queued = { ...wanted, ...place, runStartMs: run.record.startedAtMs };
    const slot = mayStart && !limit && queue.request(queued, onChange);
    if (slot && request) return this.#send(call, { slot, permit: this.#permits.take(request) });
    if (slot) {
      // The replica of a reserved slot has left.
      slot.release();
      return this.dispatch(call);
    }
    this.#wait(call, limit ?? slots.whyNoSlot(wanted), again);
    if (!error) return;
    this.#waits.end(call);
    run.calls.complete(call.live, call.call, { ok: false, error });
  }

  /** Follows a delivery of an earlier incarnation. */
  recover(call: ConnectedCall, delivery: NonNullable<CallRecord['delivery']>): void {
    const { nowMs, record } = this.#run;
    const { atMs, replica, effects, permit } = delivery;
    const isStale =
      nowMs - atMs > TOOL_PROTOCOL.resultKeptMs / 2 || (record.retriedAtMs ?? 0) > atMs;
    this.#open.set(delivery, {
      slot: this.#tools.slots.occupy(replica, effects),
      permit: permit && this.#permits.occupy(call, permit),
    });
    this.#follow(call, delivery, isStale ? 'stale' : 'inherited');
  }

  /** Ends this incarnation. Its tools are cancelled only if the run has finished. */
  release(end: RunEnd['kind']): void {
    const { queue, deliveries } = this.#tools;
    const { runId } = this.#run.args;
    this.#end = end;
    if (end === 'suspended') queue.suspend(runId);
    else queue.withdraw(runId);
    for (const [delivery, { slot, permit }] of this.#open) {
      slot.release();
      permit?.start();
      permit?.release(end === 'finished' ? TOOL_PROTOCOL.stopMs : HANDOVER_MS);
      if (end === 'finished') deliveries.acknowledge(delivery);
    }
  }

  #deadlineOf(call: ConnectedCall): number | null {
    const { attempt, connected, startWallMs } = call;
    if (!connected.unknown || attempt > 1) return null;
    if (this.#tools.slots.candidates(connected.wanted).length > 0) return null;
    return Math.ceil(Math.max(startWallMs, this.#run.record.retriedAtMs ?? 0) + UNKNOWN_TOOL_MS);
  }

  #whyUnwanted(call: ConnectedCall): SkeinError | undefined {
    const { step, live, connected } = call;
    const before: Partial<CallRecord> = this.#run.recordOf(step.id, call.call) ?? {};
    if (live.cancellation && !isInDoubtAfterCancel(call, before, before.effects))
      return live.cancellation;
    if (this.#tools.slots.isPrivate(connected.wanted))
      return refuseConnectedTool(connected.wanted.tool).error;
    return this.#run.nowMs >= (this.#deadlineOf(call) ?? Infinity) ? connected.unknown : undefined;
  }

  #wait(call: ConnectedCall, reason: WaitReason, again: () => void): void {
    const run = this.#run;
    const { wanted, unknown } = call.connected;
    const untilMs = this.#deadlineOf(call);
    const isNew = run.recordOf(call.step.id, call.call)?.state !== 'waiting';
    this.#waits.forTool(call, reason, untilMs, again);
    if (untilMs !== null && isNew)
      warn(
        run,
        `no replica has ever served ${wanted.tool}. Unless one does soon, the call fails: ${unknown?.message}`,
      );
  }

  #send(call: ConnectedCall, held: Held): void {
    const run = this.#run;
    const { replica, effects } = held.slot;
    const permit = held.permit?.record;
    const id = Buffer.from(run.system.random.bytes(ID_BYTES)).toString('base64url');
    const delivery = { id, replica, ...(effects && { effects }), ...(permit && { permit }) };
    this.#waits.end(call);
    this.#open.set(delivery, held);
    run.emit({ type: 'attempt.reached', ...placeOf(call), delivery });
    this.#follow(run.calls.withClearance(call), delivery, 'new');
  }

  #follow({ retriesThrown: _, ...given }: ConnectedCall, delivery: ToolDelivery, age: Age): void {
    const run = this.#run;
    const call = { ...given, ...given.connected.withEffects(delivery.effects) };
    run.after(this.#execute(call, delivery, age), (answer) => {
      this.#open.get(delivery)?.slot.release();
      // The permit of a call that was sent has been released already.
      this.#open.get(delivery)?.permit?.release();
      this.#open.delete(delivery);
      if (answer === 'detached') return run.drain('restart');
      if (answer === 'unsent') this.#permits.reopen(call);
      if (answer === 'unsent') this.dispatch(call);
      else run.calls.onAttemptDone(call, answer);
      void run.eventuallyDurable().then((error) => {
        if (error || this.#end === 'interrupted') return;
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
    const losses = run.recordOf(call.step.id, call.call)?.lost ?? 0;
    // Only the repeat of a lost attempt can tell whether that took effect, so no cancellation stops it.
    const settlesDoubt =
      age === 'new' && (call.live.cancellation !== undefined || losses > 0) && !isLong(call.step);
    const refused = await run.calls.beforeEffect(call);
    if (refused) return refused;
    const long = isLong(call.step)
      ? { restarting: run.calls.detached, cancelledMs: CANCELLED_MS }
      : undefined;
    const drain = long && { drainMs: drainMsOf(!isOnce(call.skill)) };
    const permit = this.#open.get(delivery)?.permit;
    let state: DeliveryEnd['state'] | undefined;
    const follow = async (local: LocalCall): Promise<Result<Json>> => {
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
        isMoving: () => run.isDraining && !run.record.paused,
        onStart: permit?.awaitsStart ? permit.start : undefined,
        losses,
      });
      ({ state } = end);
      const owner = this.#tools.slots.ownerOf(delivery.replica);
      return state === 'ignored'
        ? ignoredCancellation(call.skill)
        : resultOf(end, wanted.tool, { ...delivery, owner }, local);
    };
    const execution = await perform(call, async (local) => {
      if (call.live.cancellation && !settlesDoubt) local.abort.abort();
      const allowed =
        age === 'new' && (await run.args.workflows.calls.authorizeTool(wanted.tool, input, local));
      if (allowed && !allowed.ok) return allowed;
      // A call that an earlier incarnation has sent may have taken effect, so no fault can prevent it.
      const faults = age === 'new' ? this.#tools.faults : undefined;
      const result = await withToolFaults(faults, wanted.tool, local, follow);
      if (permit && state !== 'unsent') settlePermit(permit, state ?? 'done', result);
      return result;
    });
    if (state === 'detached' || (state === 'unsent' && age !== 'stale')) return state;
    return { ...execution, thread: `replica/${delivery.replica}` };
  }
}

/** A call that has ended without a result may still be executing, and so keeps its permit for a while. */
function settlePermit(permit: Permit, state: DeliveryEnd['state'], result: Result<Json>): void {
  permit.report(outcomeOfTool(result.ok ? undefined : result.error));
  permit.start();
  if (state === 'detached') permit.release(HANDOVER_MS);
  else permit.release(state === 'done' ? 0 : TOOL_PROTOCOL.stopMs);
}

function resultOf(
  end: DeliveryEnd,
  tool: string,
  { replica, owner }: { readonly replica: string; readonly owner: string | undefined },
  call: LocalCall,
): Result<Json> {
  if (end.state === 'done') return resultOfToolReply(tool, end.reply, call, owner);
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
