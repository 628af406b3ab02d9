/** A scenario is plain data, so that it can be printed, shrunk and replayed. */
import { hash } from 'node:crypto';
import type { WorkflowName } from './releases.ts';

/** `charge` must not be repeated, `invoice` comes and goes, and `chrage` never exists. */
export type ToolName = 'charge' | 'ship' | 'invoice' | 'chrage';

export type Step =
  | { kind: 'call'; tool: ToolName; ms: number; retries?: boolean }
  | { kind: 'sleep'; ms: number }
  | { kind: 'signal' }
  /** `mail` sends a signal-with-start and then a signal to the tenant's inbox, which has a step `receive`. */
  | { kind: 'mail' | 'receive' }
  /** `credit` calls an actor, and `spawn` starts an independent run. */
  | { kind: 'credit' | 'spawn' }
  /** A call of an actor that an operator may have paused. */
  | { kind: 'book' }
  /** The run and an actor each publish an event, for which the run waits. With `isEarly`, it starts to wait before that. */
  | { kind: 'listen'; isEarly: boolean }
  /** A request to a model, through a guard. */
  | { kind: 'consult' }
  /** A call that only release 2 makes. */
  | { kind: 'patch' }
  /** A sleep that is aborted, or a child that times out. */
  | { kind: 'abort' | 'timeout'; ms: number }
  | { kind: 'child'; workflow: WorkflowName; rounds: Step[][] }
  | { kind: 'parallel'; branches: Step[][] };

/** What frees the ID of a run. */
export type Deletion = 'erasure' | 'retention';

/** The input of a workflow. It continues as new after each round but the last. */
export interface Job {
  /** The ID of a child is the path of the step that starts it, such as `j1/0.2`. */
  id: string;
  /** The key for flow control. */
  key: string;
  rounds: Step[][];
  round?: number;
  priority?: number;
  isScheduled?: boolean;
  /** The deadline of the job's start, which the operation turns from a duration into a time. */
  startWithinMs?: number;
  startByMs?: number;
  /** The job handles the update `add` and the signal `note`. */
  hasHandlers?: boolean;
  /** A background loop collects the signal `deposit` here, and a shield delays each continuation. */
  deposits?: string[];
  /** The job has the business key `inbox`. */
  isInbox?: boolean;
  isTimed?: boolean;
  /** The job has the run ID and the steps of an earlier one. */
  reuses?: { job: string; after: Deletion };
}

/** The version of the program that starts a node. */
export interface Deployment {
  release: number;
  hasInvoice: boolean;
}

/** An entry of `OPERATIONS`, with its arguments. */
export interface Operation {
  kind: string;
  [argument: string]: unknown;
}

export interface Scenario {
  /** Determines all latencies, and the node that receives each request. */
  seed: number;
  /** The size of the cluster, or 0 for a node that is in none. */
  members: number;
  /** Whether the first deployment has the tool `invoice`. */
  hasInvoice: boolean;
  /** Whether the tool `ship` has `SHIP_LIMITS`, and an operator may pause it. */
  limitsShip?: boolean;
  /** Whether the nodes host the actor `till`, which operators repair. */
  hasTills?: boolean;
  /** Whether `REPAIRED_TENANT` and the platform subscribe to failure events. */
  hasSubscribers?: boolean;
  keep: { succeededMs: number; failedMs: number };
  /** If set, a schedule starts runs that take this long. */
  scheduledRunMs?: number;
  operations: Operation[];
}

export const SHIP_LIMITS = { concurrency: { limit: 1 }, rateLimit: { limit: 2, per: 4_000 } };

export const TENANTS = ['acme', 'globex'];
export const REPAIRED_TENANT = 'acme';
/** The workflow that handles failure events. */
export const SUBSCRIBER = 'watch';
/** The event of a failed run follows within this time, even if its node has crashed. */
export const SWEPT_MS = 150_000;

export const SCHEDULE_PERIOD_MS = 120_000;

/** Returns the ID of the job that a client started, given the path of a step or the ID of a child. */
export const rootOf = (path: string): string => path.split('/')[0];

export const traceIdOfJob = (job: string): string => hash('md5', job);

/** Returns the steps of one run with their paths, including those in parallel branches. */
export function stepsOf({ id, round = 0, rounds }: Job): [string, Step][] {
  const walk = (steps: Step[], path: string): [string, Step][] =>
    steps.flatMap((step, at) =>
      step.kind === 'parallel'
        ? step.branches.flatMap((branch, index) => walk(branch, `${path}.${at}.${index}`))
        : [[`${path}.${at}`, step]],
    );
  return walk(rounds[round] ?? [], `${id}/${round}`);
}
