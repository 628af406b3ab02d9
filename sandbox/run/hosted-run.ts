/**
 * The node's side of one run. It serves host calls or replays them from an effect log, tracks
 * usage, owns the watchdog and settles exactly once. Nothing is served or recorded after that.
 *
 * A run can outlive its host process: it may be suspended while it waits for an answer, or its host
 * may be killed. It then resumes in another host by re-executing against its own effect log, so no
 * host call is performed twice. A run that was held for approval resumes in the same way.
 *
 * A resident turn is not suspended, because its calls may depend on module variables that a
 * re-execution would lack. It holds its host instead, unless that is a queue's spare.
 */

import { hash } from 'node:crypto';
import {
  type Clock,
  canonicalJson,
  type Failure,
  hostWaitIn,
  type Json,
  LIMITS,
  type ResourceContract,
  type Result,
  type SandboxExit,
  type SkeinError,
  skeinError,
  type TimerHandle,
  type Timers,
} from '../../contracts/index.ts';
import { WAIT } from '../capabilities/call-table.ts';
import type { PartSink } from '../capabilities/live-response.ts';
import { logLine } from '../capabilities/log.ts';
import { activationsExtraMs, LOG_LINE_BYTES, LOG_NOTICE_BYTES } from '../hosts/host-limits.ts';
import { HostWatchdog } from '../hosts/watchdog.ts';
import { guardedStart } from '../policy/policy-check.ts';
import {
  argumentBoundsOf,
  type CallFrame,
  type DoneFrame,
  type HostFrame,
  type LogFrame,
  type RestartFrame,
} from '../protocol/frames.ts';
import { splitBytesOf, splitJson } from '../protocol/long-texts.ts';
import { CallHold } from './call-hold.ts';
import { callsWithin } from './call-rate.ts';
import { Checkpoints } from './checkpoints.ts';
import {
  type DueAnswer,
  EffectRecorder,
  EffectReplayer,
  type HostCall,
  isPart,
  type TapedEffect,
} from './effect-log.ts';
import { HostCalls, jsonBytes, notifyListener } from './host-calls.ts';
import { type CallUnderWay, type HostJob, type HostSlot, KILLED } from './host-job.ts';
import { deliveredValue, withKeyOrder } from './key-order.ts';
import { LiveOutput } from './live-output.ts';
import { isKeyed } from './non-idempotent-calls.ts';
import { withFetchHint } from './repeated-requests.ts';
import { originOf, redactedEnding, redactedLine, strayLogOf } from './run-diagnostics.ts';
import { initialStateOf, isResidentTurn, runFrameOf } from './run-frame.ts';
import { CALL_DEADLINE_PASSED, type RunReport, type RunRequest } from './run-request.ts';
import { exitFailure, type RunFacts, resultOf } from './run-result.ts';
import { type BatchedTurn, membersOf } from './schema-rules.ts';

export interface HostedRunPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  /**
   * Called when the run starts waiting or becomes runnable. Without it, the run ends with its host.
   */
  readonly changed?: () => void;
}

type Phase =
  /** The run needs a host. The time is on the wall clock. */
  | { readonly kind: 'runnable'; readonly sinceMs: number }
  /** It has a host, and the policy is deciding. */
  | { readonly kind: 'entering'; readonly slot: HostSlot }
  | { readonly kind: 'computing'; readonly slot: HostSlot }
  /** It is idle until its next answer. The time is on the monotonic clock. */
  | { readonly kind: 'waiting'; readonly slot: HostSlot; readonly sinceMs: number }
  /** It still waits, but has yielded its host. The timer enforces the wall-clock limit. */
  | { readonly kind: 'suspended'; readonly sinceMs: number; readonly deadline: TimerHandle }
  | { readonly kind: 'settled'; readonly slot: HostSlot | undefined };

/** How many hosts in a row a run may lose to external kills without receiving a new answer. */
const HOSTS_LOST_MAX = 3;
const NOTHING_USED = { cpuMs: 0, heapBytes: 0, limitTouched: false };

