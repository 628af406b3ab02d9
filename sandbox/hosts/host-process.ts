/**
 * The node's handle on one host process. A host serves one tenant for its lifetime and one job at a
 * time. It is untrusted: all its output is bounded and validated, and SIGKILL always ends it. Each
 * host ends with one typed `SandboxExit`, the first cause that occurred.
 */

import {
  type Clock,
  describeSandboxExit,
  failure,
  LIMITS,
  type ProcessExit,
  type Processes,
  type ProcessHandle,
  type ProcessSpec,
  type Result,
  type SandboxExit,
  type SkeinError,
  success,
  type TenantId,
  type TimerHandle,
  type Timers,
} from '../../contracts/index.ts';
import type { HaltCheck } from '../kill-switch/active-orders.ts';
import { encodeFrameParts, FrameReader } from '../protocol/frame-codec.ts';
import {
  type NodeFrame,
  parseHostFrame,
  type ReadyFrame,
  type RunFrame,
} from '../protocol/frames.ts';
import { framePartsOf, splitJson } from '../protocol/long-texts.ts';
import type { CallUnderWay, HostJob, HostSlot } from '../run/host-job.ts';
import { HostedRun } from '../run/hosted-run.ts';
import { refuseInput } from '../run/refuse-input.ts';
import { runFrameOf } from '../run/run-frame.ts';
import { RUN_FINISHED, type RunReport, type RunRequest, type WarmUp } from '../run/run-request.ts';
import { classifyExit } from '../run/run-result.ts';
import { membersOf } from '../run/schema-rules.ts';
import { withoutMap } from '../run/source-positions.ts';
import { withFilterDiagnosis } from './filter-diagnosis.ts';
import {
  type FrameBudget,
  frameBudget,
  IDLE_FRAMES,
  loadMsOf,
  memoryClassOf,
} from './host-limits.ts';
import { HostPriority } from './host-priority.ts';
import { startFailure } from './start-failure.ts';
import { StrayLog } from './stray-log.ts';

/** How much stderr is kept, which is enough for V8's fatal error message. */
const STDERR_BYTES = 4_096;
/** More stderr than this is a protocol violation. */
const STDERR_BYTES_MAX = 1024 * 1024;

export interface HostProcessOptions {
  readonly processes: Processes;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly spec: ProcessSpec;
  readonly memoryClassMiB: number;
  /** The process was started with room for several compartments. */
  readonly isShared?: boolean;
  /** The timeout from process start to `ready`. */
  readonly startMs: number;
  /** Called after exit to learn whether the kernel's OOM killer ended the process. */
  readonly wasOutOfMemory?: () => boolean;
  /** The process runs under the system call filter. */
  readonly isFiltered?: boolean | undefined;
  /** The kill switch check. By default, everything may run. */
  readonly halted?: HaltCheck;
}

export const NOT_READY_IN_TIME = 'the host process did not become ready in time';

/** The operations available to the holder of a host lease. */
export interface LeasedHost {
  readonly pid: number | undefined;
  readonly tenant: TenantId;
  /** False once the process has exited or is being killed. The caller must then lease another. */
  readonly isAlive: () => boolean;
  /** The memory that the process used after its latest job, or with `isFresh` now. It is 0 once it has ended. */
  readonly memoryBytes: (isFresh?: boolean) => number;
  /** Runs a skill. Never throws or rejects. */
  readonly run: (request: RunRequest) => Promise<RunReport>;
  /** Starts or resumes a job in this host, suspending any run that is waiting here. */
  readonly execute: (job: HostJob, terms?: Pick<HostSlot, 'isSpare'>) => void;
  /** Calls back once when the process has exited, or immediately if it already has. */
  readonly onExit: (exited: (exit: SandboxExit) => void) => void;
  /** Kills the process. Its current run fails with SANDBOX_DIED. */
  readonly dispose: () => void;
}

/** An active skill call and the host process that executes it. */
export interface HostAtWork extends CallUnderWay {
  /** Null while the call is suspended and other calls use the process. */
  readonly pid: number | null;
  /** CPU time of the process since it started. */
  readonly cpuMs: number;
}

/** Returns the error of a halt order that covers any package of a call. */
const haltOf = ({ skill, entry, tenant }: RunRequest, judge: HaltCheck): SkeinError | undefined =>
  (membersOf(entry) ?? [skill.manifest])
    .map(({ name }) => judge({ skill: name, tenant }))
    .find(Boolean);

