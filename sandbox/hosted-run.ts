/**
 * One run, as the node sees it: serves the host's calls or plays them from a tape, counts what the run uses, holds the
 * wall-clock watchdog, and settles exactly once. After that nothing is served and nothing is recorded.
 *
 * A run outlives its host process. It can leave it while it waits for an answer, or lose it, and goes on in another from its own tape: its code does
 * again what it did, gets the answers that it had, and asks nobody twice.
 */

import { createHash } from 'node:crypto';
import {
  type Clock,
  canonicalJson,
  type Json,
  type ProcessorTimes,
  type ResourceContract,
  type Result,
  type SandboxExit,
  type SkeinError,
  skeinError,
  type TenantId,
  type TimerHandle,
  type Timers,
} from '../contracts/index.ts';
import { LOG_LINE_BYTES } from './budget.ts';
import { callsWithin } from './call-rate.ts';
import { WAIT } from './call-table.ts';
import { logLine } from './capabilities/log.ts';
import {
  type EffectAnswer,
  type EffectTape,
  type TapedEffect,
  TapePlayer,
  TapeRecorder,
} from './effect-tape.ts';
import { HostCalls, jsonBytes, tell } from './host-calls.ts';
import {
  type AnswerFrame,
  ARGUMENT_BOUNDS,
  type CallFrame,
  type DoneFrame,
  type HostFrame,
  type LogFrame,
  type RunFrame,
} from './host-frames.ts';
import { HostPatience } from './host-patience.ts';
import { guardedStart } from './policy/gate.ts';
import { NOBODY_WAITS, type RunReport, type RunRequest } from './run-request.ts';
import { rulesOf } from './run-rules.ts';
import { exitFailure, type RunFacts, resultOf } from './violations.ts';

export interface HostedRunPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Told when it waits and when it can go on. Without it a run ends with its host. */
  readonly changed?: () => void;
}

/** A host process, as far as the run in it may use it. */
export interface HostSeat {
  /** Names the run in that process. */
  readonly run: number;
  /** Whoever sends a run has seen to it that the host has the module, and that it reads. @param sent once all of it has left this process */
  readonly send: (frame: RunFrame | AnswerFrame, sent?: () => void) => void;
  /** Of the host process. */
  readonly processorTimes: () => ProcessorTimes | undefined;
  /** Processor time that it may take to load the module. */
  readonly loadMs?: number;
  /** Ends the host process. The run is told through `hostEnded`. */
  readonly endHost: (exit: SandboxExit) => void;
}

/** Hosts that a run may lose to whoever kills them, without an answer more from one to the next. */
const LOST_MAX = 3;
export const KILLED = { kind: 'killed', signal: 'SIGKILL' } as const;
const NOTHING_USED = { cpuMs: 0, heapBytes: 0, limitTouched: false };

/** The guest counts characters, each at most three bytes in UTF-8; the node counts bytes, and what a frame adds. */
const UTF8_BYTES_MAX = 3;
const CALL_FRAME_BYTES = 100;
const argumentBytesMax = (calls: number): number =>
  UTF8_BYTES_MAX * ARGUMENT_BOUNDS.totalBytes + calls * CALL_FRAME_BYTES;

const LIMIT_CODES = new Set([
  'SKILL_CPU_EXCEEDED',
  'SKILL_WALL_EXCEEDED',
  'SKILL_HEAP_EXCEEDED',
  'HOST_CALLS_EXCEEDED',
  'LOG_EXCEEDED',
]);

/** A call of a skill that has not ended. */
export interface CallUnderWay {
  readonly skill: string;
  readonly version: string;
  readonly tenant: TenantId;
  /** `run/step/index` in a run. */
  readonly task: string;
  readonly forMs: number;
  /** What it has asked the node for and not yet got: `http.request https://api.example.com/`. Null while it computes. */
  readonly waitsFor: string | null;
}

