/** What a client of the HTTP API learns of an internal error. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { problemOf } from '../../../api/http/responses.ts';
import { reportError } from '../../../cli/shared/output.ts';
import { skeinError } from '../../../contracts/index.ts';

it.each([
  [
    skeinError('NODE_UNRESPONSIVE', { endpoint: '/private', waitedMs: 1 }),
    'did not respond in time',
  ],
  [skeinError('ASK_TIMEOUT', { actor: '/private', timeoutMs: 1 }), 'No reply arrived in time'],
])('the detail of $code says what happened, without internal paths', (error, expected) => {
  const { detail } = problemOf(error);
  expect(detail).toContain(expected);
  expect(detail).not.toContain('/private');
});

it('a command prints the advice once if it has replaced the message', () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const error = skeinError('NODE_AWAY', { reason: 'it is starting' });
  reportError({ ...error, message: problemOf(error).detail }, false);
  expect(write.mock.calls.join('').match(/Retry in a moment/g)).toHaveLength(1);
});
