import { expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { skeinError } from '../../../contracts/index.ts';
import { decideRestart, NODE_STRATEGY } from '../../../supervisor/node-group/restart-policy.ts';

it.each([
  ['a mistake in its source', { line: 2, column: 1 }, 'failed'],
  ['a timeout', {}, 'restart'],
])('decides on a node whose skill cannot be built because of %s', (_, position, kind) => {
  const error = skeinError('SKILL_BUILD_FAILED', { file: 'a.ts', reason: 'a test', ...position });
  const exit = { exitCode: 1, signal: null };
  const ended = { exit, error, wasReady: false, recentMs: [], nowMs: 0 };
  expect(decideRestart(ended, NODE_STRATEGY, seededRandom(1)).kind).toBe(kind);
});
