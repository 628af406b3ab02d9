/** How an operator compares, checks, ramps, promotes and withdraws versions with the CLI. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { BROKEN_MIGRATION, startCanary } from './canary.ts';
import { folderWith, removeFolders, WORKFLOW } from './shop.ts';

let canary: Awaited<ReturnType<typeof startCanary>>;
const skein = (...args: string[]) => skeinInProcess(args, canary.dataDir);
const shop = (...args: string[]) => skein('workflows', 'deployments', 'shop', ...args);
const listed = async () => (await canary.app.deployments.list())[0];

vi.setConfig({ testTimeout: 60_000 });
beforeAll(async () => {
  canary = await startCanary();
}, 60_000);
afterAll(async () => {
  await canary.stop();
  removeFolders();
});

test('the list compares the failure rates of runs and turns', async () => {
  const [{ versions }] = await canary.app.deployments.list({ include: 'outcomes' });
  expect(versions.map(({ outcomes }) => outcomes)).toEqual([
    { runs: { succeeded: 3, failed: 1 }, turns: { succeeded: 3, failed: 1 } },
    { runs: { succeeded: 2, failed: 0 }, turns: { succeeded: 2, failed: 0 } },
  ]);
  const { stdout } = await shop();
  expect(stdout).toMatch(new RegExp(`${canary.bad} +ramp 100% .* 25% of 4 +25% of 4`));
  expect(stdout).toMatch(new RegExp(`${canary.good} +current .* 0% of 2 +0% of 2`));
});

test('a check fails on a migration that throws, and stores nothing', async () => {
  const [before, folder] = [await listed(), folderWith(BROKEN_MIGRATION)];
  const checked = await shop('--check', folder);
  expect(checked.code).toBe(1);
  expect(checked.stdout).toContain('error: The migration of cart from state version 1 to 2 fails');
  const packed = join(folderWith(), 'packed.json');
  await skein('workflows', 'pack', folder, '--out', packed);
  expect(await skein('workflows', 'deployments', '--check', packed)).toEqual(checked);
  expect(await listed()).toEqual(before);
});

test.each([
  ['--ramp 000000000000', '--share as well'],
  ['--ramp 000000000000 --share 50', 'such as 10% or 0.1'],
  ['--ramp 000000000000 --share 101%', 'from 0% to 100%'],
  ['--promote 000000000000 --share 5%', '--share has no effect without --ramp'],
  ['--promote 000000000000 --withdraw 000000000000', '--withdraw as well'],
  ['--pin 000000000000 --dry-run', '--ramp, --promote or --withdraw'],
  ['--withdraw abc', 'no deployment shop@abc'],
  ['--check missing.json', 'missing.json'],
])('refuses %s', async (flags, reason) => {
  const { code, stderr } = await shop(...flags.split(' '));
  expect(code).not.toBe(0);
  expect(stderr.replace(/\s+/g, ' ')).toContain(reason);
});

test('a ramp, a promotion and a withdrawal take effect and are audited, unless they are dry runs', async () => {
  const { bad, good, url, keys } = canary;
  expect((await shop('--ramp', bad, '--share', '0.7%')).stdout).toContain('gets 0.7% of the new');
  expect((await shop('--withdraw', bad, '--dry-run')).stdout).toContain('would be withdrawn');
  expect(await listed()).toMatchObject({ current: good, ramp: { version: bad, share: 0.007 } });
  await canary.app.deployments.promote('shop', bad);
  vi.stubEnv('SKEIN_API_KEY', keys.admin);
  const withdrawn = await shop('--withdraw', `shop@${bad}`, '--url', url, '--json');
  expect(JSON.parse(withdrawn.stdout)).toMatchObject({ version: bad, current: good });
  expect((await shop()).stdout).toMatch(new RegExp(`${bad} +withdrawn`));
  const audit = (await skein('audit', '--json', '--limit', '1000')).stdout;
  expect(audit.match(/deployment\.\w+/g).sort()).toEqual([
    'deployment.deployed',
    'deployment.deployed',
    'deployment.promoted',
    'deployment.ramped',
    'deployment.withdrawn',
  ]);
});

test('the role operator rolls back an application that has tools, but deploys nothing to it', async () => {
  const { url, keys } = canary;
  await using admin = await connect({ url, key: keys.admin });
  await using operator = await connect({ url, key: keys.operator });
  const code = (n) => ({
    name: 'till',
    files: { 'till.ts': `${WORKFLOW}export default workflow('till', async () => ${n});` },
  });
  const [first, second] = [await admin.deploy(code(1)), await admin.deploy(code(2))];
  const till = (key, ...args) => {
    vi.stubEnv('SKEIN_API_KEY', key);
    return skein('workflows', 'deployments', 'till', ...args, '--url', url, '--json');
  };
  const refusal = expect.stringContaining('DEPLOYMENT_REFUSED');
  expect((await till(keys.runner, '--withdraw', second.version)).stdout).toEqual(refusal);
  expect((await till(keys.operator, '--remove')).stdout).toEqual(refusal);
  await expect(operator.deploy(code(3))).rejects.toMatchObject({ code: 'DEPLOYMENT_REFUSED' });

  const withdrawn = await till(keys.operator, '--withdraw', second.version);
  expect(JSON.parse(withdrawn.stdout)).toMatchObject({ current: first.version });
  const promoted = await operator.deployments.promote('till', second.version);
  expect(promoted.current).toBe(second.version);
  expect((await till(keys.operator, '--pin', first.version)).code).toBe(0);
});
