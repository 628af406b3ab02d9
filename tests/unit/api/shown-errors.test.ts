/** What the `showError` of a connected tool lets leave its process. */
import { expect, it } from 'vitest';
import { checkTools } from '../../../actors/workflow/tool-definitions.ts';
import { withHook } from '../../../api/app/tools/around-tool.ts';
import { executeTool } from '../../../api/app/tools/execute-tool.ts';

const SQL = 'SELECT * FROM orders at db.internal';
const original = Object.assign(new TypeError(SQL, { cause: new Error(SQL) }), { query: SQL });
const fail = (thrown) => () => {
  throw thrown;
};

async function execute(tool) {
  const reported = [];
  const controls = { signal: new AbortController().signal };
  const reply = await executeTool(tool, { input: 1 }, controls, (each) => reported.push(each));
  return { reply, reported };
}

it.each([
  ['false', false, 'an internal error occurred'],
  ['a message', () => 'no such order', 'no such order'],
  ['nothing', () => undefined, 'an internal error occurred'],
  ['an empty message', () => '', 'an internal error occurred'],
  ['true from a function', () => true, 'an internal error occurred'],
  ['a function that throws', fail(original), 'an internal error occurred'],
  ['a promise', () => Promise.reject(original), 'an internal error occurred'],
])(
  '%s leaves only a message, and the program gets the whole error',
  async (_, showError, message) => {
    const { reply, reported } = await execute({ showError, run: fail(original) });
    expect(reply.thrown.value).toEqual({ name: 'Error', message });
    expect(reported).toEqual([original]);
  },
);

it('a returned error is shown as it is, and so is the original by default', async () => {
  const showError = () => Object.assign(new RangeError('too many'), { most: 5 });
  const { reply } = await execute({ showError, run: fail(original) });
  expect(reply.thrown.value).toMatchObject({ name: 'RangeError', most: 5 });
  expect((await execute({ run: fail(original) })).reply.thrown.value.query).toBe(SQL);
});

it('a hidden error still decides about its retry', async () => {
  const facts = { retryable: false, retryAfterMs: 500 };
  const run = fail(Object.assign(new Error(SQL), facts));
  expect((await execute({ showError: false, run })).reply.thrown.value).toMatchObject(facts);
});

it('an error of the input schema is hidden too', async () => {
  const input = { '~standard': { validate: fail(original) } };
  const { reply } = await execute({ showError: false, input, run: () => 1 });
  expect(reply.invalidInput.found).toContain('an internal error occurred');
});

it('another type of value is refused', () => {
  const tools = { find: { run: () => 1, showError: 'no' } };
  expect(checkTools(tools)).toMatchObject({ pointer: '/find/showError' });
});

it('a method of a class can use its instance, also under a hook', async () => {
  class Orders {
    #message = 'no such order';
    run = fail(original);
    showError() {
      return this.#message;
    }
  }
  const hooked = withHook(new Map([['orders', new Orders()]]), (_, run) => run());
  for (const tool of [new Orders(), hooked.get('orders')])
    expect((await execute(tool)).reply.thrown.value.message).toBe('no such order');
});
