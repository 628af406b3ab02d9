/** The public functions that plan and run goals. They load the planning feature on first use. */
import {
  type GoalOptions,
  type GoalOutcome,
  type PlannedGoal,
  type Planner,
  type StructuredOutcome,
  success,
  type TenantId,
} from '../contracts/index.ts';
import { loadPlanning } from '../features/index.ts';
import type { ExecuteRequest } from '../runs/index.ts';
import type { SkeinNode } from '../runtime/index.ts';

/** A node, or a stand-in for one. A goal sends no updates. */
type GoalNode = Omit<
  SkeinNode,
  | 'runs'
  | 'deployments'
  | 'replicas'
  | 'tenants'
  | 'triggers'
  | 'usage'
  | 'erasures'
  | 'storage'
  | 'finalizeUpgrade'
  | 'featureRoutes'
> & {
  readonly runs: Omit<SkeinNode['runs'], 'update' | 'stream'>;
};

/**
 * Turns a goal into a plan or into code, with the planner that the profile selects, and does not run
 * it. A failure is returned, not thrown. An unknown planner fails with ARGUMENT_INVALID.
 * @example
 * const planned = await planGoal(node, { goal: 'greet Ada' });
 * console.log(planned.ok ? planned.value : planned.error.message);
 */
export async function planGoal(node: GoalNode, options: GoalOptions): Promise<PlannedGoal> {
  return (await loadPlanning()).planGoal(hostOf(node), options);
}

/**
 * Plans a goal like `planGoal`, and runs the result with the profile's grants and limits and with the
 * budget that planning has left. The run is durable, but planning is not resumed after a crash.
 * @example
 * const profile = { name: 'greeter', skills: ['hello'], budget: { attempts: 5 } };
 * const outcome = await runGoal(node, { goal: 'greet Ada', profile });
 * console.log(outcome.ok ? outcome.value : outcome.error.message);
 */
export async function runGoal(node: GoalNode, options: GoalOptions): Promise<GoalOutcome> {
  const { prepareGoal, withoutLogs } = await loadPlanning();
  const prepared = await prepareGoal(hostOf(node), options);
  if (!prepared.ok) return prepared;
  const { proposal, request } = prepared.value;
  const run = withoutLogs(await executeUntil(node, request, options.signal), proposal);
  const result = run.ok ? success(run.value) : { ok: run.ok, error: run.error };
  return { ...result, planning: prepared.planning, proposal, run };
}

/**
 * The planner `model`. It shows a model the skills, their earlier failures and costs, and the agent's
 * facts, and lets it repair an invalid plan or invalid code twice. Your own planner can call it.
 */
export const modelPlanner: Planner = {
  plan: async (request, context) => (await loadPlanning()).modelPlanner.plan(request, context),
};

function hostOf(node: GoalNode) {
  const skills = async () => {
    const names = new Set(node.skills().map(({ manifest }) => manifest.name));
    const found = await Promise.all([...names].map((name) => node.describe(name)));
    return success(found.flatMap((skill) => (skill.ok ? skill.value.manifest : [])));
  };
  return {
    clock: node.system.clock,
    timers: node.system.timers,
    skills,
    query: node.query,
    callable: (tenant: TenantId) => node.query({ kind: 'skills', tenant }),
    execute: async (request: ExecuteRequest, signal?: AbortSignal) =>
      success(await executeUntil(node, request, signal)),
  };
}

/** Executes a run, and cancels it when the signal is aborted. */
async function executeUntil(
  node: GoalNode,
  request: ExecuteRequest,
  signal: AbortSignal | undefined,
): Promise<StructuredOutcome> {
  if (!signal) return node.execute(request);
  let runId: string | undefined;
  // Cancelling fails only for a run that has ended meanwhile, or whose node is stopping.
  const cancel = (): void => void (runId && node.runs.cancel(runId, 'an abort signal'));
  signal.addEventListener('abort', cancel);
  return node
    .execute(request, (event) => {
      if (event.type !== 'run.started' || runId) return;
      runId = event.runId;
      if (signal.aborted) cancel();
    })
    .finally(() => signal.removeEventListener('abort', cancel));
}
