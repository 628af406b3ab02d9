/**
 * A compartment executes the runs of one package or lane in a host process, in one isolate at a time, and keeps
 * what its next run can use. Most hosts have one. See `compartments.ts` for those that have several.
 */
import type ivm from 'isolated-vm';
import type { ProcessMemory } from '../../host/index.ts';
import type { AnswerFrame, Ending, RunFrame } from '../protocol/frames.ts';
import { runCallBatch } from './call-batch.ts';
import { GuestRun, type GuestRunOptions, type RunEnd } from './guest-run.ts';
import { MemoryShare } from './memory-share.ts';
import type { Skill } from './module-as-script.ts';
import type { Realm } from './realm.ts';
import { RealmPool } from './realm-pool.ts';
import type { HostMeters } from './run-limits.ts';
import { wellFormed } from './well-formed.ts';
import { WorkflowInstances } from './workflow-instances.ts';

export interface CompartmentOptions extends Omit<HostMeters, 'residentBytes'> {
  readonly memory: ProcessMemory;
  /** The `prlimit --data` value, or `Infinity` if there is none. */
  readonly dataLimitBytes: number;
  /** Sends a frame. `texts` are the long strings that were split from its JSON. */
  readonly send: (json: string, texts?: readonly string[]) => void;
  /** Sends a frame with the next one, or after a short delay. */
  readonly sendSoon: (json: string) => void;
  readonly die: () => void;
}

interface HostRunEnd extends RunEnd {
  /** The process had grown too far when the run started, and must not be reused. */
  readonly isBroken: boolean;
  /** The run came close to the data limit with WebAssembly memory. */
  readonly isNearDataLimit: boolean;
}

interface RunHooks extends Pick<GuestRunOptions, 'isResident' | 'onLog'> {
  readonly beforeCall?: () => void;
}

const MIB = 1024 * 1024;
const GROWTH_BYTES_MAX = 64 * MIB;
/**
 * WebAssembly reports a failed allocation by return value and keeps running. A run that came this
 * close to the data limit may have hit it.
 */
const NEAR_BYTES = 64 * MIB;

const STRAY_REJECTION = JSON.stringify({
  level: 'warn',
  message: 'a promise of an earlier turn was rejected and not handled; the module was reloaded',
});

const NO_TURNS = {
  ending: { kind: 'value', value: [] },
  cpuMs: 0,
  heapBytes: 0,
  limitTouched: false,
} as const;

export class Compartment {
  readonly realms: RealmPool;
  readonly share: MemoryShare;
  readonly #options: CompartmentOptions;
  readonly #meters: HostMeters;
  readonly #workflows: WorkflowInstances;
  #current: { readonly run: number; readonly guest: GuestRun } | undefined;
  #sourceLength = 0;
  /** The latest run that restarted because of an unhandled rejection. */
  #rejectedRun: number | undefined;

  constructor(options: CompartmentOptions) {
    const { clock, timers, processCpuMs, memory, dataLimitBytes } = options;
    const residentBytes = (): number => this.share.bytes();
    this.share = new MemoryShare(memory.residentBytes);
    this.#options = options;
    this.#meters = { clock, timers, processCpuMs, residentBytes };
    this.realms = new RealmPool({ timers, memory, dataLimitBytes });
    this.#workflows = new WorkflowInstances({ realms: this.realms, ...this.#meters });
  }

