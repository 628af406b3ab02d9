/** Which version serves a turn, and which versions must therefore be kept. */
import { expect, test } from 'vitest';
import { versionsNeededBy } from '../../../runtime/deployments/impact.ts';
import { routeTurn } from '../../../runtime/deployments/routing.ts';

const version = (id: string, shape = {}, facts = {}) => ({
  id,
  isWithdrawn: false,
  hasReplicas: false,
  ...facts,
  shape: {
    isOneFile: true,
    stateVersion: 1,
    packageVersion: '1.0.0',
    migrations: [2, 3],
    downMigrations: [],
    hasMigrate: false,
    methods: ['read'],
    reminders: [],
    fields: [],
    ...shape,
  },
});

/** The first version is the preferred one. */
function served(stored, needs, name = 'read') {
  const route = routeTurn(stored[0], stored, { handler: { kind: 'method', name }, ...needs });
  if (route.kind !== 'execute') return route.kind;
  return [...route.downMigrations.map(({ by, to }) => `${by.id}>${to}`), route.version.id].join(
    ' ',
  );
}

test('a removed method is served only to what was written for it', () => {
  const old = { methods: ['read', 'reset'] };
  const versions = (facts = {}) => [version('c'), version('b', old, facts), version('a', old)];
  const callers = [
    undefined,
    { kind: 'client' },
    { kind: 'code', version: 'a' },
    { kind: 'code', version: 'c' },
    { kind: 'code' },
  ];
  const all = (stored) => callers.map((caller) => served(stored, { caller }, 'reset'));
  expect(all(versions())).toEqual(['b', 'refuse', 'a', 'refuse', 'b']);
  expect(all(versions({ hasReplicas: true }))).toEqual(['b', 'b', 'a', 'refuse', 'b']);
  expect(all(versions({ hasReplicas: true, isWithdrawn: true }))).toEqual([
    'a',
    'refuse',
    'a',
    'refuse',
    'a',
  ]);
});

test("a run's removed method is served by another version if its own cannot read the state", () => {
  const old = { methods: ['read', 'reset'] };
  const stored = [
    version('c', { stateVersion: 2 }),
    version('b', { ...old, stateVersion: 2 }),
    version('a', old, { isWithdrawn: true }),
  ];
  const caller = { kind: 'code', version: 'a' };
  const at = (stateVersion: number) => served(stored, { caller, state: { stateVersion } }, 'reset');
  expect([at(1), at(2)]).toEqual(['a', 'b']);
});

test('a way back can span versions, and without one an actor migrates no further', () => {
  const stored = (downMigrations: number[]) => [
    version('one'),
    version('three', { stateVersion: 3, downMigrations: [3] }),
    version('two', { stateVersion: 2, downMigrations }),
  ];
  expect(served(stored([2]), { state: { stateVersion: 3 } })).toBe('three>2 two>1 one');
  expect(served(stored([]), { state: { stateVersion: 2 } })).toBe('two');
  expect(served(stored([2]), { state: { stateVersion: 2 }, unreachable: [1] })).toBe('two');
});

test('a state that the current code has no migration for moves on through an earlier version', () => {
  const stored = [
    version('three', { stateVersion: 3, migrations: [3] }),
    version('two', { stateVersion: 2 }),
  ];
  expect(served(stored, { state: { stateVersion: 1 } })).toBe('two');
});

test.each([
  ['1.0.1', false, 'old'],
  ['1.0.1', true, 'new'],
  ['1.1.0', false, 'new'],
])(
  'a package without a state version, after a yank of %s (migrate: %s), runs the %s code',
  (packageVersion, hasMigrate, id) => {
    const stored = [
      version('old', { isOneFile: false }),
      version('new', { isOneFile: false, packageVersion, hasMigrate }, { isWithdrawn: true }),
    ];
    expect(served(stored, { state: { stateVersion: undefined, writtenBy: packageVersion } })).toBe(
      id,
    );
  },
);

test('a version is needed for its reminders, its messages and its states, and otherwise not', () => {
  const stored = [
    version('current'),
    version('migrated', { stateVersion: 2 }),
    version('ringing', { reminders: ['ring'] }),
    version('messaged', { methods: ['add'] }),
  ];
  const needed = (group) => {
    const census = [
      { stateVersion: 1, actors: 1, sample: [], reminders: [], messages: [], ...group },
    ];
    return versionsNeededBy({ kind: 'cart', target: stored[0], stored, census });
  };
  expect(needed({})).toEqual([]);
  expect(needed({ stateVersion: 2 })).toEqual(['migrated']);
  expect(
    needed({
      reminders: [['ring', 1]],
      messages: [
        ['add', 1],
        ['read', 1],
      ],
    }),
  ).toEqual(['ringing', 'messaged']);
});
