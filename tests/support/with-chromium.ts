/** Browser tests use the `chromium` on the PATH. Without one they are skipped and listed. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium } from 'playwright-core';
import { describe } from 'vitest';

const { PATH = '', SKEIN_HIDDEN_PROGRAMS = '' } = process.env;
const executablePath = PATH.split(delimiter)
  .map((folder) => join(folder, 'chromium'))
  .find((file) => existsSync(file) && !SKEIN_HIDDEN_PROGRAMS.split(',').includes('chromium'));

export const withChromium = describe.skipIf(executablePath === undefined);

/** Launches a browser with a fresh profile and no background activity. */
export const openBrowser = (): Promise<Browser> =>
  chromium.launch({
    ...(executablePath === undefined ? {} : { executablePath }),
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-sync',
      '--disable-background-networking',
      '--disable-component-update',
    ],
  });
