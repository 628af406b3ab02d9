/** The operations on runs of workflow code that read their histories: queries, upgrades and the checks of callbacks. */
import {
  CODE_LABEL,
  checkedJson,
  type Failure,
  failure,
  formatDeployment,
  type Journal,
  type Json,
  type NodeId,
  RequestCoalescer,
  type Result,
  type RunId,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { type Contents, loadValue, type StoredValue } from '../../store/index.ts';
import type { RunControl, Upgraded } from '../engine/control/run-control.ts';
import type { NodeRuns } from '../engine/node-runs.ts';
import type { RunDefinition, WorkflowParts } from '../engine/run/run-args.ts';
import {
  type DeployedCodeParts,
  type Forwarded,
  findDeployed,
} from '../engine/start/deployed-code.ts';
import { labelsAfterMove } from '../engine/start/deployment-lookup.ts';
import { type LoadedRun, loadRun, readRun } from '../history/load-run.ts';
import { isUndelivered, type RunRecord, recordOf, waitsIn } from '../history/run-record.ts';
import { actedLength, type WorkflowRecord } from '../history/workflow-record.ts';
import { answerTo, stateOf, ticketWithToken } from './callbacks.ts';
import { codeKeyOf, codeOf } from './definition.ts';
import { resultOfEnding } from './endings.ts';
import { notLoadable, whyNotUpgradable } from './upgrade-check.ts';
import type { Replay } from './withdrawn-inputs.ts';
import { WorkflowInstance } from './workflow-instance.ts';

export interface WorkflowControlParts extends DeployedCodeParts {
  readonly system: ActorSystem;
  readonly journal: Journal;
  readonly contents: Contents;
  readonly runs: NodeRuns;
  readonly workflows: Pick<WorkflowParts, 'sandbox'>;
}

type StoredSkills = Readonly<Record<string, StoredValue>>;

function changeOf(before: RunDefinition, after: RunDefinition): Upgraded {
  const { manifest, deployment } = codeOf(after);
  const isChanged = [...after.skills].some(
    ([wanted, { contentHash }]) => contentHash !== before.skills.get(wanted)?.contentHash,
  );
  // The manifest of a deployed workflow has the same version in every deploy.
  const code = deployment ? formatDeployment(deployment) : `${manifest.name}@${manifest.version}`;
  return { code, isChanged };
}

/** If a run waits for a tool, returns it without its last steps that have not begun. They bind no code. */
function withoutBlockedSteps(
  run: LoadedRun,
): { readonly run: LoadedRun; readonly dropped: readonly string[] } | undefined {
  const { record } = run.past;
  const isBlocked =
    record.paused?.spent?.code === 'TOOL_MISSING' ||
    waitsIn(record).some((wait) => wait.kind === 'tool' && !wait.isHost);
  if (!record.workflow || !isBlocked) return undefined;
  const kept =
    [...record.steps.values()].findLastIndex(
      ({ state, called }) => state !== 'running' || !called.values().every(isUndelivered),
    ) + 1;
  const workflow = {
    ...record.workflow,
    commands: new Map([...record.workflow.commands].slice(0, kept)),
  };
  const dropped = [...record.steps.keys()].slice(kept);
  return { run: { ...run, past: { ...run.past, record: { ...record, workflow } } }, dropped };
}

const SANDBOX_LIMIT = /^SKILL_\w+_(EXCEEDED|TOO_LARGE)$/;
/** These errors can end submitted code while it computes. */
const INTERRUPTION = /^(RUN_CANCELLED|BUDGET_EXCEEDED)$/;

/**
 * Returns how many inputs a query replays. If the last activation may never finish, the query sees the
 * code as it was at its last call. Without one, the query fails as the run did.
 */
function queriedLength({ workflow, outcome, started }: RunRecord): Result<number> {
  const history = workflow as WorkflowRecord;
  if (!outcome) return success(history.inputs.length);
  const code = outcome.ok || outcome.step ? '' : outcome.error.code;
  const mayHang =
    SANDBOX_LIMIT.test(code) || (CODE_LABEL in Object(started.labels) && INTERRUPTION.test(code));
  if (outcome.ok || !mayHang) return success(Math.max(1, history.activated));
  const length = actedLength(history);
  return length > 0 ? success(length) : { ok: false, error: outcome.error };
}

export class WorkflowControl {
  readonly #parts: WorkflowControlParts;
  /** Callers without an API key cause these reads, so each run has one at a time. */
  readonly #reads: RequestCoalescer;

  constructor(parts: WorkflowControlParts) {
    this.#parts = parts;
    this.#reads = new RequestCoalescer(parts.system.timers);
  }

  readonly findCallback: RunControl['findCallback'] = async (id, token) => {
    const { journal, system } = this.#parts;
    const runId = id as RunId;
    const read = await this.#reads.ask(runId, async () => {
      const events = await readRun(journal, runId);
      return events.ok ? success(recordOf(events.value)) : events;
    });
    if (!read.ok) return read;
    const record = read.value;
    if (!record) return failure('RUN_NOT_FOUND', { runId });
    const ticket = ticketWithToken(record, token);
    if (!ticket) return failure('CALLBACK_NOT_FOUND', {});
    const { url: _, ...facts } = ticket;
    const state = stateOf(ticket, record, system.clock.wallMs());
    const answerKey = answerTo(ticket, record)?.idempotency?.key;
    return success({ ...facts, runId, tenant: record.started.tenant, state, answerKey });
  };

  /** The query runs in an instance of its own, so it neither wakes nor changes the run. */
  readonly query: RunControl['query'] = async (id, name, input = null) => {
    const storable = checkedJson(input, 'input');
    const query = storable.ok ? checkedJson([name, input], 'name') : storable;
    if (!query.ok) return query;
    const latest = await this.#parts.runs.related.latest(id);
    const run = latest.ok ? await this.#load(latest.value.runId, 'query') : latest;
    if (!run.ok) return run;
    const { definition, past } = run.value;
    const history = past.record.workflow as NonNullable<typeof past.record.workflow>;
    // The answer reflects every acknowledged signal, even if the run itself has not handled it yet.
    this.#deliverNow(history);
    const length = queriedLength(past.record);
    const replayed = length.ok ? await this.#replay(run.value, length.value, query.value) : length;
    if (!replayed.ok) return replayed;
    const { answer, ending = { kind: 'stuck' } as const } = replayed.value.status;
    if (answer?.kind === 'unknown')
      return failure('QUERY_NOT_FOUND', {
        runId: definition.runId,
        query: name,
        known: answer.known,
      });
    const code = codeOf(definition);
    const result = resultOfEnding(answer ?? ending, definition.plan.plan, { code, history });
    return result.ok ? success(result.value) : { ok: false, error: result.error };
  };

  readonly upgrade: RunControl['upgrade'] = (
    id,
    { by, requester }: Forwarded & { readonly by: string },
  ) => {
    const { runs } = this.#parts;
    return runs.related.atLatest(id, async ({ runId, state }) => {
      if (state === 'succeeded' || state === 'failed')
        return failure('RUN_CONFLICT', { runId, state, wish: 'upgrade' });
      let upgraded: Upgraded = { code: '', isChanged: false };
      const appended = await runs.events.appendWhenDrained(runId, async () => {
        const run = await this.#load(runId, 'upgrade');
        if (!run.ok) return run;
        const moved = await this.#withCurrentCode(run.value, requester);
        if (!moved.ok) return moved;
        upgraded = changeOf(run.value.definition, moved.value.definition);
        const problem = await this.#upgradeProblem(moved.value, run.value);
        const shorter =
          problem?.error.code === 'WORKFLOW_DIVERGED'
            ? withoutBlockedSteps(moved.value)
            : undefined;
        const refused = shorter ? await this.#upgradeProblem(shorter.run, run.value) : problem;
        const skills = refused ?? (await this.#store(moved.value));
        if (!skills.ok) return skills;
        return success({
          type: 'run.upgraded',
          by,
          skills: skills.value,
          dropped: shorter?.dropped,
          labels: labelsAfterMove(run.value.past.record.labels, moved.value.definition.skills),
        });
      });
      runs.resume([runId]);
      return appended.ok ? success(upgraded) : appended;
    });
  };

  /**
   * Resolves and stores the current versions of a run's code and of the skills that it has called.
   * Fails with WORKFLOW_DIVERGED unless that code replays the run's history without a difference.
   */
  async currentSkills(run: LoadedRun, requester?: NodeId): Promise<Result<StoredSkills>> {
    const moved = await this.#withCurrentCode(run, requester);
    return moved.ok ? ((await this.replayProblem(moved.value)) ?? this.#store(moved.value)) : moved;
  }

  async #withCurrentCode(
    run: LoadedRun,
    requester: NodeId | undefined,
  ): Promise<Result<LoadedRun>> {
    const { definition } = run;
    const code = codeOf(definition);
    // Submitted code is part of its run's input, so only the skills that it calls have newer versions.
    const found = code.manifest.workflow?.sealed
      ? success(new Map([[codeKeyOf(definition), code]]))
      : await findDeployed(definition, this.#parts, requester);
    if (!found.ok) return found;
    const skills = new Map<string, SkillPackage>(found.value);
    const { registry, deployments } = this.#parts;
    const { deployment } = codeOf({ ...definition, skills });
    for (const wanted of definition.skills.keys()) {
      if (skills.has(wanted)) continue;
      const isDeployed = deployment?.workflows.includes(wanted);
      const newest =
        deployment && isDeployed
          ? await deployments?.inVersion(definition.tenant, wanted, deployment)
          : registry.find(wanted);
      if (isDeployed && newest?.ok === false) return newest;
      if (newest?.ok) skills.set(wanted, newest.value);
    }
    return success({ ...run, definition: { ...definition, skills } });
  }

  async #store({ definition }: LoadedRun): Promise<Result<StoredSkills>> {
    const stored: Record<string, StoredValue> = {};
    for (const [wanted, skill] of definition.skills) {
      const kept = this.#parts.contents.store(skill as unknown as Json);
      const written = await kept.written;
      if (written?.ok === false) return written;
      stored[wanted] = kept.stored;
    }
    return success(stored);
  }

  /** Returns why the code of a run cannot follow its history, such as WORKFLOW_DIVERGED. */
  async replayProblem(run: LoadedRun): Promise<Failure | undefined> {
    const replayed = await this.#replayHandled(run);
    return replayed.ok ? notLoadable(run.definition.plan.plan, replayed.value) : replayed;
  }

  /** Returns the state of a run's code after all its inputs, including those that it has not handled. */
  readonly replayAll: Replay = async (run) => {
    const history = run.past.record.workflow as WorkflowRecord;
    this.#deliverNow(history);
    const replayed = await this.#replay(run, history.inputs.length);
    return replayed.ok ? success(replayed.value.status) : replayed;
  };

  #deliverNow({ inputs, activated }: WorkflowRecord): void {
    const nowMs = Math.floor(this.#parts.system.clock.wallMs());
    for (const each of inputs.slice(activated)) each.nowMs = nowMs;
  }

  readonly #upgradeProblem = (moved: LoadedRun, before: LoadedRun) =>
    whyNotUpgradable({
      workflow: before.definition.plan.plan,
      history: before.past.record.workflow as WorkflowRecord,
      replayBefore: () => this.#replayHandled(before),
      replayAfter: () => this.#replayHandled(moved),
      code: codeOf(moved.definition),
    });

  #replayHandled(run: LoadedRun) {
    return this.#replay(run, Math.max(1, run.past.record.workflow?.activated ?? 0));
  }

  async #load(runId: RunId, wish: string): Promise<Result<LoadedRun>> {
    const loaded = await loadRun(runId, this.#parts.journal, true, { withoutResults: true });
    if (!loaded.ok) return loaded;
    if (!loaded.value) return failure('RUN_NOT_FOUND', { runId });
    if (loaded.value.past.record.workflow) return success(loaded.value);
    return failure('RUN_CONFLICT', { runId, state: 'a plan', wish });
  }

  #replay({ definition, past }: LoadedRun, length: number, query?: string) {
    const { workflows, journal } = this.#parts;
    const instance = new WorkflowInstance({
      sandbox: workflows.sandbox,
      definition,
      terms: definition.terms,
      record: past.record,
      load: (stored) => loadValue(stored, journal),
    });
    return instance.advance(length, query).finally(() => instance.close());
  }
}
