/**
 * Takes a run through its flow control gates before its code starts, and again after a retry. A run
 * that must wait is suspended until its gate invites it.
 */
import { type FlowGate, type Result, skeinError, sleep } from '../../contracts/index.ts';
import type { FlowGates } from '../engine/run/run-args.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import { type AdmissionRecord, gateSignal } from '../history/admission-record.ts';
import { laterRun } from '../history/run-states.ts';
import { codeOf } from '../workflow/definition.ts';
import type { ClaimAnswer } from './gate-messages.ts';

/** A run that waits only for other runs to reach their gates checks for this long, and is then suspended. */
const EARLY_WAIT_MS = 30_000;
const EARLY_CHECK_MS_MIN = 5;
const EARLY_CHECK_MS_MAX = 500;
/** A queued run claims again when its age has doubled, in case its gate has been deleted. */
const RECLAIM_MS_MIN = 600_000;
const UNREACHABLE_MS = 5_000;

export class RunAdmission {
  /** The wall-clock time of the next claim, once the run has been told to wait. */
  claimsAtMs: number | undefined;
  readonly #run: RunContext;
  readonly #flow: FlowGates;
  readonly #record: AdmissionRecord;
  #gates: readonly FlowGate[] | undefined;
  /** The gates that the run has yet to pass. */
  #ahead: FlowGate[] = [];
  #isClaiming = false;
  #isAdmitted = false;
  /** The start that a rate limit has yet to be told of. */
  #unconfirmed: { readonly gate: FlowGate; readonly start: number } | undefined;
  /** Set once the gate would have admitted the run with a later watermark. */
  #early: { readonly sinceMs: number; readonly neededMs: number } | undefined;
  /** The waivers that the latest claim knew of. */
  #waived: readonly string[] = [];

  /** Returns undefined if the run has nothing to pass. */
  static of(run: RunContext): RunAdmission | undefined {
    const { flow } = run.args.workflows;
    const { admission, started } = run.record;
    const mayHaveGates =
      codeOf(run.args).manifest.workflow?.flow ?? admission.gates ?? started.acceptedAtMs;
    const isNeeded = mayHaveGates !== undefined && admission.stage !== 'started';
    return flow && isNeeded ? new RunAdmission(run, flow) : undefined;
  }

  private constructor(run: RunContext, flow: FlowGates) {
    this.#run = run;
    this.#flow = flow;
    this.#record = run.record.admission;
    const { gates, isOutdated } = this.#record;
    if (gates && !isOutdated) this.setGates(gates);
  }

  get isAdmitted(): boolean {
    return this.#isAdmitted;
  }

  get needsGates(): boolean {
    return this.#gates === undefined;
  }

  /** Sets the gates, and leaves those that the run's code no longer has. */
  setGates(gates: readonly FlowGate[]): void {
    const { isPastDebounce } = this.#record;
    this.#gates = gates;
    this.#ahead = gates.filter(({ kind }) => kind !== 'debounce' || !isPastDebounce);
    void this.#flow.leave(this.#run.record, gates);
  }

  /** Claims the next gate, or admits the run. */
  advance(): void {
    const run = this.#run;
    const gates = this.#gates ?? [];
    if (this.#isClaiming) return;
    const { inputs = [], activated, cancellation } = run.record.workflow ?? {};
    const isCancelled = inputs
      .slice(activated)
      .some(({ cause }) => cause.type === 'run.cancelling');
    const [gate] = this.#ahead;
    if (cancellation && isCancelled && gates.length > 0) {
      // The history may not have these gates yet.
      for (const each of gates) void this.#flow.leaveGate(run.record, each);
      run.end({ error: cancellation });
    } else if (!gate) {
      run.emit({ type: 'run.admitted', gates });
      this.#isAdmitted = true;
    } else if (this.claimsAtMs === undefined || this.#waived !== this.#record.waived) {
      this.claimsAtMs = undefined;
      this.#waived = this.#record.waived;
      this.#isClaiming = true;
      run.budget.setQueued(true);
      run.after(this.#claim(gate), (answer) => this.#onAnswer(gate, answer));
    }
  }

  /** Tells the rate limit that the run has started, as soon as the calls of this turn can begin. */
  async confirmStart(): Promise<void> {
    if (!this.#unconfirmed) return;
    const { gate, start } = this.#unconfirmed;
    this.#unconfirmed = undefined;
    await this.#run.durable();
    await this.#flow.confirmStart(this.#run.record.started, gate, start);
  }

  async #claim(gate: FlowGate): Promise<Result<ClaimAnswer>> {
    const { record, args } = this.#run;
    const { runId, plan, acceptedAtMs = record.startedAtMs } = record.started;
    // A run that is not recorded must not supersede another.
    const error = await this.#run.durable();
    if (error) return { ok: false, error };
    const watermarkMs = await this.#awaitWatermark(gate, acceptedAtMs);
    const ancestors = (args.awaitedBy ?? []).filter(({ workflow }) => workflow === plan);
    return this.#flow.claim(record.started, {
      run: runId,
      retries: this.#record.retries,
      gate,
      acceptedAtMs,
      recordedAtMs: record.startedAtMs,
      codeAtMs: this.#record.codeAtMs,
      watermarkMs,
      isWaived: this.#waived.includes(gateSignal(gate.kind)),
      ancestors: ancestors.map((each) => each.runId),
    });
  }

