/** Browser tests use the `chromium` on the PATH. Without one they are skipped and listed. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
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

const SECTIONS = {
  Work: ['Runs', 'Actors', 'Failures', 'Approvals'],
  Code: ['Workflows', 'Schedules', 'Skills', 'Plan editor'],
  Cluster: ['Nodes', 'Logs', 'Chaos'],
};

/** Opens a page of the console through its section, as a user does. */
export async function openTab(page: Page, name: string): Promise<void> {
  const [section] = Object.entries(SECTIONS).find(([, pages]) => pages.includes(name));
  const link = (nav, name) =>
    page.getByRole('navigation', { name: nav }).getByRole('link', { name });
  await link('Sections', section).click();
  await link('Pages', name).click();
}
