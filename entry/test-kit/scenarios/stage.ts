/** What a scenario runs on: simulated nodes or a live cluster. */

import type { Tools } from '../../../contracts/authoring/workflow/index.ts';
import type { Clock, DeploymentImpact, Random, Timers } from '../../../contracts/index.ts';
import type { App, AroundTool, RunHandle } from '../../app.ts';
import type { Release } from './releases.ts';
import type { ScenarioApp, ScenarioProbe } from './types.ts';

/** With two, the application keeps serving while one is killed or frozen. */
export const REPLICAS = 2;

/** The replicas of one release in one tenant. */
export interface Installation {
  readonly app: Omit<ScenarioApp, 'tenant' | 'schedules'> & Pick<App, 'schedules'>;
  /** What the cluster has reported about making this release the current one. */
  readonly impact: readonly DeploymentImpact[];
  /** Finishes the tool calls in flight, and disconnects the replicas. */
  readonly close: () => Promise<void>;
}

export interface InstallOptions {
  readonly tenant: string;
  /** The position among the scenario's `workflows`. */
  readonly release: number;
  readonly tools: Tools;
  readonly aroundTool: AroundTool;
}

export type OpenRun = Pick<
  Awaited<ReturnType<RunHandle['status']>>,
  'id' | 'state' | 'code' | 'waitsFor'
>;

/** A reminder that one of the scenario's actors has set. */
export interface Reminder {
  /** The kind and the key. */
  readonly actor: string;
  readonly name: string;
  readonly dueAtMs: number;
  readonly isPeriodic: boolean;
  /** Why its current firing has failed. */
  readonly reason: string | undefined;
}

export interface Stage {
  readonly releases: readonly Release[];
  readonly timers: Timers;
  readonly random: Random;
  readonly clock: Clock;
  /** Distinguishes the IDs of this execution's clients from those of earlier ones. */
  readonly idPrefix: string;
  /** Deploys a release, makes it the current one, and connects its replicas. */
  readonly install: (options: InstallOptions) => Promise<Installation>;
  /** Calls the scenario's own code. In a simulation, `name` determines its randomness. */
  readonly enter: <T>(name: string, code: () => T | Promise<T>) => Promise<T>;
  /** Lists the unfinished runs of the scenario's tenants. */
  readonly openRuns: () => Promise<readonly OpenRun[]>;
  /** Lists the reminders of the first page of actors of each kind and tenant. */
  readonly reminders: () => Promise<readonly Reminder[]>;
  /** Returns why a probe does not hold. A simulation has none. */
  readonly probe?: (probe: ScenarioProbe) => Promise<string | undefined>;
}
