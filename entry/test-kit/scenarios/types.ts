/** What a scenario file declares. See docs/guides/scenarios.md. */

import type { PlannedFault } from '../../../chaos/index.ts';
import type { Duration, Tools, Workflow } from '../../../contracts/authoring/workflow/index.ts';
import type { TenantClient, TenantSettings, TenantTriggers } from '../../app.ts';

/** The part of `skein/app` that a scenario uses, for one tenant. A simulation serves connections, but no streams, subscriptions or tokens. */
export interface ScenarioApp<Workflows = Workflow>
  extends Pick<TenantClient<Workflows>, 'start' | 'run' | 'actor' | 'publish'> {
  readonly schedules: Pick<TenantTriggers['schedules'], 'set' | 'get' | 'delete'>;
  /** Returns the client of one of the scenario's `tenants`. */
  tenant(name: string): ScenarioApp<Workflows>;
}

/** One client of the load. */
export interface ScenarioClient {
  /** A text for the client's run IDs and actor keys. No other client of the cluster has had it. */
  readonly id: string;
  /** Counts from 1. The clients of a surge come after the others. */
  readonly number: number;
  /** The tenant for which `app` acts. The clients take turns among the tenants. */
  readonly tenant: string;
}

/** Checks something outside the scenario, so only a live experiment can evaluate it. */
export type ScenarioProbe =
  /** Holds if a GET is answered with `status`, by default any 2xx, and with a body that has `contains`. */
  | { readonly http: string; readonly status?: number; readonly contains?: string }
  /** Holds if the program, given with its arguments, exits with 0. */
  | { readonly command: readonly [program: string, ...args: string[]] }
  /** Holds if the server at this URL returns at least one series for the query, such as `up == 1`. */
  | { readonly prometheus: string; readonly query: string };

/** A function is violated if it throws, or returns a falsy value other than undefined. */
export type Invariant<Workflows = Workflow> =
  ((app: ScenarioApp<Workflows>) => unknown) | ScenarioProbe;

/** The code of one execution of a scenario. */
export interface ScenarioCode<Workflows = Workflow> {
  /** The application's tools, or fakes of them. A failed assertion in one is a violation. */
  readonly tools?: Tools;
  /** In a simulation, answers every `fetch` of the workflows, the actors and the scenario's own code. */
  readonly fetch?: (request: Request) => Response | Promise<Response>;
  /** Is called once, after the deploy and before the load, for example to set a schedule. */
  readonly before?: (app: ScenarioApp<Workflows>) => unknown;
  /** Does what one client does, such as placing an order. What it throws is a violation. */
  readonly load: (app: ScenarioApp<Workflows>, client: ScenarioClient) => unknown;
  /** What must hold after the faults have ended and the work has finished, by name. */
  readonly invariants: Readonly<Record<string, Invariant<Workflows>>>;
}

/** An application with a load and invariants. `Workflows` is as for `connect`. */
export interface Scenario<Workflows = Workflow> {
  /**
   * The folder of the workflows and actors, or the folders of several releases, oldest first. The first is
   * deployed at the start, and the faults `deploy` and `roll-back` move between them.
   */
  readonly workflows: string | URL | readonly (string | URL)[];
  /** Deploys the releases with this option of `connect`, so that their runs share a frozen context. */
  readonly reuseContext?: boolean;
  /** Creates the state of one execution, and returns the code that uses it. It is called again for each seed. */
  readonly setUp: () => ScenarioCode<Workflows> | Promise<ScenarioCode<Workflows>>;
  /** The number of clients, which start at random times in the first half of `for`. Default: 20. */
  readonly clients?: number;
  /** The tenants and their settings. Each has its own deployment and replicas. Default: one, named `default`. */
  readonly tenants?: Readonly<Record<string, TenantSettings>>;
  /**
   * A name is a fault that is drawn at random, and an object is an entry of a profile's `faults`.
   * Default: each seed draws from the faults of calls, replicas, messages and releases, and from `crash-node`.
   */
  readonly faults?: readonly (string | PlannedFault)[];
  /** How long faults are injected. Default: 30 s. */
  readonly for?: Duration;
  /** The number of simulated nodes. Default: 1, or 3 if a fault acts on the network, the shared state or a disk. */
  readonly nodes?: number;
}
