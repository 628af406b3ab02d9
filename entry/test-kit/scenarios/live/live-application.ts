/** Lets a scenario take part in a live experiment, and confines the faults of the application to its tenants. */
import {
  FAULTS,
  type FaultEvent,
  type FaultPlan,
  type Layout,
  type LiveScenario,
  type ScenarioFindings,
} from '../../../../chaos/index.ts';
import { type FaultScope, reasonOf, valueIn, within } from '../../../../contracts/index.ts';
import { BUILT_IN, Execution } from '../execution.ts';
import { checkScopes, DEFAULT_CLIENTS, namesIn, scenarioSchedule } from '../plan.ts';
import { buildReleases } from '../releases.ts';
import { checkCode } from '../scenario.ts';
import { Timeline } from '../timeline.ts';
import type { Scenario } from '../types.ts';
import { LiveStage } from './live-stage.ts';

export interface LiveApplicationOptions {
  readonly plan: FaultPlan;
  readonly layout: Layout;
  readonly seed: number;
}

/** A scenario that is ready to be installed. Nothing has reached the cluster yet. */
export interface LiveApplication {
  /** The plan and its schedule, in terms of the cluster's tenants. */
  readonly plan: FaultPlan;
  readonly schedule: readonly FaultEvent[];
  /** The cluster's names of the tenants. */
  readonly tenants: readonly string[];
  /** Creates the tenants, deploys and connects the replicas. `stop` ends the wait for the load. */
  readonly install: (dataDir: string, stop: AbortSignal) => Promise<LiveScenario>;
  /** Returns what the clients and the tools did. */
  readonly timeline: () => readonly string[];
  /** Disconnects. With `erases`, it deletes the tenants first. */
  readonly close: (options: { readonly erases: boolean }) => Promise<void>;
}

/** Real time cannot be skipped, so a client that waits for days would hold the experiment. */
const FINISH_MS = 900_000;
const CLOSE_MS = 30_000;

/** @throws SkeinException if the scenario or the plan is invalid, and whatever `setUp` throws. */
export async function liveApplication(
  scenario: Scenario,
  { plan, layout, seed }: LiveApplicationOptions,
): Promise<LiveApplication> {
  const releases = await buildReleases(scenario);
  const code = checkCode(await scenario.setUp());
  const names = namesIn(scenario, releases, code);
  valueIn(checkScopes(plan, names));
  const stage = new LiveStage(scenario, releases);
  const tenantsFor = (fault: string, { tenant }: FaultScope = {}): readonly string[] | undefined =>
    FAULTS[fault]?.scopes && !FAULTS[fault].needsScenario
      ? (tenant === undefined ? names.tenant : [tenant]).map(stage.tenantOf)
      : undefined;
  // What `before` does is shown at the time zero.
  let zeroMs = Number.POSITIVE_INFINITY;
  const timeline = new Timeline(() => Math.max(0, stage.clock.monotonicMs() - zeroMs));
  const hits: ScenarioFindings['hits'][number][] = [];
  const clients = scenario.clients ?? DEFAULT_CLIENTS;
  const onHit = (fault: string, scope: FaultScope): void => void hits.push({ fault, scope });
  const execution = new Execution({ scenario, code, stage, timeline, onHit }, clients);
  const faults = plan.faults?.flatMap(
    (each) => tenantsFor(each.fault, each)?.map((tenant) => ({ ...each, tenant })) ?? each,
  );
  return {
    plan: { ...plan, ...(faults && { faults }) },
    schedule: scenarioSchedule(plan, layout, seed, names).flatMap(
      (event) =>
        tenantsFor(event.fault, event.scope)?.map((tenant) => ({
          ...event,
          scope: { ...event.scope, tenant },
        })) ?? event,
    ),
    tenants: names.tenant.map(stage.tenantOf),
    install: async (dataDir, stop) => {
      await stage.open(dataDir);
      process.on('uncaughtException', execution.reportUnhandled);
      await execution.prepare();
      return {
        controls: execution,
        start: () => {
          zeroMs = stage.clock.monotonicMs();
          const numbers = Array.from({ length: clients }, (_, at) => at + 1);
          execution.startClients(numbers, layout.forMs / 2);
        },
        finish: async () => ({ violations: await violationsOf(execution, stage, stop), hits }),
      };
    },
    timeline: () => timeline.lines([]),
    close: async ({ erases }) => {
      await within(stage.timers, CLOSE_MS, execution.close());
      try {
        if (erases) await stage.erase();
      } finally {
        await within(stage.timers, CLOSE_MS, stage.close());
        process.off('uncaughtException', execution.reportUnhandled);
      }
    },
  };
}

async function violationsOf(
  execution: Execution,
  { timers }: LiveStage,
  stop: AbortSignal,
): Promise<readonly string[]> {
  const { promise: stopped, resolve } = Promise.withResolvers<'stopped'>();
  stop.addEventListener('abort', () => resolve('stopped'));
  const finished = (): Promise<void> =>
    execution.finish().catch((thrown) => execution.violate(BUILT_IN.finishes, reasonOf(thrown)));
  const wasStopped = stop.aborted;
  const end = wasStopped
    ? 'stopped'
    : await within(timers, FINISH_MS, Promise.race([finished(), stopped]));
  if (end === 'late') execution.reportUnfinished();
  const violations = execution.violations.map(
    ({ invariant, what }) => `"${invariant}" is violated: ${what}`,
  );
  // A stop during the fault phase has its own verdict. A later one must not let the experiment pass.
  const isCutShort = end === 'stopped' && !wasStopped;
  return isCutShort ? [...violations, 'the invariants were not checked'] : violations;
}
