/** Makes the calls in a drawn scope slow, fail, hang or lose their answers. */
import type { FaultScope } from '../../../contracts/index.ts';
import type { Draws } from './draws.ts';
import type { World } from './execution.ts';
import type { CallFault, Report } from './history.ts';
import type { OperationType } from './operations.ts';
import { persist } from './repairs.ts';
import { TENANTS } from './scenario.ts';

type Arguments = Pick<CallFault, 'fault' | 'scope'> & {
  readonly attributes: { readonly share: number; readonly delayMs?: number };
  readonly forMs: number;
};

const FAULTS = ['slow-calls', 'failing-calls', 'hanging-calls', 'lost-answers'] as const;
const LOSSES_MAX = 3;
const TOOLS = ['charge', 'charge', 'ship', 'invoice'];

function drawScope(draws: Draws, fault: CallFault['fault']): FaultScope {
  // The rules learn what the code has done from the tools `record` and `notify`, so those must not fail.
  const namesCallee = fault === 'failing-calls' || draws.chance(0.6);
  const callee = draws.chance(0.3)
    ? { actorKind: draws.pick(draws.actorKinds) }
    : { tool: draws.pick(TOOLS) };
  return {
    ...(namesCallee && callee),
    ...(draws.chance(0.4) && { workflow: draws.pick([...draws.workflows, 'plain']) }),
    ...(draws.chance(0.4) && { tenant: draws.pick([TENANTS[0], ...TENANTS]) }),
  };
}

/** Returns at once, so that later operations overlap with the fault. */
export const BREAK_CALLS: OperationType<Arguments> = {
  weight: 3,
  draw: (draws) => {
    const fault = draws.pick(FAULTS);
    return {
      fault,
      scope: drawScope(draws, fault),
      attributes: {
        share: draws.pick([0.5, 1, 1]),
        ...(fault === 'slow-calls' && { delayMs: draws.pick([100, 2_000, 8_000]) }),
      },
      forMs: draws.pick([3_000, 8_000, 20_000]),
    };
  },
  apply: async ({ fleet, history, time, sleep }, { fault, scope, attributes, forMs }) => {
    const fromMs = time.clock.wallMs();
    history.callFaults.push({ fault, scope, fromMs, untilMs: fromMs + forMs });
    fleet.inject({ fault, target: 'cluster', scope, attributes, forMs });
    await sleep(0);
  },
};

/** Resolves when no fault of calls is active. */
export async function awaitCallFaults({ history, time, sleep }: World): Promise<void> {
  const untilMs = Math.max(0, ...history.callFaults.map((fault) => fault.untilMs));
  if (untilMs >= time.clock.wallMs()) await sleep(untilMs - time.clock.wallMs() + 1);
}

/**
 * The third loss of one call pauses its run for an operator, whether crashes or lost answers cause the losses.
 * Resumes those runs, and returns whether there were any.
 */
export async function resumeAfterLosses(world: World): Promise<boolean> {
  const { history } = world;
  const lossesOf = ({ runId, startedAtMs }: Report['run']): number =>
    history.hitsOn(runId, 'lost-answers').length +
    history.downtimes.filter(({ kind, fromMs }) => kind === 'crash' && fromMs >= startedAtMs)
      .length;
  const paused = history.runs.filter(
    ({ run, error }) =>
      run.state === 'paused' &&
      error?.includes('interrupted during the call') &&
      lossesOf(run) >= LOSSES_MAX,
  );
  for (const { run } of paused) await persist(world, ({ runs }) => runs.resume(run.runId));
  return paused.length > 0;
}
