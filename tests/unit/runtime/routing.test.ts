/** Which version serves a turn, and which versions must therefore be kept. */
import { expect, test } from 'vitest';
import { versionsNeededBy } from '../../../runtime/deployments/impact.ts';
import { abandonedMigration, routeTurn } from '../../../runtime/deployments/routing.ts';

const version = (id: string, shape = {}, facts = {}) => ({
  id,
  isWithdrawn: false,
  hasClients: false,
  ...facts,
  shape: {
    isOneFile: true,
    writerId: id,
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
  expect(all(versions({ hasClients: true }))).toEqual(['b', 'b', 'a', 'refuse', 'b']);
  expect(all(versions({ hasClients: true, isWithdrawn: true }))).toEqual([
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
      {
        stateVersion: 1,
        actors: 1,
        sample: [],
        writers: [],
        reminders: [],
        messages: [],
        ...group,
      },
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

test('a version that is not preferred migrates an actor only if there is a way back', () => {
  const ahead = { stateVersion: 2, methods: ['put'] };
  const needs = { state: { stateVersion: 1 }, caller: { kind: 'code', version: 'b' } };
  expect(served([version('a'), version('b', ahead)], needs, 'put')).toBe('wait');
  const reversible = version('b', { ...ahead, downMigrations: [2] });
  expect(
    routeTurn(version('a'), [reversible], { handler: { kind: 'method', name: 'put' }, ...needs }),
  ).toMatchObject({ version: reversible, undoneBy: [{ by: reversible, to: 1 }] });
});

test('the migration of an abandoned version is undone by its own code, and both are kept for that', () => {
  const second = { stateVersion: 2, downMigrations: [2] };
  const [fixed, wrong, base] = [
    version('fixed', second),
    version('wrong', second, { isAbandoned: true }),
    version('base'),
  ];
  const state = { stateVersion: 2, writerId: 'wrong' };
  expect(abandonedMigration(fixed, [fixed, wrong, base], state).downMigrations).toEqual([
    { by: wrong, to: 1 },
  ]);
  expect(abandonedMigration(fixed, [fixed, wrong, version('good', second)], state)).toBeUndefined();
  expect(abandonedMigration(fixed, [fixed, version('wrong', second), base], state)).toBeUndefined();
  const census = [{ stateVersion: 2, writers: [['wrong', 1]], reminders: [], messages: [] }];
  expect(
    new Set(versionsNeededBy({ target: fixed, stored: [fixed, wrong, base], census })),
  ).toEqual(new Set(['wrong', 'base']));
});

test('the down migration that an unfinished run needs is kept', () => {
  const stored = [
    version('current', { stateVersion: 2 }),
    version('between', { stateVersion: 2, downMigrations: [2] }),
    version('caller', { methods: ['add'] }),
  ];
  const facts = { target: stored[0], stored, census: [] };
  expect([versionsNeededBy(facts), versionsNeededBy(facts, ['caller'])]).toEqual([[], ['between']]);
});
