/** Executes a guard, which is a skill or a tool. A guard only decides, so it is simply asked again if its answer is lost. */
import {
  contractOf,
  executionOf,
  type Invocation,
  type skillPoolActor,
} from '../../actors/index.ts';
import {
  type ActiveGuard,
  failure,
  type GuardInput,
  type Json,
  LIMITS,
  outageBeforeEffect,
  type Result,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import type { RefOf } from '../../kernel/index.ts';
import type { GuardReply } from '../../sandbox/index.ts';
import { isLost } from '../history/run-record.ts';
import { codeOf } from '../workflow/definition.ts';
import { refuseUnoffered } from '../workflow/uploaded-tools.ts';
import type { GuardCall } from './guard-call.ts';
import { toolGuardOf } from './tool-guards.ts';

/** Never rejects. */
export async function executeGuard(
  guard: ActiveGuard,
  input: GuardInput,
  call: GuardCall,
): Promise<GuardReply> {
  const reply = await attempt(guard, input as unknown as Json, call);
  if (reply.result.ok || !isLost(reply.result.error)) return reply;
  const again = await attempt(guard, input as unknown as Json, call);
  const { error } = again.result.ok ? { error: undefined } : again.result;
  // A sandbox host that dies twice is the guard's own doing. Any other loss is a fault that may last.
  const isStillLost = error && isLost(error) && error.code !== 'SANDBOX_DIED';
  return isStillLost ? { result: outageBeforeEffect(error.message) } : again;
}

async function attempt(
  { name, isOfLimits }: ActiveGuard,
  input: Json,
  call: GuardCall,
): Promise<GuardReply> {
  const unoffered = isOfLimits ? undefined : refuseUnoffered(call, name);
  if (unoffered) return { result: unoffered };
  // As with any other call, a plan and a skill cannot reach tools.
  const { workflow, actor } = codeOf(call).manifest;
  const tool = !isOfLimits && (workflow ?? actor) ? await toolGuardOf(name, call) : undefined;
  if (tool) return { result: await tool(input) };
  const skill = await findSkill(name, isOfLimits ? { ...call, skills: new Map() } : call);
  return skill.ok ? invoke(skill.value, input, call) : { result: skill };
}

async function findSkill(
  name: string,
  { skills, lookup }: GuardCall,
): Promise<Result<SkillPackage>> {
  const pinned = skills.get(name);
  if (pinned) return success(pinned);
  if (name.includes('/')) {
    const reason =
      'only a plan, or a workflow that runs from its file, can name a guard by its path; add the skill and use its name';
    return failure('SKILL_REFUSED', { skill: name, reason });
  }
  const found = lookup.registry.find(name);
  return found.ok ? found : ((await lookup.findElsewhere?.(name)) ?? found);
}

async function invoke(skill: SkillPackage, input: Json, call: GuardCall): Promise<GuardReply> {
  const { system, pool, tenant, terms, task, trace, purse } = call;
  const { name, workflow } = skill.manifest;
  if (workflow)
    return {
      result: failure('SKILL_REFUSED', { skill: name, reason: 'a workflow cannot be a guard' }),
    };
  const contract = contractOf(skill.manifest, terms);
  if (!contract.ok) return { result: contract };
  // A guard may ask a model, which must not lead to the guard again.
  const { guards: _, ...unguarded } = contract.value;
  const invocation: Invocation = {
    ...unguarded,
    skill,
    tenant,
    input,
    task,
    seed: task,
    attempt: 1,
    startWallMs: Math.floor(system.clock.wallMs()),
    timeLeftMs: LIMITS.guardMs,
    ...(purse && { purse }),
    ...(skill.manifest.reuseContext && { mayReuseContext: true }),
  };
  const options = { timeoutMs: LIMITS.guardMs, ...(trace && { trace }) };
  const answer = await system.ask(
    pool as RefOf<typeof skillPoolActor>,
    'invoke',
    invocation,
    options,
  );
  const { result, usage } = executionOf(answer, invocation);
  return { result, usage };
}