  /** Runs a frame in the resident realm if there is one for it, and otherwise in a fresh realm. */
  async execute(frame: RunFrame & Skill): Promise<void> {
    const { run, resources } = frame;
    const { send, sendSoon, die } = this.#options;
    this.#sourceLength = frame.source.length;
    if (frame.entry === 'workflow') {
      const end = await this.#workflows.run(frame);
      if (run > 0) send(doneJson(run, end, end.isBroken), end.texts);
      else if (end.limitTouched) die();
      return;
    }
    this.#workflows.discard();
    const log = (lineJson: string): void => sendSoon(`${headOf('log', run)},${lineJson.slice(1)}`);
    const resident = this.realms.takeResident(frame);
    const isResident = resident !== undefined;
    // The node then sends the turns one by one, and the first of them leaves a resident realm.
    if (frame.batch && !resident) return send(doneJson(run, NO_TURNS, false));
    if (resident && frame.entry === 'actor') return this.#runResidentTurn(resident, frame, log);
    const realm = resident ?? (await this.realms.take(resources.memoryMiB, frame));
    if (frame.calls) {
      const isBroken = this.#hasGrownTooFar();
      const options = { ...this.#meters, isResident };
      const end = await runCallBatch({ ...frame, calls: frame.calls }, realm, options);
      return this.#finish(frame, realm, { ...end, isBroken, isNearDataLimit: false });
    }
    const end = await this.#runIn(realm, frame, { isResident, onLog: log });
    if (run === this.#rejectedRun && end.ending?.kind === 'value' && frame.log)
      log(STRAY_REJECTION);
    this.#finish(frame, realm, end);
  }

  /** A late answer for an earlier run is dropped, because its sequence number means nothing to this one. */
  deliver(answer: AnswerFrame): void {
    if (answer.run === this.#current?.run) this.#current.guest.deliver(answer);
  }

  /** Suspends the run that waits for an answer, if there is one. */
  suspend(): void {
    this.#current?.guest.suspend();
  }

  /** Returns the isolate that the compartment keeps between runs. */
  async isolate(): Promise<ivm.Isolate | undefined> {
    return this.#workflows.isolate ?? this.realms.isolate();
  }

  /** Frees the isolate. No run may be in progress. */
  dispose(): Promise<void> {
    this.#workflows.discard();
    return this.realms.clear();
  }

  /** Log lines are held back until the first host call, so that a turn that restarts before it writes only its new ones. */
  async #runResidentTurn(
    realm: Realm,
    frame: RunFrame & Skill,
    log: (lineJson: string) => void,
  ): Promise<void> {
    const { run } = frame;
    let lines: string[] | undefined = [];
    const writeLines = (): void => {
      for (const line of lines ?? []) log(line);
      lines = undefined;
    };
    const onLog = (lineJson: string): void => void (lines ? lines.push(lineJson) : log(lineJson));
    const hooks = { isResident: true, onLog, beforeCall: writeLines };
    const end = await this.#runIn(realm, frame, hooks);
    const { restart, cpuMs } = end;
    if (restart) {
      if (end.hasUnhandled) this.#rejectedRun = run;
      this.#options.send(JSON.stringify({ kind: 'restart', run, cpuMs, ...restart }, wellFormed));
    } else writeLines();
    this.#finish(frame, realm, end);
  }

  async #runIn(
    realm: Realm,
    frame: RunFrame & Skill,
    { isResident, onLog, beforeCall }: RunHooks,
  ): Promise<HostRunEnd> {
    const { run } = frame;
    const { send, memory, dataLimitBytes } = this.#options;
    const isBroken = this.#hasGrownTooFar();
    let peakDataBytes = 0;
    const guest = new GuestRun(frame, realm, {
      ...this.#meters,
      isResident,
      residentBytes: () => {
        if (frame.webAssembly) peakDataBytes = Math.max(peakDataBytes, memory.dataBytes());
        return this.#meters.residentBytes();
      },
      onCall: ({ name, argsJson, seq }) => {
        beforeCall?.();
        send(
          `${headOf('call', run)},"seq":${seq},"name":${JSON.stringify(name)},"args":${argsJson}}`,
        );
      },
      onAbort: (seq) => send(`${headOf('abort', run)},"seq":${seq}}`),
      onLog,
      onItem: (json) => send(`${headOf('item', run)},"value":${json}}`),
      onWaits: (answered) => send(`${headOf('waits', run)},"answered":${answered}}`),
    });
    this.#current = { run, guest };
    const end = await guest.end;
    this.#current = undefined;
    const isNearDataLimit =
      end.hasAssembly === true &&
      Math.max(peakDataBytes, memory.dataBytes()) > dataLimitBytes - NEAR_BYTES;
    return { ...end, isBroken, isNearDataLimit };
  }

  /** Reports the end of a run, unless it was suspended or restarts, and prepares for the next one. */
  #finish({ run, resident }: RunFrame, realm: Realm, end: HostRunEnd): void {
    const { ending } = end;
    const limitTouched = end.limitTouched || end.isNearDataLimit;
    if (ending) this.#options.send(doneJson(run, { ...end, ending, limitTouched }, end.isBroken));
    if (ending?.kind === 'limit') return;
    if (resident !== undefined && this.#mayStayResident(end, realm))
      this.realms.keep(realm, resident);
    else this.#release(realm, end);
  }

  /** Discards a realm, and with it the isolate unless that is reusable. */
  #release(realm: Realm, end: RunEnd): void {
    if (this.#isReusable(end, realm.memoryMiB)) return this.realms.reuse(realm);
    // Large modules always exceed the reuse threshold and are the slowest to compile, so their code
    // cache is kept.
    if (endedCleanly(end)) this.realms.saveCodeCache(realm);
    realm.isolate.dispose();
    this.realms.fill(realm.memoryMiB);
  }

  /** V8 retains some memory across isolates, so the process is retired once it has grown too far since the first run. */
  #hasGrownTooFar(): boolean {
    return this.share.grownBytes() > this.#retainedBytesMax + GROWTH_BYTES_MAX;
  }