/**
 * The guest counts characters, each at most three bytes in UTF-8. The node counts bytes, including
 * frame overhead.
 */
const UTF8_BYTES_MAX = 3;
const CALL_FRAME_BYTES = 100;
const argumentBytesMax = (request: RunRequest): number =>
  UTF8_BYTES_MAX * argumentBoundsOf(request).totalBytes +
  request.resources.hostCalls * CALL_FRAME_BYTES;

/** A report travels between threads, so one of more than this size loses its effect log. */
const REPORT_BYTES = LIMITS.messageBytes - LIMITS.hostCallResultBytes;

const LIMIT_CODES = new Set([
  'SKILL_CPU_EXCEEDED',
  'SKILL_WALL_EXCEEDED',
  'SKILL_HEAP_EXCEEDED',
  'HOST_CALLS_EXCEEDED',
  'LOG_EXCEEDED',
]);

/**
 * Executes one run in a host process: answers its host calls, enforces its limits and reports the
 * result.
 */
export class HostedRun implements HostJob {
  readonly report: Promise<RunReport>;
  readonly request: RunRequest;
  /** Set once the run has reached a limit in a shared host. */
  needsOwnHost = false;
  readonly #ports: HostedRunPorts;
  readonly #settle: (report: RunReport) => void;
  readonly #recorder: EffectRecorder;
  /** Undefined for code that cannot resume from an effect log, which receives the error instead. */
  readonly #hold: CallHold | undefined;
  readonly #replayer: EffectReplayer | undefined;
  readonly #startMs: number;
  readonly #startedWallMs: number;
  #latestWallMs: number;
  /** The policy's decision for the run as a whole. It resolves to undefined on denial. */
  #begun: Promise<readonly boolean[] | undefined> | undefined;
  #phase: Phase;
  #watchdog: HostWatchdog | undefined;
  /** See `ExecutionTerms`. */
  #logs: readonly boolean[] = [];
  /** Set once the turn has left a resident realm. */
  #restart: RestartFrame | undefined;
  /** Whether the current execution is not to be suspended. */
  #holdsHost = false;
  /**
   * Set for a turn that starts over once a limited host has room. Killing its sandbox host would cost more than
   * letting it end, so all its further calls fail with this, and its result is replaced.
   */
  #stopped: Failure | undefined;
  /**
   * Counters for the execution in the current host: calls made, answers delivered and log bytes
   * written.
   */
  #callsInHost = 0;
  #answersInHost = 0;
  #logBytesInHost = 0;
  readonly #facts: RunFacts;
  readonly #hostCalls: HostCalls;
  readonly #live: LiveOutput;
  /** The secrets that the run has read, which are redacted from its log lines and its error. */
  readonly #secrets: string[] = [];
  readonly #secretCalls = new Set<number>();
  #waitedMs = 0;
  readonly #callerDeadline: TimerHandle | undefined;
  /** The CPU time of the execution that reached a limit in a shared host. */
  #discardedCpuMs = 0;
  #hostsLost = 0;
  /** The number of answers that the run had when it last lost a host. */
  #answersAtLastLoss = 0;
  readonly #checkpoints: Checkpoints | undefined;
  #virtualMs: number;
  #calls = 0;
  /** How many of the calls were answered before the run was held for approval. */
  #inheritedCalls = 0;
  #argumentBytes = 0;
  #logBytes: number;

