import { expect, test } from 'vitest';
import {
  acceptingVersion,
  type EventVersion,
  routeEvent,
} from '../../../runtime/deployments/start-routing.ts';

const version = (id: string, subscribers: string[], state = 'stored'): EventVersion => ({
  id,
  deployment: 'shop',
  subscribers,
  isCurrent: state === 'current',
  isWithdrawn: state === 'withdrawn',
});

test('a new event goes to the first serving version that subscribes to it', () => {
  expect(acceptingVersion([version('1', []), version('2', ['a'])])?.id).toBe('2');
  expect(acceptingVersion([version('1', ['b']), version('2', ['a'])])?.id).toBe('1');
  expect(acceptingVersion([version('1', [])])).toBeUndefined();
});

test.each([
  ['is unchanged', [version('2', ['a'], 'current')], ['a', '2', undefined]],
  ['has new code', [version('3', ['a'], 'current'), version('2', ['a'])], ['a', '3', '2']],
  ['is removed', [version('3', ['b'], 'current'), version('2', ['a'])], ['a', '2', undefined]],
  [
    'has one replacement',
    [version('1', ['b'], 'current'), version('2', ['a'], 'withdrawn')],
    ['b', '1', '2'],
  ],
  [
    'has two replacements',
    [version('1', ['b', 'c'], 'current'), version('2', ['a'], 'withdrawn')],
    ['a', '2', undefined],
  ],
  [
    'shares a replacement',
    [version('1', ['b'], 'current'), version('2', ['a', 'c'], 'withdrawn')],
    ['a', '2', undefined],
  ],
  ['is in no version', [version('1', ['b'], 'current')], [undefined, undefined, undefined]],
])('routes an accepted event whose subscriber %s', (_, versions, expected) => {
  const route = routeEvent('a', '2', versions);
  expect([route?.workflow, route?.version.id, route?.fallback?.id]).toEqual(expected);
});

test('an event that does not record its version still finishes on a withdrawn one', () => {
  const versions = [version('1', [], 'current'), version('2', ['a'], 'withdrawn')];
  expect(routeEvent('a', undefined, versions)?.version.id).toBe('2');
});
