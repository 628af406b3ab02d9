/** Keeps the approvals that runs request in their event histories, so that they move with the runs. */
import {
  type Journal,
  type Json,
  type Result,
  type RunId,
  success,
} from '../../../contracts/index.ts';
import type { ActorRef, ActorSystem, RefOf } from '../../../kernel/index.ts';
import type { ApprovalEvent, approvalActor } from '../../../sandbox/index.ts';
import type { Contents } from '../../../store/index.ts';
import type { RunEvent } from '../../history/events.ts';
import { readRun } from '../../history/load-run.ts';
import { type RunRecord, recordOf } from '../../history/run-record.ts';
import type { RunTable } from '../../history/run-table.ts';
import {
  abandonedApprovals,
  restoreApprovals,
  runOf,
  withdrawApproval,
} from '../calls/approval-waits.ts';

export interface RunApprovalsParts {
  readonly system: ActorSystem;
  readonly journal: Journal;
  readonly contents: Contents;
  readonly index: Pick<RunTable, 'find'>;
  /** The approval actor. */
  readonly approvals: ActorRef | undefined;
  readonly append: (runId: RunId, event: RunEvent) => Promise<Result<void>>;
  readonly resume: (runId: RunId) => void;
}

export class RunApprovals {
  readonly #parts: RunApprovalsParts;
  /** The latest event of each approval that is still being recorded. */
  readonly #recording = new Map<string, Promise<Result<void>>>();

  constructor(parts: RunApprovalsParts) {
    this.#parts = parts;
  }

  /** Records an approval event in the history of the run that requested it, and resumes the run after a vote. */
  async changed(event: ApprovalEvent): Promise<void> {
    const { approval } = event.body;
    const recording = this.#record(event);
    this.#recording.set(approval, recording);
    await recording;
    if (this.#recording.get(approval) === recording) this.#recording.delete(approval);
  }

  /** Settles when the latest event of an approval is in its run's history. */
  async recorded(approval: string): Promise<Result<void>> {
    return this.#recording.get(approval) ?? success(undefined);
  }

  /** Loads a run's approvals from its history into the approval actor. */
  async restore(runId: RunId): Promise<void> {
    const { journal, approvals, system } = this.#parts;
    const events = await readRun(journal, runId);
    const record = events.ok ? recordOf(events.value) : undefined;
    if (record) await restoreApprovals(record, { approvals, journal, system });
  }

  /** Withdraws the requests that a finished run leaves behind. */
  ended(record: RunRecord): void {
    const { approvals, system } = this.#parts;
    for (const approval of abandonedApprovals(record, true))
      void withdrawApproval(approval, approvals, system);
  }

  async #record(happened: ApprovalEvent): Promise<Result<void>> {
    const { system, index, approvals, contents, append, resume } = this.#parts;
    const { approval } = happened.body;
    const shown = await system.ask(approvals as RefOf<typeof approvalActor>, 'show', approval);
    const facts = shown.kind === 'answered' && shown.value.ok ? shown.value.value : undefined;
    const found = facts && (await index.find(runOf(facts)));
    if (!found?.ok || !found.value) return success(undefined);
    const { runId } = found.value;
    const { stored: event, written } = contents.store(happened as unknown as Json);
    await written;
    const appended = await append(runId, { type: 'run.approval', approval, event });
    if (happened.type === 'approval.approved' || happened.type === 'approval.denied') resume(runId);
    return appended;
  }
}
