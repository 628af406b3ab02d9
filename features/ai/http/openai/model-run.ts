/**
 * Calls a model as a run of a built-in skill, so that the call has an event history and is subject
 * to budgets, quotas and policy.
 */
import { type ApiRequest, namingRun, runContinues, runToEnd } from '../../../../api/http/index.ts';
import { failure, type Result, type Retry, success } from '../../../../contracts/index.ts';
import type { RunSummary } from '../../../../runs/index.ts';

const WAIT_MS = 300_000;

export type ModelRequest = Omit<Parameters<typeof runToEnd>[0], 'waitMs' | 'body'> &
  Pick<ApiRequest, 'permit'> & { readonly body: { readonly model: string } };

interface ModelStep {
  readonly skill: string;
  readonly input: object;
  readonly retry?: Retry;
}

export interface Finished<Answer> {
  readonly run: RunSummary;
  readonly answer: Answer;
}

/** `what` opens the name of the plan. Fails if the run does not start, or with the run's error. */
export async function runModel<Answer>(
  request: ModelRequest,
  what: string,
  { input, ...step }: ModelStep,
): Promise<Result<Finished<Answer>>> {
  const permitted = await request.permit();
  if (!permitted.ok) return permitted;
  const { model } = request.body;
  const grants = { llm: { models: [model] } };
  const steps = [{ id: 'ask', ...step, input: '${input}' }];
  const found = await runToEnd({
    ...request,
    waitMs: WAIT_MS,
    body: { input },
    target: { kind: 'plan', plan: { plan: `${what} ${model}`, grants, steps } },
  });
  if (!found.ok) return found;
  const { run, output, error: message } = found.value;
  if (output !== undefined) return success({ run, answer: output as unknown as Answer });
  if (run.code === null || message === null)
    return runContinues(
      {},
      run.runId,
      failure('ASK_TIMEOUT', { actor: `model ${model}`, timeoutMs: WAIT_MS }).error,
    );
  // A report lacks the error's details, such as the delay that the provider asks for.
  const followed = await request.node.follow(run.runId, () => undefined, request.signal);
  if (!followed.ok) return namingRun(followed.error, run.runId);
  const { outcome } = followed.value;
  if (outcome.ok) return success({ run, answer: outcome.value as Answer });
  return namingRun({ ...outcome.error, message }, run.runId);
}
