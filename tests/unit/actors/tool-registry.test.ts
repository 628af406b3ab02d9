/** Which definitions of tools are accepted. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { readTools } from '../../../actors/index.ts';

const run = () => 1;
class Service {
  search() {}
}

it.each([
  ['inputSchema', { a: { inputSchema: z.string(), run } }, /\/a\/inputSchema.*expected `input`/],
  ['execute', { a: { execute: run } }, /\/a\/execute.*expected `run`/],
  ['effect', { a: { effect: 'once', run } }, /\/a\/effect.*expected `effects`/],
  ['an unknown field', { a: { timeoutMs: 1, run } }, /one of run, effects/],
  ['a JSON Schema', { a: { input: { type: 'object' }, run } }, /\/a\/input.*z\.fromJSONSchema/],
  ['a shape', { a: { output: { type: z.string() }, run } }, /\/a\/output.*z\.object\(shape\)/],
  ['a description that is no text', { a: { description: 1, run } }, /expected a string/],
  ['a missing function', { a: undefined }, /found undefined, expected a function/],
  ['a Map', new Map([['a', run]]), /Object\.fromEntries/],
  ['an array', [run], /found an array/],
  ['an instance of a class', new Service(), /service\.search\(input\)/],
])('refuses %s, and says what to write instead', (_, tools, message) => {
  expect(readTools(tools as never)).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', message: expect.stringMatching(message) },
  });
});

it('accepts every field of a tool, and an object without a prototype', () => {
  const [input, output] = [z.string(), z.number()];
  const full = { run, effects: 'once', description: 'A.', input, output, isPublic: true };
  const read = readTools(Object.assign(Object.create(null), { full, short: run }));
  expect(read).toEqual({ ok: true, value: new Map(Object.entries({ full, short: { run } })) });
});
