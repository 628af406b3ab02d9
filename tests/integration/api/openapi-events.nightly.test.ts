/** Real runs produce every type of event in the OpenAPI document, and each matches its schema. */
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { eventOf } from '../../../api/http/index.ts';
import { outageBeforeEffect, valueIn } from '../../../contracts/index.ts';
import { startExampleNode } from '../../../dev/api-examples/example-node.ts';
import { Recorder } from '../../../dev/api-examples/recorder.ts';
import { writeFileDurably } from '../../../store/index.ts';
import { SCREEN } from '../../support/guards.ts';
import { dataIn, document, routes, violations } from '../../support/openapi.ts';
import { startPeerCluster } from '../../support/peer-clusters.ts';
import { withNats } from '../../support/with-nats.ts';
import { workflowFiles } from '../../support/workflows.ts';

const greet = (id: string, more = {}) => ({ id, skill: 'hello', input: { name: 'Ada' }, ...more });

withNats.it('every public event matches `RunEvent`', { timeout: 300_000 }, async () => {
  await using example = await startExampleNode();
  const api = new Recorder(example, routes);
  const runs: string[] = [];
  const start = async (body: object): Promise<string> => {
    const { id } = await api.prepare('createRun', { body });
    runs.push(id);
    return id;
  };
  const startPlan = (...steps: object[]) => start({ plan: { plan: 'events', steps } });
  const act = (operation: string, id: string, body = {}) =>
    api.prepare(operation, { parameters: { id }, body });
  const untilState = (id: string, wanted: string) =>
    api.until('getRun', { parameters: { id } }, ({ state }) => state === wanted);

  // The signal's value fails a step, so the first step is compensated and the last is skipped.
  const saga = await startPlan(
    greet('verified', {
      verify: { replicas: 2, quorum: 2 },
      undo: { skill: 'hello', input: { name: 'A' } },
    }),
    { id: 'wait', skill: 'signal', input: { name: 'go' }, needs: ['verified'] },
    greet('failing', { input: { name: '${steps.wait}' } }),
    greet('skipped', { needs: ['failing'] }),
  );
  await untilState(saga, 'waiting');
  await act('pauseRun', saga);
  await act('resumeRun', saga);
  await act('signalRun', saga, { name: 'go', value: '' });
  await untilState(saga, 'failed');

  const workflow = await start({ skill: 'refund', input: { order: 1 } });
  await untilState(workflow, 'waiting');
  await act('upgradeRun', workflow);
  await act('cancelRun', workflow);
  await untilState(workflow, 'failed');

  const files = workflowFiles();
  onTestFinished(files.remove);
  const file = files.make("await ctx.setLabels({ stage: 'done' });", {
    name: 'debounced',
    options: "{ debounce: { for: '1d' } }",
  });
  valueIn(await example.node.register(valueIn(await example.node.describe(file))));
  const queued = await start({ skill: 'debounced' });
  await untilState(queued, 'waiting');
  await act('signalRun', queued, { name: 'skein/debounce' });
  await untilState(queued, 'succeeded');

  const held = await start({ skill: 'notify', input: { channel: 'ops', subject: 'a', text: 'b' } });
  await untilState(held, 'waiting');
  const [approval] = (await api.prepare('listApprovals')).approvals;
  await act('vote', approval.id, example.approve(approval));
  await untilState(held, 'succeeded');

  const retried = await startPlan({ id: 'wait', skill: 'signal', input: { name: 'go' } });
  await act('cancelRun', retried);
  await untilState(retried, 'failed');
  await act('retryRun', retried);
  await act('signalRun', retried, { name: 'go' });
  await untilState(retried, 'succeeded');

  const lab = await startPeerCluster('lab');
  onTestFinished(lab.close);
  lab.says({ offers: ['hello'], peers: { shop: { key: example.federation.ownKey } } });
  const peers = { name: 'shop', peers: { lab: { key: lab.key.text, url: lab.url } } };
  writeFileDurably(join(example.dataDir, 'peers.yaml'), JSON.stringify(peers));
  await lab.stop();
  const forwarded = await startPlan(greet('away', { place: { peer: 'lab' } }));
  await api.until('getRun', { parameters: { id: forwarded } }, (run) => run.waitsFor.length > 0);
  await lab.start();
  await untilState(forwarded, 'succeeded');

  const events = [];
  for (const run of runs) {
    const stream = await api.prepare('followRun', { parameters: { id: run } });
    events.push(...dataIn(stream).map((data) => JSON.parse(data)));
  }
  // Transient events are not replayed, so only a listener from the start is sure to get them.
  const ask = {
    id: 'ask',
    skill: 'ask_model',
    input: { model: 'small', prompt: 'Greet ada@example.com.', stream: true },
  };
  valueIn(await example.node.register(SCREEN));
  const plan = {
    plan: 'transient',
    guards: ['screen'],
    grants: { log: true, llm: { models: ['small'] } },
    steps: [greet('log'), ask],
  };
  const outcome = await example.node.execute({ target: { kind: 'plan', plan } }, (event) =>
    events.push(...[eventOf(event) ?? []].flat()),
  );
  expect(outcome).toMatchObject({ ok: true });

  const delayed = { type: 'attempt.delayed', step: 'a', call: 0, attempt: 1, retryInMs: 500 };
  events.push(eventOf({ ...delayed, error: outageBeforeEffect('the disk is full').error }));
  const { error } = outageBeforeEffect('the disk is full');
  events.push(eventOf({ ...delayed, type: 'attempt.omitted', count: 1, error }));
  events.push(eventOf({ ...delayed, type: 'step.progressed', progress: { rows: 5 } }));

  const { RunEvent } = document.components.schemas;
  expect(events.filter((event) => violations(RunEvent, event).length > 0)).toEqual([]);
  expect([...new Set(events.map(({ type }) => type))].sort()).toEqual(
    Object.keys(RunEvent.discriminator.mapping).sort(),
  );
});
