/** The result of simulating a scenario over some seeds, and its text. */
import { counted } from '../../../contracts/index.ts';
import { VIOLATION } from './timeline.ts';

/** A violation, shrunk to the faults and clients that it needs. */
export interface ScenarioFailure {
  readonly seed: number;
  readonly invariant: string;
  /** Why the invariant does not hold. */
  readonly what: string;
  /** The remaining faults and clients, as the option `only` takes them. */
  readonly only: readonly string[];
  /** Describes the remaining faults. */
  readonly faults: readonly string[];
  readonly shrunkFrom: { readonly faults: number; readonly clients: number };
  /** What the clients, tools, actors and faults did, one event per line. */
  readonly timeline: readonly string[];
}

/** The result of `testScenario` and of `skein sim --scenario`. */
export interface ScenarioReport {
  readonly isPassed: boolean;
  /** The number of seeds that were simulated. */
  readonly seeds: number;
  readonly failedSeeds: readonly number[];
  /** The first violation of each invariant, up to five. */
  readonly failures: readonly ScenarioFailure[];
  /** Names the faults that hit nothing in any seed, because of which the scenario has not passed. */
  readonly noEffect: readonly string[];
  /** The number of calls, signals and `catch` blocks in the workflows and actors. */
  readonly sites: number;
  /** Those that no seed has reached. */
  readonly unreached: readonly { readonly at: string; readonly what: string }[];
  /** The probes, which only a live experiment evaluates. */
  readonly skipped: readonly string[];
  /** The number of failed runs in all seeds, by workflow and error code. Only an invariant makes them a violation. */
  readonly failedRuns: Readonly<Record<string, number>>;
  /** The virtual time of all seeds. */
  readonly virtualMs: number;
}

/** A long timeline is shown by its start, which has the causes, and its end. */
const [FIRST_LINES, LAST_LINES] = [35, 25];

/** Returns a timeline up to its first violation, or to that of one invariant. */
export function untilViolation(timeline: readonly string[], invariant = ''): readonly string[] {
  const at = timeline.findIndex((line) =>
    line.split(`  ${VIOLATION}  `)[1]?.trimStart().startsWith(invariant),
  );
  return at < 0 ? timeline : timeline.slice(0, at + 1);
}

/** Describes a failure. The first line names the invariant. */
export function describeFailure(failure: ScenarioFailure): readonly string[] {
  const { seed, invariant, what, only, faults, shrunkFrom } = failure;
  const sizeOf = (faults: number, clients: number): string =>
    `${counted(faults, 'fault')} and ${counted(clients, 'client')}`;
  const timeline = untilViolation(failure.timeline, invariant);
  const omitted = timeline.length - FIRST_LINES - LAST_LINES;
  const details = [
    ...what.split('\n'),
    `Shrunk from ${sizeOf(shrunkFrom.faults, shrunkFrom.clients)} to ${sizeOf(faults.length, only.length - faults.length)}:`,
    '',
    ...(omitted > 1 ? timeline.toSpliced(FIRST_LINES, omitted, `… ${omitted} events`) : timeline),
    '',
  ];
  return [`seed ${seed} violates "${invariant}"`, ...details.map((line) => line && `  ${line}`)];
}
