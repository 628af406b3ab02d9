/** Between two clusters stands somebody who may do anything, or one of the two has turned: nothing is read, forged or done twice. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { hashOf } from '../../actors/execution.ts';
import { type Json, valueIn } from '../../contracts/index.ts';
import { bodiesOf, claimOf } from '../../features/federation/messages.ts';
import { realPorts } from '../../host/index.ts';
import { newEnvelope, openEnvelope, type PeerKey, peerKeyOf } from '../../transport/index.ts';
import { refusingHost } from '../support/own-addresses.ts';
import {
  type PeerCluster,
  type PeerRequest,
  type PeerResponse,
  pass,
  peerEventsIn,
  startGateway,
  startPeerCluster,
} from '../support/peer-clusters.ts';
import { until } from '../support/until.ts';

const { random } = realPorts;
let home: PeerCluster;
let mill: PeerCluster;
let gateway: Awaited<ReturnType<typeof startGateway>> | undefined;

beforeAll(async () => {
  [home, mill] = await Promise.all([startPeerCluster('home'), startPeerCluster('mill')]);
  mill.says({ offers: ['hello', 'sleep', 'http_call'], peers: { home: { key: home.key.text } } });
});
afterEach(() => gateway?.close());
afterAll(() => Promise.all([home.close(), mill.close()]));

async function between(
  carry: (question: PeerRequest) => Promise<PeerResponse | undefined>,
  more = {},
) {
  gateway = await startGateway(carry);
  home.says({ peers: { mill: { key: mill.key.text, url: gateway.url, ...more } } });
}
const CANARY = 'canary-7f3a9c';
const greet = () => home.run('mill:hello', { name: CANARY });
const flipped = (text: string): string =>
  `${text.slice(0, 60)}${text[60] === 'A' ? 'B' : 'A'}${text.slice(61)}`;

describe('a gateway', () => {
  it('reads nothing of what it passes on', async () => {
    let seen = '';
    await between(async (question) => {
      const answer = await pass(mill.url, question);
      for (const text of [question.head, question.body, answer.body])
        seen += text + Buffer.from(text, 'base64').toString('latin1');
      return answer;
    });
    const { correlationId, runId, ok } = await greet();
    expect([ok, seen.length > 1_000]).toEqual([true, true]);
    for (const secret of [CANARY, 'hello', correlationId, runId])
      expect(seen).not.toContain(secret);
  });

  it('that passes a question on and says it was refused is not believed, and the run is cancelled', async () => {
    let isFirst = true;
    await between(async (question) => {
      const answer = await pass(mill.url, question);
      const status = isFirst ? 401 : answer.status;
      isFirst = false;
      return { ...answer, status };
    });
    const outcome = await home.run('mill:sleep', { for: '1h' });
    expect(outcome).toMatchObject({ error: { code: 'FORWARD_UNKNOWN' } });
    await until('it ends there', async () => (await mill.runs())[0]?.code === 'RUN_CANCELLED');
  });

  it('that loses, repeats, changes and swaps has each event heard once, in order, of one run', async () => {
    const past: { question: PeerRequest; answer: PeerResponse }[] = [];
    const tricks: ((question: PeerRequest) => Promise<PeerResponse | undefined>)[] = [
      async (question) => void (await pass(mill.url, question)),
      (question) => pass(mill.url, { ...question, body: flipped(question.body) }),
      async (question) => (await Promise.all([0, 1, 2].map(() => pass(mill.url, question))))[1],
      async () => past[0]?.answer,
      async (question) => ({ status: 200, body: flipped((await pass(mill.url, question)).body) }),
      async ({ body }) => ({ status: 200, body }),
      async () => ({ status: 503, body: `"detail":"${'x'.repeat(299)}😀` }),
    ];
    await between(async (question) => {
      for (const before of past) void pass(mill.url, before.question);
      const answer = await (tricks.shift() ?? ((same) => pass(mill.url, same)))(question);
      if (answer) past.push({ question, answer });
      return answer;
    });
    const before = (await mill.runs()).length;
    const steps = [
      { id: 'nap', skill: 'sleep', input: { for: '3s' } },
      { id: 'greet', skill: 'hello', input: { name: 'Ada' }, needs: ['nap'] },
    ];
    const run = home.run({ steps, place: { peer: 'mill' } });
    expect(await run).toMatchObject({ value: { greeting: 'Hello, Ada!' }, attempts: 1 });
    const heard = peerEventsIn(run.events);
    expect(heard.map((each) => Number.parseInt(each, 10))).toEqual(heard.map((_, at) => at + 1));
    expect(heard.filter((each) => each.endsWith('run.completed'))).toHaveLength(1);
    expect((await mill.runs()).length).toBe(before + 1);
  });
});

/** As the cluster with that key would, whatever it says. */
async function ask(question: unknown, { from = home.key, atMs = Date.now() } = {}) {
  const envelope = newEnvelope(from, mill.key.text, { random, atMs });
  if (!envelope) throw new Error('no envelope');
  const bodies = bodiesOf(envelope, random);
  const body = `"${bodies.seal('question', question)}"`;
  const answer = await pass(mill.url, { head: envelope.head, body });
  return answer.status === 200 ? bodies.open('answer', answer.body) : answer.status;
}
let tasks = 0;
const forward = (steps: object[], { plan = {}, ...more }: Record<string, unknown> = {}) => ({
  wish: 'forward',
  task: `task ${++tasks}`,
  after: 0,
  again: false,
  budget: {},
  holdMs: 5_000,
  work: {
    plan: { plan: 'p', steps, ...(plan as object) },
    input: {},
    via: [],
    correlationId: 'a'.repeat(32),
    spanId: 'b'.repeat(16),
    ...more,
  },
});
const HELLO = { id: 'a', skill: 'hello', input: { name: 'Eve' } };
const runOf = (answer: unknown) => Object(answer).value.run as string;

