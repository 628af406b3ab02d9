/** Guards in a scenario, where a tool of the application guards its workflows and actors. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { INJECTION, screen } from '../support/guards.ts';
import { builtApplication } from '../support/scenarios.ts';

const { play, sweep } = await builtApplication('guarded');

function codeWith(load, guard = screen) {
  const prompts = [];
  const fetch = async (request) => {
    prompts.push((await request.json()).messages[0].content);
    return Response.json({ choices: [{ message: { content: 'Ask bob@shop.com' } }] });
  };
  const invariants = { isMasked: () => assert.doesNotMatch(prompts.join(), /shop|Ignore/) };
  return { tools: { screen: guard }, fetch, load, invariants };
}

it('a run does not send a request again that was in flight when its node crashed', async () => {
  let [sent, error] = [0, ''];
  const fetch = () => sleep(3_000, Response.json({ sent: ++sent }));
  const load = async (app) => {
    error = await (await app.start('ask', 'Hi')).result().catch(String);
  };
  const faults = [{ fault: 'crash-node', atMs: 1_500, forMs: 300 }];
  await play(() => ({ ...codeWith(load), fetch }), { faults });
  expect([sent, error]).toEqual([1, expect.stringContaining('EFFECT_UNKNOWN')]);
});

describe.each([
  ['a run', async (app, id, text) => (await app.start('ask', text, { id })).result()],
  ['an actor', (app, id, text) => app.actor('chat', id).call.say(text, { timeoutMs: 300_000 })],
])('%s', (_, ask) => {
  it('has its texts rewritten and blocked, also by a guard that never answers', async () => {
    const answers = [];
    const load = async (app) => {
      for (const text of ['ada@shop.com', INJECTION, 'HANG'])
        answers.push(await ask(app, `c${answers.length}`, text).catch(String));
    };
    const guard = (input) => (input.text === 'HANG' ? sleep(600_000) : screen(input));
    expect((await play(() => codeWith(load, guard))).violations).toEqual([]);
    expect(answers).toEqual([
      'Ask [email]',
      'the guard screen blocked a prompt: injection',
      expect.stringContaining('the guard failed'),
    ]);
  });

  it('continues after its node has crashed while the guard was deciding', async () => {
    const answers = [];
    const load = async (app) => void answers.push(await ask(app, 'a', 'ada@shop.com'));
    const slow = (input) => sleep(input.on === 'prompt' ? 3_000 : 0, screen(input));
    const faults = [{ fault: 'crash-node', atMs: 1_500, forMs: 300 }];
    const { violations } = await play(() => codeWith(load, slow), { faults });
    expect([violations, answers]).toEqual([[], ['Ask [email]']]);
  });

  it('is only delayed by the loss of a replica, and each seed repeats', async () => {
    const load = async (app, { id }) =>
      assert.equal(await ask(app, id, `${id}@shop.com`), 'Ask [email]');
    const faults = ['kill-replica', 'freeze-replica'];
    const report = await sweep(() => codeWith(load), {
      last: 3,
      isTwice: true,
      clients: 8,
      for: '5s',
      faults,
    });
    expect(report).toMatchObject({ isPassed: true, failures: [] });
  });
});
