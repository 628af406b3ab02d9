import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { STATEMENT } from '../../../bin/install.mjs';
import { ensureClusterJson, newJoinSecret, readClusterJson } from '../../../cluster/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { type ExampleNode, startExampleNode } from '../../../dev/api-examples/example-node.ts';
import { root } from '../../../dev/run.ts';
import { realPorts } from '../../../host/index.ts';
import { writeLastStart } from '../../../runtime/data-directory/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { withNats } from '../../support/with-nats.ts';
import { commandOf, flagsOf } from './command-tree.ts';
import type { DryRunReport, DryRunRequest } from './dry-run/commands.ts';
import { type DryRunProcess, startDryRun } from './dry-run/process.ts';
import { withoutGenerated, withoutNumbers } from './effects.ts';
import { JOB_MODES, JOB_VALUES, JOBS_NOT_SHOWN } from './job-modes.ts';

/** Creates the files that the modes name, and returns their paths. */
async function prepareFiles({ folder, dataDir, apiKeys }: ExampleNode) {
  const file = (name: string, text?: string): string => {
    if (text !== undefined) fs.writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  fs.cpSync(join(root, 'examples/skills/basket'), file('basket'), { recursive: true });
  await skeinInProcess(['skills', 'init', file('greeter')], dataDir);
  await skeinInProcess(['skills', 'add', file('greeter')], dataDir);
  for (const name of ['release', 'managed']) fs.mkdirSync(file(name));
  file(`release/${STATEMENT}`, '{}');
  valueIn(ensureClusterJson(file('managed'), 'shop', realPorts.random));
  await skeinInProcess(['accounts', 'deposit', 'treasury', '5'], dataDir);
  await skeinInProcess(['accounts', 'export', file('ledgers')], dataDir);
  const secret = newJoinSecret(realPorts.random);
  return {
    NODE: dataDir,
    MANAGED: file('managed'),
    SKILL: file('greeter'),
    ACTOR: file('basket'),
    NATS: valueIn(readClusterJson(dataDir)).nats,
    RELEASE: file('release'),
    LEDGER: fs.globSync(file('ledgers/*.books'))[0],
    SCENARIO: join(root, 'tests/fixtures/scenario/counter.scenario.ts'),
    POLICY: join(dataDir, 'policy.cedar'),
    EFFECTS: join(dataDir, 'effects.yaml'),
    GROUPS: file('cluster.yaml', 'groups:\n  - { name: web, count: 2 }\n'),
    EXAMPLES: file('examples.jsonl', '{"input":{},"output":7}\n'),
    TOOLS: file('tools.mjs', 'export const tools = { charge: () => 1 };'),
    PEM: file('first.pem', 'first'),
    OTHER_PEM: file('second.pem', 'second'),
    API_KEY: file('worker.key', apiKeys.worker),
    SECRET: secret,
    SECRET_FILE: file('secret', secret),
  };
}

withNats.describe('with stand-ins for the jobs', () => {
  const deaf = createServer((socket) => socket.destroy());
  let node: ExampleNode;
  let dryRunner: DryRunProcess;
  let names: Record<string, string>;

  beforeAll(async () => {
    node = await startExampleNode();
    await once(deaf.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${deaf.address().port}`;
    const addresses = { DEAF_NATS: `nats://${address}`, DEAF_HTTP: `http://${address}` };
    names = { ...(await prepareFiles(node)), ...addresses };
    dryRunner = startDryRun('commands');
  });
  afterAll(async () => {
    await dryRunner?.close();
    deaf.close();
    await node?.[Symbol.asyncDispose]();
  });

  /** Executes a command line in an empty folder. The numbers in its output are left out, because most are timings. */
  async function dryRun(words: readonly string[]): Promise<DryRunReport & { files: string[] }> {
    const cwd = join(node.folder, 'scratch');
    fs.rmSync(cwd, { recursive: true, force: true });
    fs.mkdirSync(join(cwd, '.skein'), { recursive: true, mode: 0o700 });
    writeLastStart(join(cwd, '.skein'), { jitless: ['remembered'] });
    const request: DryRunRequest = { words: words.map((word) => names[word] ?? word), cwd };
    const { code, output, handedOver } = await dryRunner.ask<DryRunReport>(request);
    // A value that the parser rejects would pass for a refusal of the flag.
    expect(output).not.toMatch(/argument '.*' is invalid|an invalid value/);
    return {
      code,
      output: withoutNumbers(output),
      handedOver: withoutGenerated(handedOver),
      files: fs.readdirSync(cwd),
    };
  }

  // These flags reach a stand-in, behind which they are not used, or the sweep skips them.
  it.each([
    ['up --nats DEAF_NATS --nats-sync always', '--nats-sync'],
    ['up --nodes 2 --share-device', '--share-device'],
    ['node --share-device', '--share-device'],
    ['chaos run slow-disks --yes --data NODE --rate 0 --expect 7', '--expect'],
    ['demo --network --data other', '--data'],
  ])('warns on skein %s', async (line, flag) => {
    expect((await dryRun(line.split(' '))).output).toContain(`warning: ${flag} has no effect`);
  });

  it.each(JOB_MODES)('skein %s', async (mode) => {
    const words = mode.split(' ');
    const plain = await dryRun(words);
    // A command that fails before its job would not reach the code that reads its flags.
    if (plain.code !== 0)
      expect(plain.output).toMatch(/The dry run ends here|the test blocks changes/);
    const ignored: string[] = [];
    for (const { long, required } of flagsOf(commandOf(words))) {
      const flag = required ? [long, JOB_VALUES[long] ?? '2'] : [long];
      // A flag of the mode itself is tried with another value, if it takes one.
      if (` ${mode} `.includes(` ${flag.join(' ')} `)) continue;
      if (isDeepStrictEqual(await dryRun([...words, ...flag]), plain)) ignored.push(long);
    }
    // If two equal executions differed, every flag would seem to have an effect.
    expect(await dryRun(words)).toEqual(plain);
    expect(ignored, plain.output).toEqual(Object.keys(JOBS_NOT_SHOWN[mode] ?? {}));
  });
});
