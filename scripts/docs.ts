/** `npm run docs`: writes what is generated. A test compares it with the sources, so it cannot grow old. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  errorsPage,
  faultsPage,
  metricsPage,
  PAGES_WITH_FILES,
  settingsPage,
  withFiles,
} from './pages.ts';
import { root } from './run.ts';

const read = (file: string): string => readFileSync(join(root, file), 'utf8');
writeFileSync(join(root, 'docs/reference/errors.md'), errorsPage());
writeFileSync(join(root, 'docs/reference/faults.md'), faultsPage());
writeFileSync(join(root, 'docs/reference/metrics.md'), metricsPage());
writeFileSync(join(root, 'docs/reference/settings.md'), settingsPage());
for (const page of PAGES_WITH_FILES) writeFileSync(join(root, page), withFiles(read(page), read));
