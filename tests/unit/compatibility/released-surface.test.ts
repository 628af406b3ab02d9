/** Today's commands, HTTP operations, file formats, errors and names include those of every release, and each guard finds planted breaks. */
import { describe, expect, it } from 'vitest';
import { RELEASES, readBaseline } from '../../../dev/compatibility/baselines.ts';
import { readSurface, type Surface } from '../../../dev/compatibility/surface.ts';
import { GUARDS } from '../../../dev/compatibility/surface-breaks.ts';
import { ROOT } from '../../support/sources.ts';
import { withoutAccepted } from './accepted-differences.ts';

const now = await readSurface(ROOT);
const guards = Object.keys(GUARDS) as (keyof Surface)[];

describe.each(RELEASES)('release %s', (release) => {
  it.each(guards)('keeps its %s', (guard) => {
    expect(withoutAccepted(release, GUARDS[guard](readBaseline(release), now))).toEqual([]);
  });
});

it.each([
  [49, '7ea7b46b'],
  [49, '028dcbf6'],
  [82, '60d2dff7'],
  [115, '454d930a'],
])('pins all %i HTTP operations of %s', (count, release) => {
  const methods = Object.values(readBaseline(release).http.paths).flatMap(Object.keys);
  expect(methods).toHaveLength(count);
});

// The earlier baselines lack these, because the OpenAPI documents of those releases did not describe them.
it.each([
  ['post', '/mcp'],
  ['post', '/v1/peer'],
  ['get', '/.well-known/agent-card.json'],
  ['get', '/v1/openapi.json'],
])('keeps the released route %s %s', (method, path) => {
  expect(now.http.paths[path]).toHaveProperty(method);
});

it('fails when a baseline is missing', () => {
  expect(() => readBaseline('0000000')).toThrow('ENOENT');
});

describe('a planted break is found', () => {
  const baseline = readBaseline('454d930a');
  /** Replaces the value at a path of a copy of today's surface; undefined removes it. */
  function breaksAfter(guard: keyof Surface, path: readonly (string | number)[], value?: unknown) {
    const part = JSON.parse(JSON.stringify(now[guard]));
    const parent = path.slice(0, -1).reduce((at, name) => at[name], part);
    if (value === undefined) delete parent[path.at(-1) ?? ''];
    else parent[path.at(-1) ?? ''] = value;
    return GUARDS[guard](baseline, { ...now, [guard]: part });
  }
  const threads = ['skein up', 'flags', '--threads'];
  const group = ['ClusterFileSchema', 'properties', 'groups', 'items', 'properties'];
  const subscription = ['ManifestSchema', 'properties', 'workflow', 'properties', 'on', 'items'];
  const model = ['EffectsFileSchema', 'properties', 'llm', 'patternProperties'];
  const [anyName = ''] = Object.keys(
    now.files.EffectsFileSchema?.properties?.llm?.patternProperties ?? {},
  );

  it.each<[string, keyof Surface, readonly (string | number)[], unknown]>([
    ['skein skills add was removed', 'commands', ['skein skills add'], undefined],
    ['skein up --threads was removed', 'commands', threads, undefined],
    ['variable was SKEIN_THREADS', 'commands', [...threads, 'variable'], 'SKEIN_WORKERS'],
    ['takes was a value', 'commands', [...threads, 'takes'], 'nothing'],
    ['--threads refuses 16', 'commands', [...threads, 'accepts'], ['1']],
    ['--threads is now required', 'commands', [...threads, 'isRequired'], true],
    ['short was -f', 'commands', ['skein up', 'flags', '--file', 'short'], undefined],
    ['--new is now required', 'commands', ['skein up', 'flags', '--new'], { isRequired: true }],
    ['argument 2 takes only one value', 'commands', ['skein run', 'arguments', 1], {}],
    ['argument 1 was removed', 'commands', ['skein trace', 'arguments'], []],
    ['needs another argument', 'commands', ['skein up', 'arguments'], [{ isRequired: true }]],
    ['threads was removed', 'files', [...group, 'threads'], undefined],
    ['maximum changed from 16 to 8', 'files', [...group, 'threads', 'maximum'], 8],
    ['llm/*: url was removed', 'files', [...model, anyName, 'properties', 'url'], undefined],
    [
      'on[]: the pattern changed',
      'files',
      [...subscription, 'pattern'],
      '^[A-Za-z0-9][A-Za-z0-9._:-]{0,127}$',
    ],
    [
      'on[]: the pattern changed',
      'files',
      [...subscription, 'pattern'],
      '^[A-Za-z0-9][A-Za-z0-9._:/-]{0,64}$',
    ],
    ['HALTED was removed', 'errors', ['HALTED'], undefined],
    ['PLAN_INVALID: exitCode was 2', 'errors', ['PLAN_INVALID', 'exitCode'], 1],
    ['skein_runs_total was removed', 'names', ['metrics'], []],
    ['SkeinSlotWaitHigh was removed', 'names', ['rules'], []],
    ['SkeinCallsWait was removed', 'names', ['rules'], []],
    ['SKEIN_SECRET_ was removed', 'names', ['variables'], []],
  ])('%s', (expected, guard, path, value) => {
    expect(breaksAfter(guard, path, value)).toContainEqual(expect.stringContaining(expected));
  });

  it('for each HTTP operation that is removed', () => {
    for (const [path, methods] of Object.entries(baseline.http.paths))
      for (const method of Object.keys(methods)) {
        const paths = { ...now.http.paths, [path]: {} };
        const before = { ...baseline, http: { ...baseline.http, paths: { [path]: methods } } };
        const breaks = GUARDS.http(before, { ...now, http: { ...now.http, paths } });
        expect(breaks).toContain(`${method.toUpperCase()} ${path} was removed`);
      }
  });
});