export class HostProcess {
  /** Settles once, with the host's `ready` frame or the reason why it failed to start. */
  readonly ready: Promise<Result<ReadyFrame>>;
  /** Settles when the process has exited. */
  readonly gone: Promise<SandboxExit>;
  /** Whether the node has ended the process on purpose. */
  wasTerminated = false;
  readonly memoryClassMiB: number;
  readonly #options: HostProcessOptions;
  readonly #handle: ProcessHandle;
  readonly #reader: FrameReader;
  #settleReady: ((ready: Result<ReadyFrame>) => void) | undefined;
  #settleGone: (exit: SandboxExit) => void;
  #exit: SandboxExit | undefined;
  #isGone = false;
  #tenant: TenantId | undefined;
  #current: HostJob | undefined;
  #runs = 0;
  readonly #strays = new StrayLog();
  /** The number of the run that was suspended for the current one. */
  #suspendedRun: number | undefined;
  /** The source of the module that each compartment of the process has loaded. */
  readonly #sources = new Map<number, string>();
  #readDeadline: TimerHandle | undefined;
  readonly #priority: HostPriority;
  #budget: FrameBudget = IDLE_FRAMES;
  #frames = 0;
  #measured: { readonly runs: number; readonly bytes: number } | undefined;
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
    this.#priority = new HostPriority(this.#handle, options);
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

  /** Has a ready, unassigned process execute a warm-up. */
  warmUp(request: WarmUp): void {
    const { skill, resources } = request;
    const terms = { run: 0, resources, loadMs: 0, logs: [], isRepeated: false, holdsHost: false };
    this.#sources.set(0, skill.source);
    this.#send({ kind: 'module', source: withoutMap(skill.source) });
    this.#send(runFrameOf(request, terms));
  }

