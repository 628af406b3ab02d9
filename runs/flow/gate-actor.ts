/**
 * The virtual actor that admits runs through one flow control gate: one kind of limit, of one
 * workflow and tenant, for one key. A run that must wait is suspended, and gets a signal when it is
 * admitted. Every operation touches only a few rows, however long the queue is.
 *
 *     queue/PRIORITY/NUMBER  the ID of a waiting run      run/ID     its queue row, or null once admitted
 *     admitted/ID            a run that has not left yet  notice/ID  what the run must still be told
 *     start/SLOT             the time of one of the latest admissions
 */
import { defineVirtualActor, type VirtualContext } from '../../cluster/index.ts';
import { type FlowGate, limitConcurrency, type RunId } from '../../contracts/index.ts';

export const GATE_KIND = 'workflow-gate';

/** How the actor reaches runs. Each function resolves to whether the run is still unfinished, or to undefined if that is unknown. */
export interface GateRuns {
  readonly admit: (run: RunId, gate: string) => Promise<boolean | undefined>;
  readonly supersede: (run: RunId, by: RunId) => Promise<boolean | undefined>;
  readonly isOpen: (run: RunId) => Promise<boolean | undefined>;
}

interface GateState {
  /** The settings of the latest run. */
  gate: FlowGate | null;
  arrivals: number;
  admissions: number;
  waiting: number;
  admitted: number;
  /** The earliest time at which a debounced run is admitted. */
  quietAtMs: number;
  /** The time after which the latest admission no longer counts against a rate limit. */
  expiresAtMs: number;
  /** The row of `admitted/` from which the next check continues. */
  cursor: string;
}

interface Notice {
  readonly supersededBy?: RunId;
}

const ROWS_PER_TURN = 100;
const REQUESTS_AT_ONCE = 16;
const RETRY_MS = 1_000;
/** A run's notice that it has ended is not durable, so the actor also checks: often while others wait. */
const CHECK_MS = 15_000;
const IDLE_CHECK_MS = 3_600_000;
const PRIORITY_OFFSET = 2 ** 31;

const padded = (value: number): string => String(value).padStart(16, '0');

/** One turn's view of a gate. */
class Gate {
  readonly #state: GateState;
  readonly #ctx: VirtualContext;
  readonly #rows: NonNullable<VirtualContext['storage']>;

  constructor(state: GateState, ctx: VirtualContext) {
    this.#state = state;
    this.#ctx = ctx;
    this.#rows = ctx.storage as NonNullable<VirtualContext['storage']>;
  }

  /** Returns whether the run is admitted. A repeat changes nothing. */
  enter(run: RunId, gate: FlowGate): boolean {
    const state = this.#state;
    if (this.#rows.get(`run/${run}`) === undefined) {
      state.gate = gate;
      if (gate.kind === 'debounce') this.#supersedeWaiting(run, gate.periodMs);
      const row = `queue/${padded(PRIORITY_OFFSET - gate.priority)}/${padded(++state.arrivals)}`;
      this.#rows.put(row, run);
      this.#rows.put(`run/${run}`, row);
      state.waiting++;
      this.settle(run);
    }
    return this.#rows.get(`run/${run}`) === null && !this.#rows.get(`notice/${run}`);
  }

  leave(run: RunId): void {
    const row = this.#rows.get(`run/${run}`) as string | null | undefined;
    if (row === undefined) return;
    this.#state[row === null ? 'admitted' : 'waiting']--;
    for (const key of [`run/${run}`, `notice/${run}`, row ?? `admitted/${run}`])
      this.#rows.delete(key);
  }

  /** Admits the runs that fit, and sets the reminders for what is left. `asking` is answered directly. */
  settle(asking?: RunId): void {
    const state = this.#state;
    for (let count = 0; state.waiting > 0; count++) {
      const waitMs = count === ROWS_PER_TURN ? 0 : this.#waitMs();
      if (waitMs > 0 || count === ROWS_PER_TURN) {
        if (waitMs !== Infinity) this.#remindBy('settle', waitMs);
        break;
      }
      const run = this.#takeFirst();
      this.#recordAdmission();
      if (run !== asking) this.#notify(run, {});
    }
    const leftMs = state.expiresAtMs - this.#ctx.clock.wallMs();
    if (state.admitted > 0) this.#remindBy('check', state.waiting > 0 ? CHECK_MS : IDLE_CHECK_MS);
    else if (state.waiting === 0 && leftMs > 0) this.#remindBy('settle', leftMs);
    else if (state.waiting === 0) this.#ctx.erase();
  }

