/**
 * Drives one run inside the host process. Guest code runs on the isolate's own thread, one entry at
 * a time, while this thread passes strings and enforces limits.
 *
 *     load the module -> start(load, input) -> [answer -> drain]* -> settled and drained
 *
 * An entry ends when the guest's microtask queue is empty. The outcome is taken only then, so code
 * that keeps running after returning is still limited. If the queue is empty, nothing has settled
 * and no call is in flight, the run can never progress and ends as `never-settled`. Answers are
 * delivered one at a time, because replays depend on the same interleaving.
 *
 * A waiting run can be suspended in favour of another. It is re-executed from its effect log when
 * its answer arrives.
 *
 * In a resident realm the module is already loaded. A run there is never suspended, because a
 * re-execution would lack the module variables that it has seen. An actor's turn restarts in a fresh
 * realm if it makes a host call without holding its host, uses the `ctx` of an earlier turn, or leaves a
 * rejection unhandled, whose promise may belong to an earlier turn. Nothing is passed on after that.
 */
import { capabilityOf } from '../capabilities/call-table.ts';
import { STALE_CONTEXT } from '../guest/turn-context.ts';
import type { AnswerFrame, Ending, RestartFrame, RunFrame, TurnBatch } from '../protocol/frames.ts';
import { judgeInput } from '../run/validate-io.ts';
import { endingOfSettlement, guestConfig } from './guest-messages.ts';
import type { Skill } from './module-as-script.ts';
import { type GuestEntry, loadSkill, type Realm } from './realm.ts';
import { cpuMeter, type HostMeters, type LimitWatch, watchLimits } from './run-limits.ts';
import { runBatch } from './turn-batch.ts';

/** Why a turn must restart in a fresh realm. A host call that it may not make needs no ending. */
export type Restart = Pick<RestartFrame, 'ending'>;

export interface RunEnd {
  /** Undefined if the run was suspended or must restart. */
  readonly ending: Ending | undefined;
  readonly restart?: Restart | undefined;
  /** The output JSON exactly as the guest wrote it. Set when the ending is `value`. */
  readonly outputJson?: string;
  readonly cpuMs: number;
  readonly heapBytes: number;
  readonly limitTouched: boolean;
  /** Whether the run allocated WebAssembly memory, which lives outside the heap. */
  readonly hasAssembly?: boolean;
  /** Whether the run's host calls allow its realm to serve another run. */
  readonly mayKeepRealm?: boolean;
  /** Whether a method of a resident actor threw. Actors refuse calls that way, so it must not cost the realm. */
  readonly hasTurnThrown?: boolean;
  /** Whether the guest left a rejection unhandled. */
  readonly hasUnhandled?: boolean;
  /** Whether a call of a batch did not end cleanly. */
  readonly isInterrupted?: boolean;
}

export interface GuestRunOptions extends HostMeters {
  /** Whether an earlier run has used the realm. */
  readonly isResident: boolean;
  readonly onCall: (call: { name: string; argsJson: string; seq: number }) => void;
  readonly onAbort: (seq: number) => void;
  readonly onLog: (lineJson: string) => void;
  readonly onItem: (json: string) => void;
  /**
   * Called when the run has waited long enough for other runs to go ahead. It does nothing until its
   * next answer.
   */
  readonly onWaits: (answered: number) => void;
}

/** Calls that the node answers locally take less time than this. */
const WAITS_MS = 5;
/**
 * A node has about this many hosts per CPU. A waiting run occupies a host, while re-executing it
 * costs CPU. Suspending is cheaper once the wait exceeds this multiple of the run's CPU time.
 */
const HOSTS_PER_CPU = 4;

/**
 * The node answers these calls itself. If they are slow, it is usually short of CPU, and other turns would
 * only add to that by running in a spare host. A turn that holds its host reports such a wait late.
 */
const LOCAL: ReadonlySet<string> = new Set(['kv', 'storage', 'fs', 'clock', 'random', 'secret']);
const LOCAL_WAITS_MS = 250;

const BOUNDARY = '\n    at (<isolated-vm boundary>)';

interface Settlement {
  readonly kind: string;
  readonly json: string;
}

export class GuestRun {
  /**
   * Settles once. After a `limit` ending, guest code may still be running and the process must be
   * killed.
   */
  readonly end: Promise<RunEnd>;
  readonly #frame: RunFrame & Skill;
  readonly #realm: Realm;
  readonly #answers: AnswerFrame[] = [];
  readonly #settlement = Promise.withResolvers<Settlement>();
  readonly #limit = Promise.withResolvers<Ending>();
  readonly #usedMs: () => number;
  readonly #watch: LimitWatch;
  readonly #options: GuestRunOptions;
  /** The allowance for loading the module, replaced by the actual time once it is loaded. */
  #loadMs: number;
  #answerArrived = Promise.withResolvers<void>();
  #answered = 0;
  #settled = false;
  #isSuspended = false;
  #restart: Restart | undefined;
  #hasAssembly = false;
  #hasLoaded = false;
  #calls = 0;
  /** The sequence numbers of the unanswered calls that are not local. */
  readonly #remoteCalls = new Set<number>();
  #hasReadSecret = false;
  #hasWaitedLong = false;
  #hasTouchedLimit = false;
  /** Maps the error message of each failed host call to its sequence number. */
  readonly #failedCalls = new Map<string, number>();
  /** The guest's first unhandled rejection. */
  #unhandled: unknown;

