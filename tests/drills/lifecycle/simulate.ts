/** Plays a scenario of either family in the simulator on which applications' scenarios run. */
import type { SimulatedTime } from '../../../chaos/environment/index.ts';
import { reasonOf } from '../../../contracts/index.ts';
import { exclusively } from '../../../entry/test-kit/scenarios/simulation/exclusively.ts';
import { Simulation } from '../../../entry/test-kit/scenarios/simulation/simulation.ts';
import { Fleet, type FleetParts } from './fleet.ts';
import type { Violation } from './rules/index.ts';
import type { AnyScenario } from './shrink.ts';

/** Adds a line to the timeline. */
export type Trace = (what: string, details?: unknown) => void;

/** What a family plays its scenario on. */
export interface Stage {
  readonly time: SimulatedTime;
  readonly traceOf: (who: string) => Trace;
  readonly startFleet: (parts: FleetParts) => Fleet;
}

export interface SimulateOptions {
  /** An operation that has not returned by this time never will. */
  readonly limitMs: number;
  /** Receives the lines of the timeline once the scenario has ended. */
  readonly print?: ((line: string) => void) | undefined;
}

/** Returns the violations that `play` finds. If it throws or stalls, or a node exits, the rule `nodesRespond` is violated. */
export const simulate = (
  { seed, members }: AnyScenario,
  { limitMs, print }: SimulateOptions,
  play: (stage: Stage) => Promise<Violation[]>,
): Promise<Violation[]> =>
  exclusively(async () => {
    const { promise: failed, resolve: fail } = Promise.withResolvers<string>();
    let fleet: Fleet;
    using simulation = new Simulation({
      seed,
      nodes: Math.max(1, members),
      threads: 1,
      isStandalone: members === 0,
      showsLogs: print !== undefined,
      program: (process) => fleet.programOf(process),
      onReady: (process) => fleet.onReady(process),
      onEnd: ({ name }, reason) => fail(`${name} exited: ${reason}`),
      onRefused: fail,
    });
    const { timeline, driver, own } = simulation;
    simulation.zeroMs = own.time.clock.wallMs();
    const played = play({
      time: own.time,
      traceOf: (who) => (what, details) =>
        void (print && timeline.add(who, `${what} ${JSON.stringify(details) ?? ''}`.trim())),
      startFleet: (parts) => {
        fleet = new Fleet(simulation, parts);
        fleet.start();
        return fleet;
      },
    });
    const end = await driver.withoutSkips(Promise.race([played.catch(reasonOf), failed]), limitMs);
    if (print) for (const line of timeline.lines([])) print(line);
    if (typeof end !== 'string') return end;
    const message = end === 'stalled' ? 'an operation did not return' : end;
    return [{ rule: 'nodesRespond', message }];
  });