  constructor(request: RunRequest, ports: HostedRunPorts) {
    const { promise, resolve } = Promise.withResolvers<RunReport>();
    this.report = promise;
    this.#settle = resolve;
    this.request = request;
    this.#ports = ports;
    this.#replayer = request.tape ? new EffectReplayer(request.tape) : undefined;
    const { resumes, entry = { kind: 'skill' } } = request;
    this.#recorder = new EffectRecorder(resumes?.effects);
    this.#checkpoints =
      request.checkpoints &&
      new Checkpoints(request.checkpoints, this.#recorder, () => this.#logBytes);
    this.#hold = entry.kind === 'skill' && !this.#isPlain ? new CallHold() : undefined;
    this.#logBytes = resumes?.logBytes ?? 0;
    this.#virtualMs =
      resumes?.effects.at(-1)?.atMs ?? Math.floor(initialStateOf(request).startWallMs);
    this.#facts = {
      skill: request.skill.manifest.name,
      module: request.skill,
      resources: request.resources,
      grants: request.grants,
      callError: (seq) => this.#recorder.errorOf(seq),
    };
    this.#hostCalls = new HostCalls(request, ports);
    this.#live = new LiveOutput(request);
    const { timeLeftMs = Number.POSITIVE_INFINITY } = request;
    if (timeLeftMs !== Number.POSITIVE_INFINITY)
      this.#callerDeadline = ports.timers.after(timeLeftMs, () =>
        this.#abandon(CALL_DEADLINE_PASSED),
      );
    this.#startMs = ports.clock.monotonicMs();
    this.#startedWallMs = ports.clock.wallMs();
    this.#latestWallMs = this.#startedWallMs;
    this.#phase = { kind: 'runnable', sinceMs: this.#startedWallMs };
  }

  get runs(): readonly HostedRun[] {
    return [this];
  }

  get #slot(): HostSlot | undefined {
    return 'slot' in this.#phase ? this.#phase.slot : undefined;
  }

  get #settled(): boolean {
    return this.#phase.kind === 'settled';
  }

  get underWay(): CallUnderWay {
    const { skill, tenant, task = '' } = this.request;
    const waitsFor = this.#hostCalls.waitsFor ?? (this.isRunnable ? 'a host process' : null);
    const forMs = this.#ports.clock.monotonicMs() - this.#startMs;
    const { name, version } = skill.manifest;
    return { skill: name, version, tenant, task, forMs, waitsFor };
  }

  /**
   * Starts or resumes the run in a host. If the policy denies the run, the report says so and
   * nothing is sent.
   */
  async enter(slot: HostSlot): Promise<void> {
    if (this.#phase.kind !== 'runnable') return;
    const { sinceMs } = this.#phase;
    const entering: Phase = { kind: 'entering', slot };
    this.#phase = entering;
    notifyListener(this.request, ({ onHostWaited }) => onHostWaited?.(sinceMs));
    this.#begun ??= this.#begin();
    const begun = await this.#begun;
    if (!begun || this.#phase !== entering) return;
    this.#logs = begun;
    this.#execute(slot);
  }

  /** Starts an execution from the beginning. */
  #execute(slot: HostSlot): void {
    const { request, isRepeated } = this;
    const { resources: contract } = request;
    const { run, loadMs = 0, isSpare } = slot;
    const mustYield = isSpare || request.yieldsHost;
    const holdsHost = isResidentTurn(request) && !request.tape && !isRepeated && !mustYield;
    this.#phase = { kind: 'computing', slot };
    this.#holdsHost = holdsHost;
    [this.#callsInHost, this.#answersInHost, this.#logBytesInHost] = [0, 0, 0];
    this.#live.restart();
    const wallMs = Math.max(1, Math.ceil(contract.wallMs - this.#waitedMs));
    const cpuMs = Math.max(0, contract.cpuMs - (this.#restart?.cpuMs ?? 0));
    const resources = { ...contract, wallMs, cpuMs };
    const terms = { run, resources, loadMs, logs: this.#logs, isRepeated, holdsHost };
    const extraMs = request.entry?.kind === 'workflow' ? activationsExtraMs(request.entry) : 0;
    // The watchdog starts once the frame is written, because a slow write of a large input is not
    // the host's fault.
    slot.send(runFrameOf(request, terms), () =>
      this.#watch(slot, { ...resources, cpuMs: cpuMs + loadMs + extraMs }),
    );
  }

  /** Returns whether each package of the run may log. */
  async #begin(): Promise<readonly boolean[] | undefined> {
    const { grants, isAudit, entry } = this.request;
    const logs: boolean[] = [];
    for (const { principal } of membersOf(entry) ?? [this.#hostCalls.gate]) {
      const gate = { ...this.#hostCalls.gate, principal };
      const permitted = await guardedStart('run', gate);
      if (!permitted.ok) return void this.refuse(permitted);
      logs.push(grants.log === true && (isAudit ?? (await guardedStart('log', gate)).ok));
    }
    return logs;
  }

  #watch(slot: HostSlot, resources: ResourceContract): void {
    if (this.#settled || this.#slot !== slot) return;
    const onEnd = (kind: 'cpu' | 'wall' | 'machine') =>
      slot.endHost(kind === 'machine' ? KILLED : { kind });
    const { clock, timers } = this.#ports;
    const { processorTimes } = slot;
    this.#watchdog?.stop();
    this.#watchdog = new HostWatchdog({ clock, timers, processorTimes, resources, onEnd });
    // The node cannot see what an unsandboxed skill is waiting for, so it always counts as waiting.
    if (this.#isPlain || this.#awaitsAnswer) this.#watchdog.callsAreOpen(true);
  }

  get #awaitsAnswer(): boolean {
    return this.#callsInHost > this.#answersInHost - this.#live.partsInHost;
  }

  get isComputing(): boolean {
    return this.#phase.kind === 'entering' || this.#phase.kind === 'computing';
  }

  get isHolding(): boolean {
    return this.#holdsHost && this.#phase.kind === 'waiting';
  }

  /** Whether the run's next execution repeats an earlier one, and so needs a fresh realm. */
  get isRepeated(): boolean {
    return this.#calls > 0 || this.#restart !== undefined;
  }

  /** Whether the run needs a host now. */
  get isRunnable(): boolean {
    return this.#phase.kind === 'runnable';
  }

  get isInHost(): boolean {
    return this.#slot !== undefined;
  }

  /** Suspends the waiting run and releases its host. */
  suspend(): void {
    if (this.#phase.kind === 'settled') this.#phase = { kind: 'settled', slot: undefined };
    if (this.#phase.kind !== 'waiting') return;
    this.#watchdog?.stop();
    const { clock, timers } = this.#ports;
    const { sinceMs } = this.#phase;
    const waitedMs = this.#waitedMs + clock.monotonicMs() - sinceMs;
    const remainingMs = Math.max(0, this.request.resources.wallMs - waitedMs);
    const deadline = timers.after(remainingMs, () => this.endAs({ kind: 'wall' }));
    this.#phase = { kind: 'suspended', sinceMs, deadline };
  }

  /** Makes a computing run runnable again. It starts over in its next host. */
  leaveHost(): void {
    if (!this.isComputing) return;
    this.#watchdog?.stop();
    this.#phase = { kind: 'runnable', sinceMs: this.#ports.clock.wallMs() };
  }

  /** Ends the run as if its host had exited this way. */
  endAs(exit: SandboxExit): void {
    this.refuse(exitFailure(exit, this.#facts));
  }

  /**
   * Ends the run with a failure.
   * @param exit the exit of the host that it was assigned to
   */
  refuse(result: Result<never>, exit?: SandboxExit): void {
    this.#finish(result, { ...NOTHING_USED, ...(exit ? { exit } : {}) });
  }

  /**
   * Handles a frame from the host. Returns the protocol violation, if any, for which the host must
   * be killed.
   */
  receive(frame: HostFrame, frameBytes: number): string | undefined {
    if (frame.kind === 'ready') return 'a second ready frame';
    if (frame.kind === 'stray') return 'more stray errors than allowed';
    if (frame.run !== this.#slot?.run) return 'a frame for another run';
    if (this.#phase.kind === 'entering') return 'a frame before the run started';
    if (this.#settled) return 'a frame after the run ended';
    if (this.#batch && frame.kind !== 'done') return 'a host call or log line in a batch of turns';
    if (this.request.entry?.kind === 'workflow' && frame.kind !== 'done')
      return 'a host call or log line in a batch of activations';
    switch (frame.kind) {
      case 'call':
        return this.#receiveCall(withFetchHint(frame), frameBytes);
      case 'abort':
        return void this.#hostCalls.abortFetch(frame.seq);
      case 'log':
        return this.#receiveLog(frame);
      case 'item':
        return this.#live.emit(frame.value);
      case 'waits':
        if (frame.answered !== this.#answersInHost) return undefined;
        if (!this.#replayer) this.#startWaiting();
        else if (this.request.isAudit)
          this.#diverged({
            at: this.#callsInHost,
            found: 'a wait for an answer',
            expected: 'the end of the run',
          });
        return undefined;
      case 'restart':
        return this.#receiveRestart(frame, this.#slot);
      case 'done':
        this.#receiveDone(frame);
        return undefined;
    }
  }

  get #batch(): readonly BatchedTurn[] | undefined {
    const { entry } = this.request;
    return entry?.kind === 'actor' ? entry.batch : undefined;
  }

  get #isPlain(): boolean {
    return this.request.skill.manifest.sandbox === false;
  }

  get skill(): string {
    return this.#facts.skill;
  }

  /** Whether this node made the call for the given workflow run. */
  isOf(run: string): boolean {
    const { task, isDelegated } = this.request;
    return !isDelegated && task?.startsWith(`${run}/`) === true;
  }

  /** Ends the run for a halt order and aborts its in-flight host calls. Returns their number. */
  halt(error: SkeinError): number {
    const inFlight = this.#settled ? 0 : this.#inFlight;
    this.refuse({ ok: false, error });
    return inFlight;
  }

  #abandon(error: SkeinError): void {
    if (this.#settled) return;
    this.halt(error);
    this.#slot?.endHost(KILLED);
  }

  /**
   * Handles the host's exit. An external kill is not the run's fault, so the run resumes in another
   * host.
   */
  hostEnded(exit: SandboxExit): void {
    if (this.#settled) return;
    if (this.#isLimitInDoubt(exit.kind)) return this.#leaveSharedHost(exit.kind);
    const isLost = exit.kind === 'killed' && this.#ports.changed && !this.#isPlain;
    if (!isLost) return this.refuse(exitFailure(exit, this.#facts), exit);
    if (this.#phase.kind === 'waiting') {
      this.suspend();
      return this.#ports.changed?.();
    }
    const { length } = this.#recorder.answers;
    this.#hostsLost = length > this.#answersAtLastLoss ? 1 : this.#hostsLost + 1;
    this.#answersAtLastLoss = length;
    if (this.#hostsLost > HOSTS_LOST_MAX) return this.refuse(exitFailure(exit, this.#facts), exit);
    notifyListener(this.request, ({ onHostLost }) => onHostLost?.());
    this.leaveHost();
    this.#ports.changed?.();
  }

  /**
   * A shared host has less free memory than one of the actor's own, and spends more CPU time on garbage. No turn
   * may fail for that, so one that reaches a limit there is executed again. Lanes and batches have their own retries.
   */
  #isLimitInDoubt(limit: SandboxExit['kind']): boolean {
    const isTurn = this.request.entry?.kind === 'actor' && !this.#batch;
    const isShared = this.#slot?.isShared === true && this.#ports.changed !== undefined;
    return isTurn && isShared && this.isComputing && (limit === 'cpu' || limit === 'heap');
  }

  #leaveSharedHost(limit: SandboxExit['kind']): void {
    // A host that the watchdog has ended reports no CPU time.
    if (limit === 'cpu') this.#discardedCpuMs ||= this.request.resources.cpuMs;
    this.needsOwnHost = true;
    this.leaveHost();
    this.#ports.changed?.();
  }

  get #inFlight(): number {
    return this.#recorder.openCalls;
  }

  #startWaiting(): void {
    if (this.#phase.kind !== 'computing') return;
    const { slot } = this.#phase;
    this.#phase = { kind: 'waiting', slot, sinceMs: this.#ports.clock.monotonicMs() };
    this.#ports.changed?.();
  }

  #stopWaiting(): void {
    const phase = this.#phase;
    if (phase.kind !== 'waiting' && phase.kind !== 'suspended') return;
    const { clock, changed } = this.#ports;
    this.#waitedMs += clock.monotonicMs() - phase.sinceMs;
    if (phase.kind === 'waiting') {
      this.#phase = { kind: 'computing', slot: phase.slot };
      return;
    }
    phase.deadline.cancel();
    this.#phase = { kind: 'runnable', sinceMs: clock.wallMs() };
    changed?.();
  }

  #receiveRestart(frame: RestartFrame, slot: HostSlot): string | undefined {
    if (this.#restart || !isResidentTurn(this.request) || this.#phase.kind !== 'computing')
      return 'a restart that is not allowed';
    this.#restart = frame;
    this.#watchdog?.stop();
    this.#execute(slot);
    return undefined;
  }

  #receiveCall(frame: CallFrame, frameBytes: number): string | undefined {
    const { hostCalls, hostCallsInFlight, hostCallsPerSecond } = this.request.resources;
    this.#callsInHost++;
    if (frame.seq !== this.#callsInHost) return 'a call out of order';
    if (frame.name === 'secret.get') this.#secretCalls.add(frame.seq);
    if (this.#callsInHost <= this.#calls) {
      this.#receiveRepeatedCall(frame);
      return undefined;
    }
    this.#calls++;
    if (this.#calls > hostCalls) return 'more calls than the contract allows';
    const isInherited = this.#recorder.hasInherited(frame.seq);
    if (isInherited) this.#inheritedCalls++;
    if (this.#calls - this.#inheritedCalls > callsWithin(hostCallsPerSecond, this.#elapsedWallMs()))
      return 'more calls per second than allowed';
    this.#argumentBytes += frameBytes;
    if (this.#argumentBytes > argumentBytesMax(this.request))
      return 'more argument bytes than allowed';
    if (isInherited) {
      this.#receiveRepeatedCall(frame);
      return undefined;
    }
    if (this.#inFlight >= hostCallsInFlight) return 'more calls in flight than allowed';
    this.#recorder.called(frame);
    this.#watchdog?.callsAreOpen(true);
    if (this.#replayer) this.#replay(this.#replayer, frame);
    else if (this.#hold?.admit(frame) !== false) void this.#serve(frame);
    return undefined;
  }

  /** Handles a call that the run already made in a previous host, or before it was held. */
  #receiveRepeatedCall(frame: CallFrame): void {
    this.#watchdog?.callsAreOpen(true);
    const divergence = this.#recorder.divergenceOf(frame);
    if (divergence) return this.#diverged(divergence);
    if (this.#recorder.hasInherited(frame.seq) || this.#recorder.knows(frame))
      return this.#deliverAnswers();
    this.#failRepetition();
  }

  /** The re-execution diverged, so the run fails for the reason that ended its previous execution. */
  #failRepetition(): void {
    const { ending } = this.#restart ?? {};
    const reason = ending && resultOf(redactedEnding(ending, this.#secrets), this.#facts);
    this.refuse(reason?.ok === false ? reason : exitFailure(KILLED, this.#facts), KILLED);
    this.#slot?.endHost(KILLED);
  }

  /**
   * Returns the elapsed wall-clock time, which never decreases. A replay is not rate-limited,
   * because its calls must match the effect log.
   */
  #elapsedWallMs(): number {
    if (this.#replayer) return Number.POSITIVE_INFINITY;
    this.#latestWallMs = Math.max(this.#latestWallMs, this.#ports.clock.wallMs());
    return this.#latestWallMs - this.#startedWallMs;
  }

  async #serve(call: HostCall): Promise<void> {
    if (this.#stopped)
      return this.#answer({ seq: call.seq, answer: this.#stopped, atMs: this.#virtualMs });
    // A timer advances the virtual clock by its full delay, whatever the node's clock says.
    const dueMs = call.name === WAIT ? this.#virtualMs + Number(call.args[0]) : 0;
    const { result, endWallMs } = await this.#hostCalls.serve(
      call,
      this.#checkpoints?.beforeCall(call.name, isKeyed(call, this.request)),
      call.fetch?.isLive && this.#hold && this.#partSinkOf(call),
    );
    if (!result.ok && this.request.entry?.kind === 'actor' && hostWaitIn(result.error))
      this.#stopped ??= result;
    if (this.#hold?.passes(call, result) !== false)
      this.#answer({
        seq: call.seq,
        answer: result,
        atMs: Math.floor(Math.max(endWallMs, dueMs || 0)),
      });
    if (this.#hold?.ending) this.#abandon(this.#hold.ending);
  }

  #partSinkOf({ seq }: HostCall): PartSink {
    return async (value) => {
      const atMs = Math.floor(this.#ports.clock.wallMs());
      this.#answer({ seq, answer: { ok: true, value }, atMs, isPart: true });
      return this.#live.countPart(jsonBytes(value));
    };
  }

  #replay(replayer: EffectReplayer, call: CallFrame): void {
    const due = replayer.call(call);
    if ('found' in due) return this.#diverged(due);
    const held = replayer.heldAt(call.seq);
    if (held) return this.#abandon(held);
    for (const each of due) this.#answer(each);
  }

  #diverged(at: { at: number; found: string; expected: string }): void {
    const error = skeinError('TAPE_DIVERGED', { skill: this.#facts.skill, ...at });
    this.refuse({ ok: false, error }, KILLED);
    this.#slot?.endHost(KILLED);
  }

  #answer({ seq, answer, atMs, isPart }: DueAnswer): void {
    if (this.#settled) return;
    this.#virtualMs = Math.max(this.#virtualMs, atMs);
    if (isPart) this.#recorder.received(seq, answer, this.#virtualMs);
    else this.#recorder.answered(seq, answer, this.#virtualMs);
    this.#checkpoints?.update();
    this.#stopWaiting();
    if (this.#phase.kind === 'computing') this.#deliverAnswers();
  }

  /**
   * Delivers recorded answers in their original order, each only after the guest has made the call.
   */
  #deliverAnswers(): void {
    const { answers } = this.#recorder;
    for (
      let next = answers[this.#answersInHost];
      next && next.seq <= this.#callsInHost;
      next = answers[this.#answersInHost]
    ) {
      this.#answersInHost++;
      if (isPart(next)) this.#live.partsInHost++;
      this.#deliverAnswer(next);
    }
    if (!this.#awaitsAnswer && !this.#isPlain) this.#watchdog?.callsAreOpen(false);
  }

  #deliverAnswer({ seq, name, answer, atMs = 0 }: TapedEffect): void {
    if (!this.#slot || !answer) return;
    if (answer.ok && this.#secretCalls.has(seq) && !this.#secrets.includes(String(answer.value)))
      this.#secrets.push(String(answer.value));
    const head = { kind: 'answer', run: this.#slot.run, seq, atMs } as const;
    if (answer.ok)
      return this.#slot.send({
        ...head,
        ok: true,
        ...(isPart({ name }) && { isPart: true }),
        value: deliveredValue(this.request, answer.value),
      });
    const { code, message, retryable, details } = answer.error;
    const isForFetch = code.startsWith('EGRESS_') || 'guard' in (details ?? {});
    const more = isForFetch && { details: details as Json };
    this.#slot.send({ ...head, ok: false, code, message, retryable, ...more });
  }

  #receiveLog(frame: LogFrame): string | undefined {
    const { resources } = this.request;
    this.#logBytesInHost +=
      Buffer.byteLength(frame.message) + jsonBytes(frame.fields) + LOG_LINE_BYTES;
    if (this.#logBytesInHost > UTF8_BYTES_MAX * resources.logBytes + LOG_NOTICE_BYTES)
      return 'more log output than the contract allows';
    // This line was already logged in a previous host.
    if (this.#logBytesInHost <= this.#logBytes) return undefined;
    this.#logBytes = this.#logBytesInHost;
    if (this.#replayer || this.#stopped) return undefined;
    const line = logLine(redactedLine(frame, this.#secrets), originOf(this.request));
    notifyListener(this.request, ({ effects }) => effects.log?.(line));
    return undefined;
  }

  /** Returns a function that logs an error under this run, also after the run has ended. */
  strayLog(): (message: string) => void {
    return strayLogOf(this.request.effects.log, originOf(this.request), this.#secrets);
  }

  #receiveDone({ ending, cpuMs, heapBytes, limitTouched, isBroken }: DoneFrame): void {
    if (ending.kind === 'limit' && this.#isLimitInDoubt(ending.limit)) {
      this.#discardedCpuMs = cpuMs;
      return this.#slot?.endHost({ kind: ending.limit });
    }
    const result = resultOf(redactedEnding(ending, this.#secrets), this.#facts);
    const missing = ending.kind === 'limit' ? undefined : this.#replayer?.missing();
    if (missing) return this.#diverged(missing);
    // Its state would not reflect a call that a module variable had caused.
    const hasSkippedCalls = isResidentTurn(this.request) && this.#callsInHost < this.#calls;
    if (result.ok && hasSkippedCalls) return this.#failRepetition();
    const exit = ending.kind === 'limit' ? { exit: { kind: ending.limit } } : {};
    const spentMs = cpuMs + (this.#restart?.cpuMs ?? 0);
    this.#finish(result, { ...exit, cpuMs: spentMs, heapBytes, limitTouched });
    if (isBroken) this.#slot?.endHost(KILLED);
    if (ending.kind === 'limit') this.#slot?.endHost({ kind: ending.limit });
  }

  /** Returns the size of an output. A batch of turns or activations is neither verified nor replayed, so it has no hash. */
  #measure(output: Json): { readonly outputBytes: number; readonly outputHash?: string } {
    if (this.request.entry?.kind === 'workflow')
      return { outputBytes: splitBytesOf(splitJson(output)) };
    if (this.#batch) return { outputBytes: jsonBytes(output) };
    const json = canonicalJson(output);
    return { outputBytes: Buffer.byteLength(json), outputHash: hash('sha256', json) };
  }

  #finish(
    ended: Result<Json>,
    host: { exit?: SandboxExit; cpuMs: number; heapBytes: number; limitTouched: boolean },
  ): void {
    if (this.#settled) return;
    const result = this.#stopped ?? ended;
    if (this.#phase.kind === 'suspended') this.#phase.deadline.cancel();
    this.#phase = { kind: 'settled', slot: this.#slot };
    this.#watchdog?.stop();
    this.#checkpoints?.stop();
    this.#callerDeadline?.cancel();
    // Aborting creates an error with a stack trace, which is costly, so it is skipped if there were
    // no calls.
    if (this.#calls > 0) this.#hostCalls.abort();
    const { seed, startWallMs } = initialStateOf(this.request);
    const held = this.#hold?.ending && this.#hold.held;
    const { outputBytes, ...hashed } = result.ok ? this.#measure(result.value) : { outputBytes: 0 };
    const tape = this.#recorder.tape(seed, Math.floor(startWallMs), held);
    const isTooLong =
      this.#argumentBytes + this.#hostCalls.answerBytes + this.#live.partBytes + outputBytes >
      REPORT_BYTES;
    const cpuMs = Math.max(
      host.cpuMs,
      host.exit?.kind === 'cpu' ? this.request.resources.cpuMs : 0,
    );
    const hitLimit = !result.ok && LIMIT_CODES.has(result.error.code);
    this.#settle({
      result,
      ...hashed,
      limitTouched: host.limitTouched || hitLimit || isTooLong,
      ...(host.exit ? { exit: host.exit } : {}),
      tape: withKeyOrder(this.request, isTooLong ? { ...tape, effects: [] } : tape),
      usage: {
        wallMs: this.#ports.clock.monotonicMs() - this.#startMs,
        cpuMs: cpuMs + this.#discardedCpuMs,
        heapPeakBytes: host.heapBytes,
        hostCalls: this.#calls - this.#inheritedCalls,
        egressBytes: this.#hostCalls.egressBytes,
        tokens: 0,
        outputBytes,
        logBytes: this.#logBytes,
      },
    });
  }
}
