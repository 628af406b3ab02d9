/** Asks a workflow's code for the gates of a run, in an instance of its own that makes no calls. */
import Type from 'typebox';
import {
  checker,
  closed,
  type FlowGate,
  failure,
  type Result,
  success,
} from '../../contracts/index.ts';
import { termsNow } from '../engine/run/run-args.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import {
  applyToWorkflow,
  newWorkflowRecord,
  type WorkflowRecord,
} from '../history/workflow-record.ts';
import { codeOf } from '../workflow/definition.ts';
import { resultOfEnding } from '../workflow/endings.ts';
import { readCommand } from '../workflow/guest-output.ts';
import { WorkflowInstance } from '../workflow/workflow-instance.ts';

const KINDS: readonly FlowGate['kind'][] = ['debounce', 'concurrency', 'rateLimit'];
const period = Type.Integer({ minimum: 0, maximum: 365 * 86_400_000 });
const checkGate = checker(
  Type.Object(
    {
      kind: Type.Unsafe<FlowGate['kind']>({ enum: [...KINDS] }),
      key: Type.String({ maxLength: 500 }),
      limit: Type.Integer({ minimum: 1, maximum: 1_000_000 }),
      periodMs: period,
      maxWaitMs: Type.Optional(period),
      priority: Type.Integer({ minimum: -1e9, maximum: 1e9 }),
    },
    closed,
  ),
);

/** Fails with ARGUMENT_INVALID, INPUT_INVALID, WORKFLOW_THREW or an error of the sandbox. */
export async function readGates(run: RunContext): Promise<Result<readonly FlowGate[]>> {
  const { args, record, budget } = run;
  const history = newWorkflowRecord(record.started);
  const instance = new WorkflowInstance({
    sandbox: args.workflows.sandbox,
    definition: args,
    terms: termsNow(args),
    record: { workflow: history, steps: new Map() },
    isProbe: true,
    onQueued: (isQueued) => budget.setQueued(isQueued),
    load: async () => success(true),
  });
  return probe(instance, history, run).finally(() => instance.close());
}

/** The runtime of data format 4 issues each gate only once the one before it is answered. */
async function probe(
  instance: WorkflowInstance,
  history: WorkflowRecord,
  { args, record }: RunContext,
): Promise<Result<readonly FlowGate[]>> {
  const name = record.started.plan;
  const nowMs = Math.floor(record.startedAtMs);
  const gates: FlowGate[] = [];
  for (;;) {
    const inputs = history.inputs.length;
    applyToWorkflow(history, { type: 'workflow.activated', inputs, nowMs });
    const progress = await instance.advance(inputs);
    if (!progress.ok) return progress;
    const { commands, status } = progress.value;
    if (status.isProbe && status.ending && status.ending.kind !== 'value') {
      const ended = resultOfEnding(status.ending, name, { code: codeOf(args), history });
      if (!ended.ok) return ended;
    }
    for (const line of commands) {
      const read = readCommand(line, name);
      if (!read.ok) return read;
      const { kind, target, input } = read.value.command;
      if (kind !== 'gate' || gates.length === KINDS.length) return success(gates);
      const gate = checkGate(input);
      if (!gate.ok) {
        const argument = `${target}${gate.mismatch.pointer.replace('/', '.')} of workflow ${name}`;
        return failure('ARGUMENT_INVALID', { argument, ...gate.mismatch });
      }
      gates.push(gate.value);
      const command = { via: kind, target, digest: '', stored: { value: null } };
      applyToWorkflow(history, { type: 'step.started', step: target, calls: 1, command });
      applyToWorkflow(history, { type: 'step.succeeded', step: target, elapsedMs: 0 });
    }
    if (status.isProbe || commands.length === 0) return success(gates);
  }
}

/** Returns the gates that the runtime of data format 4 has recorded as its first commands. */
export function recordedGates({ commands }: WorkflowRecord): readonly FlowGate[] {
  return [...commands.values().take(KINDS.length)].flatMap(({ via, stored }) => {
    if (via !== 'gate' || !('value' in stored)) return [];
    const gate = checkGate(Object(stored.value).input);
    return gate.ok ? [gate.value] : [];
  });
}
