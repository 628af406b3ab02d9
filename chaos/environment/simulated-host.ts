/**
 * A simulated sandbox host. It uses the real frame protocol, but a skill's source text only names a
 * function of the simulator, which runs without an isolate. Leases, budgets, watchdogs, grants and
 * the effect log are the real ones on the node's side of the pipe.
 */

import { invariant, type Json, type TimerHandle } from '../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../contracts/schemas.ts';
import {
  type AnswerFrame,
  type CallFrame,
  type Ending,
  encodeFrame,
  FrameReader,
  type HostFrame,
  type NodeFrame,
  type RunFrame,
} from '../../sandbox/index.ts';
import { seededRandom } from './seeded-random.ts';
import type { SimulatedProcess } from './simulated-processes.ts';

/**
 * The API of a simulated skill. A refused host call rejects, which fails the run unless it is
 * caught.
 */
export interface SimulatedSkillContext {
  readonly call: (name: CallFrame['name'], ...args: readonly Json[]) => Promise<Json>;
  readonly log: (message: string, fields: Json) => void;
  /** Gives the same sequence when the effect log is replayed. */
  readonly random: () => number;
  /** Consumes virtual CPU time, which counts towards the call's limits. */
  readonly work: (cpuMs: number) => Promise<void>;
  /** Aborts the host, like a crash in native code. */
  readonly abort: () => Promise<never>;
}

export type SimulatedSkill = (input: Json, ctx: SimulatedSkillContext) => Promise<Json>;

const MIB = 1024 * 1024;
const FRAME_BYTES_MAX = 128 * MIB;
const HEAP_BYTES = 2 * MIB;
const START_CPU_MS = 1;
/** A real host reports after about this long that a run is waiting. */
const WAITS_MS = 5;

class CallFailed extends Error {
  readonly seq: number;
  constructor(seq: number, message: string) {
    super(message);
    this.seq = seq;
  }
}

/** Returns the main function of a simulated host. `skills` is keyed by package source text. */
export function simulatedHost(
  skills: ReadonlyMap<string, SimulatedSkill>,
): (process: SimulatedProcess) => void {
  return (process) => {
    const send = (frame: object): void => process.write(encodeFrame(JSON.stringify(frame)));
    let run: SimulatedRun | undefined;
    const loaded = new Map<number, SimulatedSkill | undefined>();
    const reader = new FrameReader({
      maxBytes: () => FRAME_BYTES_MAX,
      onFrame: (body) => {
        const frame = JSON.parse(Buffer.from(body).toString()) as NodeFrame;
        if (frame.kind === 'answer') return run?.answer(frame);
        if (frame.kind === 'module')
          return void loaded.set(frame.compartment ?? 0, skills.get(frame.source));
        const skill = loaded.get(frame.compartments?.[0] ?? 0);
        run?.suspend();
        if (frame.calls) return void executeBatch(frame, skill, { process, send });
        run = new SimulatedRun(frame, process, send);
        void run.execute(skill);
      },
    });
    process.onData((bytes) => {
      invariant(reader.push(bytes), 'the node sends no frame above the size limit');
    });
    send({ kind: 'ready', isolatedVm: '7.0.1', node: 'simulated', missing: [] });
  };
}

type SentFrame = Exclude<HostFrame, { readonly kind: 'ready' | 'stray' }>;

/** Runs the calls of a batch in order, up to the first that does anything but compute and log. */
async function executeBatch(
  { calls = [], ...frame }: RunFrame,
  skill: SimulatedSkill | undefined,
  {
    process,
    send,
  }: { readonly process: SimulatedProcess; readonly send: (frame: SentFrame) => void },
): Promise<void> {
  const { run, resources } = frame;
  const results: Json[] = [];
  let cpuMs = 0;
  const end = (ending: Ending): void =>
    send({ kind: 'done', run, cpuMs, heapBytes: HEAP_BYTES, limitTouched: false, ending });
  for (const [at, call] of calls.entries()) {
    const input = (frame.input as readonly Json[])[at] ?? null;
    const rest = { ...resources, cpuMs: Math.max(START_CPU_MS, resources.cpuMs - cpuMs) };
    const logs: Json[] = [];
    const { promise, resolve } = Promise.withResolvers<SentFrame>();
    const own = new SimulatedRun({ ...frame, ...call, input, resources: rest }, process, (sent) => {
      if (sent.kind !== 'log') return resolve(sent);
      logs.push({ level: sent.level, message: sent.message, fields: sent.fields ?? null });
    });
    void own.execute(skill);
    const last = await promise;
    own.suspend();
    if (last.kind !== 'done') break;
    cpuMs += last.cpuMs;
    if (last.ending.kind === 'limit') return end(last.ending);
    if (last.ending.kind !== 'value') break;
    results.push({ value: last.ending.value, logs });
  }
  end({ kind: 'value', value: results });
}

