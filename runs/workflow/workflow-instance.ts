/**
 * The node's side of one instance of a workflow's code. It gives the code the inputs of the run's
 * history, starts over whenever the sandbox has lost the instance, and checks that a replay issues the
 * recorded commands.
 */

import {
  activationBytes,
  batchBytesOf,
  bytesInBatch,
  type ContractTerms,
  contractOf,
  type WorkflowSandbox,
  type WorkflowSession,
} from '../../actors/index.ts';
import {
  type Activation,
  canonicalJson,
  dropEncoded,
  type EmittedItems,
  eventIn,
  failure,
  type Json,
  jsonEndingWith,
  LIMITS,
  type Result,
  type SkeinError,
  sortsKeys,
  success,
  type WorkflowInput,
  type WorkflowStatus,
} from '../../contracts/index.ts';
import { callSiteOf, seedWords } from '../../sandbox/index.ts';
import type { StoredValue } from '../../store/index.ts';
import { activatedPackage } from '../code/code-run.ts';
import type { RunDefinition } from '../engine/run/run-args.ts';
import { isScheduled } from '../engine/start/run-definition.ts';
import type { RunRecord } from '../history/run-record.ts';
import {
  deliveryOf,
  handledLength,
  type InputRecord,
  type RecordedCommand,
  type WorkflowRecord,
} from '../history/workflow-record.ts';
import { encodedOutput } from './call-results.ts';
import { contrast } from './command-difference.ts';
import { codeOf, FIRST_LABEL, PARENT_LABEL } from './definition.ts';
import { withRoomForEvent } from './event-resources.ts';
import { type Command, type IssuedCommand, readCommand, readStatus } from './guest-output.ts';

export interface InstanceParts {
  readonly sandbox: WorkflowSandbox;
  readonly definition: Pick<
    RunDefinition,
    'runId' | 'tenant' | 'plan' | 'input' | 'skills' | 'workflow'
  >;
  readonly terms: ContractTerms;
  readonly record: Pick<RunRecord, 'workflow' | 'steps'>;
  /** The code only issues the run's flow control gates. */
  readonly isProbe?: true;
  /** The items that the code emits are wanted. */
  readonly emits?: boolean;
  /** See `WorkflowSandbox.open`. */
  readonly onQueued?: (isQueued: boolean) => void;
  /** See `WorkflowSession.activate`. */
  readonly onCpu?: (cpuMs: number) => void;
  /** Loads a value of the history. `step` is set if it is the output of one. */
  readonly load: (stored: StoredValue, step?: string) => Promise<Result<Json>>;
}

/** What the code has done beyond its history. */
export interface Progress {
  readonly commands: readonly string[];
  readonly logs: readonly string[];
  readonly items: readonly EmittedItems[];
  readonly status: WorkflowStatus;
}

/** The most inputs in one activation. */
const NEW_INPUTS_MAX = 500;
const REPLAYED_INPUTS_MAX = 5_000;
const LOSSES_MAX = 16;
const GATES_MAX = 3;
/** When the commands of several inputs exceed the output limit, this share of the inputs is tried. */
const SPLIT_SHARE = 1 / 8;

const INSTANCE_LOST = 'the sandbox lost the instance';

/** Returns whether sandboxes start, but keep losing one workflow. Its own code may be the cause. */
export const isInstanceLost = ({ message }: SkeinError): boolean => message.includes(INSTANCE_LOST);

export class WorkflowInstance {
  readonly #parts: InstanceParts;
  readonly #history: WorkflowRecord;
  readonly #name: string;
  readonly #seed: readonly number[];
  readonly #inputs: Activation['inputs'][number][] = [];
  #session: WorkflowSession | undefined;
  #isClosed = false;
  #bytes = 0;
  #batchBytes = 0;
  #inputsMax = Infinity;
  /** The number of inputs that this or an earlier instance has handled. */
  #handled: number;
  /** The numbers of inputs and commands of the instance that the sandbox has. */
  #delivered = 0;
  #issued = 0;

