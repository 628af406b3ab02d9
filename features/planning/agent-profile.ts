/** Validates an agent profile, and derives the grants and limits of a run from it. */
import {
  type AgentProfile,
  type Checked,
  checker,
  type ResourceLimits,
  type Result,
} from '../../contracts/index.ts';
import { AgentProfileSchema } from '../../contracts/schemas.ts';
import { readConfig } from '../../host/config-file.ts';
import { checkChoice } from './choose-planner.ts';

/** The profile of a goal that has none. */
export const DEFAULT_PROFILE: AgentProfile = { name: 'default' };

const checkSchema = checker(AgentProfileSchema);

/** `ownPlanners` are the names that it may select besides those of the built-in planners. */
export function checkProfile(
  value: unknown,
  ownPlanners: readonly string[],
): Checked<AgentProfile> {
  const checked = checkSchema(value);
  return checked.ok ? checkChoice(checked.value, ownPlanners) : checked;
}

/** Fails with FILE_UNREADABLE, or with CONFIG_INVALID and the line of the error. */
export const readAgentProfile = (file: string): Promise<Result<AgentProfile>> =>
  readConfig(file, (value) => checkProfile(value, []));

/** Returns the profile's grants and that of its memory. Undefined leaves the run to the node's policy. */
export function grantsOf({ grants, memory }: AgentProfile): AgentProfile['grants'] {
  if (!memory) return grants;
  const agents = new Set([...(grants?.memory?.agents ?? []), memory.agent]);
  return { ...grants, memory: { agents: [...agents] } };
}

/** Returns the resource profile within an agent profile. It also binds the run's children. */
export function limitsOf(profile: AgentProfile): ResourceLimits {
  const { name, skills, resources, guards } = profile;
  const grants = grantsOf(profile);
  return {
    name,
    ...(skills && { skills }),
    ...(resources && { resources }),
    ...(guards && { guards }),
    ...(grants && { grants }),
  };
}