describe('who asks', () => {
  it('with a key that is not named, or in the name of one that is, is not listened to', async () => {
    const stranger = peerKeyOf(random.bytes(32));
    expect(await ask({ wish: 'card' }, { from: stranger })).toBe(401);
    const impostor: PeerKey = { ...stranger, text: home.key.text };
    expect(await ask({ wish: 'card' }, { from: impostor })).toBe(401);
    const weak = `${home.key.text}.${'A'.repeat(43)}.1.${'A'.repeat(43)}`;
    for (const head of ['', 'x'.repeat(5_000), weak])
      expect((await pass(mill.url, { head, body: '""' })).status).toBe(401);
    expect(await ask({ wish: 'card' })).toMatchObject({ ok: true });
  });

  it('with a question of some minutes ago has nothing begun', async () => {
    const answer = await ask(forward([HELLO]), { atMs: Date.now() - 400_000 });
    expect(answer).toBe(401);
  });

  it('with the head of a question that was asked is not listened to', async () => {
    const { head = '' } = newEnvelope(home.key, mill.key.text, { random, atMs: Date.now() }) ?? {};
    const statusOf = async () => (await pass(mill.url, { head, body: '""' })).status;
    expect([await statusOf(), await statusOf()]).toEqual([200, 503]);
  });

  it.each<[string, object[], Record<string, unknown>?]>([
    ['a skill that is not offered', [{ id: 'a', skill: 'json_transform' }]],
    ['one that takes a step back', [{ ...HELLO, undo: { skill: 'notify' } }]],
    ['one as a tool', [{ ...HELLO, tools: ['notify'] }]],
    ['a folder', [{ id: 'a', skill: 'hello@/../../skills/notify' }]],
    ['a file', [{ ...HELLO, forEach: { items: ['/etc/passwd'], chunkBytes: 4_096 } }]],
    ['a peer of the peer', [{ id: 'a', skill: 'home:hello' }]],
    ['the same by its place', [{ ...HELLO, place: { peer: 'home' } }]],
    ['a long way', [HELLO], { via: Array(4).fill('A'.repeat(43)) }],
    ['steps that are none', [{ id: 7 }]],
    [
      'an input without end',
      [HELLO],
      { input: JSON.parse(`${'['.repeat(900)}${']'.repeat(900)}`) },
    ],
  ])('for %s is refused', async (_, steps, more) => {
    const before = (await mill.runs()).length;
    expect(await ask(forward(steps, more))).toMatchObject({ ok: false, retryable: false });
    expect((await mill.runs()).length).toBe(before);
  });

  it('grants nothing, and gets into no trace of another', async () => {
    const own = await mill.run('hello', { name: 'Ada' });
    const host = await refusingHost();
    const grants = { http: { hosts: [host], methods: ['GET'] } };
    const step = { id: 'a', skill: 'http_call', input: { url: `https://${host}/` } };
    const { correlationId } = own;
    const run = runOf(await ask(forward([step], { plan: { grants }, correlationId })));
    const outcome = valueIn(await mill.node.runs.follow(run));
    expect(outcome).toMatchObject({ error: { code: 'CAPABILITY_DENIED' } });
    expect(outcome.correlationId).not.toBe(correlationId);
  });

  it('has nothing signed for another input than the run had', async () => {
    const first = forward([{ ...HELLO, input: '${input}' }], { input: { name: 'Ada' } });
    await mill.node.runs.follow(runOf(await ask(first)));
    const other = await ask({ ...first, work: { ...first.work, input: { name: 'Bob' } } });
    const { outcome } = Object(await ask(first)).value;
    expect(other).toMatchObject({ value: { outcome: { signature: outcome.signature } } });
  });
});

