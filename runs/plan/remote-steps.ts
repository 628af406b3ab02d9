/**
 * Decides which parts of a plan run on peer clusters. Both `place` and the operator's forwarding
 * rules result in a step whose skill is named `PEER:SKILL`. A plan that is forwarded as a whole
 * becomes one such step, with the plan in its `place`.
 */

import { hashOf } from '../../actors/index.ts';
import {
  DEFAULT_TENANT,
  type Failure,
  failure,
  type Plan,
  type Result,
  type SkillPackage,
  type Step,
  success,
} from '../../contracts/index.ts';
import { PEER_NAME } from '../../contracts/schemas.ts';
import { checkPlan } from './plan-file.ts';

const OF_PEER = new RegExp(`^(${PEER_NAME}):(.*)$`);
const SKILL = /^([a-z][A-Za-z0-9_-]{0,63})(@[^/]*)?$/;
/** The skill name that stands for a whole plan. */
const PLAN = 'plan';

/** The operator's rules for which work goes to a peer cluster. */
export interface PeerRules {
  readonly name: string;
  /** The tenants whose work may go there. Default: the default tenant. */
  readonly tenants?: readonly string[];
  /** The skills and plans that are always forwarded there. */
  readonly forward?: { readonly skills?: readonly string[]; readonly plans?: readonly string[] };
}

/** Returns whether a tenant's work may go to the peer cluster. */
export const serves = ({ tenants = [DEFAULT_TENANT] }: PeerRules, tenant: string): boolean =>
  tenants.includes(tenant);

/** The failure of a step for a peer cluster that is not configured. */
export const unknownPeer = (peer: string): Failure =>
  failure('FORWARD_BARRED', { peer, reason: 'the peer cluster is not listed in peers.yaml' });

/**
 * Splits a name such as `mill:hello@^1` into the peer cluster and the skill. Returns undefined for
 * a local skill.
 */
export function ofPeer(wanted: string): { peer: string; skill: string } | undefined {
  const [, peer, skill = ''] = OF_PEER.exec(wanted) ?? [];
  return peer === undefined ? undefined : { peer, skill };
}

/** Returns a skill's name without its version range. */
export const nameIn = (wanted: string): string => wanted.replace(/@.*/, '');

/** Returns every skill that a plan names in its steps, tools and compensations. */
export const skillsIn = ({ steps }: Plan): readonly string[] =>
  steps.flatMap(({ skill, undo, tools = [] }) => [
    skill,
    ...(undo ? [undo.skill] : []),
    ...tools.map((tool) => (typeof tool === 'string' ? tool : tool.skill)),
  ]);

/**
 * Returns the step that runs a plan on a peer cluster. The plan's grants, labels and budget are
 * local and are not sent.
 */
export function stepOfPlan(step: Omit<Step, 'skill'>, peer: string, whole: Plan): Step {
  const { plan: title, input, steps, output } = whole;
  const plan = JSON.parse(JSON.stringify({ plan: title, input, steps, output })) as object;
  return { ...step, skill: `${peer}:${PLAN}`, place: { peer, plan } };
}

/** The problem of a plan that has guards and is forwarded whole. */
export const FORWARDED_GUARDS = {
  found: 'guards in a plan that runs on a peer cluster',
  expected: 'a plan that runs here, because the peer would not apply them',
};

/** Applies `place` and the forwarding rules of `peers` to a plan. Fails with PLAN_INVALID. */
export function withPeers(plan: Plan, peers: readonly PeerRules[], tenant: string): Result<Plan> {
  const peerByRule = (kind: 'skills' | 'plans', name: string): string | undefined =>
    peers.find((peer) => serves(peer, tenant) && peer.forward?.[kind]?.includes(name))?.name;
  const { place, output: _, ...rest } = plan;
  const isForwarded = plan.steps.some((step) => step.place?.plan);
  const target = place?.peer ?? (isForwarded ? undefined : peerByRule('plans', plan.plan));
  if (target !== undefined && plan.guards?.length)
    return failure('PLAN_INVALID', { pointer: '/guards', ...FORWARDED_GUARDS });
  const placeStep = (step: Step): Step => {
    const isFree = !step.place && !step.verify && !step.tools;
    const peer =
      step.place?.peer ?? (isFree ? peerByRule('skills', nameIn(step.skill)) : undefined);
    if (peer === undefined) return step;
    const there = (skill: string): string => (ofPeer(skill) ? skill : `${peer}:${skill}`);
    const undo = step.undo && { undo: { ...step.undo, skill: there(step.undo.skill) } };
    return { ...step, ...undo, skill: there(step.skill) };
  };
  const placed: Plan =
    target === undefined
      ? { ...plan, steps: plan.steps.map(placeStep) }
      : { ...rest, steps: [stepOfPlan({ id: 'run', input: '${input}' }, target, plan)] };
  for (const [at, step] of placed.steps.entries()) {
    const problem = problemOf(step);
    const pointer = target === undefined ? `/steps/${at}` : '/place';
    if (problem) return failure('PLAN_INVALID', { pointer, ...problem });
  }
  return success(placed);
}

/** Returns the reason why a step cannot be forwarded, if there is one. */
function problemOf(step: Step): { found: string; expected: string } | undefined {
  const { verify, tools, place: { peer, plan, ...within } = {} } = step;
  const named = ofPeer(step.skill);
  const wrong = (found: string, expected: string) => ({ found, expected });
  if (!named) return plan && wrong('a plan in `place`', 'a `peer` as well');
  if (peer !== undefined && peer !== named.peer)
    return wrong(`the peers ${peer} and ${named.peer}`, 'one of them');
  if (plan && named.skill !== PLAN)
    return wrong(`a plan for ${step.skill}`, `${named.peer}:${PLAN}`);
  if (verify)
    return wrong(
      '`verify` on a forwarded step',
      "no `verify`, because a peer cluster's work cannot be re-executed here",
    );
  if (tools)
    return wrong('`tools` on a forwarded step', 'a top-level `place` that forwards the whole plan');
  if (Object.keys(within).length > 0)
    return wrong('both nodes and a peer in `place`', 'only the peer, which chooses its own nodes');
  const read = plan && checkPlan(plan);
  if (read?.ok === false) return wrong(read.error.message, 'a plan');
  if (read?.value.place || read?.value.steps.some((each) => each.place?.peer ?? each.place?.plan))
    return wrong(
      'a peer inside a forwarded plan',
      "no peer, because the receiving cluster's rules place its work",
    );
  for (const skill of read ? skillsIn(read.value) : [named.skill]) {
    if (!SKILL.test(skill))
      return wrong(
        `${skill.slice(0, 100)} for a peer`,
        'the name of a skill that the peer cluster offers',
      );
    if (nameIn(skill) === 'signal')
      return wrong('a forwarded `signal` step', 'a local `signal` step');
  }
  return undefined;
}

/**
 * Returns a placeholder package for a peer cluster's skill. Only its name is known; the peer
 * cluster validates its input and output.
 */
export function standInFor(wanted: string): SkillPackage | undefined {
  const { peer, skill = '' } = ofPeer(wanted) ?? {};
  const [, name] = SKILL.exec(skill) ?? [];
  if (peer === undefined || name === undefined) return undefined;
  const about = { name, version: '0.0.0', description: `As peer ${peer} has it.` };
  const manifest = { ...about, input: true, output: true, effects: 'idempotent' } as const;
  return { manifest, source: '', contentHash: hashOf(wanted), peer };
}
