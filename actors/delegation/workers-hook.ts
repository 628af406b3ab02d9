/**
 * The hook through which the `workers` feature executes calls on machines that are not members of
 * the cluster.
 */
import {
  type Failure,
  failure,
  type NodeId,
  type ResourceContract,
  type SkillPackage,
  type TraceContext,
} from '../../contracts/index.ts';
import { isHeldHere } from '../../contracts/schemas.ts';
import type { Execution, Invocation } from '../execution.ts';
import { outsideCapabilitiesOf } from '../side-effects.ts';

/** A call whose step has `place: { worker: true }`. */
export interface WorkerCall {
  readonly invocation: Invocation;
  readonly trace: TraceContext | undefined;
  /** Executes the call on this node. */
  readonly here: () => Promise<Execution>;
}

/** Sends calls to the cluster's workers, and relays those of other members to this node's. */
export interface WorkerDelegation {
  /** Never rejects. */
  execute(call: WorkerCall): Promise<Execution>;
  /** Drops the calls of a run that still wait for a worker. */
  giveUp(run: string): void;
  memberGone(node: NodeId): void;
  /** Serves another member's request about the workers that are connected to this node. */
  answer(member: NodeId, request: unknown): Promise<unknown>;
}

/** Gives access to the feature, which is not loaded until something needs it. */
export interface WorkerDelegations {
  readonly active: () => WorkerDelegation | undefined;
  readonly load: () => WorkerDelegation;
}

/** Allows for the network, and for the start of a sandbox host. */
const ANSWER_GRACE_MS = 5_000;

/** Returns the time within which a healthy worker answers a call that only computes. */
export const answerMsOf = ({ cpuMs }: Pick<ResourceContract, 'cpuMs'>): number =>
  cpuMs + ANSWER_GRACE_MS;

/** Returns SKILL_REFUSED unless the skill only computes, which is all that a worker may do. */
export function refusalByWorkers(skill: SkillPackage): Failure | undefined {
  const { name, sandbox, workflow } = skill.manifest;
  const refuse = (reason: string): Failure =>
    failure('SKILL_REFUSED', { skill: name, reason: `a worker cannot run it, because ${reason}` });
  const outside = outsideCapabilitiesOf(skill);
  if (outside.length > 0)
    return refuse(`it requests ${outside.join(', ')} and workers grant no capabilities`);
  if (sandbox === false) return refuse('it runs without the sandbox');
  if (workflow) return refuse('it is a workflow; place its calls instead');
  return isHeldHere(skill)
    ? undefined
    : refuse('the node that checks the results does not have the skill');
}
