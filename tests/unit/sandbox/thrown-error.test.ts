import { expect, it } from 'vitest';
import { withoutMap } from '../../../sandbox/run/source-positions.ts';
import { thrownError } from '../../../sandbox/run/thrown-error.ts';

const mapped = (map: unknown): string =>
  `throw 1;\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(JSON.stringify(map)).toString('base64')}\n`;
const thrown = (source: string) =>
  thrownError(
    { name: 'Error', message: 'x', stack: 'Error: x\n    at go (skill.js:1:1)' },
    { source },
  );

it('maps the position to the author’s source', () => {
  const source = mapped({ version: 3, sources: ['index.ts'], names: [], mappings: 'AAGI' });
  expect(thrown(source)).toMatchObject({
    at: 'index.ts:4:5',
    stack: expect.stringContaining('(index.ts:4:5)'),
  });
});

it.each([
  ['none', 'throw 1;'],
  ['an invalid map', mapped('nonsense')],
  ['a map with invalid mappings', mapped({ version: 3, sources: [1], names: [], mappings: '!!' })],
])('keeps the bundle position without a usable map: %s', (_, source) => {
  expect(thrown(source)).toMatchObject({ name: 'Error', message: 'x', at: 'skill.js:1:1' });
});

it('leaves out the frames of the wrapper around a module', () => {
  const own = 'Error: x\n    at go (skill.js:1:10)';
  const stack = `${own}\n    at execute (skill.js:1:-4780)\n    at async skill.js:1:-20`;
  expect(thrownError({ name: 'Error', message: 'x', stack }, { source: '' }).stack).toBe(own);
});

it('strips only the source map from a module', () => {
  const source = mapped({ version: 3, sources: [], names: [], mappings: '' });
  expect(withoutMap(source)).toBe('throw 1;\n');
  for (const whole of ['throw 1;', `${source}throw 2;\n`, 'throw 1;\n//# sourceURL=x\n'])
    expect(withoutMap(whole)).toBe(whole);
});

it('suggests the alternative for a missing global', () => {
  const messageOf = (message: string, name = 'ReferenceError') =>
    thrownError({ name, message }, { source: '' }).message;
  expect(messageOf('WebSocket is not defined')).toContain('ctx.http.request');
  expect(messageOf('constructor is not defined')).toBe('constructor is not defined');
  expect(messageOf('WebSocket is not defined', 'Error')).toBe('WebSocket is not defined');
});
