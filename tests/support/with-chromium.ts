/** Tests in a browser: Debian's Chromium, or any that is found by its name. A machine without one skips and lists them. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium } from 'playwright-core';
import { describe } from 'vitest';

const { PATH = '', SKEIN_HIDDEN_PROGRAMS = '' } = process.env;
const executablePath = PATH.split(delimiter)
  .map((folder) => join(folder, 'chromium'))
  .find((file) => existsSync(file) && !SKEIN_HIDDEN_PROGRAMS.split(',').includes('chromium'));

export const withChromium = describe.skipIf(executablePath === undefined);

/** With a profile of its own, and without what browsers do on the side. */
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
