/** The action table matches the host calls. A call without a row would always be denied. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { CALL_NAMES } from '../../../../sandbox/capabilities/call-table.ts';
import { actionOf } from '../../../../sandbox/capabilities/dispatch.ts';
import { ACTIONS } from '../../../../sandbox/policy/actions.ts';

const TYPES = { String: 'string', Long: 'number', Bool: 'boolean', Strings: 'object' } as const;

it('has a row for every host call, for running and logging, and for operator actions', () => {
  const others = [
    'run',
    'log',
    'fault.inject',
    'api.call',
    'peer.forward',
    'runs.start',
    'runs.signal',
    'runs.cancel',
    'runs.publish',
    'tool.call',
  ];
  expect(Object.keys(ACTIONS).sort()).toEqual([...CALL_NAMES, ...others].sort());
});

it.each(CALL_NAMES)(
  '%s: the capability supplies the resource type and attributes that its row declares',
  async (name) => {
    const row = ACTIONS[name];
    await fc.assert(
      fc.property(fc.array(fc.jsonValue(), { maxLength: 5 }), (args) => {
        const action = actionOf({ name, args: args as never });
        expect(action?.resource.type).toBe(row?.resource);
        const types = Object.entries({ ...row?.defaults, ...action?.attributes }).map(
          ([key, value]) => [key, typeof value],
        );
        const promised = Object.entries(row?.attributes ?? {}).map(([key, type]) => [
          key,
          TYPES[type],
        ]);
        expect(types.sort()).toEqual(promised.sort());
      }),
      { numRuns: 50 },
    );
  },
);

it.each([
  ['public/../private/key', 'private/key'],
  ['./a//b/', 'a/b'],
  ['a', 'a'],
  ['..', '..'],
])('normalizes the path for the policy: %s', (path, plain) => {
  expect(actionOf({ name: 'fs.read', args: [path] })?.resource).toEqual({
    type: 'Path',
    id: plain,
  });
});
