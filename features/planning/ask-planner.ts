/** Gives a planner its request, and returns its validated proposal. */
import {
  type AgentProfile,
  DEFAULT_TENANT,
  ERROR_TABLE,
  failure,
  type Planner,
  type PlannerMessage,
  type PlanningContext,
  type PlanningRequest,
  type Proposal,
  preview,
  type Result,
  reasonOf,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { choiceOf, modelGrantOf, plannerOf } from './choose-planner.ts';
import { experienceOf } from './experience.ts';
import type { GoalHost } from './goal-host.ts';
import type { ValidGoal } from './goal-options.ts';
import type { PlanningRuns } from './planning-runs.ts';
import { type Purpose, validateProposal } from './validate-proposal.ts';

export interface Planning {
  readonly host: GoalHost;
  readonly runs: PlanningRuns;
  readonly goal: ValidGoal;
  /** The skills that the planner is offered. */
  readonly skills: readonly SkillManifest[];
  readonly purpose: Purpose;
}

/** `recall` accepts no longer goal. The start of a goal is enough to find related facts. */
const RECALL_CHARACTERS_MAX = 100_000;

/** Fails as the planner does, with an error of the node, or like `validateProposal`. */
export async function askPlanner(planning: Planning): Promise<Result<Proposal>> {
  const { runs, goal, purpose } = planning;
  const planner = plannerOf(goal.profile, goal.planners, runs);
  const request = await requestFor(planner, planning);
  if (!request.ok) return request;
  const terms = { ...request.value, tenant: goal.tenant ?? DEFAULT_TENANT, purpose };
  const context: PlanningContext = {
    askModel: (messages) => askModel(messages, planning),
    validate: (proposal) => validateProposal(proposal, terms),
    signal: runs.ended,
  };
  const proposed = await resultOf(planner, structuredClone(request.value), context);
  return proposed.ok ? context.validate(proposed.value) : proposed;
}

/** Turns a planner that throws, or returns something else than a result, into PLAN_INVALID. */
async function resultOf(
  planner: Planner,
  request: PlanningRequest,
  context: PlanningContext,
): Promise<Result<Proposal>> {
  const expected = '{ ok: true, value: PROPOSAL }, or { ok: false, error } with a code of Skein';
  try {
    const result = await planner.plan(request, context);
    if (isPlannerResult(result)) return { ...result };
    return failure('PLAN_INVALID', {
      found: `a planner that returned ${preview(result)}`,
      expected,
    });
  } catch (thrown) {
    return failure('PLAN_INVALID', {
      found: `a planner that failed (${reasonOf(thrown)})`,
      expected,
    });
  }
}

/** Returns whether a value has the form of a result. The proposal in it may still be invalid. */
export function isPlannerResult(result: unknown): result is Result<Proposal> {
  const { ok, error } = Object(result);
  const { code, message } = Object(error);
  const isError = Object.hasOwn(ERROR_TABLE, code) && typeof message === 'string';
  return ok === true || (ok === false && isError);
}

async function requestFor(
  { ignoresHistory }: Planner,
  planning: Planning,
): Promise<Result<PlanningRequest>> {
  const { host, skills } = planning;
  const { goal, input, profile, tenant = DEFAULT_TENANT } = planning.goal;
  const experience = ignoresHistory ? success([]) : await experienceOf(host, tenant, skills);
  if (!experience.ok) return experience;
  const { memory } = profile;
  const { agent } = memory ?? {};
  // The recall also records the choice of a backend.
  const recalls = memory !== undefined && (!ignoresHistory || memory.backend !== undefined);
  const facts = recalls ? await recall(memory, planning) : success([]);
  if (!facts.ok) return facts;
  const { model, writes } = choiceOf(profile);
  return success({
    goal,
    skills,
    experience: experience.value,
    ...(input !== undefined && { input }),
    ...(agent !== undefined && { memory: { agent, facts: facts.value } }),
    ...(model !== undefined && { model }),
    ...(writes && { writes }),
  });
}

/** Facts are read by a run, so that the node's policy decides. */
async function recall(
  { agent, backend }: NonNullable<AgentProfile['memory']>,
  { runs, goal }: Planning,
): Promise<Result<readonly string[]>> {
  const input = {
    agent,
    goal: goal.goal.slice(0, RECALL_CHARACTERS_MAX).toWellFormed(),
    ...(backend !== undefined && { backend }),
  };
  const recalled = await runs.call({
    skill: 'recall',
    input,
    grants: { memory: { agents: [agent] } },
  });
  if (!recalled.ok) return recalled;
  const { facts } = recalled.value as { readonly facts: readonly { readonly text: string }[] };
  return success(facts.map(({ text }) => text));
}

async function askModel(
  messages: readonly PlannerMessage[],
  { runs, goal }: Planning,
): Promise<Result<string>> {
  const choice = choiceOf(goal.profile);
  const grants = modelGrantOf(choice);
  if (!grants.llm) {
    const problem = { found: 'no model', expected: `{ name: ${choice.name}, model: NAME }` };
    return failure('ARGUMENT_INVALID', { argument: 'profile', pointer: '/planner', ...problem });
  }
  const input = { model: choice.model, messages, maxTokens: grants.llm.maxTokens };
  const answer = await runs.call({ skill: 'ask_model', input, grants });
  return answer.ok ? success(String(Object(answer.value).text)) : answer;
}
