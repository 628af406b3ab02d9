/** The checks of submitted code before it runs: its syntax and its types. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { CODE_BYTES, compileCode } from '../../../runs/code/compile.ts';
import { checkTypes, findCompiler } from '../../../runs/code/type-check.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { expectTypeChecks } from '../../support/typed-code.ts';

const { root, remove } = skillFolders();
afterAll(remove);
const compiler = findCompiler() as string;
const compile = (source: string) => compileCode(source, 'ada');
const refusal = (problem: object) => ({
  error: { code: 'CODE_INVALID', details: { problems: [problem] } },
});

it('strips types without moving any other character', async () => {
  const source = 'interface A {\n  b: 1;\n}\nconst c: "é😀" = f<A>(1 as number); return c!; // end';
  const { value } = (await compile(source)) as { value: string };
  expect(value.replace(/\s+/g, '')).toBe('constc=f(1);returnc;//end');
  expect(value.indexOf('return')).toBe(source.indexOf('return'));
  expect(value.split('\n')).toHaveLength(4);
});

it.each([
  ['const a = 1;\n  const b = ;', { line: 2, column: 13 }],
  ['let a;\nlet a;', { line: 2, column: 5, message: expect.stringContaining('already been') }],
  ['\nenum A { b }', { line: 2, message: expect.stringContaining('enum') }],
  ["import a from 'b';", { line: 1, message: expect.stringContaining('cannot import') }],
  ['if (input) {\n  return 1;', { line: 2 }],
  ['return 1;\n}\nasync function other() {', { line: 2, message: 'This } closes no block.' }],
  ['/'.repeat(CODE_BYTES + 1), { message: expect.stringContaining('the limit is 1048576') }],
])('reports syntax error %# at its position', async (source, problem) => {
  expect(await compile(source)).toMatchObject(refusal(problem));
});

it('compiles a sum of 20,000 terms', async () => {
  expect(await compile(`return ${Array(20_000).fill(1).join('+')}`)).toMatchObject({ ok: true });
});

it('refuses code that is too deep for the parser, and still compiles the next', async () => {
  const deep = `return ${'('.repeat(100_000)}1${')'.repeat(100_000)}`;
  expect(await compile(deep)).toMatchObject(
    refusal({ message: 'It is nested too deeply to parse.' }),
  );
  expect(await compile('return 1')).toEqual({ ok: true, value: 'return 1' });
});

it('accepts plain JavaScript, and finds wrong inputs, fields and tools', () =>
  expectTypeChecks(compiler));

it('gives the same answer for an import of a file that exists and of one that does not', async () => {
  writeFileSync(join(root, 'here.ts'), "export type Word = 'private';");
  const [here, gone] = await Promise.all(
    ['here', 'gone'].map(async (name) => {
      const source = `const word: import('${join(root, name)}').Word = 1;`;
      const checked = await checkTypes({ source, declarations: '', tenant: name, compiler });
      return JSON.stringify(checked).replaceAll(name, '');
    }),
  );
  expect(here).toContain('CODE_INVALID');
  expect(here).toBe(gone);
});

it('finds no compiler in a project without TypeScript, and reports one that does not work', async () => {
  expect(findCompiler([root])).toBeUndefined();
  const check = { source: '', declarations: '', tenant: 'ada', compiler: join(root, 'tsc.js') };
  expect(await checkTypes(check)).toMatchObject({ error: { code: 'TYPE_CHECK_UNAVAILABLE' } });
});