  /** Assigns the process to a tenant permanently. */
  lease(tenant: TenantId): LeasedHost {
    this.#tenant = tenant;
    return {
      pid: this.pid,
      tenant,
      isAlive: () => this.isAlive(),
      memoryBytes: (isFresh) => this.#memoryBytes(isFresh),
      run: (request) => {
        const run = new HostedRun(request, this.#options);
        this.#execute(run);
        return run.report;
      },
      execute: (job, terms) => this.#execute(job, terms?.isSpare),
      onExit: (exited) => void this.gone.then(exited),
      dispose: () => this.kill(),
    };
  }

  kill(): void {
    this.wasTerminated ||= !this.#exit;
    this.#end({ kind: 'killed', signal: 'SIGKILL' });
  }

  /**
   * Kills the process if a halt order covers its tenant or current skill. Returns what was stopped.
   */
  halt(judge: HaltCheck): { readonly runs: number; readonly hostCalls: number } | undefined {
    if (this.#exit) return undefined;
    const runs = this.#current?.runs ?? [];
    const tenant = this.#tenant === undefined ? {} : { tenant: this.#tenant };
    const error = this.#current && runs[0] ? haltOf(this.#current.request, judge) : judge(tenant);
    if (!error) return undefined;
    const hostCalls = runs.reduce((sum, run) => sum + run.halt(error), 0);
    const stopped = { runs: runs.length, hostCalls };
    this.kill();
    return stopped;
  }

  /** Returns the active call and the process's total CPU time, or undefined if the host is idle. */
  underWay(): HostAtWork | undefined {
    const { pid } = this;
    const call = this.#current?.runs[0]?.underWay;
    const { ranMs = 0 } = this.#handle.processorTimes?.() ?? {};
    return call && pid !== undefined ? { ...call, pid, cpuMs: ranMs } : undefined;
  }

  /** Kills the process if it is executing a call of the given run. */
  giveUp(run: string): void {
    const calls = this.#current?.runs.filter((call) => call.isOf(run)) ?? [];
    if (this.#exit || calls.length === 0) return;
    for (const call of calls) call.halt(RUN_FINISHED);
    this.kill();
  }

  /** The calls of a batch share one measurement. A host that cannot be measured counts with its limit. */
  #memoryBytes(isFresh = false): number {
    if (this.#exit) return 0;
    if (isFresh || this.#measured?.runs !== this.#runs) {
      const bytes = this.#handle.memoryBytes?.() ?? this.memoryClassMiB * 1024 * 1024;
      this.#measured = { runs: this.#runs, bytes };
    }
    return this.#measured.bytes;
  }

  #execute(job: HostJob, isSpare = false): void {
    const { request } = job;
    const { isShared = false } = this.#options;
    const compartments = isShared ? request.compartments : undefined;
    const [compartment = 0] = compartments ?? [];
    const { source } = request.skill;
    const isKnown = source === this.#sources.get(compartment);
    const refusal = this.#refuse(request, isKnown);
    if (refusal) return job.refuse(refusal, this.#exit);
    const module = isKnown ? undefined : withoutMap(source);
    this.#suspendedRun = this.#current && this.#runs;
    this.#current?.suspend();
    this.#current = job;
    this.#budget = frameBudget(request);
    this.#frames = 0;
    this.#priority.watch();
    this.#runs++;
    if (request.skill.manifest.sandbox === false)
      for (const run of job.runs) this.#strays.add(this.#runs, run.strayLog());
    void job.enter({
      run: this.#runs,
      isSpare,
      isShared,
      send: (frame, sent) => {
        const isRun = frame.kind === 'run';
        if (module !== undefined && isRun) {
          this.#sources.set(compartment, source);
          this.#send({ kind: 'module', source: module, ...(compartments && { compartment }) });
        }
        const framed = isRun && compartments ? this.#inCompartments(frame, compartments) : frame;
        this.#send(framed, sent && this.#whenRead(sent));
      },
      processorTimes: () => this.#handle.processorTimes?.(),
      ...(module === undefined ? {} : { loadMs: loadMsOf(module) }),
      endHost: (exit) => this.#end(exit),
    });
    void job.report.then(() => {
      if (this.#current !== job) return;
      this.#current = undefined;
      this.#priority.stop();
      this.#budget = { ...IDLE_FRAMES, frames: 0 };
    });
  }

  /** The host discards every compartment that a run does not list. */
  #inCompartments(frame: RunFrame, compartments: readonly number[]): RunFrame {
    for (const id of this.#sources.keys()) if (!compartments.includes(id)) this.#sources.delete(id);
    return { ...frame, compartments };
  }

  #refuse(request: RunRequest, isKnown: boolean): Result<never> | undefined {
    const { tenant, skill, resources } = request;
    const unavailable = (reason: string) => failure('SANDBOX_UNAVAILABLE', { reason });
    const halted = this.#options.halted && haltOf(request, this.#options.halted);
    if (halted) return { ok: false, error: halted };
    if (this.#exit)
      return unavailable(`the host process exited: ${describeSandboxExit(this.#exit)}`);
    if (this.#current?.isComputing || this.#current?.isHolding)
      return unavailable('the host process is busy with another call');
    if (tenant !== this.#tenant) return unavailable('the host process belongs to another tenant');
    if (memoryClassOf(resources) > this.memoryClassMiB) {
      return unavailable(`the host process was started for ${this.memoryClassMiB} MiB`);
    }
    if (!isKnown && Buffer.byteLength(skill.source) > LIMITS.skillSourceBytes) {
      const reason = `its source is larger than ${LIMITS.skillSourceBytes} bytes`;
      return failure('SKILL_REFUSED', { skill: skill.manifest.name, reason });
    }
    return refuseInput(request, resources.inputBytes + (request.responseBytes ?? 0));
  }

  /** Kills a host that does not read its call within the start timeout. */
  #whenRead(sent: () => void): () => void {
    const { timers, startMs } = this.#options;
    this.#readDeadline = timers.after(startMs, () =>
      this.#protocol('a call that the host did not read'),
    );
    return () => {
      this.#readDeadline?.cancel();
      sent();
    };
  }

  #send(frame: NodeFrame, sent?: () => void): void {
    if (this.#exit) return;
    const split = frame.kind === 'run' && frame.entry === 'workflow' && splitJson(frame);
    const parts = split ? framePartsOf(split) : [JSON.stringify(frame)];
    this.#handle.write(encodeFrameParts(parts), sent);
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
    const parsed = parseHostFrame(body, this.#budget.data);
    const stray = 'frame' in parsed && parsed.frame.kind === 'stray' ? parsed.frame : undefined;
    if (stray && this.#strays.write(stray.run, stray.message)) return;
    if (++this.#frames > this.#budget.frames) return this.#protocol('more frames than allowed');
    if ('invalid' in parsed) return this.#protocol(parsed.invalid);
    const { frame } = parsed;
    if (this.#settleReady && frame.kind === 'ready') {
      this.#settleReady(success(frame));
      this.#settleReady = undefined;
      this.#budget = { ...IDLE_FRAMES, frames: 0 };
      return;
    }
    // The suspended run hit a limit just as it was replaced. The process must die, but the current
    // run is not at fault.
    if ('run' in frame && frame.run === this.#suspendedRun) return this.kill();
    const violation = this.#current
      ? this.#current.receive(frame, body.length)
      : 'a frame while no run is active';
    if (violation) this.#protocol(violation);
    // A run restarts at most once, and then sends its frames again.
    else if (frame.kind === 'restart') this.#frames = 0;
  }

  #protocol(reason: string): void {
    this.#end({ kind: 'protocol', reason });
  }

  /** Records how the process ended. This is the only place that does, and the first cause wins. */
  #end(exit: SandboxExit): void {
    if (this.#exit) return;
    this.#exit = exit;
    this.#readDeadline?.cancel();
    this.#priority.stop();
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
        : this.#classify(exit),
    );
    this.#settleGone(this.#exit ?? { kind: 'killed', signal: 'SIGKILL' });
  }

  #classify(exit: ProcessExit): SandboxExit {
    const classified = classifyExit(exit, this.#stderr);
    return this.#options.isFiltered ? withFilterDiagnosis(classified, this.#stderr) : classified;
  }
}
