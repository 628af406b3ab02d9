/**
 * esbuild output and a lone default function run as a script, any other source as a module. Both behave identically, and no
 * source can break out of the wrapper function.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { HostProcess } from '../../sandbox/index.ts';
import { scriptOf } from '../../sandbox/isolate/module-as-script.ts';
import { runRequest, sandboxHarness } from '../support/sandbox.ts';

const END = '\nexport {\n  it as default\n};\n';

/**
 * Without its final newline, the source no longer looks like esbuild output and runs as a module.
 */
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
      'creates no globals and sees no loader variables',
      'var mine = 1;\nvar it = () => [typeof globalThis.mine, typeof turnOf, typeof load];',
      ['undefined', 'undefined', 'undefined'],
    ],
    [
      'throws at the top level',
      "\n\n  throw new RangeError('early');\nvar it = 1;",
      'early (skill.js:3:9)',
    ],
    ['throws synchronously', "var it = () => { throw new Error('one'); };", 'one (skill.js:1:24)'],
    [
      'throws asynchronously',
      "var it = async () => {\n  await null;\n  throw new Error('late');\n};",
      'late (skill.js:3:9)',
    ],
    ['exports no function', 'var it = 5;', 'the default export is not a function'],
    ['has a syntax error', 'var it = ;', "Unexpected token ';' [skill.js:1:10]"],
    ['is truncated', 'var it = () => { /*', 'Invalid or unexpected token'],
    [
      'tries to close the wrapper function',
      'var it = 1; }); globalThis.out = 1; (async function () {',
      "Unexpected token '}'",
    ],
    ['has an HTML-style comment', 'var it = ({ i }) => i<!--1;', 'HTML comments are not allowed'],
    ['imports', "import fs from 'node:fs';\nvar it = () => fs;", 'it imports node:fs'],
    ['never finishes loading', 'await new Promise(() => {});\nvar it = 1;', 'can never finish'],
    [
      'leaves an unhandled rejection',
      "Promise.reject(new Error('left'));\nvar it = () => 1;",
      'left (skill.js:1:16)',
    ],
  ])('%s', async (_, code, expected) => {
    const source = code + END;
    const results = new Set<string>();
    for (const text of [source, source, source.trimEnd(), source.trimEnd()]) {
      if (!host.isAlive()) host = await world.lease();
      const { result } = await host.run(runRequest(text));
      if (!result.ok) expect(result.error.message).toContain(expected);
      else expect(result.value).toEqual(expected);
      results.add(JSON.stringify(result));
    }
    expect(results).toHaveProperty('size', 1);
  });

  test('a lone default function keeps its name and its positions', async () => {
    const source =
      '// A skill.\nexport default async function it() { throw new Error(it.name); }\n';
    const results = [];
    for (const text of [source, `${source}export {};`]) {
      if (!host.isAlive()) host = await world.lease();
      results.push((await host.run(runRequest(text))).result);
    }
    expect(results[0].error.message).toContain('it (skill.js:2:44)');
    expect(results[0]).toEqual(results[1]);
  });
});

test('only esbuild output and a lone default function run as a script', () => {
  const runsAsScript = (source: string) => scriptOf({ source, entry: 'skill' }) !== undefined;
  expect(runsAsScript(`var it = 1;${END}`)).toBe(true);
  expect(runsAsScript('export default async function it() {}')).toBe(true);
  for (const source of [
    'export default 1;',
    'export default function () {}',
    '#!/usr/bin/env node\nexport default function it() {}',
    'export default function it() {}\nexport const other = 1;',
    'export default function it() { return import.meta.url; }',
    `var it = 1;${END}// more`,
    `var it = import.meta.url;${END}`,
    'var it = 1;\nexport {\n  it as default, evil()\n};\n',
  ])
    expect(runsAsScript(source), source).toBe(false);
});
