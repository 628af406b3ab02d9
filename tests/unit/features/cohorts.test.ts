/** Tests admission to a cluster that grows by cohorts, and when the next cohort opens. */
import { describe, expect, it } from 'vitest';
import {
  afterObservation,
  type CohortProgress,
  type Cohorts,
  judgeApplicant,
  NO_PROGRESS,
  OBSERVE_INTERVAL_MS,
  openCohort,
} from '../../../features/cohorts/cohorts.ts';
import type { MemberLine } from '../../../transport/index.ts';

const file: Cohorts = {
  cohorts: [
    { name: 'canary', nodes: 10 },
    { name: 'open', nodes: 20 },
  ],
  keptFor: '1h',
};
const HOUR = 360;

describe('the next cohort', () => {
  /**
   * Simulates observations with ten runs each, counted from the start of the cohort's observation.
   */
  function watcher() {
    let [seen, nowMs, looks] = [NO_PROGRESS, 0, 0];
    let failed = 0;
    const observe = (
      times: number,
      { alive = 5, runs = 10, fails = 0, afterMs = OBSERVE_INTERVAL_MS } = {},
    ) => {
      for (let at = 0; at < times; at++) {
        [nowMs, looks, failed] = [nowMs + afterMs, looks + runs, failed + fails];
        const ends = { OK: looks - failed, SKILL_THREW: failed, RUN_CANCELLED: 0 };
        seen = afterObservation(file, seen, { nowMs, alive, ends });
        if (seen.watch?.sinceMs === nowMs) [looks, failed] = [0, 0];
      }
      return openCohort(file, seen).name;
    };
    observe(1);
    return { look: observe, seen: () => seen };
  }

  it('opens once the SLO has been met for the whole period, and stays open', () => {
    const { look: observe, seen } = watcher();
    expect([observe(HOUR - 1), observe(1)]).toEqual(['canary', 'open']);
    expect(seen().kept).toMatchObject([{ cohort: 'canary', keptMs: 3_600_000, runs: 3_600 }]);
    expect(observe(2 * HOUR, { fails: 10 })).toBe('open');
  });

  it.each<[string, object]>([
    ['with too few nodes', { alive: 4 }],
    ['without observations', { afterMs: 3_600_000 }],
    ['while the clock goes backwards', { afterMs: -OBSERVE_INTERVAL_MS }],
    ['without runs', { runs: 0 }],
  ])('does not count time %s', (_, how) => {
    expect(watcher().look(3 * HOUR, how)).toBe('canary');
  });

  it('tolerates failures within the error budget, and restarts the period beyond it', () => {
    const { look: observe, seen } = watcher();
    observe(HOUR - 10);
    observe(3, { fails: 10 });
    expect(seen().watch).toMatchObject({ misses: 0, notWell: 30 });
    observe(1, { fails: 10 });
    expect(seen().watch).toMatchObject({ misses: 1, keptMs: 0 });
    expect([observe(HOUR - 1), observe(1)]).toEqual(['canary', 'open']);
  });
});

describe('a joining node', () => {
  const own: MemberLine[] = [
    { kind: 'node', key: 'n1', name: 'n1' },
    { kind: 'group', key: 'ada', name: 'ada', seats: 3 },
    { kind: 'group', key: 'old', name: 'old' },
  ];
  const all: MemberLine[] = [
    { kind: 'node', key: 'n1', name: 'n1' },
    { kind: 'node', key: 'ada-1', name: 'n1', through: 'ada' },
    { kind: 'node', key: 'old-1', name: 'n1', through: 'old' },
  ];
  const seen: CohortProgress = {
    ...NO_PROGRESS,
    places: { ada: { device: 'd', network: 'n' }, gone: { device: 'e', network: 'n' } },
  };
  const limited = { ...file, nodesPerDevice: 3, nodesPerNetwork: 4 };

  it.each<[number | undefined, string | undefined, Cohorts, string | undefined]>([
    [5, undefined, file, undefined],
    [6, undefined, file, 'size'],
    [undefined, undefined, file, 'untold'],
    [1, undefined, limited, 'untold'],
    [1, 'd m', limited, 'device'],
    [4, 'e m', limited, 'device'],
    [1, 'e n', limited, undefined],
    [2, 'e n', limited, 'network'],
  ])(
    'with %s nodes from %s is admitted or refused by the remaining capacity',
    (seats, where, terms, rule) => {
      const [device = '', network = ''] = where?.split(' ') ?? [];
      const applicant = { key: 'new', seats, place: where ? { device, network } : undefined };
      expect(judgeApplicant(applicant, { file: terms, seen }, { own, all })?.rule).toBe(rule);
    },
  );
});

it('adding or removing a cohort in the file does not open another one', () => {
  const seen = { ...NO_PROGRESS, kept: [{ cohort: 'canary' }] } as CohortProgress;
  const openOf = (...names: string[]) =>
    openCohort({ ...file, cohorts: names.map((name) => ({ name, nodes: 9 })) }, seen).name;
  expect([openOf('beta', 'open'), openOf('first', 'canary', 'beta')]).toEqual(['beta', 'beta']);
});
