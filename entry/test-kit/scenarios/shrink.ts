/** Shrinks a seed that violates an invariant to the faults and clients that the violation needs. */
import { describeEvent, type FaultEvent, minimize } from '../../../chaos/index.ts';
import { BUILT_IN, type Violation } from './execution.ts';
import type { ScenarioFailure } from './report.ts';
import type { SeedOptions, SeedOutcome } from './simulation/simulate-seed.ts';

interface ShrinkOptions {
  readonly run: (options: SeedOptions) => Promise<SeedOutcome>;
  readonly onShrink?: (seed: number, parts: number) => void;
}

/** Shrinking ends after this many executions. */
const RUNS_MAX = 400;
const SINGLES_MAX = 50;
/** If more faults than this remain, some of them probably only delay a client until it meets the one that matters. */
const PLAUSIBLE_FAULTS = 2;
const STEP_MIN_MS = 1_000;

export const UNREPEATABLE: Violation = {
  invariant: BUILT_IN.isRepeatable,
  what: 'a second execution of the seed differs; create all state in setUp, and use no real I/O',
};

const isIdle = ({ violations }: SeedOutcome): boolean =>
  violations.some(({ invariant }) => invariant === BUILT_IN.observes);

const isFault = (part: string): boolean => part.startsWith('f');

/** Yields the fault at earlier times, such as `f2@3500`, which together cover the time before it. */
function* movedEarlier(part: string, { atMs, forMs }: FaultEvent): Generator<string> {
  const [name] = part.split('@');
  for (let toMs = 0; toMs < atMs; toMs += Math.max(forMs, STEP_MIN_MS)) yield `${name}@${toMs}`;
}

/** Removes clients and faults for as long as the same invariant is violated. */
export async function shrink(
  options: SeedOptions,
  violation: Violation,
  { run, onShrink }: ShrinkOptions,
): Promise<ScenarioFailure> {
  const violationIn = ({ violations }: SeedOutcome): Violation | undefined =>
    violations.find(({ invariant }) => invariant === violation.invariant);
  const whole = await run(options);
  // An invariant that says that something happens is also violated if no client is left, for another reason.
  const failsAlike = (outcome: SeedOutcome): boolean =>
    violationIn(outcome) !== undefined && (isIdle(whole) || !isIdle(outcome));
  let { parts, schedule } = whole;
  let runs = 0;
  const faults = (): readonly string[] => parts.filter(isFault);
  const clients = (): readonly string[] => parts.filter((part) => !isFault(part));
  const stillFails = async (only: readonly string[]): Promise<boolean> => {
    const outcome = ++runs <= RUNS_MAX && (await run({ ...options, only }));
    if (!outcome || !failsAlike(outcome)) return false;
    ({ parts, schedule } = outcome);
    onShrink?.(options.seed, parts.length);
    return true;
  };
  const reduce = async (some: readonly string[], others: readonly string[]): Promise<void> => {
    // Most violations need a single fault and client, which halving can miss if the others affect their timing.
    if (some.length > 2)
      for (const part of some.slice(0, SINGLES_MAX))
        if (await stillFails([part, ...others])) return;
    await minimize(some, (candidate) => stillFails([...candidate, ...others]));
  };
  /** The last fault goes first, because only earlier ones can have delayed its victim. */
  const moveOneFault = async (): Promise<void> => {
    for (const [at, part] of [...faults().entries()].reverse())
      for (const moved of movedEarlier(part, schedule[at] as FaultEvent))
        if (await stillFails([moved, ...clients()])) return;
  };
  // Faults go first, because a single one is more likely to meet a victim among all the clients.
  for (let before = Infinity; violationIn(whole) && parts.length < before;) {
    before = parts.length;
    await reduce(faults(), clients());
    if (faults().length > PLAUSIBLE_FAULTS) await moveOneFault();
    await reduce(clients(), faults());
  }
  const smallest = await run({ ...options, only: parts, timeline: 'application' });
  const { invariant, what } = violationIn(smallest) ?? violation;
  const isRepeated = violationIn(smallest) !== undefined || violation === UNREPEATABLE;
  return {
    seed: options.seed,
    invariant,
    what: isRepeated ? what : `${what} (${UNREPEATABLE.what})`,
    only: parts,
    faults: smallest.schedule.map(describeEvent),
    shrunkFrom: { faults: whole.schedule.length, clients: options.clients },
    timeline: smallest.timeline,
  };
}