describe('who answers', () => {
  const usage = { cpuMs: 1, egressBytes: 0, tokens: 0, cost: 0 };
  const news = { run: `run-${'0'.repeat(16)}`, events: [{ type: 'run.completed' }] };
  const node = `n-${'a'.repeat(16)}`;
  /** It has the key of the peer. */
  const turned = (say: (question: Record<string, Json>) => unknown) =>
    between(async ({ head, body }) => {
      const envelope = openEnvelope(mill.key, head);
      const bodies = envelope && bodiesOf(envelope, random);
      const question = Object(bodies?.open('question', body));
      const value = question.wish === 'forward' ? say(question) : null;
      return { status: 200, body: bodies?.seal('answer', { ok: true, value }) ?? '' };
    });
  const signed = ({ task, work }: Record<string, Json>, value: unknown, output = value) => {
    const { plan, input } = Object(work);
    const hashes = { plan: hashOf(plan), input: hashOf(input), output: hashOf(output) };
    const claim = claimOf({ task: String(task), run: news.run, node, ...hashes });
    const signature = Buffer.from(mill.key.sign(claim)).toString('base64url');
    return { ...news, outcome: { ok: true, usage, value, node, signature } };
  };

  it('is believed what it has signed', async () => {
    await turned((question) => signed(question, 'anything'));
    expect(await greet()).toMatchObject({ value: 'anything' });
  });

  it.each<[string, Parameters<typeof turned>[0]]>([
    ['a value that it has not signed', (question) => signed(question, 1, 2)],
    ['half a character', (question) => signed(question, '\ud800', 1)],
    [
      'a value without end',
      (question) => signed(question, JSON.parse(`${'['.repeat(2_000)}${']'.repeat(2_000)}`), 1),
    ],
    [
      'that it has given time back',
      (question) => ({
        ...news,
        outcome: { ...signed(question, 1).outcome, usage: { ...usage, cpuMs: -1 } },
      }),
    ],
    ['nonsense', () => ({ run: 7 })],
    [
      'events without end',
      () => ({ ...news, events: Array(1_000).fill({ type: 'step.started' }) }),
    ],
  ])('with %s fails the call', async (_, say) => {
    await turned(say);
    expect(await greet()).toMatchObject({ error: { code: 'FORWARD_UNKNOWN' }, attempts: 1 });
  });

  it.each([
    'HALTED',
    'THREAD_LOST',
    'APPROVAL_REQUIRED',
    'KEY_CHANGED',
    'RUN_INTERRUPTED',
    'SKILL_',
  ])('with the code %s makes the run at home do nothing but fail', async (code) => {
    const outcome = { ok: false, usage, code, message: '\ud800', isWithdrawn: false };
    await turned(() => ({ ...news, outcome }));
    expect(await greet()).toMatchObject({ error: { code: 'FORWARD_FAILED' }, attempts: 1 });
  });
});
