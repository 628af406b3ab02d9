/** Implements `RunControl` for the runs of one node. */

import { hashOf } from '../../../actors/index.ts';
import {
  type Durability,
  errorOf,
  type Failure,
  failure,
  isOutage,
  type Journal,
  type Json,
  KeyedMutex,
  LIMITS,
  type NodeId,
  onAbortDuring,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
  success,
} from '../../../contracts/index.ts';
import type { ActorSystem } from '../../../kernel/index.ts';
import type { HaltCheck } from '../../../sandbox/index.ts';
import type { Contents, StoredValue } from '../../../store/index.ts';
import type { QueuedRuns } from '../../flow/gate-messages.ts';
import { inviteRun } from '../../flow/invite-run.ts';
import { isStreamOnly, type RunEvent } from '../../history/events.ts';
import { type Forked, type ForkParts, type ForkRun, forkRun } from '../../history/fork-run.ts';
import { forkWorkflow } from '../../history/fork-workflow.ts';
import { type LoadedRun, loadRun, outcomeIn, readRun } from '../../history/load-run.ts';
import { recordOf } from '../../history/run-record.ts';
import type { RunState, RunSummary } from '../../history/run-summary.ts';
import type { RunTable } from '../../history/run-table.ts';
import { acceptedInput, mergeInput } from '../../plan/plan-file.ts';
import { nameIn } from '../../plan/remote-steps.ts';
import type { RunDeliveries } from '../../requests/delivery.ts';
import { RunInbox } from '../../requests/run-inbox.ts';
import { completeCallback } from '../../workflow/complete-callback.ts';
import { UpdateReplies } from '../../workflow/update-replies.ts';
import { WorkflowControl } from '../../workflow/workflow-control.ts';
import type { NodeRuns } from '../node-runs.ts';
import { toolsOf } from '../plans/plan-agent-loop.ts';
import { pendingCompensation } from '../run/compensation.ts';
import type { WorkflowParts } from '../run/run-args.ts';
import { type DeployedCodeParts, findDeployed } from '../start/deployed-code.ts';
import { planOf, prepare } from '../start/prepare-run.ts';
import { earlierFork, idempotencyOfFork, ownForkId } from './idempotent-fork-retry.ts';
import type { RunControl } from './run-control.ts';
import { RunRetries } from './run-retries.ts';
import { answerToRepeat, refusalOfSignal, type Signal, signalOf } from './signals.ts';

export interface RunControlParts extends DeployedCodeParts {
  readonly workflows: Pick<WorkflowParts, 'sandbox' | 'tools' | 'flow'>;
  /** Checks the kill switch. Default: nothing is halted. */
  readonly halted?: HaltCheck;
  readonly runs: NodeRuns;
  readonly accounts: {
    /** `payers` are the other nodes whose ledgers may hold a dispute about the run. */
    readonly wrongStepsOf: (
      run: RunId,
      payers: readonly NodeId[],
    ) => Promise<Result<readonly string[]>>;
  };
  readonly system: ActorSystem;
  readonly journal: Journal;
  readonly contents: Contents;
  readonly index: Pick<RunTable, 'find' | 'retainedSuccessor' | 'generations' | 'labelsOf'>;
  /** The durability of `journal`. */
  readonly durability: Durability;
}

/** How often a signal is tried while its run keeps suspending or resuming. */
const SIGNAL_TRIES = 20;

