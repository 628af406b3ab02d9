/** What a release must show, as commands that anyone can repeat. */
import { benchmarkFiles, isPackable } from '../bench/harness/suites.ts';
import { RELEASES } from '../compatibility/baselines.ts';
import { builtInProfiles } from '../fault-profiles.ts';
import { NIGHTLY_DRILLS, nightlyParts } from '../test-runner/tiers.ts';

export const PARTS = [
  'gate',
  'stability',
  'full',
  'nightly',
  'drills',
  'profiles',
  'objectives',
  'benchmarks',
] as const;
export type Part = (typeof PARTS)[number];

export interface Step {
  readonly part: Part;
  readonly name: string;
  /** `PART/NAME`. */
  readonly id: string;
  /** Its words have no spaces or quotes. It prints its results as lines of JSON. */
  readonly command: string;
}

export interface Attempt {
  readonly isPassed: boolean;
  readonly seconds: number;
  readonly endedAt: string;
  readonly machine: string;
  readonly results: readonly unknown[];
}

export interface StepRecord {
  readonly attempts: readonly Attempt[];
  readonly explanation?: string;
}

export interface RecordedStep extends StepRecord {
  readonly step: Step;
}

const STABILITY_RUNS = 10;
export const PROFILE_SEEDS = 100;
export const PREVIOUS_RELEASE: string = RELEASES.at(-1) ?? '';

export function allSteps(): readonly Step[] {
  const steps = (part: Part, names: readonly string[], commandOf: (name: string) => string) =>
    names.map((name) => ({ part, name, id: `${part}/${name}`, command: commandOf(name) }));
  const runs = Array.from({ length: STABILITY_RUNS }, (_, at) => String(at + 1));
  // The nightly parts `drills` and `profiles` take hours, so each is a part of its own, with many steps.
  const nightly = Object.keys(nightlyParts()).filter((name) => !PARTS.includes(name as Part));
  // The nightly test of the shop's scenario runs the profiles of applications.
  const profiles = builtInProfiles().cluster ?? [];
  return [
    ...steps('gate', ['check'], () => 'npm run check -- --no-tests'),
    ...steps('gate', ['examples'], () => 'npm run examples'),
    ...steps('gate', ['smoke'], () => 'npm run test:smoke -- --json'),
    ...steps('gate', ['publish'], () => 'npm publish --dry-run'),
    ...steps('stability', runs, () => 'npm test -- --json'),
    ...steps('full', ['all'], () => 'npm run test:full -- --json'),
    ...steps('nightly', nightly, (name) => `npm run test:nightly -- ${name} --json`),
    ...steps('drills', NIGHTLY_DRILLS, (name) => `npm run drill -- ${name}`),
    ...steps(
      'profiles',
      profiles,
      (name) =>
        `node bin/skein.js sim --profile ${name} --seeds 1..${PROFILE_SEEDS} --jobs 2 --json`,
    ),
    ...steps('objectives', ['group'], () => 'npm run drill -- objectives --json'),
    ...steps(
      'benchmarks',
      benchmarkFiles(),
      (name) =>
        `npm run bench -- ${name}${isPackable(name) ? ' --packed' : ''} --complete --against=${PREVIOUS_RELEASE} --json`,
    ),
  ];
}

/** No names choose all steps. @throws if a name is neither a part nor a step */
export function chooseSteps(steps: readonly Step[], names: readonly string[]): readonly Step[] {
  const isNamed = ({ id }: Step, name: string): boolean => `${id}/`.startsWith(`${name}/`);
  const unknown = names.find((name) => !steps.some((step) => isNamed(step, name)));
  if (unknown !== undefined)
    throw new Error(
      `${unknown} is not a step. The parts are ${PARTS.join(', ')}, and --list shows their steps.`,
    );
  return steps.filter((step) => names.length === 0 || names.some((name) => isNamed(step, name)));
}

/** Tests may print other objects, so results are recognised by one of their fields. */
export const resultsOf = <T>(attempt: Attempt | undefined, field: keyof T & string): readonly T[] =>
  (attempt?.results ?? []).filter((result) => field in Object(result)) as T[];

export type State = 'not run' | 'passed' | 'explained' | 'unstable' | 'failed';

/** A repetition that passes does not undo a failure. */
export function stateOf({ attempts, explanation }: StepRecord): State {
  if (attempts.length === 0) return 'not run';
  if (attempts.every(({ isPassed }) => isPassed)) return 'passed';
  if (explanation !== undefined) return 'explained';
  return attempts.some(({ isPassed }) => isPassed) ? 'unstable' : 'failed';
}
