/** A node that is scaled away, or embedded in a script, has no next start at which to export. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { startOtlpReceiver } from '../../support/otlp-receiver.ts';

const SOURCE = `
import { workflow } from 'skein/workflow';
export const greet = workflow('greet', async () => console.log('hello'));
`;

it('exports the spans and the log of the last run before the node stops', async () => {
  const collector = await startOtlpReceiver();
  vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', collector.url);
  vi.stubEnv('OTEL_METRICS_EXPORTER', 'none');
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-export-at-stop-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    collector.close();
    rmSync(dataDir, { recursive: true, force: true });
  });
  const app = await connect({
    dataDir,
    node: { threads: 1, log: { level: 'silent', format: 'json' } },
  });
  try {
    await app.deploy({ files: { 'greet.ts': SOURCE } });
    await app.run((await app.start('greet', null)).id).result();
  } finally {
    await app.close();
  }
  expect(collector.spans.filter(({ name }) => name === 'run greet')).toHaveLength(1);
  expect(collector.logs).toContain('hello');
});
