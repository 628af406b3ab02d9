/** Reads the flags that `skein plan` and `skein run --goal` share, and prints what planning reports. */
import { stringify } from 'yaml';
import {
  type AgentProfile,
  counted,
  type GoalOptions,
  type PlanningReport,
  type Proposal,
  printable,
  type Result,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { loadPlanning } from '../../features/index.ts';
import { readInput } from '../shared/input.ts';
import { printNote } from '../shared/output.ts';
import { modelUsageText } from '../shared/usage-text.ts';
import { confirmProfile } from './plan-consent.ts';
import type { RunOptions } from './run-options.ts';

/** Fails with an error of the input or of the profile's file, or if the user declines the profile. */
export async function goalOptionsOf(
  goal: string,
  options: RunOptions,
): Promise<Result<GoalOptions>> {
  const input = await readInput(options.input);
  if (!input.ok) return input;
  const profile = await profileOf(options);
  if (!profile.ok) return profile;
  return success({
    goal,
    ...(input.value !== undefined && { input: input.value }),
    profile: profile.value,
    tenant: options.tenant as TenantId | undefined,
    labels: options.label,
  });
}

/** Reads `--profile`. Fails with an error of its file, or if the user declines it. */
export async function profileOf({
  profile: file,
  yes = false,
}: RunOptions): Promise<Result<AgentProfile | undefined>> {
  if (file === undefined) return success(undefined);
  const { choiceOf, grantsOf, readAgentProfile } = await loadPlanning();
  const read = await readAgentProfile(file);
  if (!read.ok) return read;
  const profile = read.value;
  const uses = { grants: grantsOf(profile), model: choiceOf(profile).model };
  const agreed = await confirmProfile({ file, ...uses }, yes);
  return agreed.ok ? read : agreed;
}

/** Prints what planning has spent, if it needed a run. */
export function printPlanning({ runs, usage }: PlanningReport): void {
  if (runs.length === 0) return;
  printNote(`Planning used ${counted(runs.length, 'run')}, ${modelUsageText(usage)}.`);
}

/** Returns the code, or the plan as YAML. */
export const textOf = (proposal: Proposal): string =>
  proposal.kind === 'code' ? proposal.source : stringify(proposal.plan).replace(/\n$/, '');

export function printWarnings({ warnings = [] }: Proposal): void {
  for (const warning of warnings) printNote(`warning: ${printable(warning)}`);
}
