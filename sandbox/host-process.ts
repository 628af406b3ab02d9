/**
 * One host process, seen from the node: one tenant for its life, one run at a time, believed in nothing. Whatever it says
 * is bounded and checked; whatever it does, SIGKILL ends it. Every end has one typed `SandboxExit`, the first that happened.
 */
import {
  type Clock,
  canonicalJson,
  describeSandboxExit,
  failure,
  type Json,
  LIMITS,
  type ProcessExit,
  type Processes,
  type ProcessHandle,
  type ProcessSpec,
  type Result,
  type SandboxExit,
  success,
  type TenantId,
  type TimerHandle,
  type Timers,
} from '../contracts/index.ts';
import { type FrameBudget, frameBudget, IDLE_FRAMES, loadMsOf, memoryClassOf } from './budget.ts';
import { encodeFrame, FrameReader } from './frame-codec.ts';
import { type NodeFrame, parseHostFrame, type ReadyFrame } from './host-frames.ts';
import { type CallUnderWay, HostedRun } from './hosted-run.ts';
import type { HaltJudge } from './kill-switch/standing-orders.ts';
import { HOST_PRIORITY } from './launch.ts';
import { RUN_IS_OVER, type RunReport, type RunRequest } from './run-request.ts';
import { startFailure } from './start-failure.ts';
import { withoutMap } from './thrown-error.ts';
import { exitOfDeath } from './violations.ts';

/** Of processor time: most calls are over by then. */
const LONG_MS = 10_000;
/** To ask the kernel costs more than a short call does. */
const LOOK_EVERY_MS = 1_000;
/** Kept of what the process writes to stderr: V8's last words. */
const STDERR_BYTES = 4_096;
/** Read of it before the process is taken to flood. */
const STDERR_BYTES_MAX = 1024 * 1024;

export interface HostProcessOptions {
  readonly processes: Processes;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly spec: ProcessSpec;
  readonly memoryClassMiB: number;
  /** Time from the start to `ready`. */
  readonly startMs: number;
  /** Asked when the process is gone: whether the kernel killed it for its memory. */
  readonly wasOutOfMemory?: () => boolean;
  /** What may not run; default: all may. */
  readonly halted?: HaltJudge;
}

export const NOT_READY_IN_TIME = 'it did not get ready in time';
/** By somebody else, while it started. */
export const KILLED_AT_START = 'it ended with SIGKILL';

/** What a lease holder may do with a host. */
export interface LeasedHost {
  readonly pid: number | undefined;
  readonly tenant: TenantId;
  /** False once the process has ended or must end; lease another. */
  readonly isAlive: () => boolean;
  /** Runs a skill. Never throws, never rejects. */
  readonly run: (request: RunRequest) => Promise<RunReport>;
  /** Begins that run here, or goes on with it. A run that waits here goes without. */
  readonly carryOut: (run: HostedRun) => void;
  /** Called once, when the process is gone; at once if it already is. */
  readonly onExit: (exited: (exit: SandboxExit) => void) => void;
  /** Kills the process. A run in it ends with SANDBOX_DIED. */
  readonly dispose: () => void;
}

/** A call, and the host process that makes it. */
export interface HostAtWork extends CallUnderWay {
  /** Null while it waits and others use its process. */
  readonly pid: number | null;
  /** Of the process, since its start. */
  readonly cpuMs: number;
}

export class HostProcess {
  /** Settles once: what the host reported about itself, or why it did not start. */
  readonly ready: Promise<Result<ReadyFrame>>;
  /** Settles when the process is gone. */
  readonly gone: Promise<SandboxExit>;
  readonly memoryClassMiB: number;
  readonly #options: HostProcessOptions;
  readonly #handle: ProcessHandle;
  readonly #reader: FrameReader;
  #settleReady: ((ready: Result<ReadyFrame>) => void) | undefined;
  #settleGone: (exit: SandboxExit) => void;
  #exit: SandboxExit | undefined;
  #isGone = false;
  #tenant: TenantId | undefined;
  #current: HostedRun | undefined;
  #runs = 0;
  /** The run that waited here when the present one came. */
  #left: number | undefined;
  /** Of the module that the process has. */
  #source: string | undefined;
  #unread: TimerHandle | undefined;
  #long: TimerHandle | undefined;
  #givesWay = false;
  #budget: FrameBudget = IDLE_FRAMES;
  #frames = 0;
  #stderr = '';
  #stderrBytes = 0;

