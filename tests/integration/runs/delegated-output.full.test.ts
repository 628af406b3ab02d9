/** The items and the model output of a skill reach the run's stream from whichever node executes it. */
import { expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { outline } from '../../support/run-stream.ts';
import { handlerOf } from '../../support/sandbox.ts';
import { skillFolders } from '../../support/skill-folder.ts';
import { until } from '../../support/until.ts';
import { webService } from '../../support/web-service.ts';
import { withNats } from '../../support/with-nats.ts';
import { startWorkflow } from '../../support/workflows.ts';

const grants = { llm: { models: ['small'] } };
const LARGE = 'x'.repeat(2 ** 20 - 2);
const SOURCE = handlerOf(`ctx.emit('asking');
  const ask = () => ctx.llm.complete({ model: 'small', stream: true, messages: [{ role: 'user', content: 'hi' }] });
  await ask().catch(ask);
  ctx.emit('x'.repeat(${LARGE.length}));
  return null;`);
const chunkOf = (choice) => `data: ${JSON.stringify({ choices: [{ index: 0, ...choice }] })}\n\n`;

withNats.describe('a skill that asks a model twice', () => {
  it.each([false, true])(
    'abandons only the answer that failed; on another node: %s',
    async (elsewhere) => {
      await using cluster = await NatsNodes.open();
      const [service, skills] = [await webService(), skillFolders()];
      onTestFinished(service.close);
      onTestFinished(skills.remove);
      const small = {
        url: `http://${service.host}/hold/chat/completions`,
        model: 'mock',
        privateAddresses: true,
      };
      const folder = skills.make(
        { name: 'asks', input: true, output: true, capabilities: grants },
        { 'index.js': SOURCE },
      );
      const nodes = [];
      for (const name of ['a', 'b'])
        nodes.push(await cluster.start(name, { effects: { llm: { small } } }));
      for (const node of nodes)
        valueIn(await node.register(valueIn(await loadSkillPackage(folder))));
      await cluster.balanced();
      const steps = [{ id: 'ask', skill: 'asks', ...(elsewhere && { place: { elsewhere } }) }];
      const run = await startWorkflow(nodes[0], '', {
        target: { kind: 'plan', plan: { plan: 'p', steps, grants } },
      });
      const reader = nodes[1].runs.stream(run.runId)[Symbol.asyncIterator]();
      const next = async () => outline([(await reader.next()).value])[0];
      const answer = async (nth, content) => {
        const { response } = await until('the model is asked', () => service.at('/hold')[nth]);
        response
          .writeHead(200, { 'content-type': 'text/event-stream' })
          .write(chunkOf({ delta: { content } }));
        expect(await next()).toBe(content);
        return response;
      };
      expect(await next()).toBe('asking');
      (await answer(0, 'one ')).destroy();
      expect(await next()).toBe('<2');
      (await answer(1, 'two ')).end(
        `${chunkOf({ delta: {}, finish_reason: 'stop' })}data: [DONE]\n\n`,
      );
      expect((await next()) === LARGE).toBe(true);
      valueIn(await run.outcome);
    },
  );
});