  constructor(frame: RunFrame & Skill, realm: Realm, options: GuestRunOptions) {
    this.#frame = frame;
    this.#realm = realm;
    this.#options = options;
    this.#loadMs = frame.loadMs;
    this.#usedMs = cpuMeter(realm, options);
    realm.post = (kind, first = '', second = '', third = '') => {
      // WebAssembly used after settlement counts too, because the run lasts until the guest is
      // idle.
      if (kind === 'assembly') this.#hasAssembly = true;
      // The guest ends a batch at its first host call or log line, so neither is passed on.
      if (this.#settled || this.#restart || kind === 'assembly' || frame.batch) return;
      if (kind === 'call') {
        this.#calls++;
        if (!LOCAL.has(capabilityOf(first))) this.#remoteCalls.add(Number(third));
        this.#hasReadSecret ||= first === 'secret.get';
        if (this.#isResidentTurn && !frame.holdsHost) this.#restartFor({});
        else options.onCall({ name: first, argsJson: second, seq: Number(third) });
      } else if (kind === 'abort') {
        options.onAbort(Number(first));
      } else if (kind === 'log') {
        options.onLog(first);
      } else if (kind === 'item') {
        options.onItem(first);
      } else if (kind === 'stale') {
        this.#restartFor({ ending: { kind: 'threw', name: 'Error', message: STALE_CONTEXT } });
      } else if (kind === 'loaded') {
        this.#hasLoaded = true;
        this.#loadMs = Math.min(this.#loadMs, this.#usedMs());
      } else {
        this.#settled = true;
        this.#hasTouchedLimit = second === '1';
        this.#settlement.resolve({ kind, json: first });
      }
    };
    realm.onFatalError = () => this.#hit('heap');
    this.#watch = watchLimits(
      {
        clock: options.clock,
        timers: options.timers,
        residentBytes: options.residentBytes,
        resources: frame.resources,
        cpuMs: () => this.#cpuMsAtMost(),
      },
      (limit) => this.#hit(limit),
    );
    this.end = this.#run().finally(this.#watch.stop);
  }

  deliver(answer: AnswerFrame): void {
    this.#answers.push(answer);
    this.#answerArrived.resolve();
  }

  /** Suspends the run at its current wait. */
  suspend(): void {
    this.#isSuspended = true;
    this.#answerArrived.resolve();
  }

  get #isResidentTurn(): boolean {
    return this.#options.isResident && this.#frame.entry === 'actor';
  }

