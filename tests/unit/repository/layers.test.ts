import { readFileSync } from 'node:fs';
import { posix as path } from 'node:path';
import { describe, expect, it } from 'vitest';
import { LAYERS, loadedBy, ROOT, sourceFiles } from '../../support/sources.ts';

/** The sandbox's host process loads these bodies alone: the whole room would bring the thread pool into it. */
const SIDE_DOORS = new Set([
  'sandbox/host-main.ts > host/clock.ts',
  'sandbox/host-main.ts > host/timers.ts',
  'sandbox/plain-main.ts > host/timers.ts',
  // The world of the test kit, which authors do not import.
  'cli/authoring/testing/sandbox-runner.ts > chaos/test-kit/fake-effects.ts',
  'cli/authoring/testing/sandbox-runner.ts > chaos/test-kit/stepped-time.ts',
  // Its other files run inside the wall alone.
  'chaos/test-kit/skill-globals.ts > skills/platform/for-tests.ts',
]);
/** Commands name the file of what they need, so that each loads only its own; the names are those of the room's index all the same. */
const isQuickWay = (file: string, target: string): boolean => {
  if (!file.startsWith('cli/')) return false;
  const index = path.join(floorRoom(target), 'index.ts');
  const door = readFileSync(path.join(ROOT, index), 'utf8');
  return door.includes(`'./${path.relative(floorRoom(target), target)}'`);
};
const floorRoom = (file: string): string => file.split('/')[0] ?? '';
/** Files of no room: what authors write against, types alone, and what outsiders check receipts and releases with, which imports nothing of ours. */
const OF_NO_ROOM = new Set(['skill.ts', 'bin/verify-receipt.mjs', 'bin/install.mjs']);

const floorOf = (file: string): number => LAYERS.findIndex((room) => file.startsWith(`${room}/`));

interface Arrow {
  readonly file: string;
  readonly target: string;
}

const arrows: readonly Arrow[] = sourceFiles()
  .filter((file) => file.includes('/'))
  .flatMap((file) =>
    Array.from(
      readFileSync(path.join(ROOT, file), 'utf8').matchAll(/(?:from|import)\s*\(?\s*'(\.[^']+)'/g),
      (match) => ({ file, target: path.join(path.dirname(file), match[1] ?? '') }),
    ),
  )
  .filter(({ file, target }) => floorOf(file) !== floorOf(target) && !OF_NO_ROOM.has(target));

describe('floors', () => {
  it('finds the arrows that there are', () => {
    expect(arrows.length).toBeGreaterThan(500);
    expect(new Set(arrows.map(({ file }) => file.split('/')[0]))).toEqual(
      new Set(LAYERS.filter((room) => room !== 'contracts')),
    );
  });

  it('lets a room import those before it alone', () => {
    const wrong = arrows.filter(({ file, target }) => floorOf(target) >= floorOf(file));
    expect(
      wrong.map(({ file, target }) => `${file} may not import ${target}: move the code down`),
    ).toEqual([]);
    expect(arrows.filter(({ target }) => floorOf(target) < 0)).toEqual([]);
  });

  it('lets rooms, and folders that have one, be entered by their index alone', () => {
    const wrong = arrows.filter(
      ({ file, target }) =>
        !/^[^/]+(?:\/[^/]+)?\/index\.ts$/.test(target) &&
        target !== 'contracts/schemas.ts' &&
        !SIDE_DOORS.has(`${file} > ${target}`) &&
        !isQuickWay(file, target),
    );
    expect(
      wrong.map(
        ({ file, target }) => `${file} reaches ${target}: export the name from its index.ts`,
      ),
    ).toEqual([]);
  });
});

/** Whoever halts a cluster does not wait for the engine to load. */
it.each([
  'skills/actors',
  'policy/halt',
  'skills/describe',
  'cluster/drain-redeploy',
  'runs/run',
  'runs/runs',
  'cluster/status',
  'observe/trace',
  'policy/approvals',
  'policy/audit',
  'policy/policy',
  'skills/registry',
])('a command that asks a running node loads no engine: %s', (command) => {
  const heavy = [...loadedBy(`cli/${command}.ts`)].filter((file) => {
    const text = readFileSync(path.join(ROOT, file), 'utf8');
    return /^import (?!type\b)[^;]*?from '(?!\.|node:|commander)/m.test(text);
  });
  expect(heavy).toEqual([]);
});

it('every name that a room exports has a sentence that says what it is for', () => {
  const mute = LAYERS.filter((room) => room !== 'cli').flatMap((room) => {
    const index = readFileSync(path.join(ROOT, room, 'index.ts'), 'utf8');
    return [...index.matchAll(/export (?:type )?\{([^}]*)\} from '(\.[^']+)'/g)].flatMap(
      ([, names = '', specifier = '']) => {
        const file = path.join(room, specifier);
        const text = readFileSync(path.join(ROOT, file), 'utf8');
        return names
          .split(',')
          .map(
            (name) =>
              name
                .replace(/^\s*type /, '')
                .split(' as ')[0]
                ?.trim() ?? '',
          )
          .filter((name) => {
            const declared = new RegExp(`\n(?:// biome-ignore.*\n)*export [^=({]*\\b${name}\\b`);
            const [before] = text.split(declared);
            return name !== '' && before !== text && !before?.endsWith('*/');
          })
          .map((name) => `${file} ${name}`);
      },
    );
  });
  expect(mute).toEqual([]);
});

it('folders are made by `makeFolder` alone: that of Node may never end', () => {
  const others = sourceFiles().filter((file) =>
    /mkdir(?:Sync)?\([^;]*recursive/.test(readFileSync(path.join(ROOT, file), 'utf8')),
  );
  expect(others).toEqual([]);
});
