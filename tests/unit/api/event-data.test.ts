import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sendEventData } from '../../../api/http/responses.ts';

it('keeps a proxy from buffering or closing a response of events that is silent', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const response = Object.assign(new PassThrough({ encoding: 'utf8' }), { writeHead: vi.fn() });
  const lines = new PassThrough({ objectMode: true });
  const sent = sendEventData(response, lines, () => true);
  await vi.advanceTimersByTimeAsync(30_000);
  lines.end('1');
  await sent;
  await vi.advanceTimersByTimeAsync(1);
  expect(response.writeHead.mock.calls[0][1]).toMatchObject({ 'x-accel-buffering': 'no' });
  expect([response.read(), vi.getTimerCount()]).toEqual([
    ': waiting\n\n: waiting\n\ndata: 1\n\n',
    0,
  ]);
});

it('closes a response of events whose credential has been revoked', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const response = Object.assign(new PassThrough({ encoding: 'utf8' }), { writeHead: vi.fn() });
  let isAuthorized = true;
  const lines = new PassThrough({ objectMode: true });
  const sent = sendEventData(response, lines, () => isAuthorized).catch(() => undefined);
  await vi.advanceTimersByTimeAsync(15_000);
  expect(response.destroyed).toBe(false);
  isAuthorized = false;
  await vi.advanceTimersByTimeAsync(15_000);
  expect(response.destroyed).toBe(true);
  // Real timers share a clock reading until an immediate clears it, which must not be left to the fake ones.
  await vi.advanceTimersByTimeAsync(1);
  vi.useRealTimers();
  lines.end();
  await sent;
});