/** One run in a host process: it answers host calls, keeps the limits and reports. */
export class HostedRun {
  readonly report: Promise<RunReport>;
  readonly request: RunRequest;
  readonly #ports: HostedRunPorts;
  readonly #settle: (report: RunReport) => void;
  readonly #recorder = new TapeRecorder();
  readonly #player: TapePlayer | undefined;
  readonly #startMs: number;
  readonly #startedWallMs: number;
  #latestWallMs: number;
  readonly #beginsAtMs: number;
  /** What the policy lets it do; undefined when it denies the run. */
  #begun: Promise<{ readonly log: boolean } | undefined> | undefined;
  #seat: HostSeat | undefined;
  #patience: HostPatience | undefined;
  /** Of the code in this host: the calls that it has made, the answers it was given, and what it wrote. */
  #made = 0;
  #told = 0;
  #wroteBytes = 0;
  readonly #facts: RunFacts;
  readonly #hostCalls: HostCalls;
  #hasBegun = false;
  #settled = false;
  /** Of the monotonic clock: since then it does nothing but wait. */
  #waitsSinceMs: number | undefined;
  #waitedMs = 0;
  /** Ends it when it has waited for too long while it is in no host. */
  #waitsNoLonger: TimerHandle | undefined;
  readonly #nobodyHears: TimerHandle | undefined;
  #canGoOn = true;
  /** By the clock on the wall. */
  #canGoOnSinceMs: number;
  #lost = 0;
  /** Answers that it had when it lost the last one. */
  #lostAt = 0;
  #virtualMs: number;
  #calls = 0;
  #argumentBytes = 0;
  #logBytes = 0;