/** Controls the runs of one node. */
export class RunController implements RunControl {
  readonly #parts: RunControlParts;
  /** Delivers one signal at a time to each run, so that each sees the ones before it. */
  readonly #signalling = new KeyedMutex();
  /** Makes a repeat of a keyed fork wait for the first request. */
  readonly #repeats = new KeyedMutex();
  readonly #workflows: WorkflowControl;
  readonly retries: RunRetries;
  readonly deliver: RunDeliveries['deliver'];
  readonly update: RunControl['update'];
  readonly query: RunControl['query'];
  readonly upgrade: RunControl['upgrade'];
  readonly findCallback: RunControl['findCallback'];
  readonly completeCallback: RunControl['completeCallback'] = (url, body) =>
    completeCallback(this, url, body);
  readonly invite: QueuedRuns['invite'] = (run, gate) => inviteRun(run, gate, this.#parts);

  constructor(parts: RunControlParts) {
    this.#parts = parts;
    this.#workflows = new WorkflowControl(parts);
    this.retries = new RunRetries({
      journal: parts.journal,
      runs: parts.runs,
      halted: parts.halted,
      store: (value) => this.#store(value),
      currentSkills: (run, requester) =>
        run.past.record.workflow
          ? this.#workflows.currentSkills(run, requester)
          : this.#skillsOf(run.definition, requester),
      replay: this.#workflows.replayAll,
      flow: parts.workflows.flow,
    });
    const inbox = new RunInbox({
      runs: parts.runs,
      journal: parts.journal,
      index: parts.index,
      halted: parts.halted,
      store: (value) => this.#store(value),
      signal: (run, signal) => this.#signal(run, signal),
      cancel: this.cancel,
    });
    this.deliver = (delivery) => inbox.deliver(delivery);
    const { system, journal, runs } = parts;
    this.update = new UpdateReplies({
      system,
      journal,
      runs,
      signal: (run, signal) => this.#signal(run, signal),
    }).update;
    this.query = this.#workflows.query;
    this.upgrade = this.#workflows.upgrade;
    this.findCallback = this.#workflows.findCallback;
  }

  /**
   * Finds a run by its run ID or correlation ID. Fails with RUN_NOT_FOUND, or with RUN_CONFLICT if
   * it is in none of `states`.
   */
  async #find(id: string, states?: readonly RunState[], wish = ''): Promise<Result<RunSummary>> {
    const found = await this.#parts.index.find(id);
    if (!found.ok) return found;
    if (!found.value) return failure('RUN_NOT_FOUND', { runId: id });
    const { runId, state } = found.value;
    if (states?.includes(state) === false) return failure('RUN_CONFLICT', { runId, state, wish });
    return success(found.value);
  }

  readonly follow: RunControl['follow'] = async (
    id,
    onEvent = () => undefined,
    left = undefined,
  ) => {
    const { journal, runs } = this.#parts;
    const found = await this.#find(id);
    if (!found.ok) return found;
    const { runId } = found.value;
    const isHere = runs.isHere(found.value);
    // The handle is taken before the history is read, or the run could finish unnoticed in between.
    const run = runs.handles.take(runId, found.value.tenant);
    // Events that arrive while the history is being read are delivered after it.
    const late: (readonly [RunEvent, number])[] = [];
    let delivered = 0;
    let hear = (event: RunEvent, place: number): void => void late.push([event, place]);
    const listener = (event: RunEvent, place: number): void => hear(event, place);
    run.listeners.add(listener);
    const detach = (): void => runs.handles.removeListener(runId, listener);
    const past = await readRun(journal, runId);
    if (!past.ok) {
      detach();
      return past;
    }
    hear = (event, place) => {
      if (place > 0 && place <= delivered) return;
      delivered = Math.max(delivered, place);
      if (!isStreamOnly(event)) onEvent(event);
    };
    // Events before the last `run.started` are a stale copy, from before the run moved to another
    // node and back.
    const from = past.value.findLastIndex(({ type }) => type === 'run.started');
    for (const { type, body, streamSequence } of past.value.slice(Math.max(0, from)))
      hear({ type, ...(body as object) } as RunEvent, streamSequence);
    for (const [event, place] of late) hear(event, place);
    const over = await outcomeIn(runId, past.value, journal);
    const isWaiting = over.ok && !over.value;
    if (!isWaiting || !isHere || left?.aborted) detach();
    if (!over.ok) return over;
    if (over.value?.ok && over.value.continuedAs) {
      const continuedAs = await this.#parts.index.retainedSuccessor(runId, over.value.continuedAs);
      return success({ ...over.value, continuedAs });
    }
    if (over.value) return success(over.value);
    if (!isHere)
      return failure('RUN_INTERRUPTED', { runId, reason: 'this node is not executing the run' });
    const outcome = run.outcome.promise.then(success, (thrown) => failureOf(thrown));
    return onAbortDuring(outcome, left, detach).finally(() => run.listeners.delete(listener));
  };