  constructor(parts: InstanceParts) {
    const { definition, record } = parts;
    this.#parts = parts;
    this.#history = record.workflow as WorkflowRecord;
    this.#name = definition.workflow ?? '';
    this.#seed = seedWords(this.#history.inherited?.seed ?? definition.runId);
    this.#handled = this.#history.activated;
  }

  /** The size of the inputs that a replay would load again. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Gives the code the first `length` inputs, and then a query if there is one. Fails with
   * WORKFLOW_DIVERGED, WORKFLOW_LIMIT_EXCEEDED, an error of the sandbox or an error of the journal.
   */
  async advance(length: number, query?: string): Promise<Result<Progress>> {
    const loaded = await this.#loadInputs(length);
    if (!loaded.ok) return loaded;
    for (let losses = 0; losses <= LOSSES_MAX; losses++) {
      const progress = await this.#deliver(query && this.#jsonOf(JSON.parse(query)));
      if (progress?.ok) this.#handled = length;
      else this.#delivered = this.#issued = 0;
      if (progress) return progress;
    }
    const reason = `${INSTANCE_LOST} of workflow ${this.#name} ${LOSSES_MAX} times`;
    return failure('SANDBOX_UNAVAILABLE', { reason });
  }

  close(): void {
    this.#isClosed = true;
    this.#session?.close();
    this.#session = undefined;
  }

