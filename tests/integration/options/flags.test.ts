/** Every flag that a command accepts either changes what it does in that mode, or is refused. */
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { unusedSettings } from '../../../cli/cluster/unused-settings.ts';
import { root } from '../../../dev/run.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { workflowSource } from '../../support/tenants.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { withNats } from '../../support/with-nats.ts';
import { MODES, NOT_SHOWN, VALUES } from './command-modes.ts';
import { commandOf, flagsOf, pathOf, program, SKIPPED } from './command-tree.ts';
import { hasEffect, watchChanges } from './effects.ts';
import { JOB_MODES } from './job-modes.ts';
import { startWorld } from './world.ts';

it('has a mode for every command that takes flags', () => {
  const all = (command) => [command, ...command.commands.flatMap(all)];
  const swept = [...MODES, ...JOB_MODES].map((mode) =>
    commandOf(mode.replace('! ', '').split(' ')),
  );
  const hasFlags = (command) =>
    command.inheritedFlags.length > 0 ||
    command.options.some(({ long }) => !SKIPPED.includes(long));
  const others = all(program).filter(
    (each) => each.parent && hasFlags(each) && !swept.includes(each),
  );
  expect(others.map(pathOf)).toEqual([]);
});

it.each([
  ['audit --report --tenant acme', '--tenant has no effect with --report'],
  ['run hello --detach --policy strict.cedar', '--policy has no effect with --detach'],
  ['sim replay 1 --twice', "--twice has no effect on 'skein sim replay'"],
  ['schedules pause nightly --limit 2', "--limit has no effect on 'skein schedules pause'"],
  ['memory --limit 1', "--limit has no effect without the argument 'agent'"],
  ['halt --tenant acme --tenant globex', 'This filter takes one value'],
])('refuses skein %s', async (line, reason) => {
  const finished = await skeinInProcess(line.split(' '), 'unused');
  expect(finished).toEqual({ code: 2, stdout: '', stderr: expect.stringContaining(reason) });
});

it('warns of a flag that is only superfluous, and goes ahead', async () => {
  expect(await skeinInProcess(['sim', '--list', '--twice'], 'unused')).toEqual({
    code: 0,
    stdout: expect.stringContaining('crash-node'),
    stderr: 'warning: --twice has no effect with --list\n',
  });
});

it('names the settings that a single node would not use', () => {
  const options = { replicas: 3, threads: 1, metricsHost: '::', nodeName: 'from-a-variable' };
  const typed = ['replicas', 'threads', 'metricsHost'];
  expect(unusedSettings({ ...options, typed }, false).toSorted()).toEqual([
    '--metrics-host has no effect without --metrics-port',
    '--replicas has no effect without --cluster, --nats or --nodes',
  ]);
  expect(unusedSettings({ ...options, metricsPort: 0, typed }, true)).toEqual([]);
});

withNats.describe('on a node with some of everything', NIGHTLY, () => {
  const home = process.cwd();
  const deaf = createServer((socket) => socket.destroy());
  let world: Awaited<ReturnType<typeof startWorld>>;
  let watch: ReturnType<typeof watchChanges>;
  let names: Record<string, string>;
  let scratch: string;

  const skein = (words: readonly string[]) =>
    skeinInProcess(
      words.map((word) => names[word] ?? word),
      world.node.dataDir,
    );

  beforeAll(async () => {
    world = await startWorld();
    await once(deaf.listen(0, '127.0.0.1'), 'listening');
    const { folder, dataDir } = world.node;
    const file = (name: string, text?: string): string => {
      if (text !== undefined) fs.writeFileSync(join(folder, name), text);
      return join(folder, name);
    };
    fs.cpSync(join(root, 'examples/skills/basket'), file('basket'), { recursive: true });
    fs.mkdirSync(file('deployed'));
    file('deployed/ping.ts', workflowSource('ping', 'return 1;'));
    fs.mkdirSync(file('config'));
    file('config/tenants.yaml', 'tenants:\n  acme: { runsAtOnce: 5 }\n');
    const { records } = await world.api.prepare('listAudit', { parameters: { skill: 'notify' } });
    names = {
      ...world.ids,
      APPROVAL: (await world.api.prepare('listApprovals')).approvals[0].id,
      DECISION: records.find(({ decision }) => decision).decision,
      INPUTS: file('inputs.jsonl', '{"name":"Ada"}\n'),
      PLAN: file('plan.yaml', 'plan: p\nsteps:\n  - { id: a, skill: hello, input: "${input}" }\n'),
      WORKFLOW: join(dataDir, 'refund.ts'),
      WORKFLOWS: file('deployed'),
      SCENARIO: join(root, 'tests/fixtures/scenario/counter.scenario.ts'),
      POLICY: join(dataDir, 'policy.cedar'),
      ACTOR: join(root, 'examples/chat/actors/room.ts'),
      SKILL: file('basket'),
      CONFIG: file('config'),
      PACKAGE: file('basket.skein.json'),
      SIGNER: file('signer.key'),
      RECEIPT: file('done.receipt'),
      BACKUP: file('backup'),
      DEAF_NATS: `nats://127.0.0.1:${deaf.address().port}`,
    };
    const preparations = [
      'skills pack SKILL --out PACKAGE',
      'skills keygen SIGNER',
      'receipt DONE RECEIPT',
      'backup BACKUP',
    ];
    for (const line of preparations)
      expect(await skein(line.split(' '))).toMatchObject({ code: 0 });
    scratch = file('scratch');
    watch = watchChanges();
  }, 300_000);
  afterAll(async () => {
    process.chdir(home);
    deaf.close();
    watch?.restore();
    await world?.node[Symbol.asyncDispose]();
  });

  /** Returns the exit code, the output, the files that were written and the requested changes. */
  async function observe(words: readonly string[]): Promise<string> {
    fs.rmSync(scratch, { recursive: true, force: true });
    fs.mkdirSync(scratch);
    process.chdir(scratch);
    watch.changes = [];
    const finished = await skein(words);
    // A value that the parser rejects would pass for a refusal of the flag.
    expect(finished.stderr).not.toMatch(/argument '.*' is invalid/);
    return JSON.stringify([finished, fs.readdirSync(scratch), watch.changes]);
  }

  it.each(MODES)(
    'skein %s',
    async (mode) => {
      watch.isBlocking = mode.startsWith('!');
      const words = mode.replace('! ', '').split(' ');
      const command = commandOf(words);
      // This mode lists the active actors, and an actor is passivated after an idle minute.
      if (mode === 'actors ls') await world.activateRooms();
      expect(await observe(words)).not.toMatch(/^\[\{"code":[23]/);
      const ignored = [];
      for (const { long, required } of flagsOf(command)) {
        if (words.includes(long) || NOT_SHOWN[mode]?.[long]) continue;
        const value = VALUES[`${pathOf(command)} ${long}`] ?? VALUES[long] ?? '17';
        const flagged = [...words, long, ...(required ? [value] : [])];
        const isEffective = await hasEffect(
          () => observe(words),
          () => observe(flagged),
        );
        if (!isEffective) ignored.push(long);
      }
      expect(ignored, await observe(words)).toEqual([]);
    },
    300_000,
  );
});
