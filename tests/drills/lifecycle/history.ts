/** What clients, tools and operators saw during a scenario. The rules read nothing else. */
import type {
  ActorFailingEvent,
  ActorRepair,
  ApplicationFault,
  FailingWork,
  RunFailedEvent,
  SkeinError,
} from '../../../contracts/index.ts';
import type { RunReport } from '../../../runs/index.ts';
import { type Job, rootOf, type Scenario } from './scenario.ts';
import type { LobbyRecord, Visit } from './visitors.ts';

export interface Period {
  readonly fromMs: number;
  untilMs: number;
}

/** One attempt of a tool. */
export interface Call extends Period {
  readonly tool: string;
  readonly path: string;
  runId: string;
  readonly idempotencyKey: string;
  readonly attempt: number;
  readonly callerContext?: Readonly<Record<string, string>>;
  /** False during an outage. */
  readonly hasEffect: boolean;
  /** The first call of each run reports when its code started. */
  readonly startedAtMs?: number;
  /** The answer that the code has got from a model. */
  readonly answer?: string;
  /** The value of a signal that the code has consumed. */
  readonly signal?: string;
  /** The value of an update, a mail or a note that the code has got. */
  readonly message?: string;
  /** The value of a mail that the code has sent, and the run that took it. */
  readonly mailed?: string;
  readonly inbox?: string;
  /** That run has also acknowledged a note, whose value is the path. */
  readonly hasNoted?: boolean;
  /** The reply that the code has got from the actor. */
  readonly balance?: number;
  /** The code has got the reply of a till. */
  readonly isBooked?: true;
  /** The publisher of each event that the code has received. */
  readonly heard?: readonly string[];
  /** The job for which the code has started an independent run. */
  readonly spawned?: string;
}

export interface Request extends Period {
  readonly kind: string;
  readonly job: string;
  /** Undefined if the request was acknowledged. */
  readonly error?: SkeinError;
  readonly signal?: string;
  /** The reply to an update, or the ID of the run that took a start. */
  readonly reply?: unknown;
  /** The releases that were deployed on any node at the time. */
  readonly releases: readonly number[];
}

/** A period in which a node or the cluster's storage does not work. */
export interface Downtime extends Period {
  readonly kind: 'crash' | 'close' | 'drain' | 'election';
}

/** A period in which the calls in a scope are slow, fail, hang or lose their answers. */
export type CallFault = Period & Pick<ApplicationFault, 'fault' | 'scope'>;

/** One effect of a fault on a call or a turn, as its node reports it. */
export interface Hit {
  readonly cause: CallFault;
  /** The name of a tool, or `KIND/KEY.METHOD`. */
  readonly subject: string;
  readonly runId: string | undefined;
  readonly atMs: number;
}

/** An attempt of a till at a piece of work. */
export interface Turn {
  readonly key: string;
  readonly work: string;
  /** The number of the replaced state that it has found. */
  readonly epoch: number;
  readonly atMs: number;
}

/** An operator's request for a till. If it is not `ok`, an earlier attempt of it may have taken effect. */
export interface Repair extends Period {
  readonly action: ActorRepair['action'];
  readonly key: string;
  readonly work?: string | undefined;
  readonly state?: { readonly epoch: number };
  readonly ok: boolean;
}

export type ListedWork = FailingWork & { readonly work: string | undefined };

/** A failure event, with the run that has handled it. */
export type HandledEvent = Partial<RunFailedEvent & ActorFailingEvent> & {
  readonly name: string;
  readonly handler: string;
};

export type Report = RunReport & { readonly input: Job };

/** The time that a cluster may take to move partitions after a node has left or returned. */
const RECOVERY_MS = 20_000;

export const isOpen = ({ run }: Report): boolean =>
  run.state !== 'succeeded' && run.state !== 'failed';
/** Returns whether an error says that an update is recorded, and has no reply yet. */
export const isRecorded = (error?: SkeinError): boolean =>
  error?.code === 'ASK_TIMEOUT' && error.message.includes('has recorded the update');
export const nameOf = ({ input, run }: Report): string =>
  `${input.id}/${input.round ?? 0} (${run.plan})`;