  constructor(request: RunRequest, ports: HostedRunPorts) {
    const { promise, resolve } = Promise.withResolvers<RunReport>();
    this.report = promise;
    this.#settle = resolve;
    this.request = request;
    this.#ports = ports;
    this.#player = request.tape ? new TapePlayer(request.tape) : undefined;
    this.#beginsAtMs = Math.floor(this.#worldStart().startWallMs);
    this.#virtualMs = this.#beginsAtMs;
    this.#facts = {
      skill: request.skill.manifest.name,
      module: request.skill,
      resources: request.resources,
      callError: (seq) => this.#recorder.errorOf(seq),
    };
    this.#hostCalls = new HostCalls(request, ports);
    const { timeLeftMs = Number.POSITIVE_INFINITY } = request;
    if (timeLeftMs !== Number.POSITIVE_INFINITY)
      this.#nobodyHears = ports.timers.after(timeLeftMs, () => this.#giveUp());
    this.#startMs = ports.clock.monotonicMs();
    this.#startedWallMs = ports.clock.wallMs();
    this.#latestWallMs = this.#startedWallMs;
    this.#canGoOnSinceMs = this.#startedWallMs;
  }

  get underWay(): CallUnderWay {
    const { skill, tenant, task = '' } = this.request;
    const waitsFor = this.#hostCalls.waitsFor ?? (this.canGoOn ? 'a host process' : null);
    const forMs = this.#ports.clock.monotonicMs() - this.#startMs;
    const { name, version } = skill.manifest;
    return { skill: name, version, tenant, task, forMs, waitsFor };
  }

  /** Begins it in a host, or goes on with it there. When the policy denies the run as a whole, the report says so and nothing is sent. */
  async enter(seat: HostSeat): Promise<void> {
    this.#seat = seat;
    this.#canGoOn = false;
    tell(this.request, ({ onHostWaited }) => onHostWaited?.(this.#canGoOnSinceMs));
    this.#hasBegun = false;
    [this.#made, this.#told, this.#wroteBytes] = [0, 0, 0];
    this.#begun ??= this.#begin();
    const begun = await this.#begun;
    if (!begun || this.#settled || this.#seat !== seat) return;
    const { skill, input, entry = { kind: 'skill' }, resources: contract, task } = this.request;
    const { loadMs = 0 } = seat;
    const wallMs = Math.max(1, Math.ceil(contract.wallMs - this.#waitedMs));
    const resources = { ...contract, wallMs };
    this.#hasBegun = true;
    const frame: RunFrame = {
      kind: 'run',
      run: seat.run,
      input,
      entry: entry.kind,
      rules: rulesOf(skill.manifest, entry),
      resources,
      loadMs,
      argumentCap: ARGUMENT_BOUNDS,
      log: begun.log,
      seed: seedWords(this.#worldStart().seed),
      startWallMs: this.#beginsAtMs,
      webAssembly: skill.manifest.webAssembly === true,
      ...(this.#isPlain ? { callId: task ?? '' } : {}),
    };
    // A large input takes its time where this thread is busy, which is no fault of the host.
    const cpuMs = contract.cpuMs + loadMs;
    seat.send(frame, () => this.#watch(seat, { ...resources, cpuMs }));
  }

  async #begin(): Promise<{ readonly log: boolean } | undefined> {
    const permitted = await guardedStart('run', this.#hostCalls.gate);
    if (!permitted.ok) {
      this.refuse(permitted);
      return undefined;
    }
    const { grants, isAudit } = this.request;
    if (grants.log !== true) return { log: false };
    return { log: isAudit ?? (await guardedStart('log', this.#hostCalls.gate)).ok };
  }

  #watch(seat: HostSeat, resources: ResourceContract): void {
    if (this.#settled || this.#seat !== seat) return;
    const onEnd = (kind: 'cpu' | 'wall' | 'machine') =>
      seat.endHost(kind === 'machine' ? KILLED : { kind });
    const { processorTimes } = seat;
    this.#patience = new HostPatience({ ...this.#ports, processorTimes, resources, onEnd });
    // What a skill without the sandbox waits for is not known here.
    if (this.#isPlain || this.#made > this.#told) this.#patience.callsAreOpen(true);
  }

  /** Whether its host cannot be given to another: it does something there that is not only to wait for an answer. */
  get isComputing(): boolean {
    return !this.#settled && this.isInHost && this.#waitsSinceMs === undefined;
  }

  /** Whether it needs a host now. */
  get canGoOn(): boolean {
    return this.#canGoOn && !this.#settled;
  }

  get isInHost(): boolean {
    return this.#seat !== undefined;
  }

  /** Gives up its host while it waits. */
  leave(): void {
    this.#seat = undefined;
    if (this.#settled) return;
    this.#patience?.stop();
    const { clock, timers } = this.#ports;
    const waitsForMs = clock.monotonicMs() - (this.#waitsSinceMs ?? 0);
    const restMs = this.request.resources.wallMs - this.#waitedMs - waitsForMs;
    this.#waitsNoLonger = timers.after(Math.max(0, restMs), () => this.endAs({ kind: 'wall' }));
  }

  /** Ends it as if its host had ended like that. */
  endAs(exit: SandboxExit): void {
    this.refuse(exitFailure(exit, this.#facts));
  }

  /** Ends it with that. @param exit of the host that it was to have */
  refuse(result: Result<never>, exit?: SandboxExit): void {
    this.#finish(result, { ...NOTHING_USED, ...(exit ? { exit } : {}) });
  }

  /** @returns why the host must be ended, when it says what no honest host says */
  receive(frame: HostFrame, frameBytes: number): string | undefined {
    if (frame.kind === 'ready') return 'a second ready';
    if (frame.run !== this.#seat?.run) return 'a frame of another run';
    if (!this.#hasBegun) return 'a frame before the first';
    if (this.#settled) return 'a frame after the last';
    switch (frame.kind) {
      case 'call':
        return this.#receiveCall(frame, frameBytes);
      case 'log':
        return this.#receiveLog(frame);
      case 'waits':
        if (frame.answered !== this.#told) return undefined;
        if (!this.#player) this.#waits();
        else if (this.request.isAudit)
          this.#diverged({
            at: this.#made,
            found: 'a wait for an answer',
            expected: 'the end of the run',
          });
        return undefined;
      case 'done':
        this.#receiveDone(frame);
        return undefined;
    }
  }

  get #isPlain(): boolean {
    return this.request.skill.manifest.sandbox === false;
  }

  get skill(): string {
    return this.#facts.skill;
  }

  /** Whether it makes a call of that run of a plan. */
  isOf(run: string): boolean {
    return this.request.task?.startsWith(`${run}/`) ?? false;
  }

  /** Ends the run as the kill switch wants it; host calls in flight are given up. @returns how many there were */
  halt(error: SkeinError): number {
    const inFlight = this.#settled ? 0 : this.#inFlight;
    this.refuse({ ok: false, error });
    return inFlight;
  }

  #giveUp(): void {
    this.halt(NOBODY_WAITS);
    this.#seat?.endHost(KILLED);
  }

  /** A host that somebody killed says nothing about the run: it goes on in another. */
  hostEnded(exit: SandboxExit): void {
    if (this.#settled) return;
    const isLost = exit.kind === 'killed' && this.#ports.changed && !this.#isPlain;
    if (!isLost) return this.refuse(exitFailure(exit, this.#facts), exit);
    if (this.#waitsSinceMs !== undefined) return this.leave();
    const { length } = this.#recorder.answers;
    this.#lost = length > this.#lostAt ? 1 : this.#lost + 1;
    this.#lostAt = length;
    if (this.#lost > LOST_MAX) return this.refuse(exitFailure(exit, this.#facts), exit);
    tell(this.request, ({ onHostLost }) => onHostLost?.());
    this.#seat = undefined;
    this.#patience?.stop();
    this.#wantsHost();
  }

  #wantsHost(): void {
    this.#canGoOn = true;
    this.#canGoOnSinceMs = this.#ports.clock.wallMs();
    this.#ports.changed?.();
  }

  get #inFlight(): number {
    return this.#calls - this.#recorder.answers.length;
  }

  #waits(): void {
    this.#waitsSinceMs = this.#ports.clock.monotonicMs();
    this.#ports.changed?.();
  }

  #waitsNoMore(): void {
    this.#waitsNoLonger?.cancel();
    if (this.#waitsSinceMs === undefined) return;
    this.#waitedMs += this.#ports.clock.monotonicMs() - this.#waitsSinceMs;
    this.#waitsSinceMs = undefined;
  }

  #worldStart(): Pick<EffectTape, 'seed' | 'startWallMs'> {
    return this.request.tape ?? this.request;
  }

  #receiveCall(frame: CallFrame, frameBytes: number): string | undefined {
    const { hostCalls, hostCallsInFlight, hostCallsPerSecond } = this.request.resources;
    this.#made++;
    if (frame.seq !== this.#made) return 'a call out of order';
    if (this.#made <= this.#calls) {
      this.#madeAgain(frame);
      return undefined;
    }
    this.#calls++;
    if (this.#calls > hostCalls) return 'more calls than the contract allows';
    if (this.#calls > callsWithin(hostCallsPerSecond, this.#elapsedWallMs()))
      return 'more calls a second than allowed';
    this.#argumentBytes += frameBytes;
    if (this.#argumentBytes > argumentBytesMax(hostCalls)) return 'more arguments than allowed';
    if (this.#inFlight > hostCallsInFlight) return 'more calls at once than allowed';
    this.#recorder.called(frame);
    this.#patience?.callsAreOpen(true);
    if (this.#player) this.#replay(this.#player, frame);
    else void this.#serve(frame);
    return undefined;
  }

  /** A call of which the host before this one has told. */
  #madeAgain(frame: CallFrame): void {
    this.#patience?.callsAreOpen(true);
    if (this.#recorder.knows(frame)) return this.#tellAnswers();
    // Whatever made it go another way: the run was lost with its host.
    this.refuse(exitFailure(KILLED, this.#facts), KILLED);
    this.#seat?.endHost(KILLED);
  }

  /** By the clock that answers bear; it never goes back. A replay has no time of its own: its calls are those of the tape. */
  #elapsedWallMs(): number {
    if (this.#player) return Number.POSITIVE_INFINITY;
    this.#latestWallMs = Math.max(this.#latestWallMs, this.#ports.clock.wallMs());
    return this.#latestWallMs - this.#startedWallMs;
  }

  async #serve(call: CallFrame): Promise<void> {
    // Whatever the clock of the node says, so much is over for the run then.
    const dueMs = call.name === WAIT ? this.#virtualMs + Number(call.args[0]) : 0;
    const { result, endWallMs } = await this.#hostCalls.serve(call);
    this.#answer(call.seq, result, Math.floor(Math.max(endWallMs, dueMs || 0)));
  }

  #replay(player: TapePlayer, call: CallFrame): void {
    const due = player.call(call);
    if ('found' in due) return this.#diverged(due);
    for (const { seq, answer, atMs } of due) this.#answer(seq, answer, atMs);
  }

  #diverged(at: { at: number; found: string; expected: string }): void {
    const error = skeinError('TAPE_DIVERGED', { skill: this.#facts.skill, ...at });
    this.refuse({ ok: false, error }, KILLED);
    this.#seat?.endHost(KILLED);
  }

  #answer(seq: number, answer: EffectAnswer, atMs: number): void {
    if (this.#settled) return;
    this.#virtualMs = Math.max(this.#virtualMs, atMs);
    this.#recorder.answered(seq, answer, this.#virtualMs);
    this.#waitsNoMore();
    if (this.#seat) this.#tellAnswers();
    else if (!this.#canGoOn) this.#wantsHost();
  }

  /** Gives the code in this host what there is for it, in the order in which it came, each once it has asked. */
  #tellAnswers(): void {
    const { answers } = this.#recorder;
    for (
      let next = answers[this.#told];
      next && next.seq <= this.#made;
      next = answers[this.#told]
    ) {
      this.#told++;
      this.#tellAnswer(next);
    }
    if (this.#told === this.#made && !this.#isPlain) this.#patience?.callsAreOpen(false);
  }

  #tellAnswer({ seq, answer, atMs = 0 }: TapedEffect): void {
    if (!this.#seat || !answer) return;
    const head = { kind: 'answer', run: this.#seat.run, seq, atMs } as const;
    if (answer.ok) return this.#seat.send({ ...head, ok: true, value: answer.value });
    const { code, message, retryable } = answer.error;
    this.#seat.send({ ...head, ok: false, code, message, retryable });
  }

  #receiveLog(frame: LogFrame): string | undefined {
    const { tenant, skill, correlationId, attempt, resources, task } = this.request;
    this.#wroteBytes += Buffer.byteLength(frame.message) + jsonBytes(frame.fields) + LOG_LINE_BYTES;
    if (this.#wroteBytes > UTF8_BYTES_MAX * resources.logBytes)
      return 'more log than the contract allows';
    // It was written before, in another host.
    if (this.#wroteBytes <= this.#logBytes) return undefined;
    this.#logBytes = this.#wroteBytes;
    if (this.#player) return undefined;
    const origin = {
      tenant,
      skill: skill.manifest.name,
      correlationId,
      attempt,
      ...(task === undefined ? {} : { task }),
    };
    tell(this.request, ({ effects }) => effects.log?.(logLine(frame, origin)));
    return undefined;
  }

  #receiveDone({ ending, cpuMs, heapBytes, limitTouched, isBroken }: DoneFrame): void {
    const result = resultOf(ending, this.#facts);
    const missing = ending.kind === 'limit' ? undefined : this.#player?.missing();
    if (missing) return this.#diverged(missing);
    const exit = ending.kind === 'limit' ? { exit: { kind: ending.limit } } : {};
    this.#finish(result, { ...exit, cpuMs, heapBytes, limitTouched });
    if (isBroken) this.#seat?.endHost(KILLED);
    if (ending.kind === 'limit') this.#seat?.endHost({ kind: ending.limit });
  }

  #finish(
    result: Result<Json>,
    host: { exit?: SandboxExit; cpuMs: number; heapBytes: number; limitTouched: boolean },
  ): void {
    if (this.#settled) return;
    this.#settled = true;
    this.#patience?.stop();
    this.#waitsNoMore();
    this.#nobodyHears?.cancel();
    // An abort is an error with a stack, which costs more than the rest of this.
    if (this.#calls > 0) this.#hostCalls.giveUp();
    const { seed, startWallMs } = this.#worldStart();
    // As many bytes as the output's JSON: only the order of keys differs.
    const canonical = result.ok ? canonicalJson(result.value) : undefined;
    this.#settle({
      result,
      ...(canonical === undefined ? {} : { outputHash: sha256(canonical).toString('hex') }),
      limitTouched: host.limitTouched || (!result.ok && LIMIT_CODES.has(result.error.code)),
      ...(host.exit ? { exit: host.exit } : {}),
      tape: this.#recorder.tape(seed, Math.floor(startWallMs)),
      usage: {
        wallMs: this.#ports.clock.monotonicMs() - this.#startMs,
        cpuMs:
          host.exit?.kind === 'cpu'
            ? Math.max(host.cpuMs, this.request.resources.cpuMs)
            : host.cpuMs,
        heapPeakBytes: host.heapBytes,
        hostCalls: this.#calls,
        egressBytes: this.#hostCalls.egressBytes,
        tokens: 0,
        outputBytes: Buffer.byteLength(canonical ?? ''),
        logBytes: this.#logBytes,
      },
    });
  }
}

const sha256 = (text: string): Buffer => createHash('sha256').update(text).digest();

const seedWords = (seed: string): number[] => {
  const digest = sha256(seed);
  return [0, 4, 8, 12].map((at) => digest.readUInt32BE(at));
};