  async sendNotices(runs: GateRuns): Promise<void> {
    const notices = this.#rows.range({ prefix: 'notice/', limit: ROWS_PER_TURN });
    const answers = await this.#askEach(notices, (run, notice) => {
      const { supersededBy } = notice as Notice;
      return supersededBy ? runs.supersede(run, supersededBy) : runs.admit(run, this.#ctx.key);
    });
    for (const { run, isOpen } of answers) if (isOpen) this.#rows.delete(`notice/${run}`);
    if (answers.some(({ isOpen }) => isOpen === undefined)) this.#remindBy('notify', RETRY_MS);
    else if (notices.length === ROWS_PER_TURN) this.#remindBy('notify', 0);
    this.settle();
  }

  async checkAdmitted(runs: GateRuns): Promise<void> {
    const state = this.#state;
    const range = { prefix: 'admitted/', limit: ROWS_PER_TURN };
    const rows = this.#rows.range(state.cursor ? { ...range, start: `${state.cursor}!` } : range);
    await this.#askEach(rows, runs.isOpen);
    state.cursor = rows.length === ROWS_PER_TURN ? (rows.at(-1)?.[0] ?? '') : '';
    if (state.cursor) this.#remindBy('check', RETRY_MS);
    this.settle();
  }

  /** Asks about the run of each row, and frees the places of those that have finished. */
  async #askEach(
    rows: readonly (readonly [string, unknown])[],
    ask: (run: RunId, value: unknown) => Promise<boolean | undefined>,
  ) {
    const limited = limitConcurrency(REQUESTS_AT_ONCE);
    const answers = await Promise.all(
      rows.map(async ([key, value]) => {
        const run = key.slice(key.indexOf('/') + 1) as RunId;
        return { run, isOpen: await limited(() => ask(run, value)) };
      }),
    );
    for (const { run, isOpen } of answers) if (isOpen === false) this.leave(run);
    return answers;
  }

  /** Returns how long the first waiting run must still wait, or Infinity if it waits for another to leave. */
  #waitMs(): number {
    const { gate, admitted, admissions, quietAtMs } = this.#state;
    const nowMs = this.#ctx.clock.wallMs();
    if (gate?.kind === 'concurrency') return admitted < gate.limit ? 0 : Infinity;
    if (gate?.kind !== 'rateLimit') return quietAtMs - nowMs;
    const earlierMs = this.#rows.get(`start/${admissions % gate.limit}`) as number | undefined;
    return earlierMs === undefined ? 0 : earlierMs + gate.periodMs - nowMs;
  }

  #recordAdmission(): void {
    const state = this.#state;
    if (state.gate?.kind !== 'rateLimit') return;
    const nowMs = this.#ctx.clock.wallMs();
    this.#rows.put(`start/${state.admissions++ % state.gate.limit}`, nowMs);
    state.expiresAtMs = nowMs + state.gate.periodMs;
  }

  #takeFirst(): RunId {
    const [[row, run]] = this.#rows.range({ prefix: 'queue/', limit: 1 }) as unknown as [
      [string, RunId],
    ];
    this.#rows.delete(row);
    this.#rows.put(`run/${run}`, null);
    this.#rows.put(`admitted/${run}`, true);
    this.#state.waiting--;
    this.#state.admitted++;
    return run;
  }

  #supersedeWaiting(by: RunId, quietMs: number): void {
    this.#state.quietAtMs = this.#ctx.clock.wallMs() + quietMs;
    if (this.#state.waiting > 0) this.#notify(this.#takeFirst(), { supersededBy: by });
  }

  #notify(run: RunId, notice: Notice): void {
    this.#rows.put(`notice/${run}`, notice);
    this.#remindBy('notify', 0);
  }

  /** Sets a reminder, unless it is already due sooner. */
  #remindBy(name: string, afterMs: number): void {
    const ctx = this.#ctx;
    const nowMs = ctx.clock.wallMs();
    const { dueAtMs = Infinity } = ctx.listReminders?.().find((each) => each.name === name) ?? {};
    // A reminder that is overdue may be the one that is firing now.
    if (dueAtMs <= nowMs || dueAtMs > nowMs + afterMs)
      ctx.remind(name, { afterMs: Math.ceil(afterMs) });
  }
}

export const gateActor = (runs: GateRuns) =>
  defineVirtualActor({
    kind: GATE_KIND,
    pipelined: true,
    mailboxCapacity: 10_000,
    initial: (): GateState => ({
      gate: null,
      arrivals: 0,
      admissions: 0,
      waiting: 0,
      admitted: 0,
      quietAtMs: 0,
      expiresAtMs: 0,
      cursor: '',
    }),
    receive: {
      enter: (state, { run, gate }: { run: RunId; gate: FlowGate }, ctx) =>
        new Gate(state, ctx).enter(run, gate),
      leave: (state, run: RunId, ctx) => {
        const gate = new Gate(state, ctx);
        gate.leave(run);
        gate.settle();
      },
    },
    reminders: {
      settle: (state, _, ctx) => new Gate(state, ctx).settle(),
      check: (state, _, ctx) => new Gate(state, ctx).checkAdmitted(runs),
      notify: async (state, _, ctx) => {
        await ctx.committed?.();
        await new Gate(state, ctx).sendNotices(runs);
      },
    },
  });
