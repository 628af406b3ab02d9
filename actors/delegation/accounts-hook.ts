/**
 * The hook through which the `accounts` feature admits, spot-checks and pays for calls that one
 * node executes for another. Without it, a node trusts every member of its cluster.
 */
import type { Json, NodeId, Result, TraceContext } from '../../contracts/index.ts';
import type { Execution, Invocation } from '../execution.ts';
import type { JobTerms, SignedTask } from './task.ts';

/** Everything that determines the result of a call. The worker signs its hash. */
export type Question = Pick<Invocation, 'input' | 'grants' | 'resources'> &
  Pick<Execution, 'tape'> & { readonly package: string };

/** A result whose signature the guard has verified. */
export interface SignedResult {
  readonly question: Question;
  readonly value: Json;
}

/** Reaches the nodes that can re-execute a job. */
export interface Verifiers<Signed extends SignedResult = SignedResult> {
  /** The candidates. Default: the ready members that have the labels which the step requires. */
  readonly candidates?: () => readonly NodeId[];
  readonly holdsSkill: (node: NodeId) => Promise<boolean>;
  /** Sends the effect log but not the result. Returns undefined when there is no valid answer. */
  ask(node: NodeId, question: Question): Promise<Signed | undefined>;
  readonly trace: TraceContext | undefined;
}

/** Records which nodes re-executed a call and got the same result. */
export type SpotCheckResult = Pick<Execution, 'isAudited' | 'verifiedBy'>;

/** A delegated call whose result is signed, and may be spot-checked and paid for. */
export interface GuardedJob<Signed extends SignedResult = SignedResult> {
  readonly id: string;
  readonly invocation: Invocation;
  /** The terms that are sent to the worker or to a verifier. */
  termsFor(role: JobTerms['role']): JobTerms;
  /** Returns undefined unless `node` has signed this result of this task at the offered price. */
  verify(node: NodeId, task: SignedTask, execution: Execution, claim: unknown): Signed | undefined;
  /** Accepts or rejects the result and ends the job. Fails with ANSWER_DOUBTED. */
  judge(work: Signed, verifiers: Verifiers<Signed>): Promise<Result<SpotCheckResult>>;
  /** Ends the job without paying the worker. */
  release(note: string): Promise<void>;
}

/** A node that has returned a wrong result for a skill. */
export interface Distrust {
  readonly node: NodeId;
  readonly skill: string;
}

/** A worker, as the node that it is connected to has authenticated it. */
export interface WorkerIdentity {
  readonly node: NodeId;
  readonly key: string;
  /** Starts with `WORKER_OPERATOR`. */
  readonly operator: string;
  /** Its IP address and that address's network. */
  readonly device: string;
  readonly network: string;
}

/** A worker's standing in one node's ledger. Amounts are whole units, as decimal strings. */
export interface WorkerAccount {
  readonly earned: string;
  readonly stake: string;
  /** The skills, as `NAME@VERSION`, about which it has an open dispute. */
  readonly wrongIn: readonly string[];
}

/** The prefix of the operator names of workers. No member's operator has it. */
export const WORKER_OPERATOR = 'worker/';

/** Applies a node's terms on both sides of a delegation. */
export interface DelegationGuard {
  /**
   * Admits `node` as the worker and reserves the price. Returns undefined for a call that is neither
   * checked nor paid. Fails with DELEGATION_REFUSED, FUNDS_SHORT or a journal error.
   */
  open(node: NodeId, invocation: Invocation): Promise<Result<GuardedJob | undefined>>;
  /** Lets a worker be given jobs, although it is on no member list. */
  introduce(worker: WorkerIdentity): void;
  /** Returns the accounts of workers, in the same order. Fails as the journal does. */
  accountsOf(workers: readonly NodeId[]): Promise<Result<readonly WorkerAccount[]>>;
  /** Handles a warning from another node that `suspect` has returned a wrong result. */
  warned(by: NodeId, suspect: unknown): void;
  /** Discards what is known about a node that has left or restarted. */
  forget(node: NodeId): void;
  /** How many results were spot-checked, and which nodes get no more calls of a skill. */
  status(): { readonly checked: number; readonly wrong: readonly Distrust[] };

  /** Returns why this node currently accepts no more work from `caller`, if it does not. */
  refusalTo(caller: NodeId): string | undefined;
  /** The identity that this node presents to a caller. */
  cardFor(caller: NodeId | undefined, day: unknown): unknown;
  /** Signs the result of a job that this node has executed. */
  sign(caller: NodeId, task: SignedTask, execution: Execution): unknown;
}

/** Gives access to the guard, which is not loaded until something needs it. */
export interface DelegationGuards {
  /** The guard, if this node's terms or earlier jobs have caused it to be loaded. */
  readonly active: () => DelegationGuard | undefined;
  /** Loads the guard for a call or a node that asks for a signed result. */
  readonly load: () => DelegationGuard;
}
