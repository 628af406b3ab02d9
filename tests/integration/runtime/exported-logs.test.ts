/** What the export of log lines leaves out. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { startLogSender } from '../../../telemetry/otlp.ts';
import { startOtlpReceiver } from '../../support/otlp-receiver.ts';

it("a log record's error has no query of a URL, which may hold a credential", async () => {
  const receiver = await startOtlpReceiver();
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', receiver.url);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    receiver.close();
  });
  const sender = await startLogSender('n-a', '1.0.0');
  const line = {
    level: 'warn',
    time: '2027-01-01T00:00:00.000Z',
    message: 'a turn failed',
    node: 'n-a',
    thread: 'main',
  };
  const error = `the request to ${receiver.url}/v1/7?key=hunter2 failed`;
  expect(await sender.send([{ ...line, error }])).toBeUndefined();
  await sender.close();
  expect(Object.fromEntries(receiver.attributesOfLogs.get(line.message))).toEqual({
    thread: 'main',
    error: `the request to ${receiver.url}/v1/7?REDACTED failed`,
  });
});
