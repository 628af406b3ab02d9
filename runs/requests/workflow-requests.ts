/** Executes the steps that `ctx.runs` issues in a workflow. */
import type { LocalCall } from '../../actors/index.ts';
import {
  causedBy,
  failure,
  type Json,
  type Result,
  type SkillPackage,
  sleep,
  success,
} from '../../contracts/index.ts';
import { readRunsRequest } from '../../contracts/schemas.ts';
import { principalOf } from '../../sandbox/index.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import { servingCode } from '../engine/start/serving-code.ts';
import { codeKeyOf, codeOf, isDeployedWith, skillKeyOf } from '../workflow/definition.ts';
import type { Command } from '../workflow/guest-output.ts';
import { childStepOf, fieldOf } from '../workflow/request-order.ts';
import { sendEvent } from './send-event.ts';
import { isDelay, type Sending, type StartBasis, sendStart, sendToRun } from './send-request.ts';

const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 1_000;

/** Returns the function that makes one attempt of a command. Fails with ARGUMENT_INVALID, or as `find` does. */
export function requestOfWorkflow(
  { target, input }: Command,
  run: RunContext,
  find: (workflow: string) => Result<SkillPackage>,
): Result<(call: LocalCall) => Promise<Result<Json>>> {
  const child = childAddress(input, run);
  if (!child.ok) return child;
  const read = readRunsRequest({
    ...(input as object),
    ...child.value,
    action: target.slice('runs.'.length),
  });
  if (!read.ok) return read;
  const request = read.value;
  if (request.action === 'publish')
    return success((call) =>
      sendEvent(request, {
        ...sendingOf(call, run),
        context: call.callerContext,
        publish: (tenant, event) =>
          patiently(() => run.args.workflows.events.publish(tenant, event), call, run),
      }),
    );
  if (request.action !== 'start')
    return success(async (call) => {
      const sent = await sendToRun(request, sendingOf(call, run));
      return sent.ok ? success(null) : sent;
    });
  const { args } = run;
  const isSibling =
    fieldOf(input, 'isSibling') === true && !isDeployedWith(codeOf(args), request.workflow);
  const code = isSibling ? success(codeOf(args)) : find(request.workflow);
  if (!code.ok) return code;
  const basis: StartBasis = {
    name: isSibling ? request.workflow : code.value.manifest.name,
    wanted: isSibling ? codeKeyOf(args) : skillKeyOf(args, request.workflow),
    code: code.value,
    paths: [...args.skills].filter(([key]) => key.includes('/')),
    budget: args.plan.budget,
    terms: args.terms,
    folder: args.folder,
    workDir: args.workDir,
  };
  return success(async (call) => {
    const start = {
      tenant: args.tenant,
      workflow: basis.name,
      input: request.input === undefined ? {} : request.input,
    };
    const serving = await servingCode(basis, start, args.lookup.deployments);
    const sent = await sendStart(request, { ...basis, ...serving }, sendingOf(call, run));
    return sent.ok ? success({ runId: sent.value.runId, isNew: sent.value.isNew === true }) : sent;
  });
}

/** Replaces the promise of a child with its run ID. */
function childAddress(request: Json, run: RunContext): Result<{ readonly run?: string }> {
  if (fieldOf(fieldOf(request, 'run'), 'child') === undefined) return success({});
  const { waitsFor, output } = run.recordOf(childStepOf(request, run.record) ?? '', 0) ?? {};
  if (waitsFor?.kind === 'child') return success({ run: waitsFor.run });
  const found = output ? 'a child of the run that was forked' : 'a call that has started no child';
  const expected = 'a run ID, { workflow, key }, or the promise of a child of this run';
  return failure('ARGUMENT_INVALID', { argument: 'run', found, expected });
}

function sendingOf(call: LocalCall, run: RunContext): Sending {
  const { caller, tenant, runId, task, correlationId } = call;
  return {
    system: run.system,
    calls: run.args.workflows.calls,
    sender: {
      principal: principalOf(caller, tenant),
      tenant,
      skill: caller.manifest.name,
      by: runId,
      task,
      correlationId,
    },
    callerTrace: call.trace ? causedBy(call.trace, call.callerTrace) : call.callerTrace,
    nonce: run.record.started.nonce,
    abort: call.abort.signal,
    deliver: (delivery) =>
      patiently(() => run.args.workflows.deliveries().deliver(delivery), call, run),
  };
}

/** Waits out a failover or a rate limit. After a longer outage, the step is retried with a durable backoff. */
async function patiently<T>(
  send: () => Promise<Result<T>>,
  { abort, timeoutMs }: LocalCall,
  run: RunContext,
): Promise<Result<T>> {
  const { clock, timers } = run.system;
  const untilMs = clock.monotonicMs() + timeoutMs;
  for (
    let delayMs = RETRY_MS_MIN;
    !abort.signal.aborted;
    delayMs = Math.min(2 * delayMs, RETRY_MS_MAX)
  ) {
    const sent = await send();
    if (sent.ok) return sent;
    const retryable = isDelay(sent.error);
    if (!retryable || run.isDraining || clock.monotonicMs() >= untilMs)
      return { ok: false, error: { ...sent.error, retryable } };
    await sleep(timers, delayMs);
  }
  return failure('RUN_CANCELLED', { reason: 'the call was cancelled' });
}