  /**
   * Only the used part of the heap counts. Its total size passes the threshold with the first collection
   * of short-lived objects, which every busy realm reaches.
   */
  #mayStayResident(end: RunEnd, { isolate, memoryMiB }: Realm): boolean {
    const hasReturned = end.ending?.kind === 'value' || end.hasTurnThrown === true;
    if (!hasReturned || end.mayKeepRealm !== true || isolate.isDisposed) return false;
    const heap = isolate.getHeapStatisticsSync();
    const heapBytes = heap.used_heap_size + heap.externally_allocated_size;
    return this.#isReusable({ ...end, heapBytes }, memoryMiB) && !this.#hasGrownTooFar();
  }

  /**
   * An isolate that retains more than this is discarded, which is cheaper than collecting its
   * garbage. The threshold grows with the cost of reloading the module.
   */
  get #retainedBytesMax(): number {
    return 12 * MIB + 8 * this.#sourceLength;
  }

  /** Whether the isolate can be reused: its run ended cleanly and left enough free heap. */
  #isReusable(end: RunEnd, memoryMiB: number): boolean {
    const bytesMax = Math.min(this.#retainedBytesMax, (memoryMiB * MIB) / 2);
    return endedCleanly(end) && !end.hasAssembly && end.heapBytes < bytesMax;
  }
}

/** Whether the run returned a value, was suspended or is a turn that threw, and hit no limit. */
const endedCleanly = (end: RunEnd): boolean =>
  (end.ending === undefined || end.ending.kind === 'value' || end.hasTurnThrown === true) &&
  !(end.limitTouched || end.hasUnhandled || end.isInterrupted);

const headOf = (kind: string, run: number): string => `{"kind":"${kind}","run":${run}`;

/**
 * Splices in the output exactly as the guest wrote it, so the validated bytes are the ones sent.
 */
function doneJson(
  run: number,
  end: RunEnd & { readonly ending: Ending },
  isBroken: boolean,
): string {
  const { ending, outputJson, cpuMs, heapBytes, limitTouched } = end;
  const head = JSON.stringify({ kind: 'done', run, cpuMs, heapBytes, limitTouched, isBroken });
  const body =
    outputJson === undefined
      ? JSON.stringify(ending, wellFormed)
      : `{"kind":"value","value":${outputJson}}`;
  return `${head.slice(0, -1)},"ending":${body}}`;
}
