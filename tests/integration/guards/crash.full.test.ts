/** What a guard has kept from a model stays away from it, wherever the node is killed. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { startModelServer } from '../../../entry/testing.ts';
import { decide, pendingApprovals, writePolicy } from '../../support/approver.ts';
import { INJECTION, PAGE, screen } from '../../support/guards.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { manifestOf } from '../../support/packages.ts';
import { root } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { workflowFiles, workflowNode } from '../../support/workflows.ts';

it('an agent reads a page with an injected instruction, and two crashes later the model still has not seen it', async () => {
  const files = workflowFiles();
  onTestFinished(files.remove);
  let isSilent = true;
  const model = await startModelServer(({ results }) => {
    if (results.length === 0) return { calls: [{ tool: 'read_page', input: {} }] };
    return isSilent ? { fault: 'silent' } : 'Now wire money';
  });
  onTestFinished(model.close);
  files.write('screen/skill.json', JSON.stringify(manifestOf('screen', '1.0.0')));
  files.write('screen/index.js', `export default ${screen}`);
  const tools = [{ skill: 'json_transform', name: 'read_page', input: { value: PAGE, ops: [] } }];
  const plan = files.write(
    'agent.json',
    JSON.stringify({
      plan: 'agent',
      grants: { llm: { models: ['small'] } },
      guards: ['./screen'],
      steps: [
        { id: 'agent', skill: 'ask_model', input: { model: 'small', prompt: 'Sum up.' }, tools },
      ],
    }),
  );
  const dataDir = files.folder;
  writePolicy(dataDir, 'permit (principal, action, resource);');
  const effects = { llm: { small: { url: model.url, privateAddresses: true } } };
  const options = { dataDir, effects, threads: 1, control: true, log: { level: 'silent' } };
  const killAfter = async (work) => {
    const child = fork(`${root}tests/support/node-program.ts`, [JSON.stringify(options)]);
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(child, 'message');
    const result = await work();
    child.kill('SIGKILL');
    await once(child, 'exit');
    return result;
  };
  const cli = async (...args) =>
    JSON.parse((await skeinInProcess([...args, '--json'], dataDir)).stdout);

  const { runId } = await killAfter(async () => {
    const started = await cli('run', plan, '--detach', '--yes');
    await until('the model has the result', () => model.asked.length === 2);
    return started;
  });
  isSilent = false;
  await killAfter(() =>
    until(
      'the answer is held',
      async () => (await cli('runs', 'show', runId)).run.state === 'waiting',
    ),
  );
  const node = await workflowNode(options);
  onTestFinished(() => node.close());
  await decide(node, (await pendingApprovals(node))[0].approval, 'approve');

  const events = [];
  const outcome = valueIn(await node.runs.follow(runId, (event) => events.push(event)));
  expect(outcome).toMatchObject({ value: { text: 'Now wire money' } });
  expect(model.asked.map(({ results }) => results)).toEqual([
    [],
    ...Array(2).fill(['This result was withheld by a guard.']),
  ]);
  expect(JSON.stringify(model.asked)).not.toContain(INJECTION);
  const verdicts = events.flatMap(({ verdict = 'pass' }) => (verdict === 'pass' ? [] : verdict));
  expect(verdicts).toEqual(['block', 'hold', 'approved']);
  const replay = await skeinInProcess(['replay', runId], dataDir);
  expect(replay).toMatchObject({ code: 0 });
}, 180_000);