  constructor(options: HostProcessOptions) {
    const ready = Promise.withResolvers<Result<ReadyFrame>>();
    const gone = Promise.withResolvers<SandboxExit>();
    this.ready = ready.promise;
    this.gone = gone.promise;
    this.#settleReady = ready.resolve;
    this.#settleGone = gone.resolve;
    this.#options = options;
    this.memoryClassMiB = options.memoryClassMiB;
    this.#reader = new FrameReader({
      maxBytes: () => this.#budget.bytes,
      onFrame: (body) => this.#receive(body),
    });
    this.#handle = options.processes.start(options.spec);
    this.#handle.onData((bytes) => this.#read(bytes));
    this.#handle.onStderr((bytes) => this.#readStderr(bytes));
    this.#handle.onExit((exit) => this.#died(exit));
    const deadline = options.timers.after(options.startMs, () =>
      this.#end({ kind: 'start-failed', reason: NOT_READY_IN_TIME }),
    );
    void this.ready.then(deadline.cancel);
  }

  get pid(): number | undefined {
    return this.#handle.pid;
  }

  isAlive(): boolean {
    return this.#exit === undefined;
  }

  /** Gives the process to a tenant, for good. */
  lease(tenant: TenantId): LeasedHost {
    this.#tenant = tenant;
    return {
      pid: this.pid,
      tenant,
      isAlive: () => this.isAlive(),
      run: (request) => {
        const run = new HostedRun(request, this.#options);
        this.#carryOut(run);
        return run.report;
      },
      carryOut: (run) => this.#carryOut(run),
      onExit: (exited) => void this.gone.then(exited),
      dispose: () => this.kill(),
    };
  }

  kill(): void {
    this.#end({ kind: 'killed', signal: 'SIGKILL' });
  }

  /** Kills the process if the kill switch wants what it runs, or whom it belongs to, stopped. @returns what was stopped */
  halt(judge: HaltJudge): { readonly runs: number; readonly hostCalls: number } | undefined {
    if (this.#exit) return undefined;
    const current = this.#current;
    const tenant = this.#tenant === undefined ? {} : { tenant: this.#tenant };
    const error = judge({ ...tenant, ...(current ? { skill: current.skill } : {}) });
    if (!error) return undefined;
    const stopped = { runs: current ? 1 : 0, hostCalls: current?.halt(error) ?? 0 };
    this.kill();
    return stopped;
  }

  /** The call that it makes, and the processor time that the process has had since its start; undefined while it makes none. */
  underWay(): HostAtWork | undefined {
    const { pid } = this;
    const call = this.#current?.underWay;
    const { ranMs = 0 } = this.#handle.processorTimes?.() ?? {};
    return call && pid !== undefined ? { ...call, pid, cpuMs: ranMs } : undefined;
  }

  /** Kills the process if it makes a call of that run. */
  giveUp(run: string): void {
    if (this.#exit || !this.#current?.isOf(run)) return;
    this.#current.halt(RUN_IS_OVER);
    this.kill();
  }

  #carryOut(run: HostedRun): void {
    const { request } = run;
    const refusal = this.#refuse(request);
    if (refusal) return run.refuse(refusal, this.#exit);
    const { source } = request.skill;
    const module = source === this.#source ? undefined : withoutMap(source);
    this.#left = this.#current && this.#runs;
    this.#current?.leave();
    this.#current = run;
    this.#budget = frameBudget(request.resources);
    this.#frames = 0;
    this.#giveWay();
    void run.enter({
      run: ++this.#runs,
      send: (frame, sent) => {
        if (module !== undefined && frame.kind === 'run') {
          this.#source = source;
          this.#send({ kind: 'module', source: module });
        }
        this.#send(frame, sent && this.#whenRead(sent));
      },
      processorTimes: () => this.#handle.processorTimes?.(),
      ...(module === undefined ? {} : { loadMs: loadMsOf(module) }),
      endHost: (exit) => this.#end(exit),
    });
    void run.report.then(() => {
      if (this.#current !== run) return;
      this.#current = undefined;
      this.#long?.cancel();
      this.#budget = { ...IDLE_FRAMES, frames: 0 };
    });
  }

  /**
   * Who has had the processor for long lets everybody else have it first; the next call begins as any other. Time that only passes counts for
   * nothing: on a busy machine a call would be given less for having had little.
   */
  #giveWay(): void {
    const { yieldProcessor, processorTimes } = this.#handle;
    if (!yieldProcessor || !processorTimes) return;
    if (this.#givesWay) yieldProcessor(0);
    this.#givesWay = false;
    this.#long?.cancel();
    const look = (firstRanMs?: number): void => {
      this.#long = this.#options.timers.after(LOOK_EVERY_MS, () => {
        const { ranMs } = processorTimes() ?? {};
        this.#givesWay = ranMs !== undefined && ranMs - (firstRanMs ?? ranMs) >= LONG_MS;
        if (this.#givesWay) yieldProcessor(HOST_PRIORITY);
        else look(firstRanMs ?? ranMs);
      });
    };
    look();
  }

  #refuse({ tenant, skill, input, resources }: RunRequest): Result<never> | undefined {
    const unavailable = (reason: string) => failure('SANDBOX_UNAVAILABLE', { reason });
    const halted = this.#options.halted?.({ skill: skill.manifest.name, tenant });
    if (halted) return { ok: false, error: halted };
    if (this.#exit)
      return unavailable(`the host process ended: ${describeSandboxExit(this.#exit)}`);
    if (this.#current?.isComputing) return unavailable('the host process runs another call');
    if (tenant !== this.#tenant) return unavailable('the host process belongs to another tenant');
    if (memoryClassOf(resources) > this.memoryClassMiB) {
      return unavailable(`the host process was started for ${this.memoryClassMiB} MiB`);
    }
    const isKnown = skill.source === this.#source;
    if (!isKnown && Buffer.byteLength(skill.source) > LIMITS.skillSourceBytes) {
      const reason = `its source is larger than ${LIMITS.skillSourceBytes} bytes`;
      return failure('SKILL_REFUSED', { skill: skill.manifest.name, reason });
    }
    return refuseInput(skill.manifest.name, input, resources.inputBytes);
  }

  /** A host that reads nothing is ended, like one that does not start. */
  #whenRead(sent: () => void): () => void {
    const { timers, startMs } = this.#options;
    this.#unread = timers.after(startMs, () => this.#protocol('it does not read its call'));
    return () => {
      this.#unread?.cancel();
      sent();
    };
  }

  #send(frame: NodeFrame, sent?: () => void): void {
    if (!this.#exit) this.#handle.write(encodeFrame(textOf(frame)), sent);
  }

  #read(bytes: Uint8Array): void {
    if (this.#exit) return;
    if (!this.#reader.push(bytes)) this.#protocol('a frame over its size limit');
  }

  #readStderr(bytes: Uint8Array): void {
    this.#stderrBytes += bytes.length;
    if (this.#stderrBytes > STDERR_BYTES_MAX) return this.#protocol('a flood on stderr');
    if (this.#stderr.length >= STDERR_BYTES) return;
    this.#stderr += Buffer.from(bytes).toString('utf8', 0, STDERR_BYTES);
  }

  #receive(body: Uint8Array): void {
    if (this.#exit) return;
    if (++this.#frames > this.#budget.frames) return this.#protocol('more frames than allowed');
    const parsed = parseHostFrame(body, this.#budget.data);
    if ('invalid' in parsed) return this.#protocol(parsed.invalid);
    const { frame } = parsed;
    if (this.#settleReady && frame.kind === 'ready') {
      this.#settleReady(success(frame));
      this.#settleReady = undefined;
      this.#budget = { ...IDLE_FRAMES, frames: 0 };
      return;
    }
    // It met a limit just when it was left: that ends the process, and is no doing of the run that is there now.
    if ('run' in frame && frame.run === this.#left) return this.kill();
    const violation = this.#current
      ? this.#current.receive(frame, body.length)
      : 'a frame out of turn';
    if (violation) this.#protocol(violation);
  }

  #protocol(reason: string): void {
    this.#end({ kind: 'protocol', reason });
  }

  /** The one place that decides how this process ended; the first reason stays. */
  #end(exit: SandboxExit): void {
    if (this.#exit) return;
    this.#exit = exit;
    this.#unread?.cancel();
    this.#long?.cancel();
    this.#handle.kill();
    this.#current?.hostEnded(exit);
    const reason = describeSandboxExit(exit);
    this.#settleReady?.(failure('SANDBOX_UNAVAILABLE', { reason }));
    this.#settleReady = undefined;
  }

  #died(exit: ProcessExit): void {
    if (this.#isGone) return;
    this.#isGone = true;
    if (!this.#exit && this.#options.wasOutOfMemory?.()) this.#end({ kind: 'heap' });
    this.#end(
      this.#settleReady
        ? { kind: 'start-failed', reason: startFailure(exit, this.#stderr) }
        : exitOfDeath(exit, this.#stderr),
    );
    this.#settleGone(this.#exit ?? { kind: 'killed', signal: 'SIGKILL' });
  }
}

/**
 * Code finds the names of its data in one order, whether they come as somebody made them or from a record: what it writes of them is
 * the same text again. An actor's state keeps the order that it was made in.
 */
function textOf(frame: NodeFrame): string {
  if (frame.kind === 'run' && frame.entry === 'actor') return JSON.stringify(frame);
  const name = frame.kind === 'run' ? 'input' : 'value';
  const { [name]: data, ...head } = frame as NodeFrame & Readonly<Record<string, Json>>;
  if (data === undefined) return JSON.stringify(frame);
  return `${JSON.stringify(head).slice(0, -1)},"${name}":${canonicalJson(data)}}`;
}

function refuseInput(skill: string, input: unknown, limit: number): Result<never> | undefined {
  let bytes: number;
  try {
    bytes = Buffer.byteLength(JSON.stringify(input) ?? 'null');
  } catch {
    return failure('INPUT_INVALID', {
      of: skill,
      found: 'a value that is no JSON',
      expected: 'JSON data',
    });
  }
  return bytes > limit
    ? failure('SKILL_INPUT_TOO_LARGE', { limit, unit: 'bytes', used: bytes })
    : undefined;
}