class SimulatedRun {
  readonly #frame: RunFrame;
  readonly #process: SimulatedProcess;
  readonly #send: (frame: SentFrame) => void;
  readonly #open = new Map<number, (frame: AnswerFrame) => void>();
  #calls = 0;
  #answered = 0;
  #isWorking = false;
  #waits: TimerHandle | undefined;
  #cpuMs = START_CPU_MS;
  #isOver = false;

  constructor(frame: RunFrame, process: SimulatedProcess, send: (frame: SentFrame) => void) {
    this.#frame = frame;
    this.#process = process;
    this.#send = send;
  }

  answer(frame: AnswerFrame): void {
    if (frame.run !== this.#frame.run) return;
    this.#answered++;
    this.#scheduleWaitReport();
    this.#open.get(frame.seq)?.(frame);
    this.#open.delete(frame.seq);
  }

  /** Suspends the run. Anything that it does afterwards is ignored. */
  suspend(): void {
    this.#isOver = true;
    this.#waits?.cancel();
  }

  /** Reports that the run is waiting, unless it does something first. */
  #scheduleWaitReport(): void {
    const { run } = this.#frame;
    this.#waits?.cancel();
    this.#waits = this.#process.ports.timers.after(WAITS_MS, () => {
      if (this.#isOver || this.#isWorking || this.#open.size === 0) return;
      this.#send({ kind: 'waits', run, answered: this.#answered });
    });
  }

  async execute(skill: SimulatedSkill | undefined): Promise<void> {
    const { wallMs } = { ...DEFAULT_RESOURCES, ...this.#frame.resources };
    this.#process.ports.timers.after(wallMs, () => this.#end({ kind: 'limit', limit: 'wall' }));
    if (!skill) return this.#end({ kind: 'refused', reason: 'the simulation has no such skill' });
    const [seed = 0] = this.#frame.seed;
    try {
      const value = await skill(this.#frame.input, {
        call: (name, ...args) => this.#call(name, args),
        log: (message, fields) => this.#log(message, fields),
        random: seededRandom(seed).next,
        work: (cpuMs) => this.#work(cpuMs),
        abort: () => this.#abort(),
      });
      this.#end({ kind: 'value', value });
    } catch (thrown) {
      const { name, message } = thrown as Error;
      if (thrown instanceof CallFailed) this.#end({ kind: 'call-failed', seq: thrown.seq });
      else this.#end({ kind: 'threw', name: String(name), message: String(message) });
    }
  }

  #call(name: CallFrame['name'], args: readonly Json[]): Promise<Json> {
    const seq = ++this.#calls;
    const { run } = this.#frame;
    if (!this.#isOver) this.#send({ kind: 'call', run, seq, name, args });
    this.#scheduleWaitReport();
    return new Promise((resolve, reject) => {
      this.#open.set(seq, (frame) => {
        if (frame.ok) resolve(frame.value);
        else reject(new CallFailed(seq, frame.message));
      });
    });
  }

  #log(message: string, fields: Json): void {
    const { run } = this.#frame;
    if (!this.#isOver) this.#send({ kind: 'log', run, level: 'info', message, fields });
  }

  #work(cpuMs: number): Promise<void> {
    const leftMs = this.#frame.resources.cpuMs - this.#cpuMs;
    this.#cpuMs += cpuMs;
    this.#isWorking = true;
    return new Promise((resolve) => {
      this.#process.ports.timers.after(Math.min(cpuMs, leftMs), () => {
        this.#isWorking = false;
        this.#scheduleWaitReport();
        if (cpuMs <= leftMs) resolve();
        else this.#end({ kind: 'limit', limit: 'cpu' });
      });
    });
  }

  #abort(): Promise<never> {
    this.#isOver = true;
    this.#process.exit({ exitCode: null, signal: 'SIGABRT' });
    return new Promise(() => undefined);
  }

  #end(ending: Ending): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const { run, resources } = this.#frame;
    const cpuMs = Math.min(this.#cpuMs, resources.cpuMs);
    this.#send({
      kind: 'done',
      run,
      cpuMs,
      heapBytes: HEAP_BYTES,
      limitTouched: ending.kind === 'limit',
      ending,
    });
  }
}
