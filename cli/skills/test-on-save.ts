/**
 * `skein skills dev`: tests a folder on every save. Unlike `skein dev`, it needs no node or grants.
 */

import { resolve } from 'node:path';
import { realPorts } from '../../host/index.ts';
import { testSkillFolder, watchFolder } from '../authoring/index.ts';
import { dim, type GlobalOptions, printJson, printLine, reportError } from '../shared/output.ts';
import { abortOnStopSignal } from '../shared/stop-signals.ts';
import { printReport } from './testing.ts';

export async function watchCommand(path: string, { json }: GlobalOptions): Promise<number> {
  const folder = resolve(path);
  const { clock, timers } = realPorts;
  const ended = abortOnStopSignal();
  if (!json) printLine(dim(`Watching ${folder}. Press Ctrl-C to stop.`));
  const watched = await watchFolder({
    folder,
    timers,
    signal: ended.signal,
    round: async (signal, changed) => {
      const startedMs = clock.monotonicMs();
      const tested = await testSkillFolder(folder, { signal });
      if (signal.aborted) return;
      if (json) return printJson({ changed: changed ?? null, ...tested });
      if (changed !== undefined) printLine(dim(`${changed} changed`));
      if (!tested.ok) return void reportError(tested.error, false);
      printReport(tested.value, folder, clock.monotonicMs() - startedMs);
      for (const { name, output } of tested.value.gave)
        printLine(dim(`  ${name} returned ${output}`));
    },
  });
  ended.release();
  return watched.ok ? 0 : reportError(watched.error, json);
}
