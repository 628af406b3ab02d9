/** What `skein doctor` says about a Node.js that lacks security fixes. */
import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { DoctorContext, Finding } from '../../../ops/doctor/check.ts';
import { nodeVersionCheck } from '../../../ops/doctor/programs.ts';
import { lacksFixes, SECURITY_RELEASES } from '../../../ops/doctor/security-releases.ts';
import { ROOT } from '../../support/sources.ts';

const statusOn = (node: string): object => ({ sandboxes: [{ level: { node } }] });
const findingFor = (context: object): Promise<Finding> =>
  nodeVersionCheck.run(context as DoctorContext);

it('warns of a running node on an older Node.js, also if the command has a newer one', async () => {
  const warning = {
    verdict: 'warn',
    found: expect.stringContaining(
      `Node 26.3.0, which lacks the security fixes of ${SECURITY_RELEASES.node}`,
    ),
  };
  expect(await findingFor({ status: statusOn('v26.3.0') })).toMatchObject(warning);
  const asked = ['v26.99.0', 'v26.3.0'].map((node, at) => ({
    name: `n${at}`,
    status: statusOn(node),
  }));
  expect(await findingFor({ asked })).toMatchObject({
    ...warning,
    found: expect.stringMatching(/^n1 runs on/),
  });
});

it('passes the security release itself', async () => {
  const status = statusOn(`v${SECURITY_RELEASES.node}`);
  expect(await findingFor({ status })).toMatchObject({ verdict: 'ok' });
});

it('compares versions by number, and ignores one that it cannot read', () => {
  expect(['26.9.0', '26.100.0', '', undefined].map((each) => lacksFixes('node', each))).toEqual([
    true,
    false,
    false,
    false,
  ]);
  expect(['7.0.1', '7.0.2'].map((each) => lacksFixes('isolatedVm', each))).toEqual([true, false]);
});

const [changelog] = globSync(`${ROOT}node_modules/node/node_modules/*/CHANGELOG.md`);

it.runIf(changelog)(
  'knows the newest security release in the changelog of the Node.js that Skein is developed on',
  () => {
    const text = readFileSync(changelog ?? '', 'utf8');
    const [, newest] = /^## .*, Version (\S+) .*\n\nThis is a security release/m.exec(text) ?? [];
    expect(SECURITY_RELEASES.node).toBe(newest);
  },
);
