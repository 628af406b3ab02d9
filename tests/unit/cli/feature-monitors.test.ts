import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { startFeatureMonitors } from '../../../cli/cluster/feature-monitors.ts';

it('loads a monitor only once its file exists, and stops it with the command', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-monitors-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const time = simulatedTime();
  const stopMonitor = vi.fn();
  const load = vi.fn(async () => ({ startMonitor: () => stopMonitor }));
  const stop = startFeatureMonitors(dataDir, [{ file: 'feature.yaml', load }], time.timers);
  await time.advance(5_000);
  expect(load).not.toHaveBeenCalled();
  writeFileSync(join(dataDir, 'feature.yaml'), '');
  await time.advance(5_000);
  expect(load).toHaveBeenCalledOnce();
  stop();
  expect(stopMonitor).toHaveBeenCalledOnce();
});
