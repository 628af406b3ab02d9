/** The stack of a tool keeps its positions, and loses the folders of its machine. */
import { expect, it } from 'vitest';
import { stackIn, toolStackOf } from '../../../contracts/index.ts';

it('keeps file names and packages, and points at the application', () => {
  const reduced = toolStackOf(
    [
      'Error: refused',
      '    at Client.query (/srv/shop/node_modules/pg/lib/client.js:5:1)',
      '    at process.tick (node:internal/process/task_queues:105:5)',
      '    at async charge (file:///srv/shop%20(eu)/tools.ts?v=2:12:5)',
      '    at C:\\shop\\main.js:3:4',
      '    at async Promise.all (index 0)',
      '    at async invoke (file:///srv/shop/node_modules/skein/dist/app.js:1:2)',
    ].join('\n'),
  );
  expect(reduced?.at).toBe('tools.ts:12:5');
  expect(reduced?.frames.split('\n    at ')).toEqual([
    '',
    'Client.query (node_modules/pg/lib/client.js:5:1)',
    'async charge (tools.ts:12:5)',
    'main.js:3:4',
  ]);
  expect(toolStackOf(reduced?.frames)).toEqual(reduced);
});

it('ignores a stack that the message quotes, and values that are not errors', () => {
  const quoting = new Error('failed\n    at other (/srv/other.js:1:1)');
  expect(toolStackOf(stackIn(quoting))?.at).toMatch(/^tool-stack\.test\.ts:/);
  expect(toolStackOf(stackIn('text'))).toBeUndefined();
});
