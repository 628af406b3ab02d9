/** What a client of the HTTP API learns of an internal error. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { problemOf } from '../../../api/http/responses.ts';
import { reportError } from '../../../cli/shared/output.ts';
import { adviceFor, skeinError } from '../../../contracts/index.ts';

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

it('an outage of the shared state tells a publisher to repeat with the same ID', () => {
  const facts = { operation: 'put', key: 'k', reason: 'timeout', mayHaveHappened: true };
  expect(problemOf(skeinError('STATE_UNAVAILABLE', facts)).detail).toMatch(
    /Repeat an event, a webhook delivery .* with the same ID/,
  );
});

it('a position beyond the last event is not explained by expiry', () => {
  const error = skeinError('EVENTS_EXPIRED', { actor: 'run-1', after: 4, last: 1 });
  expect(problemOf(error).detail).toMatch(/beyond the end.*next event will be number 2/);
  expect(adviceFor(error)).not.toContain('24 hours');
});

it('a command prints the advice once if it has replaced the message', () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const error = skeinError('NODE_AWAY', { reason: 'it is starting' });
  reportError({ ...error, message: problemOf(error).detail }, false);
  expect(write.mock.calls.join('').match(/Retry in a moment/g)).toHaveLength(1);
});
