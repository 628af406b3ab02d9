/** Connects the runs of a node to their flow control gates. */
import { INTERNAL_ACCESS, type VirtualActors } from '../../cluster/index.ts';
import { type FlowGate, failure, type Result, success } from '../../contracts/index.ts';
import type { RunControl } from '../engine/control/run-control.ts';
import type { FlowGates } from '../engine/run/run-args.ts';
import type { RunRecord } from '../history/run-record.ts';
import { laterRun, laterRunIn } from '../history/run-states.ts';
import type { RunTable } from '../history/run-table.ts';
import { FLOW_LABEL } from '../workflow/definition.ts';
import { Arrivals, type ArrivalsParts } from './arrivals.ts';
import { gateActor } from './gate-actor.ts';
import {
  type Claim,
  type ClaimAnswer,
  type FlowScope,
  gateKeyOf,
  type QueuedRuns,
} from './gate-messages.ts';
import { recordedGates } from './read-gates.ts';

export interface FlowControlParts extends ArrivalsParts {
  /** Returns undefined until the node has started. */
  readonly virtual: () => VirtualActors | undefined;
  /** Reaches the runs of the whole cluster. */
  readonly control: () => QueuedRuns & Pick<RunControl, 'cancel'>;
  /** The runs of this node. */
  readonly index: Pick<RunTable, 'search'>;
  /** False for a node that was started for a single command, which leaves earlier runs where they are. */
  readonly resumesRuns?: boolean | undefined;
}

const ASK_MS = 10_000;
const FINISHED: readonly string[] = ['RUN_CONFLICT', 'RUN_NOT_FOUND'];

/** Sends the claims of runs to their gates, and hosts the gates' actors. */
export class FlowControl implements FlowGates {
  readonly #parts: FlowControlParts;
  readonly #actor: ReturnType<typeof gateActor>;
  readonly #arrivals: Arrivals;
  #registered: Promise<Result<VirtualActors>> | undefined;
  #isSearching = false;
  #isSearchDue = false;

  constructor(parts: FlowControlParts) {
    const { control, search } = parts;
    this.#parts = parts;
    this.#arrivals = new Arrivals(parts);
    this.#actor = gateActor({
      invite: async (run, gate) => {
        const answer = await control().invite(run, gate);
        return answer.ok ? answer.value : undefined;
      },
      supersede: async (run, by) => {
        const cancelled = await control().cancel(run, laterRun(by));
        return cancelled.ok || FINISHED.includes(cancelled.error.code) ? 'finished' : undefined;
      },
      isOpen: async (run) => {
        const found = await search({ of: [run], limit: 1 });
        return found.ok ? found.value.some(({ elapsedMs }) => elapsedMs === null) : undefined;
      },
    });
  }

  /** Fails if the gate cannot be reached. */
  async claim(scope: FlowScope, claim: Claim): Promise<Result<ClaimAnswer>> {
    const actor = await this.#actorOf(scope, claim.gate);
    if (!actor.ok) return actor;
    const answer = await actor.value.ask('claim', claim, { timeoutMs: ASK_MS });
    return answer.kind === 'answered' ? success(answer.value) : { ok: false, error: answer.error };
  }

  /**
   * Returns the later run because of which the debounce would cancel a failed run as soon as it is retried.
   * If the gate is unknown or does not answer, the run's error decides.
   */
  async supersederOf(record: RunRecord): Promise<string | undefined> {
    const { admission, started, workflow, outcome } = record;
    if (!workflow || admission.isPastDebounce || outcome?.ok !== false) return undefined;
    const gate = admission.gates?.find(({ kind }) => kind === 'debounce');
    const actor = gate && (await this.#actorOf(started, gate));
    if (actor?.ok) {
      const { runId: run, acceptedAtMs = record.startedAtMs } = started;
      const arrival = { run, acceptedAtMs };
      const answer = await actor.value.ask('superseder', arrival, { timeoutMs: ASK_MS });
      if (answer.kind === 'answered') return answer.value ?? undefined;
    }
    return laterRunIn(outcome.error.message);
  }

  /** Returns the time, at most `beforeMs`, before which all accepted runs of a run's workflow have reached their gates. */
  async watermark(record: RunRecord, beforeMs: number): Promise<number> {
    return this.#parts.resumesRuns === false
      ? beforeMs
      : this.#arrivals.watermark(record, beforeMs);
  }

  /** Takes a run out of the gates in its history, except for `kept`. */
  async leave(record: RunRecord, kept: readonly FlowGate[] = []): Promise<void> {
    const { admission, workflow } = record;
    for (const gate of admission.gates ?? (workflow ? recordedGates(workflow) : [])) {
      const isKept = kept.some(({ kind, key }) => kind === gate.kind && key === gate.key);
      const isPassed = gate.kind !== 'concurrency' && admission.stage === 'started';
      if (!isKept && !isPassed) await this.leaveGate(record, gate);
    }
  }

  /** A gate that is not reached finds out by itself. */
  async leaveGate({ started, admission: { retries } }: RunRecord, gate: FlowGate): Promise<void> {
    const actor = await this.#actorOf(started, gate);
    if (actor.ok) void actor.value.ask('leave', { run: started.runId, retries });
  }

  async confirmStart(scope: FlowScope, gate: FlowGate, start: number): Promise<void> {
    const actor = await this.#actorOf(scope, gate);
    if (actor.ok) void actor.value.ask('confirm', start);
  }

  /** Hosts the gates if this node has unfinished runs that use them, whose reminders must fire. */
  async hostIfNeeded(): Promise<void> {
    this.#isSearchDue = true;
    if (this.#isSearching) return;
    this.#isSearching = true;
    while (this.#isSearchDue && !this.#registered) {
      this.#isSearchDue = false;
      const filter = { label: `${FLOW_LABEL}=true`, isOpen: true, limit: 1 };
      const found = await this.#parts.index.search(filter);
      if (found.ok && found.value.length > 0) await this.#register();
    }
    this.#isSearching = false;
  }

  async #actorOf(scope: FlowScope, gate: FlowGate) {
    const virtual = await this.#register();
    return virtual.ok ? success(virtual.value.get(this.#actor, gateKeyOf(scope, gate))) : virtual;
  }

  /** Most nodes never use flow control, so the actor type is registered on first use. */
  async #register(): Promise<Result<VirtualActors>> {
    const virtual = this.#parts.virtual();
    if (!virtual) return failure('OVERLOADED', { reason: 'the node is starting' });
    this.#registered ??= virtual.registerAs(this.#actor, INTERNAL_ACCESS).then((registered) => {
      if (!registered.ok) this.#registered = undefined;
      return registered.ok ? success(virtual) : registered;
    });
    return this.#registered;
  }
}
