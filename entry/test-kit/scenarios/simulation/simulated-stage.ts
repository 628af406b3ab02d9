/** Installs a scenario's application on simulated nodes, and reads its runs. */
import {
  Balancer,
  SimulatedGateway,
  simulatedApp,
  startReplica,
  viewOf,
} from '../../../../api/simulated/index.ts';
import type { Fleet, NodeProcess } from '../../../../chaos/index.ts';
import {
  CALLER_ID_LABEL,
  type Clock,
  formatDeployment,
  LIMITS,
  type Random,
  success,
  type Timers,
} from '../../../../contracts/index.ts';
import type { RunSummary } from '../../../../runs/index.ts';
import { DEPLOYMENT, definedNames, type Release } from '../releases.ts';
import {
  type Installation,
  type InstallOptions,
  type OpenRun,
  REPLICAS,
  type Reminder,
  type Stage,
} from '../stage.ts';
import type { TimelineRun } from '../timeline.ts';
import type { OwnCode } from './own-code.ts';
import type { PreparedScenario } from './prepared.ts';

const LISTED_MAX = 1_000;

export class SimulatedStage implements Stage {
  readonly timers: Timers;
  readonly clock: Clock;
  readonly random: Random;
  readonly releases: readonly Release[];
  readonly idPrefix = '';
  readonly enter: Stage['enter'];
  readonly #prepared: PreparedScenario;
  readonly #own: OwnCode;
  readonly #balancer: Balancer;
  readonly #gateways = new Map<string, SimulatedGateway>();
  readonly #uploaded = new Set<string>();
  #replicas = 0;

  constructor(prepared: PreparedScenario, fleet: Fleet<NodeProcess>, own: OwnCode, random: Random) {
    this.#prepared = prepared;
    this.releases = prepared.releases;
    this.#own = own;
    const { time } = own;
    this.timers = { ...time.timers, after: (delayMs, fire) => time.afterElapsed(delayMs, fire) };
    this.clock = { ...time.clock, monotonicMs: () => time.elapsedMs() };
    this.random = random.fork('stage');
    this.enter = (name, code) => own.enter(name, code);
    this.#balancer = new Balancer(fleet, own.time, random.fork('balancer'));
  }

  /** A request that is being repeated or answered would seem to take as long as the skip. */
  maySkip(): boolean {
    return this.#balancer.awaited === 0;
  }

  readonly install = async (options: InstallOptions): Promise<Installation> => {
    const { tenant, release } = options;
    const balancer = this.#balancer;
    const { upload } = this.#prepared.releases[release] as Release;
    const deployment = formatDeployment(upload);
    if (!this.#gateways.has(tenant)) await this.#createTenant(tenant);
    // Without its code, the request makes a stored version current, as a promotion or a rollback does.
    const code = this.#uploaded.has(`${tenant} ${deployment}`) ? undefined : upload.code;
    const { impact } = await balancer.send((node) =>
      node.deployments.deploy(tenant, { ...upload, code, access: 'all' }),
    );
    this.#uploaded.add(`${tenant} ${deployment}`);
    const replicas = await Promise.all(
      Array.from({ length: REPLICAS }, () => this.#startReplica(options, deployment)),
    );
    const gateway = this.#gateways.get(tenant) as SimulatedGateway;
    return {
      app: simulatedApp({ balancer, gateway, tenant, deployment, onAnswer: this.#own.resumes }),
      impact,
      close: async () => void (await Promise.all(replicas.map((each) => each.close()))),
    };
  };

  readonly openRuns = async (): Promise<readonly OpenRun[]> => {
    const reports = (await this.#list({ isOpen: true })).map(({ runId: run }) =>
      this.#balancer.send((node) => node.query({ kind: 'run', run })),
    );
    const views = (await Promise.all(reports)).map(viewOf);
    return views.filter(({ elapsedMs }) => elapsedMs === null);
  };

  readonly reminders = async (): Promise<readonly Reminder[]> => {
    const reminders: Reminder[] = [];
    for (const tenant of this.#gateways.keys())
      for (const kind of definedNames(this.releases).actorKind)
        reminders.push(...(await this.#remindersOf(tenant, kind)));
    return reminders;
  };

  /** Returns the workflow and the error code of each of the first runs that failed without a cancellation. */
  async failedRuns(): Promise<readonly string[]> {
    const runs = await this.#list({ state: 'failed' });
    return runs.flatMap(({ plan, code }) =>
      code === 'RUN_CANCELLED' ? [] : `${plan} with ${code}`,
    );
  }

  /** Lists the first runs for the timeline. `zeroMs` is the wall-clock time at which that starts. */
  async timelineRuns(zeroMs: number): Promise<readonly TimelineRun[]> {
    const prefix = `${CALLER_ID_LABEL}=`;
    const runs = (await this.#list({ withLabels: true })).map(async (summary) => {
      const { runId, plan: workflow, labels, state, startedAtMs, changedAtMs } = summary;
      const { error } =
        state === 'failed'
          ? await this.#balancer.send((node) => node.query({ kind: 'run', run: runId }))
          : { error: null };
      const what = `${workflow} ${state}${error ? `: ${error.split('\n', 1)[0]}` : ''}`;
      return {
        runId,
        workflow,
        id: labels?.find((label) => label.startsWith(prefix))?.slice(prefix.length),
        startedMs: startedAtMs - zeroMs,
        end: summary.elapsedMs === null ? undefined : { atMs: changedAtMs - zeroMs, what },
      };
    });
    return Promise.all(runs);
  }

  async #remindersOf(tenant: string, kind: string): Promise<readonly Reminder[]> {
    const viewer = { tenant, isOperator: false };
    const page = await this.#balancer.send(async ({ actorBrowser }) => {
      const listed = await actorBrowser.list(viewer, kind, { limit: LIMITS.actorsPerPage });
      // The tenant's current release need not define the kind.
      return listed.ok || listed.error.retryable ? listed : success({ actors: [], next: null });
    });
    const ofActors = page.actors.map(async ({ key }) => {
      const found = await this.#balancer.send((node) =>
        node.actorBrowser.inspect(viewer, kind, key),
      );
      return found.reminders.map(({ name, dueAtMs, everyMs, reason }) => ({
        actor: `${kind}/${key}`,
        name,
        dueAtMs,
        isPeriodic: everyMs !== undefined,
        reason,
      }));
    });
    return (await Promise.all(ofActors)).flat();
  }

  #list(filter: object): Promise<readonly RunSummary[]> {
    const query = { kind: 'runs', order: 'oldest', isWhole: true, limit: LISTED_MAX } as const;
    return this.#balancer.send((node) => node.query({ ...query, ...filter }));
  }

  async #createTenant(tenant: string): Promise<void> {
    const settings = this.#prepared.scenario.tenants?.[tenant];
    const change = { kind: 'tenant.changed', settings } as const;
    if (settings) await this.#balancer.send((node) => node.tenants.change(tenant, change, 'setUp'));
    this.#gateways.set(tenant, new SimulatedGateway(this.#balancer, tenant));
  }

  #startReplica(options: InstallOptions, deployment: string): ReturnType<typeof startReplica> {
    const instance = `replica-${++this.#replicas}`;
    return startReplica({
      ...options,
      time: this.#own.time,
      random: this.random.fork(instance),
      instance,
      name: DEPLOYMENT,
      deployment,
      nextNode: this.#balancer.next,
    });
  }
}
