/** Validates the options of `planGoal` and `runGoal`. */
import Type from 'typebox';
import {
  type AgentProfile,
  checker,
  closed,
  failure,
  type GoalOptions,
  plainCopy,
  preview,
  type Result,
  success,
} from '../../contracts/index.ts';
import { PlanSchema } from '../../contracts/schemas.ts';
import { checkProfile, DEFAULT_PROFILE } from './agent-profile.ts';
import { BUILT_IN_PLANNERS } from './choose-planner.ts';

export interface ValidGoal extends GoalOptions {
  readonly profile: AgentProfile;
  readonly planners: NonNullable<GoalOptions['planners']>;
}

const check = checker(
  Type.Object(
    {
      goal: Type.String({ pattern: '\\S', takes: 'a goal in plain words' }),
      input: Type.Optional(Type.Unknown()),
      profile: Type.Optional(Type.Unknown()),
      tenant: Type.Optional(Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' })),
      labels: PlanSchema.properties.labels,
    },
    closed,
  ),
);

/** Returns a copy, which a planner cannot change. Fails with ARGUMENT_INVALID. */
export function readGoal(given: GoalOptions): Result<ValidGoal> {
  const { planners = {}, signal, ...data } = Object(given) as GoalOptions;
  if (signal !== undefined && !(signal instanceof AbortSignal))
    return failure('ARGUMENT_INVALID', {
      argument: 'signal',
      found: preview(signal),
      expected: 'an AbortSignal',
    });
  const copied = plainCopy(data);
  const checked = copied.ok ? check(copied.value) : copied;
  if (!checked.ok) {
    const [, argument] = checked.mismatch.pointer.split('/');
    return failure('ARGUMENT_INVALID', { argument: argument || 'options', ...checked.mismatch });
  }
  const names = Object.keys(Object(planners));
  const wrong = names.find(
    (name) => BUILT_IN_PLANNERS.includes(name) || typeof planners[name]?.plan !== 'function',
  );
  if (wrong !== undefined) {
    const expected = `an object with a function plan, under a name other than ${BUILT_IN_PLANNERS.join(', ')}`;
    return failure('ARGUMENT_INVALID', { argument: 'planners', found: preview(wrong), expected });
  }
  const options = checked.value as GoalOptions;
  const profile = checkProfile(
    options.profile === undefined ? DEFAULT_PROFILE : options.profile,
    names,
  );
  if (!profile.ok) return failure('ARGUMENT_INVALID', { argument: 'profile', ...profile.mismatch });
  return success({ ...options, profile: profile.value, planners, signal });
}