  readonly cancel: RunControl['cancel'] = (id, by) =>
    this.#parts.runs.related.atLatest(id, ({ runId }) => this.#cancel(runId, by));

  async #cancel(id: RunId, by: string): Promise<Result<void>> {
    const found = await this.#find(id, ['running', 'waiting', 'paused'], 'cancel');
    if (!found.ok) return found;
    const { runId } = found.value;
    const error = skeinError('RUN_CANCELLED', { reason: `${by} cancelled it` });
    const { ref, done, isWorkflow } = this.#parts.runs.handles.get(runId) ?? {};
    if (!ref) return this.#failSuspended(runId, error);
    const sent = await this.#parts.system.ask(ref, 'cancel', error);
    // The code of a run that is being paused must still get to clean up.
    if (isWorkflow && found.value.state === 'paused') this.#parts.runs.resume([runId], true);
    // A run that was finishing by itself needs no cancellation.
    if (sent.kind === 'answered')
      return resultOf(sent.value?.code === 'RUN_CANCELLED' ? undefined : sent.value);
    if (sent.kind === 'unknown') return resultOf(sent.error);
    // The actor has stopped, because the run has suspended or finished.
    await done;
    return this.#cancel(id, by);
  }

  /**
   * Fails and compensates a run that used a wrong result, even if the run had succeeded.
   * Idempotent.
   */
  async revoke({ id: dispute, task, claim }: RevokedAnswer): Promise<Result<void>> {
    const { runs, journal, system } = this.#parts;
    const [id = '', step = '', call] = task.split('/');
    const found = await this.#find(id);
    if (!found.ok) return found.error.code === 'RUN_NOT_FOUND' ? success(undefined) : found;
    const { runId, code, state } = found.value;
    const recalled =
      code === 'ANSWER_REVOKED' ? success(undefined) : await loadRun(runId, journal, true);
    if (!recalled.ok) return recalled;
    const { record, values } = recalled.value?.past ?? {};
    const used = values?.get(step)?.get(Number(call));
    // Replicas may have outvoted the result, and a running run may not have recorded it yet.
    const isUsed = used === undefined ? state === 'running' : hashOf(used) === claim.result;
    if (!record || record.undoing || !isUsed) return success(undefined);
    const error = skeinError('ANSWER_REVOKED', { node: claim.node, run: runId, step, dispute });
    const { ref, done } = runs.handles.get(runId) ?? {};
    if (!ref) return this.#failSuspended(runId, error, { step });
    system.tell(ref, 'halt', error);
    await done;
    // The run may have finished on its own before the message arrived.
    return this.revoke({ id: dispute, task, claim });
  }

  /** Fails a run that currently has no actor, and compensates it if necessary. */
  async #failSuspended(
    runId: RunId,
    error: SkeinError,
    at?: { step: string },
  ): Promise<Result<void>> {
    const { runs, journal } = this.#parts;
    const recalled = await loadRun(runId, journal, error.code === 'ANSWER_REVOKED', {
      withoutResults: true,
    });
    // What must be compensated cannot be determined until the blob store is available again.
    if (!recalled.ok && isOutage(recalled.error)) return recalled;
    const { definition, past } = (recalled.ok && recalled.value) || {};
    const { workflow } = past?.record ?? {};
    if (workflow && !workflow.cancellation && error.code === 'RUN_CANCELLED') {
      const asked = await runs.events.append(runId, { type: 'run.cancelling', error });
      if (asked.ok) runs.resume([runId], true);
      return asked;
    }
    const isToUndo =
      definition &&
      past &&
      pendingCompensation(definition.plan, { ...past.record, failed: { error } });
    if (!isToUndo) return runs.events.fail(runId, error, at);
    const noted = await runs.events.append(runId, { type: 'run.undoing', error, ...at });
    if (noted.ok) runs.resume([runId], true);
    return noted;
  }

  readonly pause: RunControl['pause'] = (id, by) =>
    this.#parts.runs.related.atLatest(id, async ({ runId, code }) => {
      // A run that waits for a tool would continue by itself, so an operator can still pause it.
      const forTool = code === 'TOOL_MISSING' ? (['paused'] as const) : [];
      const found = await this.#find(runId, ['running', 'waiting', ...forTool], 'pause');
      return found.ok ? this.#parts.runs.events.append(runId, { type: 'run.paused', by }) : found;
    });

  readonly resume: RunControl['resume'] = (id) =>
    this.#parts.runs.related.atLatest(id, async ({ runId }) => {
      const found = await this.#find(runId, ['paused'], 'resume');
      if (!found.ok) return found;
      const { runs, system } = this.#parts;
      // The node may stop, or the run may move, before it executes, so the decision is recorded first.
      const recorded = await runs.events.append(runId, { type: 'run.resumed', node: system.node });
      if (recorded.ok) runs.resume([runId]);
      return recorded;
    });

  readonly goOn: RunControl['goOn'] = this.resume;

  readonly retry: RunControl['retry'] = (id, how) => this.retries.retry(id, how);

  readonly fork: RunControl['fork'] = async (id, { idempotencyKey: key, ...how }) => {
    if (key === undefined) return this.#startFork(id, how);
    const keyed = idempotencyOfFork(key, how);
    if (!keyed.ok) return keyed;
    const found = await this.#find(id);
    if (!found.ok) return found;
    const [original, idempotency] = [found.value.runId, keyed.value];
    return this.#repeats.take(original, async () => {
      const chosen = await ownForkId(original, key, this.#parts.journal);
      if (!chosen.ok) return chosen;
      const runId = chosen.value;
      const earlier = await this.#parts.index.find(runId);
      if (!earlier.ok) return earlier;
      return earlier.value
        ? earlierFork(runId, idempotency, this.#parts.journal)
        : this.#startFork(original, how, { runId, idempotency });
    });
  };

  async #startFork(
    id: string,
    how: ForkRun,
    keyed?: Pick<ForkParts, 'runId' | 'idempotency'>,
  ): Promise<Result<Forked>> {
    const { journal, halted, runs } = this.#parts;
    // Both runs would execute the remaining steps of an unfinished run.
    const found = await this.#find(id, ['succeeded', 'failed'], 'fork');
    if (!found.ok) return found;
    const { runId, tenant } = found.value;
    const isHalted = halted?.({ tenant });
    if (isHalted) return { ok: false, error: isHalted };
    const recalled = await loadRun(runId, journal, true);
    if (!recalled.ok) return recalled;
    if (!recalled.value) return failure('RUN_NOT_FOUND', { runId: id });
    const isRevoked = found.value.code === 'ANSWER_REVOKED';
    const payers = isRevoked ? await this.#otherExecutors(runId) : success([]);
    const wrong = payers.ok ? await this.#parts.accounts.wrongStepsOf(runId, payers.value) : payers;
    if (!wrong.ok) return wrong;
    const parts = {
      journal,
      contents: this.#parts.contents,
      system: this.#parts.system,
      wrongSteps: wrong.value,
      ...(keyed ?? { runId: runs.newRunId(runId) }),
    };
    const forked = await this.#fork(recalled.value, how, parts);
    if (forked.ok) runs.resume([forked.value.runId]);
    return forked;
  }

  async #fork(
    run: LoadedRun,
    how: ForkRun,
    parts: Omit<ForkParts, 'skills' | 'next'>,
  ): Promise<Result<Forked>> {
    const refusePlan = (found: string, expected: string) =>
      failure('ARGUMENT_INVALID', { argument: 'plan', found, expected });
    if (run.past.record.workflow) {
      if (how.target)
        return refusePlan(
          'a plan for the run of a workflow',
          'none; `--new-code` uses the current file',
        );
      return forkWorkflow(run, how, {
        ...parts,
        code: this.#workflows,
        tools: this.#parts.workflows.tools,
      });
    }
    const next = how.target ? await this.#prepared(run, how) : success(undefined);
    if (!next.ok) return next;
    if (next.value?.workflow !== undefined)
      return refusePlan('a workflow', 'a plan, because the run is that of a plan');
    const skills =
      how.skills || next.value
        ? await this.#skillsOf({ ...run.definition, ...next.value })
        : success({});
    return skills.ok
      ? forkRun(run, how, { ...parts, skills: skills.value, next: next.value })
      : skills;
  }

  /** Returns the other nodes that have executed a part of a run. */
  async #otherExecutors(runId: RunId): Promise<Result<readonly NodeId[]>> {
    const { journal, system } = this.#parts;
    const events = await readRun(journal, runId);
    if (!events.ok) return events;
    const nodes = events.value
      .filter(({ type }) => type === 'run.started' || type === 'run.resumed')
      .map(({ body }) => (body as { readonly node: NodeId }).node);
    return success([...new Set(nodes)].filter((node) => node !== system.node));
  }

  readonly signal: RunControl['signal'] = async (id, name, sent) => {
    const signal = signalOf(name, sent);
    return signal.ok ? this.#signal(id, signal.value) : signal;
  };

  #signal(id: string, signal: Signal): Promise<Result<void>> {
    return this.#parts.runs.related.atLatest(id, ({ runId }) =>
      this.#signalling.take(runId, async () => {
        const { idempotency } = signal;
        const { inheritedKeys } = this.#parts.runs;
        const repeat =
          idempotency && (await inheritedKeys.answerToRepeat(runId, 'signal', idempotency));
        if (repeat) return repeat;
        for (let tries = 0; tries < SIGNAL_TRIES; tries++) {
          const delivered = await this.#deliver(runId, signal);
          if (delivered) return delivered;
        }
        return failure('OVERLOADED', { reason: `${runId} is changing too fast to take a signal` });
      }),
    );
  }

  /**
   * Records a signal, through the run's actor if it has one. Returns undefined if nothing was
   * recorded because the run suspended or resumed meanwhile.
   */
  async #deliver(runId: RunId, signal: Signal): Promise<Result<void> | undefined> {
    const { journal, runs, system } = this.#parts;
    // The actor of a workflow makes all checks itself, which saves reading a long history.
    const live = runs.handles.get(runId);
    const isChecked = live?.ref !== undefined && live.isWorkflow === true;
    const found = await this.#find(
      runId,
      ['running', 'waiting', 'paused'],
      signal.isUpdate ? 'update' : 'signal',
    );
    // A run that has just finished may still have its actor, which is then not asked.
    if (signal.idempotency && !(isChecked && found.ok)) {
      const events = await readRun(journal, runId);
      const repeat = events.ok ? answerToRepeat(recordOf(events.value), signal) : events;
      if (repeat) return repeat;
    }
    if (!found.ok) return found;
    const wrong = isChecked ? undefined : await this.#checkSignal(runId, signal);
    if (wrong) return wrong;
    const { ref, done } = runs.handles.get(runId) ?? {};
    if (isChecked && !ref) return undefined;
    if (ref) {
      const sent = await system.ask(ref, 'signal', signal);
      if (sent.kind === 'answered') return resultOf(sent.value);
      if (sent.kind === 'unknown' || sent.error.code === 'MAILBOX_FULL')
        return resultOf(sent.error);
      // The actor has stopped, and its last events may still be on their way to the journal.
      await done;
      return undefined;
    }
    const kept = await this.#store(signal.value);
    if (!kept.ok) return kept;
    if (runs.handles.get(runId)?.ref) return undefined;
    const noted = await runs.events.append(runId, {
      type: 'run.signalled',
      ...signal,
      value: kept.value,
    });
    if (noted.ok) runs.resume([runId]);
    return !noted.ok && noted.error.code === 'JOURNAL_CONFLICT' ? undefined : noted;
  }

  /**
   * Fails with ARGUMENT_INVALID if too many signals are pending, or if no step can ever wait for
   * this one.
   */
  async #checkSignal(runId: RunId, signal: Signal): Promise<Failure | undefined> {
    const { name } = signal;
    const recalled = await loadRun(runId, this.#parts.journal, true, { withoutResults: true });
    if (!recalled.ok) return recalled;
    if (recalled.value && (signal.isUpdate || recalled.value.past.record.workflow))
      return refusalOfSignal(
        signal,
        recalled.value.past.record,
        recalled.value.definition,
        this.#parts.system.clock.wallMs(),
      );
    const { plan, input: all } = recalled.value?.definition ?? {};
    const untaken = [...(recalled.value?.past.record.signals.values() ?? [])].flat().length;
    if (untaken >= LIMITS.untakenSignals) {
      const found = `${untaken} signals that no step has consumed yet`;
      return failure('ARGUMENT_INVALID', {
        argument: 'signal',
        found,
        expected: `fewer than ${LIMITS.untakenSignals}; wait until the run has consumed some`,
      });
    }
    const names = (plan?.steps ?? [])
      .flatMap((step) => [step, ...toolsOf(step)])
      .flatMap(({ skill, input }) => {
        const given = Object(input === '${input}' ? all : input) as { readonly name?: unknown };
        return nameIn(skill) === 'signal' ? [given.name] : [];
      });
    // A name that contains a reference is only known when its step starts.
    const isOpen = names.some((each) => typeof each !== 'string' || each.includes('${'));
    if (isOpen || names.includes(name)) return undefined;
    const expected =
      names.length > 0
        ? [...new Set(names)].join(' or ')
        : 'no signal, because the plan has no `signal` step';
    return failure('ARGUMENT_INVALID', { argument: 'signal', found: name, expected });
  }

  /** Prepares a different plan with those parts of the run's input that it accepts. */
  async #prepared({ definition }: LoadedRun, { target, input }: ForkRun) {
    if (!target) return success(undefined);
    const plan = planOf({ target });
    if (!plan.ok) return plan;
    const given = mergeInput(acceptedInput(plan.value, definition.input), input);
    return prepare({ target, input: given, tenant: definition.tenant }, this.#parts);
  }

  async #skillsOf(
    run: LoadedRun['definition'],
    requester?: NodeId,
  ): Promise<Result<Readonly<Record<string, StoredValue>>>> {
    const skills = await findDeployed(run, this.#parts, requester);
    if (!skills.ok) return skills;
    const stored = new Map<string, StoredValue>();
    for (const [wanted, skill] of skills.value) {
      const kept = await this.#store(skill as unknown as Json);
      if (!kept.ok) return kept;
      stored.set(wanted, kept.value);
    }
    return success(Object.fromEntries(stored));
  }

  readonly durability: RunControl['durability'] = async (id) => {
    const found = await this.#find(id);
    if (!found.ok) return found;
    return success(this.#parts.durability);
  };

  /** Stores a value that an event will reference. It must be in the journal before the event is. */
  async #store(value: Json): Promise<Result<StoredValue>> {
    const { stored, written } = this.#parts.contents.store(value);
    const kept = await written;
    return kept?.ok === false ? kept : success(stored);
  }
}

const failureOf = (thrown: unknown): Result<never> => ({ ok: false, error: errorOf(thrown) });

const resultOf = (error: SkeinError | undefined): Result<void> =>
  error ? { ok: false, error } : success(undefined);

/** A delegated result that a dispute has shown to be wrong. */
export interface RevokedAnswer {
  /** The ID of the dispute. */
  readonly id: string;
  /** The call, as `run/step/call`. */
  readonly task: string;
  /** The node that signed the result, and the hash of the result. */
  readonly claim: { readonly node: string; readonly result: string };
}