  #restartFor(reason: Restart): void {
    this.#restart ??= reason;
    this.suspend();
  }

  async #run(): Promise<RunEnd> {
    const early = await Promise.race([this.#drive(), this.#limit.promise]);
    if (early) {
      const limitTouched = early.kind === 'limit';
      return { ending: early, cpuMs: this.#cpuMsAtMost(), heapBytes: 0, limitTouched };
    }
    const heap = this.#realm.isolate.getHeapStatisticsSync();
    const settlement = this.#isSuspended ? undefined : await this.#settlement.promise;
    this.#realm.firstRunMs ??= this.#usedMs();
    const outcome = settlement
      ? this.#outcomeOf(settlement)
      : { ending: undefined, restart: this.#restart };
    const { entry, resident } = this.#frame;
    const hasHandler = this.#hasLoaded || this.#options.isResident;
    return {
      ...outcome,
      hasTurnThrown:
        outcome.ending?.kind === 'threw' &&
        entry === 'actor' &&
        resident !== undefined &&
        hasHandler,
      cpuMs: this.#cpuMsAtMost(),
      heapBytes: heap.total_heap_size + heap.externally_allocated_size,
      limitTouched: this.#hasTouchedLimit,
      hasAssembly: this.#hasAssembly,
      mayKeepRealm: this.#mayKeepRealm(),
      hasUnhandled: this.#unhandled !== undefined,
    };
  }

  /**
   * A kept realm holds no pending call or timer, and no secret. A skill that waits long is better off
   * in fresh realms, where it yields its host. An actor might cache the promise of a call that failed,
   * and one that calls without holding its host would only restart in its next turn.
   */
  #mayKeepRealm(): boolean {
    if (this.#calls !== this.#answered || this.#hasReadSecret) return false;
    if (this.#frame.entry !== 'actor') return !this.#hasWaitedLong;
    return this.#calls === 0 || (this.#frame.holdsHost === true && this.#failedCalls.size === 0);
  }

  #outcomeOf({ kind, json }: Settlement): Pick<RunEnd, 'ending' | 'outputJson'> {
    return kind === 'value' && this.#unhandled !== undefined
      ? { ending: this.#endingOf(this.#unhandled) }
      : endingOfSettlement(this.#frame, kind, json);
  }

  /**
   * Runs the guest until it has settled and is idle, or is suspended. Returns an ending only if the
   * guest did not post one.
   */
  async #drive(): Promise<Ending | undefined> {
    if (this.#frame.batch) return this.#driveBatch(this.#frame.batch);
    const started = judgeInput(this.#frame) ?? (await this.#start());
    if ('kind' in started) return started;
    for (let { status } = started; !this.#settled && !this.#restart;) {
      if (status === 'settled') break;
      if (status === 'stuck') return { kind: 'never-settled' };
      if (status === 'waits here') this.#hasTouchedLimit = true;
      const answer = await this.#nextAnswer(status === 'waits' && !this.#options.isResident);
      if (!answer) break;
      if (answer.ok && answer.isPart) this.#hasWaitedLong = true;
      else this.#remoteCalls.delete(answer.seq);
      if (!answer.ok) this.#failedCalls.set(answer.message, answer.seq);
      status = await this.#step('deliver', JSON.stringify(answer));
    }
    return undefined;
  }

  async #driveBatch(batch: TurnBatch): Promise<undefined> {
    const { json, isInterrupted } = await runBatch(this.#frame, batch, this.#realm);
    if (this.#realm.isolate.isDisposed) this.#hit('heap');
    this.#settled = true;
    // An interrupted turn may have touched a limit or left work behind.
    this.#hasTouchedLimit = isInterrupted;
    this.#settlement.resolve({ kind: 'batch', json });
    return undefined;
  }

  /** Calls the handler. Returns an ending if the module cannot be loaded. */
  async #start(): Promise<Ending | { readonly status: unknown }> {
    const input = JSON.stringify(this.#frame.input);
    if (this.#options.isResident) {
      const config = JSON.stringify(guestConfig(this.#frame));
      return { status: await this.#step('startAgain', config, input) };
    }
    const loaded = await loadSkill(this.#frame, this.#realm);
    if (this.#realm.isolate.isDisposed) this.#hit('heap');
    if ('kind' in loaded) return loaded;
    const status = await this.#step('start', loaded.load.derefInto(), input);
    loaded.load.release();
    return { status };
  }

  /**
   * Enters the guest, and returns its status once it is idle. Entries run in order, so queueing both
   * saves two thread switches.
   */
  async #step(entry: GuestEntry, ...args: unknown[]): Promise<unknown> {
    const [, status] = await Promise.all([this.#enter(entry, ...args), this.#enter('status')]);
    return status;
  }

  /**
   * Enters the guest once. The entry rejects with the guest's first unhandled rejection, or because
   * the isolate was disposed.
   */
  async #enter(entry: GuestEntry, ...args: unknown[]): Promise<unknown> {
    try {
      return await this.#realm.guest[entry].apply(undefined, args as never[]);
    } catch (thrown) {
      if (this.#realm.isolate.isDisposed) this.#hit('heap');
      else {
        this.#unhandled ??= thrown;
        if (this.#isResidentTurn) this.#restartFor({ ending: this.#endingOf(thrown) });
      }
      return undefined;
    }
  }

  /** An unhandled rejection fails the skill, just as it terminates a Node process. */
  #endingOf(thrown: unknown): Ending {
    if (!(thrown instanceof Error)) {
      const message = String(thrown).slice(0, 2_000);
      return { kind: 'threw', name: typeof thrown, message };
    }
    const { name, message, stack = '' } = thrown;
    const failed = this.#failedCalls.get(message);
    if (failed !== undefined) return { kind: 'call-failed', seq: failed };
    return {
      kind: 'threw',
      name: name.slice(0, 100),
      message: message.slice(0, 2_000),
      // Stack frames below the guest's belong to the host process.
      stack: (stack.split(BOUNDARY, 1)[0] ?? '').slice(0, 4_000),
    };
  }

  /** Returns undefined if the run was suspended. */
  async #nextAnswer(maySuspend: boolean): Promise<AnswerFrame | undefined> {
    const { timers, onWaits } = this.#options;
    const { holdsHost } = this.#frame;
    while (this.#answers.length === 0 && !this.#isSuspended) {
      const notice = timers.after(this.#noticeMs(), () => {
        this.#hasWaitedLong = true;
        if (maySuspend || holdsHost) onWaits(this.#answered);
      });
      await this.#watch.waiting(this.#answerArrived.promise);
      notice.cancel();
      this.#answerArrived = Promise.withResolvers();
    }
    this.#answered++;
    return this.#answers.shift();
  }

  /** Returns how long the run waits before other runs may go ahead. */
  #noticeMs(): number {
    if (this.#frame.holdsHost) return this.#remoteCalls.size > 0 ? WAITS_MS : LOCAL_WAITS_MS;
    const repeatMs = this.#cpuMsAtMost() + (this.#realm.firstRunMs ?? 0);
    return Math.max(WAITS_MS, HOSTS_PER_CPU * repeatMs);
  }

  #hit(limit: 'cpu' | 'wall' | 'heap'): void {
    this.#settled = true;
    this.#limit.resolve({ kind: 'limit', limit });
  }

  /** Module load time is not charged, because it is paid once for many calls. */
  #cpuMsAtMost(): number {
    return Math.max(0, this.#usedMs() - this.#loadMs);
  }
}
