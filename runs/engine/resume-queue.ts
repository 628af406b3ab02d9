/** Decides when suspended and interrupted runs get an actor again, and loads their event histories. */

import type {
  Journal,
  KeyedMutex,
  RunId,
  SkeinError,
  TraceContext,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { HaltCheck } from '../../sandbox/index.ts';
import { loadRun, type Past } from '../history/load-run.ts';
import type { RunTable } from '../history/run-table.ts';
import type { RunGate } from './admission.ts';
import { restoreApprovals } from './approvals.ts';
import { compensationOf } from './compensation.ts';
import { type PrepareParts, underOwnRules } from './prepare-run.ts';
import type { RunDefinition, RunParts } from './run-args.ts';
import type { RunHandles } from './run-handles.ts';
import type { RunPlacement } from './run-placement.ts';
import { isTemporary } from './run-request.ts';
import { WakeTimer } from './wake-timer.ts';

export interface ResumeParts extends PrepareParts, Pick<RunParts, 'approvals'> {
  readonly system: ActorSystem;
  readonly journal: Journal;
  /** Checks the kill switch. Default: nothing is halted. */
  readonly halted?: HaltCheck;
  /** Limits the number of concurrent runs. */
  readonly gate: Pick<RunGate, 'admit' | 'enter' | 'leave'>;
  readonly index: Pick<RunTable, 'find' | 'due' | 'search'>;
  /** Places runs on the nodes of a cluster. Undefined on a standalone node. */
  readonly placement?: RunPlacement | undefined;
  /** Whether this node resumes runs that an earlier incarnation left unfinished. Default: true. */
  readonly resumes?: boolean;
}

/** The engine that executes the resumed runs. */
export interface ResumeTarget {
  readonly handles: RunHandles;
  readonly locks: KeyedMutex;
  /** Returns false while the node starts no actors. */
  readonly isOpen: () => boolean;
  readonly execute: (
    definition: RunDefinition,
    from: { readonly context: TraceContext | undefined; readonly past: Past },
  ) => void;
  /** Fails a run whose history cannot be loaded. */
  readonly fail: (runId: RunId, error: SkeinError) => Promise<unknown>;
}

/** The retry delay after a journal failure, which may be temporary. */
const RETRY_MS = 2_000;
/** The delay between batches of runs that are due at the same time. */
const WAKE_MS = 50;

/** Resumes runs as admission control allows, and wakes those that are due. */
export class ResumeQueue {
  readonly #parts: ResumeParts;
  readonly #target: ResumeTarget;
  /** Runs to resume as soon as they have suspended, because what they wait for may have arrived. */
  readonly #nudged = new Set<RunId>();
  /** Paused runs that an operator has resumed. */
  readonly #released = new Set<RunId>();
  /** Runs to resume as soon as admission control allows. */
  readonly #queue = new Set<RunId>();
  /** Runs whose event history is being loaded. */
  readonly #loading = new Set<RunId>();
  readonly #wakeTimer: WakeTimer;

  constructor(parts: ResumeParts, target: ResumeTarget) {
    this.#parts = parts;
    this.#target = target;
    this.#wakeTimer = new WakeTimer(parts.system, () => void this.wakeDue());
  }

  /** Resumes unfinished runs. Paused runs resume only if `isReleased` is true. */
  add(runs: readonly RunId[], isReleased = false): void {
    for (const runId of runs) {
      const run = this.#target.handles.get(runId);
      if (!this.isOwned(runId) || (this.#parts.resumes === false && !run)) continue;
      if (isReleased) this.#released.add(runId);
      if (run?.ref || this.#loading.has(runId)) this.#nudged.add(runId);
      else this.#queue.add(runId);
    }
    this.advance();
  }

  /** Resumes a run after a delay, because what kept it from executing may be temporary. */
  addLater(runId: RunId): void {
    this.#parts.system.timers.after(RETRY_MS, () => this.add([runId]));
  }

  /** Returns whether a run is waiting for its actor. */
  has(runId: RunId): boolean {
    return this.#queue.has(runId) || this.#loading.has(runId);
  }

  /** Returns whether this node may start an actor for a run. */
  isOwned(runId: RunId): boolean {
    return this.#parts.placement?.isOwned(runId) ?? true;
  }

  /** Returns whether an operator has resumed a paused run. */
  isReleased(runId: RunId): boolean {
    return this.#released.has(runId);
  }

  /** Returns whether a run was asked to resume while it still had an actor, and forgets the request. */
  takeNudge(runId: RunId): boolean {
    return this.#nudged.delete(runId);
  }

  /** Forgets the requests to resume the matching runs. */
  remove(matches: (runId: RunId) => boolean): void {
    for (const set of [this.#queue, this.#nudged, this.#released])
      for (const runId of set) if (matches(runId)) set.delete(runId);
  }

  /** Makes sure that suspended runs are checked no later than a wall-clock time. */
  wakeBy(atMs: number | null): void {
    this.#wakeTimer.fireBy(atMs);
  }

  /** Resumes a batch of runs that are due, and sets the timer for the next batch. */
  async wakeDue(): Promise<void> {
    const { index, system, placement } = this.#parts;
    this.#wakeTimer.reset();
    if (placement?.mayResume() === false) return;
    const due = await index.due(system.clock.wallMs());
    if (!due.ok) return this.#wakeTimer.fireBy(system.clock.wallMs() + RETRY_MS);
    const { runs, nextMs } = due.value;
    this.add(runs);
    // Runs that were not admitted stay in the queue.
    const waitMs = this.#queue.size > 0 ? RETRY_MS : WAKE_MS;
    this.#wakeTimer.fireBy(runs.length > 0 ? system.clock.wallMs() + waitMs : nextMs);
  }

  /** Resumes as many queued runs as are admitted. */
  advance(): void {
    if (this.#parts.placement?.mayResume() === false) return;
    for (const runId of this.#queue) {
      if (!this.#target.isOpen() || this.#parts.gate.enter()) return;
      this.#queue.delete(runId);
      this.#loading.add(runId);
      void this.#resume(runId);
    }
  }

  close(): void {
    this.#wakeTimer.close();
  }

  async #resume(runId: RunId): Promise<void> {
    const { locks, fail } = this.#target;
    const refused = await locks.take(runId, () => this.#loadAndExecute(runId));
    this.#loading.delete(runId);
    if (refused === undefined) return;
    this.#parts.gate.leave(runId);
    if (refused === 'later') this.addLater(runId);
    else if (refused !== 'skip') await fail(runId, refused);
    // A request to resume it may have arrived while its history was being read.
    else if (this.takeNudge(runId)) this.add([runId]);
    this.advance();
  }

  /** Returns undefined if the run has got an actor, and otherwise why not. */
  async #loadAndExecute(runId: RunId): Promise<SkeinError | 'later' | 'skip' | undefined> {
    const { journal, halted, system, approvals, placement } = this.#parts;
    const loaded = await loadRun(runId, journal);
    if (!loaded.ok) return isTemporary(loaded.error) ? 'later' : loaded.error;
    if (!loaded.value) return 'skip';
    const { definition: stored, past, context } = loaded.value;
    const definition = placement ? await underOwnRules(stored, this.#parts) : stored;
    // A run that was not executing when it was halted resumes once the halt is lifted.
    if (halted?.({ tenant: definition.tenant })) return 'later';
    if (past.record.paused && !this.#released.has(runId)) return 'skip';
    await restoreApprovals(past.record, { approvals, journal, system });
    if (!this.isOwned(runId)) return 'skip';
    this.#released.delete(runId);
    const current = past.record.undoing ? compensationOf(definition, past) : definition;
    this.#target.execute(current, { past, context });
    return undefined;
  }
}