export class History {
  readonly scenario: Scenario;
  readonly calls: Call[] = [];
  readonly requests: Request[] = [];
  readonly downtimes: Downtime[] = [];
  /** In the order of their injection. */
  readonly callFaults: CallFault[] = [];
  readonly hits: Hit[] = [];
  /** From each acknowledged pause of `ship` until the first request to resume it. */
  readonly toolPauses: Period[] = [];
  /** The latest report of each run, including the runs that retention has deleted since. */
  readonly reports = new Map<string, Report>();
  /** The report of each failure, including those that were retried. */
  readonly failures: Report[] = [];
  readonly turns: Turn[] = [];
  readonly repairs: Repair[] = [];
  /** The reminders and durable messages that a till has acknowledged. */
  readonly accepted: string[] = [];
  /** Every entry of every list of failing work. */
  readonly listed: ListedWork[] = [];
  /** How often each piece of work has taken effect in the end. */
  readonly booked = new Map<string, number>();
  readonly visits: Visit[] = [];
  /** The bodies of the requests that the model has received. */
  readonly prompts: string[] = [];
  /** Set at the end of a scenario that has visits. */
  lobby: LobbyRecord | undefined;
  /** Each run of a subscriber has one entry. */
  readonly events: HandledEvent[] = [];
  /** The correlation ID and the tool of each permit that the audit log of any node has in the end. */
  readonly permits = new Set<string>();
  /** The time at which each release was first deployed. */
  readonly deployedAtMs = new Map<number, number>();
  /** The time at which the first node with the tool `invoice` was ready. */
  invoiceSinceMs = Number.POSITIVE_INFINITY;
  /** The time at which the operations and the faults ended. */
  healedAtMs = Number.POSITIVE_INFINITY;

  constructor(scenario: Scenario) {
    this.scenario = scenario;
  }

  get runs(): Report[] {
    return [...this.reports.values()];
  }

  /** Renames a deleted run whose ID another job has taken, so that the rules can tell the two apart. */
  retire(runId: string): void {
    const { input } = this.reports.get(runId);
    const alias = `${runId} of ${input.id}`;
    const isOfJob = (path: string): boolean => rootOf(path) === rootOf(input.id);
    const renamed = (report: Report): Report =>
      isOfJob(report.input.id)
        ? JSON.parse(JSON.stringify(report).replaceAll(`"${runId}"`, `"${alias}"`))
        : report;
    const reports = this.runs.map(renamed);
    this.reports.clear();
    for (const report of reports) this.reports.set(report.run.runId, report);
    for (const [at, report] of this.failures.entries()) this.failures[at] = renamed(report);
    for (const call of this.calls)
      if (call.runId === runId && isOfJob(call.path)) call.runId = alias;
  }

  /** Returns the last run in a job's chain of continuations. */
  latest(job: string): Report | undefined {
    const chain = this.runs.filter(({ input }) => input.id === job);
    return chain.sort((a, b) => (a.input.round ?? 0) - (b.input.round ?? 0)).at(-1);
  }

  /** Returns the requests of these kinds for a run's job, or for the job that it descends from. */
  requestsFor({ input }: Report, ...kinds: string[]): Request[] {
    return this.requests.filter(
      ({ job, kind }) => job === rootOf(input.id) && kinds.includes(kind),
    );
  }

  /** Returns the ID of the run that acknowledged a mail. */
  inboxOf(mail: string): string {
    const request = this.requests.find(({ job, error }) => job === mail && !error);
    return this.calls.find(({ mailed }) => mailed === mail)?.inbox ?? (request?.reply as string);
  }

  /** Returns the work that a till has accepted, and that has neither taken effect nor been discarded. */
  missingWork(): string[] {
    const calls = this.calls.flatMap(({ path, isBooked }) => (isBooked ? path : []));
    return [...this.accepted, ...calls].filter(
      (id) =>
        !this.booked.has(id) &&
        !this.repairs.some(({ action, work }) => action === 'discard' && work === id),
    );
  }

  callsOf({ run }: Report): Call[] {
    return this.calls.filter(({ runId }) => runId === run.runId);
  }

  /** Returns the hits of one fault on a run's calls. */
  hitsOn(runId: string, fault: CallFault['fault']): Hit[] {
    // A run whose ID has been reused has an alias.
    const [id] = runId.split(' ');
    return this.hits.filter((hit) => hit.runId === id && hit.cause.fault === fault);
  }

  /** Returns when the node let a call go. A fault may then have held it on its way to its tool. */
  sentAtMs({ runId, tool, fromMs }: Call): number {
    const held = this.hitsOn(runId, 'hanging-calls').find(
      ({ subject, cause }) => subject === tool && Math.abs(fromMs - cause.untilMs) < 1,
    );
    return held?.atMs ?? fromMs;
  }

  /** Returns when a run's code started, if it has. */
  startOf(report: Report): number | undefined {
    return this.callsOf(report)[0]?.startedAtMs;
  }

  /** Returns the newest release that had been deployed by a time. It has the highest limits. */
  newestRelease(atMs: number): number {
    return Math.max(...[...this.deployedAtMs].map(([release, ms]) => (ms <= atMs ? release : 1)));
  }

  /** Returns whether a node was down, or the cluster was recovering, at some time in a period. */
  isDisturbed(fromMs: number, untilMs: number): boolean {
    return this.downtimes.some(
      (down) => down.fromMs <= untilMs && fromMs <= down.untilMs + RECOVERY_MS,
    );
  }
}
