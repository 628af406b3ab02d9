/**
 * An active attacker sits between two clusters, or one cluster is compromised. Nothing can be read,
 * forged or executed twice.
 */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { hashOf } from '../../actors/execution.ts';
import { type Json, valueIn } from '../../contracts/index.ts';
import {
  newEnvelope,
  openEnvelope,
  type PeerKey,
  peerKeyOf,
} from '../../features/federation/envelope.ts';
import { bodiesOf, claimOf } from '../../features/federation/messages.ts';
import { realPorts } from '../../host/index.ts';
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

async function throughGateway(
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

describe('a malicious gateway', () => {
  it('cannot read what it relays', async () => {
    let seen = '';
    await throughGateway(async (question) => {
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

  it('that relays a request but reports a refusal is not trusted, and the run is cancelled', async () => {
    let isFirst = true;
    await throughGateway(async (question) => {
      const answer = await pass(mill.url, question);
      const status = isFirst ? 401 : answer.status;
      isFirst = false;
      return { ...answer, status };
    });
    const outcome = await home.run('mill:sleep', { for: '1h' });
    expect(outcome).toMatchObject({ error: { code: 'FORWARD_UNKNOWN' } });
    await until(
      'the remote run is cancelled',
      async () => (await mill.runs())[0]?.code === 'RUN_CANCELLED',
    );
  });

  it('that drops, repeats, modifies and swaps messages still yields one run with each event once and in order', async () => {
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
    await throughGateway(async (question) => {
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

/** Sends an arbitrary request as the cluster that holds the given key. */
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

describe('a request from a peer cluster', () => {
  it('is rejected if its key is unknown or impersonates a known one', async () => {
    const stranger = peerKeyOf(random.bytes(32));
    expect(await ask({ wish: 'card' }, { from: stranger })).toBe(401);
    const impostor: PeerKey = { ...stranger, text: home.key.text };
    expect(await ask({ wish: 'card' }, { from: impostor })).toBe(401);
    const weak = `${home.key.text}.${'A'.repeat(43)}.1.${'A'.repeat(43)}`;
    for (const head of ['', 'x'.repeat(5_000), weak])
      expect((await pass(mill.url, { head, body: '""' })).status).toBe(401);
    expect(await ask({ wish: 'card' })).toMatchObject({ ok: true });
  });

  it('starts nothing if it is several minutes old', async () => {
    const answer = await ask(forward([HELLO]), { atMs: Date.now() - 400_000 });
    expect(answer).toBe(401);
  });

  it('is rejected if it reuses the header of an earlier request', async () => {
    const { head = '' } = newEnvelope(home.key, mill.key.text, { random, atMs: Date.now() }) ?? {};
    const statusOf = async () => (await pass(mill.url, { head, body: '""' })).status;
    expect([await statusOf(), await statusOf()]).toEqual([200, 503]);
  });

  it.each<[string, object[], Record<string, unknown>?]>([
    ['a skill that is not offered', [{ id: 'a', skill: 'json_transform' }]],
    ['a compensation skill that is not offered', [{ ...HELLO, undo: { skill: 'notify' } }]],
    ['a tool that is not offered', [{ ...HELLO, tools: ['notify'] }]],
    ['a folder', [{ id: 'a', skill: 'hello@/../../skills/notify' }]],
    ['a file', [{ ...HELLO, forEach: { items: ['/etc/passwd'], chunkBytes: 4_096 } }]],
    ['a skill on a further peer cluster', [{ id: 'a', skill: 'home:hello' }]],
    ['placement on a further peer cluster', [{ ...HELLO, place: { peer: 'home' } }]],
    ['too many hops', [HELLO], { via: Array(4).fill('A'.repeat(43)) }],
    ['invalid steps', [{ id: 7 }]],
    [
      'a deeply nested input',
      [HELLO],
      { input: JSON.parse(`${'['.repeat(900)}${']'.repeat(900)}`) },
    ],
  ])('for %s is refused', async (_, steps, more) => {
    const before = (await mill.runs()).length;
    expect(await ask(forward(steps, more))).toMatchObject({ ok: false, retryable: false });
    expect((await mill.runs()).length).toBe(before);
  });

  it('cannot grant capabilities or join another run’s trace', async () => {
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

  it('cannot obtain a signature for an input other than the run’s', async () => {
    const first = forward([{ ...HELLO, input: '${input}' }], { input: { name: 'Ada' } });
    await mill.node.runs.follow(runOf(await ask(first)));
    const other = await ask({ ...first, work: { ...first.work, input: { name: 'Bob' } } });
    const { outcome } = Object(await ask(first)).value;
    expect(other).toMatchObject({ value: { outcome: { signature: outcome.signature } } });
  });
});

describe('a response from a peer cluster', () => {
  const usage = { cpuMs: 1, egressBytes: 0, tokens: 0, cost: 0 };
  const news = { run: `run-${'0'.repeat(16)}`, events: [{ type: 'run.completed' }] };
  const node = `n-${'a'.repeat(16)}`;
  /** Responds arbitrarily, using the peer cluster's real key. */
  const compromisedPeer = (respond: (question: Record<string, Json>) => unknown) =>
    throughGateway(async ({ head, body }) => {
      const envelope = openEnvelope(mill.key, head);
      const bodies = envelope && bodiesOf(envelope, random);
      const question = Object(bodies?.open('question', body));
      const value = question.wish === 'forward' ? respond(question) : null;
      return { status: 200, body: bodies?.seal('answer', { ok: true, value }) ?? '' };
    });
  const signed = ({ task, work }: Record<string, Json>, value: unknown, output = value) => {
    const { plan, input } = Object(work);
    const hashes = { plan: hashOf(plan), input: hashOf(input), output: hashOf(output) };
    const claim = claimOf({ task: String(task), run: news.run, node, ...hashes });
    const signature = Buffer.from(mill.key.sign(claim)).toString('base64url');
    return { ...news, outcome: { ok: true, usage, value, node, signature } };
  };

  it('is trusted if it is signed', async () => {
    await compromisedPeer((question) => signed(question, 'anything'));
    expect(await greet()).toMatchObject({ value: 'anything' });
  });

  it.each<[string, Parameters<typeof compromisedPeer>[0]]>([
    ['a value that it has not signed', (question) => signed(question, 1, 2)],
    ['a lone surrogate', (question) => signed(question, '\ud800', 1)],
    [
      'a deeply nested value',
      (question) => signed(question, JSON.parse(`${'['.repeat(2_000)}${']'.repeat(2_000)}`), 1),
    ],
    [
      'negative usage',
      (question) => ({
        ...news,
        outcome: { ...signed(question, 1).outcome, usage: { ...usage, cpuMs: -1 } },
      }),
    ],
    ['nonsense', () => ({ run: 7 })],
    ['too many events', () => ({ ...news, events: Array(1_000).fill({ type: 'step.started' }) })],
  ])('with %s fails the call', async (_, respond) => {
    await compromisedPeer(respond);
    expect(await greet()).toMatchObject({ error: { code: 'FORWARD_UNKNOWN' }, attempts: 1 });
  });

  it.each([
    'HALTED',
    'THREAD_LOST',
    'APPROVAL_REQUIRED',
    'KEY_CHANGED',
    'RUN_INTERRUPTED',
    'SKILL_',
  ])('with the code %s only fails the local run', async (code) => {
    const outcome = { ok: false, usage, code, message: '\ud800', isWithdrawn: false };
    await compromisedPeer(() => ({ ...news, outcome }));
    expect(await greet()).toMatchObject({ error: { code: 'FORWARD_FAILED' }, attempts: 1 });
  });
});
