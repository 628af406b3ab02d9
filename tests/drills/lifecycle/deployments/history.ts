/** What the clients, the operator and the tool of a scenario saw. The rules read nothing else. */
import type { SkeinError } from '../../../../contracts/index.ts';
import type { Downtime } from '../history.ts';
import type { Entry, Reading } from './actor-code.ts';
import type { Scenario, Version } from './scenario.ts';

export interface Address {
  readonly kind: string;
  readonly key: string;
}

/** What the operations that have resolved say about where new work goes. Versions are given by their numbers. */
export interface Routing {
  readonly current: number;
  readonly ramped?: number;
  readonly withdrawn: readonly number[];
}

/** A client's call of an actor. Its reply is a `Reading` or the number of a version. */
export interface Call extends Address {
  readonly id: string;
  readonly method: string;
  readonly routing: Routing;
  readonly reply?: Reading | number;
  readonly error?: SkeinError;
}

/** A reminder, a durable message or a run's call that has been accepted. It must add the entry `id` to an actor. */
export interface Work extends Address {
  readonly what: 'reminder' | 'message' | 'call';
  readonly id: string;
  /** The version that has set or sent it. */
  readonly by: number;
  readonly acceptedAtMs: number;
  /** The key of the note that its handler calls. */
  readonly asks?: string;
}

/** The first step of a run. */
export interface Start {
  /** The ID of the order, the event or the schedule. */
  readonly id: string;
  readonly runId: string;
  readonly by: number;
  readonly atMs: number;
}

export interface Listing extends Routing {
  readonly atMs: number;
  readonly stored: readonly number[];
}

export const nameOf = ({ kind, key }: Address): string => `${kind}/${key}`;

export class History {
  readonly scenario: Scenario;
  readonly downtimes: Downtime[] = [];
  readonly deployedAtMs = new Map<number, number>();
  invoiceSinceMs = 0;
  /** The versions that have been deployed. */
  readonly versions = new Map<number, Version>();
  /** Each holds from the end of one operation to the start of the next. */
  readonly routings: (Routing & { readonly fromMs: number; untilMs: number })[] = [];
  readonly listings: (Listing & { readonly expected: Routing })[] = [];
  readonly dryRuns: { readonly before: Listing; readonly after: Listing }[] = [];
  readonly calls: Call[] = [];
  readonly work: Work[] = [];
  readonly starts: Start[] = [];
  readonly events: {
    readonly id: string;
    readonly routing: Routing;
    readonly subscribers: readonly string[];
  }[] = [];
  /** The schedules just before the final deploy. */
  readonly schedules: {
    readonly id: string;
    readonly workflow: string;
    readonly hasError: boolean;
  }[] = [];
  /** The runs that have not succeeded at the end. */
  readonly unfinished: string[] = [];
  /** The entries of each actor at the end. */
  readonly entries = new Map<string, readonly Entry[]>();
  /** All work has been due for some minutes when the final deploy starts. */
  finalDeployAtMs = Number.POSITIVE_INFINITY;
  /** The versions that are left long after all work has finished, if the scenario has waited for that. */
  leftOver: readonly number[] | undefined;

  constructor(scenario: Scenario) {
    this.scenario = scenario;
  }

  get routing(): Routing {
    return this.routings.at(-1);
  }

  entriesOf(actor: Address): readonly Entry[] {
    return this.entries.get(nameOf(actor)) ?? [];
  }

  /** Whether a version may have been unable to read an actor: another has migrated it further, or a migration fails on it. */
  mayBeUnreadable(actor: Address, number: number): boolean {
    const { stateVersion, failsOn } = this.versions.get(number);
    return (
      failsOn === actor.key ||
      this.entriesOf(actor).some(
        ({ by, atMs }) =>
          atMs < this.finalDeployAtMs && this.versions.get(by)?.stateVersion > stateVersion,
      )
    );
  }
}