  /** After an early claim, this waits for the watermark that the gate needs, unless the run has other news. */
  async #awaitWatermark(gate: FlowGate, acceptedAtMs: number): Promise<number> {
    const run = this.#run;
    const { atMs } = run.record;
    const { sinceMs = 0, neededMs = 0 } = this.#early ?? {};
    for (;;) {
      const watermarkMs = await this.#watermark(gate, acceptedAtMs);
      const waitedMs = run.nowMs - sinceMs;
      const hasNews = run.isDraining || run.record.atMs !== atMs;
      if (watermarkMs >= neededMs || waitedMs >= EARLY_WAIT_MS || hasNews) return watermarkMs;
      const delayMs = Math.min(EARLY_CHECK_MS_MAX, Math.max(EARLY_CHECK_MS_MIN, waitedMs));
      await sleep(run.system.timers, delayMs);
    }
  }

  /** Runs reach their first gate in any order, because each needs a sandbox to compute its keys. */
  async #watermark(gate: FlowGate, acceptedAtMs: number): Promise<number> {
    const { record, nowMs } = this.#run;
    if (gate.kind !== 'debounce')
      return gate === this.#gates?.[0] ? this.#flow.watermark(record, acceptedAtMs) : acceptedAtMs;
    const quietAtMs = record.startedAtMs + gate.periodMs;
    const mayBeDue = quietAtMs <= nowMs || gate.maxWaitMs !== undefined;
    return mayBeDue ? this.#flow.watermark(record, Math.min(quietAtMs, nowMs)) : 0;
  }

  #onAnswer(gate: FlowGate, result: Result<ClaimAnswer>): void {
    const run = this.#run;
    this.#isClaiming = false;
    run.budget.setQueued(false);
    if (!result.ok) {
      this.claimsAtMs = Math.ceil(run.nowMs + UNREACHABLE_MS);
      return;
    }
    const answer = result.value;
    if (answer.kind === 'superseded') {
      const reason = `${laterRun(answer.by)} cancelled it`;
      return run.end({ error: skeinError('RUN_CANCELLED', { reason }) });
    }
    if (answer.kind === 'deadlocked') {
      const { holder, limit } = answer;
      const details = { workflow: run.record.started.plan, holder, limit };
      return run.end({ error: skeinError('WORKFLOW_DEADLOCKED', details) });
    }
    if (answer.kind === 'admitted') {
      if (answer.start !== undefined) this.#unconfirmed = { gate, start: answer.start };
      this.#early = undefined;
      return void this.#ahead.shift();
    }
    if (this.#record.waitsAt !== gate.kind || this.#record.isOutdated)
      run.emit({ type: 'run.queued', gate: gate.kind, gates: this.#gates ?? [] });
    if (answer.kind === 'early') {
      this.#early = { sinceMs: this.#early?.sinceMs ?? run.nowMs, neededMs: answer.neededMs };
      if (run.nowMs - this.#early.sinceMs < EARLY_WAIT_MS) return;
    }
    const ageMs = run.nowMs - run.record.startedAtMs;
    this.claimsAtMs = Math.ceil(run.nowMs + Math.max(RECLAIM_MS_MIN, ageMs));
  }
}
