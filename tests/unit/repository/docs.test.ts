import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { buildProgram } from '../../../cli/commands.ts';
import { ERROR_TABLE } from '../../../contracts/index.ts';
import {
  errorsPage,
  faultsPage,
  metricsPage,
  PAGES_WITH_FILES,
  settingsPage,
  withFiles,
} from '../../../scripts/pages.ts';
import { WIRE_VERSIONS } from '../../../transport/index.ts';
import { PACKET_VERSION } from '../../../transport/sessions/packet.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const read = (file: string) => readFileSync(`${root}${file}`, 'utf8');

describe('documents', () => {
  it('has docs/reference/errors.md in step with the table; npm run docs mends it', () => {
    expect(read('docs/reference/errors.md')).toBe(errorsPage());
    expect(read('docs/reference/faults.md')).toBe(faultsPage());
    expect(read('docs/reference/metrics.md')).toBe(metricsPage());
    expect(read('docs/reference/settings.md')).toBe(settingsPage());
  });

  it.each(PAGES_WITH_FILES)('shows files in %s as they are run', (page) => {
    expect(read(page)).toContain('<!-- file examples/');
    expect(withFiles(read(page), read)).toBe(read(page));
  });

  it('names a test that exists for each implemented row of docs/status.md', () => {
    const rows = read('docs/status.md')
      .split('\n')
      .filter((line) => /\| *Implemented *\|/.test(line));
    expect(rows.length).toBeGreaterThan(5);
    const broken = rows.filter((row) => {
      const tests = Array.from(
        row.matchAll(/(tests\/[\w./-]+|examples\/[\w./-]+)/g),
        (match) => match[1] ?? '',
      );
      return tests.length === 0 || tests.some((file) => !existsSync(`${root}${file}`));
    });
    expect(broken).toEqual([]);
  });

  it('names for each rule of docs/reference/trust-and-consent.md a test, and only settings that a command has', async () => {
    const flagsOf = (command: Command): readonly string[] => [
      ...command.options.map(({ long = '' }) => long),
      ...command.commands.flatMap(flagsOf),
    ];
    const known = flagsOf(await buildProgram());
    const rules = Array.from(
      read('docs/reference/trust-and-consent.md').matchAll(/^\| [A-Z`[].* \| (.*) \|$/gm),
    );
    expect(rules.length).toBeGreaterThan(25);
    for (const [rule, held = ''] of rules) {
      expect(held, rule).toMatch(/\(\.\.\/tests\/.*\.test\.ts\)/);
      for (const [flag] of held.matchAll(/--[\w-]+/g)) expect(known, rule).toContain(flag);
    }
  });

  it('names in docs/internals/wire.md the versions of the wire that are spoken', () => {
    const [min, max] = WIRE_VERSIONS;
    const spoken =
      min === max ? `version ${max} is spoken.` : `the versions ${min} and ${max} are spoken.`;
    expect(read('docs/internals/wire.md').replace(/\s+/g, ' ')).toContain(
      `The version of the packet is ${PACKET_VERSION}; of what is in it, ${spoken}`,
    );
  });

  it('names in docs/internals/architecture.md and docs/internals/cluster.md only files that exist', () => {
    const named = ['docs/internals/architecture.md', 'docs/internals/cluster.md'].flatMap((page) =>
      Array.from(
        read(page).matchAll(/`([\w-]+(?:\/[\w-]+)+(?:\.ts|\/))`/g),
        (match) => match[1] ?? '',
      ),
    );
    expect(named.length).toBeGreaterThan(40);
    expect(named.filter((file) => !existsSync(`${root}${file}`))).toEqual([]);
  });

  it('links only to files that exist', () => {
    const pages = [
      'README.md',
      'CONTRIBUTING.md',
      'docs/internals/architecture.md',
      'docs/internals/cluster.md',
      'docs/reference/settings.md',
      'docs/internals/semantics.md',
      'docs/status.md',
      'docs/reference/plans.md',
      'docs/reference/skills.md',
      'docs/reference/capabilities.md',
      'docs/guides/testing.md',
      'docs/internals/simulation.md',
      'docs/guides/cluster-operator.md',
      'docs/guides/troubleshooting.md',
      'docs/guides/kill-switch.md',
      'docs/internals/network.md',
      'docs/internals/security.md',
      'docs/reference/virtual-actors.md',
      'docs/internals/wire.md',
      'docs/reference/accounts.md',
      'docs/reference/spot-checks.md',
      'docs/reference/promotion.md',
      'docs/reference/federation.md',
      'docs/reference/cohorts.md',
      'docs/reference/trust-and-consent.md',
      'docs/guides/releases.md',
    ];
    const broken = pages.flatMap((page) => {
      const links = Array.from(
        read(page).matchAll(/\]\(([^)#\s]+)[^)]*\)/g),
        (match) => match[1] ?? '',
      );
      const folder = page.includes('/') ? 'docs/' : '';
      return links
        .filter(
          (link) => !/^[a-z]+:/.test(link) && !existsSync(new URL(link, `file://${root}${folder}`)),
        )
        .map((link) => `${page}: ${link}`);
    });
    expect(broken).toEqual([]);
  });
});

describe('the error table', () => {
  it.each(Object.entries(ERROR_TABLE))('says of %s what to do, in a sentence', (_code, row) => {
    expect(row.advice).toMatch(/[.]$/);
    expect(row.httpStatus).toBeGreaterThanOrEqual(400);
  });
});