  #open(): Result<WorkflowSession> {
    if (this.#isClosed) return failure('RUN_CANCELLED', { reason: 'the run has stopped' });
    if (this.#session) return success(this.#session);
    const { sandbox, definition, terms, onQueued } = this.#parts;
    const code = codeOf(definition);
    const skill = activatedPackage(code);
    const manifest = withRoomForEvent(code.manifest, definition.input, definition.plan.labels);
    const contract = contractOf(manifest, terms);
    if (!contract.ok) return contract;
    this.#batchBytes = batchBytesOf(contract.value);
    // An upgrade can give the run a package that was built without the option.
    const reusesContext = this.#history.behaviour.reusesContext && manifest.workflow?.reuseContext;
    this.#session = sandbox.open(
      {
        skill,
        tenant: definition.tenant,
        contract: contract.value,
        ...(reusesContext && { reusesContext }),
      },
      onQueued,
      isScheduled(definition),
    );
    return success(this.#session);
  }

  /** Returns undefined if the sandbox has lost the instance. */
  async #deliver(query: string | undefined): Promise<Result<Progress> | undefined> {
    const recorded = this.#history.commands.size;
    const digests = this.#issued < recorded ? [...this.#history.commands.values()] : [];
    const [commands, logs, items]: [string[], string[], EmittedItems[]] = [[], [], []];
    const emits = this.#parts.emits && { emitsFrom: this.#history.emitsFrom };
    for (let bytes = 0; bytes <= LIMITS.workflowHistoryBytes;) {
      const session = this.#open();
      if (!session.ok) return session;
      const next = this.#nextActivation();
      // A query that does not fit beside the last inputs follows them alone.
      const fits =
        query === undefined ||
        next.inputs.length === 0 ||
        activationBytes({ ...next, query }) <= this.#batchBytes;
      const isLast = fits && next.from + next.inputs.length === this.#inputs.length;
      const asked = isLast && query !== undefined ? { query } : {};
      const report = await session.value.activate(
        { ...next, ...asked, ...emits, recorded },
        this.#parts.onCpu,
      );
      if (!report.ok && report.error.code === 'SKILL_OUTPUT_TOO_LARGE' && next.inputs.length > 1) {
        this.#inputsMax = Math.ceil(next.inputs.length * SPLIT_SHARE);
        return undefined;
      }
      if (!report.ok || !report.value) return report.ok ? undefined : report;
      const { deferred } = report.value;
      this.#delivered += next.inputs.length - (deferred ?? 0);
      for (const command of report.value.commands) {
        bytes += command.length;
        if (++this.#issued > recorded) commands.push(command);
        else if (!isRecordedAs(command, digests[this.#issued - 1]))
          return this.#differs(this.#issued);
      }
      for (const line of report.value.logs) logs.push(line);
      for (const emitted of report.value.items ?? []) {
        bytes += emitted[1].length;
        items.push(emitted);
      }
      if (deferred !== undefined) continue;
      const status = readStatus(report.value.status, this.#name);
      if (!status.ok) return status;
      const { ending } = status.value;
      if (ending?.kind === 'diverged') return this.#diverged(ending.seq, 'nothing in time');
      if (!isLast) continue;
      // The caller reports code that lacks the workflow better than a divergence would.
      if (this.#issued >= recorded || ending?.kind === 'unknown')
        return success({ commands, logs, items, status: status.value });
      const threw = ending?.kind === 'threw' && `nothing, because it throws ${ending.message}`;
      return this.#diverged(this.#issued + 1, threw || 'nothing');
    }
    const limit = { limit: LIMITS.workflowHistoryBytes, unit: 'bytes of commands' };
    return failure('WORKFLOW_LIMIT_EXCEEDED', { workflow: this.#name, ...limit });
  }

  #nextActivation(): Pick<Activation, 'from' | 'inputs' | 'seed' | 'isReplay'> {
    const from = this.#delivered;
    const isReplay = from < this.#handled;
    const last = isReplay
      ? Math.min(this.#handled, from + REPLAYED_INPUTS_MAX)
      : from + NEW_INPUTS_MAX;
    const inputs: Activation['inputs'][number][] = [];
    let bytes = 0;
    for (const input of this.#inputs.slice(from, Math.min(last, from + this.#inputsMax))) {
      bytes += bytesInBatch(input);
      if (bytes > this.#batchBytes && inputs.length > 0) break;
      inputs.push(input);
    }
    return { from, inputs, isReplay, seed: this.#seed };
  }

  /** Fails with WORKFLOW_DIVERGED for a command whose digest is not the recorded one, and shows both. */
  async #differs(seq: number): Promise<Result<never>> {
    const { stored = { value: null } } = [...this.#history.commands.values()][seq - 1] ?? {};
    const recorded = await this.#parts.load(stored);
    const issued = await this.#commandAt(seq);
    if (!recorded.ok || !issued) return this.#diverged(seq, 'another call or another input');
    const [found, expected] = contrast(issued.command, recorded.value as unknown as Command);
    const site = callSiteOf(codeOf(this.#parts.definition), issued.callers);
    return this.#diverged(seq, site ? `${found} (${site.at})` : found, expected);
  }

  /** Replays once more, because the sandbox returns only the digests of recorded commands. */
  async #commandAt(seq: number): Promise<IssuedCommand | undefined> {
    this.#delivered = 0;
    for (let issued = 0; this.#delivered < this.#inputs.length;) {
      const next = this.#nextActivation();
      const report = await this.#session?.activate({ ...next, isReplay: true, recorded: seq - 1 });
      if (!report?.ok || !report.value) return undefined;
      const line = report.value.commands[seq - 1 - issued];
      const read = line === undefined ? undefined : readCommand(line, this.#name);
      if (read) return read.ok ? read.value : undefined;
      this.#delivered += next.inputs.length - (report.value.deferred ?? 0);
      issued += report.value.commands.length;
    }
    return undefined;
  }

  #diverged(command: number, found: string, described?: string): Result<never> {
    const [step, recorded] = [...this.#history.commands][command - 1] ?? [];
    const expected = recorded ? `${described ?? recorded.target} (step ${step})` : 'no such step';
    return failure('WORKFLOW_DIVERGED', { workflow: this.#name, command, found, expected });
  }

  async #loadInputs(length: number): Promise<Result<void>> {
    for (const { cause, nowMs } of this.#history.inputs.slice(this.#inputs.length, length)) {
      const input = await this.#inputFor(cause);
      if (!input.ok) return input;
      const json = this.#jsonOfInput(input.value);
      this.#bytes += json.length;
      this.#inputs.push([nowMs, json]);
    }
    if (this.#bytes <= LIMITS.workflowHistoryBytes) return success(undefined);
    const limit = { limit: LIMITS.workflowHistoryBytes, unit: 'bytes of results and signals' };
    return failure('WORKFLOW_LIMIT_EXCEEDED', { workflow: this.#name, ...limit });
  }

  #jsonOf(value: unknown): string {
    return sortsKeys(this.#history.behaviour) ? canonicalJson(value) : JSON.stringify(value);
  }

  /** Reuses the text of the run's input or of a result, which was encoded when it arrived. */
  #jsonOfInput(given: WorkflowInput): string {
    if (sortsKeys(this.#history.behaviour)) return this.#jsonOf(given);
    if (given.kind === 'result') return jsonEndingWith(given, 'value');
    if (given.kind !== 'start') return this.#jsonOf(given);
    const json = jsonEndingWith(given, 'input');
    dropEncoded(given.input);
    return json;
  }

  async #inputFor(cause: InputRecord['cause']): Promise<Result<WorkflowInput>> {
    const { definition, record, load } = this.#parts;
    const { input } = definition;
    const { runId } = this.#history.inherited ?? definition;
    if (cause.type === 'run.started') {
      const isContinuation =
        definition.plan.labels?.[FIRST_LABEL] ?? this.#history.inherited?.isContinuation;
      const continued = isContinuation ? { isContinuation: true as const } : {};
      const { runtime } = this.#history.behaviour;
      const parentRunId =
        definition.plan.labels?.[PARENT_LABEL] ?? this.#history.inherited?.parentRunId;
      const event = eventIn(definition.plan.labels);
      const start = {
        kind: 'start',
        workflow: this.#name,
        runId,
        input,
        runtime,
        patches: this.#history.patches,
        handled: handledLength(this.#history),
        ...continued,
        ...(parentRunId !== undefined && { parentRunId }),
        ...(event && { event }),
      } as const;
      if (this.#parts.isProbe) return success({ ...start, isProbe: true });
      const gates = [...this.#history.commands.values()].filter(({ via }) => via === 'gate');
      const kinds = gates.slice(0, GATES_MAX).map(({ target }) => target);
      return success(kinds.length > 0 ? { ...start, gates: kinds } : start);
    }
    if (cause.type === 'run.cancelling')
      return success({ kind: 'cancel', message: cause.error.message });
    if (cause.type === 'run.signalled') {
      const value = await load(cause.value);
      return value.ok
        ? success({ kind: 'signal', name: cause.name, value: value.value, ...deliveryOf(cause) })
        : value;
    }
    if (cause.type === 'workflow.received') {
      const { seq = 0 } = this.#history.commands.get(cause.request) ?? {};
      const part = await load(cause.part);
      return part.ok ? success({ kind: 'part', seq, value: part.value }) : part;
    }
    const { seq = 0, via } = this.#history.commands.get(cause.step) ?? {};
    if (cause.type === 'step.failed') return success({ kind: 'failure', seq, error: cause.error });
    const { output = { value: null } } = record.steps.get(cause.step)?.called.get(0) ?? {};
    const loaded = await load(output, cause.step);
    if (!loaded.ok) return loaded;
    return success({
      kind: 'result',
      seq,
      value: encodedOutput(via, loaded.value),
    });
  }
}

/** The input of a gate is settings, which may differ. */
const isRecordedAs = (digest: string, recorded: RecordedCommand | undefined): boolean =>
  digest === recorded?.digest || recorded?.via === 'gate';
