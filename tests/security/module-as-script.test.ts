/** What esbuild has written runs as a script, any other module as a module: nobody can tell which, and no text gets out of the function around it. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { HostProcess } from '../../sandbox/index.ts';
import { scriptOf } from '../../sandbox/isolate/module-as-script.ts';
import { runRequest, sandboxHarness } from '../support/sandbox.ts';

const END = '\nexport {\n  it as default\n};\n';

/** Without its last line break it ends as esbuild ends none. */
describe('the same code as a script and as a module', () => {
  const world = sandboxHarness();
  let host: HostProcess;
  beforeAll(async () => {
    host = await world.lease();
  });
  afterAll(() => host.dispose());

  test.each([
    ['returns', 'var it = ({ i }) => i + 1;', 5],
    ['waits', 'var start = await Promise.resolve(3);\nvar it = ({ i }) => i + start;', 7],
    [
      'is strict',
      'function own() { return this === undefined; }\nvar it = () => [own(), (() => { try { undeclared = 1; } catch { return true; } })()];',
      [true, true],
    ],
    [
      'puts nothing into the world, and finds nothing of ours',
      'var mine = 1;\nvar it = () => [typeof globalThis.mine, typeof turnOf, typeof load];',
      ['undefined', 'undefined', 'undefined'],
    ],
    ['throws early', "\n\n  throw new RangeError('early');\nvar it = 1;", 'early (skill.js:3:9)'],
    ['throws at once', "var it = () => { throw new Error('one'); };", 'one (skill.js:1:24)'],
    [
      'throws late',
      "var it = async () => {\n  await null;\n  throw new Error('late');\n};",
      'late (skill.js:3:9)',
    ],
    ['exports no function', 'var it = 5;', 'the default export is not a function'],
    ['is no code', 'var it = ;', "Unexpected token ';' [skill.js:1:10]"],
    ['is cut off', 'var it = () => { /*', 'Invalid or unexpected token'],
    [
      'gets out of a function',
      'var it = 1; }); globalThis.out = 1; (async function () {',
      "Unexpected token '}'",
    ],
    ['has a comment as in HTML', 'var it = ({ i }) => i<!--1;', 'HTML comments are not allowed'],
    ['imports', "import fs from 'node:fs';\nvar it = () => fs;", 'it imports node:fs'],
    ['never begins', 'await new Promise(() => {});\nvar it = 1;', 'can never settle'],
    [
      'leaves a promise',
      "Promise.reject(new Error('left'));\nvar it = () => 1;",
      'left (skill.js:1:16)',
    ],
  ])('%s', async (_, code, expected) => {
    const source = code + END;
    const said = new Set<string>();
    for (const text of [source, source, source.trimEnd(), source.trimEnd()]) {
      if (!host.isAlive()) host = await world.lease();
      const { result } = await host.run(runRequest(text));
      if (!result.ok) expect(result.error.message).toContain(expected);
      else expect(result.value).toEqual(expected);
      said.add(JSON.stringify(result));
    }
    expect(said).toHaveProperty('size', 1);
  });
});

test('only what esbuild has ended runs as a script', () => {
  const runsAsScript = (source: string) => scriptOf({ source, entry: 'skill' }) !== undefined;
  expect(runsAsScript(`var it = 1;${END}`)).toBe(true);
  for (const source of [
    'export default 1;',
    `var it = 1;${END}// more`,
    `var it = import.meta.url;${END}`,
    'var it = 1;\nexport {\n  it as default, evil()\n};\n',
  ])
    expect(runsAsScript(source), source).toBe(false);
});
