/** Loads the file that `--scenario` names. It is trusted code, and runs in the command's process. */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type FaultPlan, loadProfile } from '../../chaos/index.ts';
import {
  type Failure,
  failure,
  type Result,
  reasonOf,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import {
  DEFAULT_FOR_MS,
  faultPhaseMs,
  type Scenario,
  scenario,
} from '../../entry/test-kit/scenarios/index.ts';
import { moduleBeside, readTextFile } from '../../host/index.ts';
import type { GlobalOptions } from '../shared/output.ts';

/** Fails with FILE_UNREADABLE or ARGUMENT_INVALID. */
export async function loadScenario(file: string): Promise<Result<Scenario>> {
  const readable = readTextFile(file);
  if (!readable.ok) return readable;
  // The file then gets the entry points of this installation, whose classes the command uses too.
  await import(moduleBeside(import.meta.url, '../authoring/testing/resolve-hooks'));
  return orScenarioError(file, async () => {
    const exported = await import(pathToFileURL(resolve(file)).href);
    return scenario(exported.default);
  });
}

/** Turns what a scenario's code, or a check of it, has thrown into a failure. */
export async function orScenarioError<T>(file: string, work: () => Promise<T>): Promise<Result<T>> {
  try {
    return success(await work());
  } catch (thrown) {
    return failureOf(file, thrown);
  }
}

function failureOf(file: string, thrown: unknown): Failure {
  // In a checkout, the scenario and the command have different copies of the class.
  if (thrown instanceof Error && thrown.constructor.name === 'SkeinException' && 'error' in thrown)
    return { ok: false, error: thrown.error as SkeinError };
  const frames = thrown instanceof Error ? (thrown.stack ?? '') : '';
  const position = frames.split(pathToFileURL(resolve(file)).href)[1]?.match(/^:\d+(:\d+)?/)?.[0];
  return failure('ARGUMENT_INVALID', {
    argument: '--scenario',
    found: `${reasonOf(thrown)} (${file}${position ?? ''})`,
    expected: 'a scenario that can be loaded, set up and deployed',
  });
}

/** Returns the length of the fault phase. A `--for` that was given replaces the scenario's. */
export const faultPhaseOf = (
  { for: own }: Scenario,
  { for: forMs, typed = [] }: GlobalOptions & { readonly for: number },
): number =>
  own === undefined || typed.includes('for') || forMs !== DEFAULT_FOR_MS
    ? forMs
    : faultPhaseMs(own);

/** Returns the profile, if there is one. Fails as `loadProfile` does. */
export const profileOf = async (
  profile: string | undefined,
  forMs: number,
): Promise<Result<FaultPlan | undefined>> =>
  profile === undefined ? success(undefined) : loadProfile(profile, forMs);
