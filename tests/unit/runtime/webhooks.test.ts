import { createHmac, randomBytes, randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { eventIn, failure } from '../../../contracts/index.ts';
import { eventOf } from '../../../runtime/triggers/webhook-event.ts';
import { verifiedClaim } from '../../../runtime/triggers/webhook-signatures.ts';
import { SimulatedTriggers } from '../../support/simulated-triggers.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const OVER_QUOTA = failure('QUOTA_EXCEEDED', {
  tenant: 'acme',
  quota: 'concurrent runs',
  limit: 1,
});

describe('a webhook', () => {
  const TIME = 1_614_265_330;
  const SECRET = 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw';
  const BODY = '{"id":"evt_1", "type":"paid", "order":820982911946154508}';
  const sign = (text: string, encoding: 'hex' | 'base64', secret = SECRET) =>
    createHmac('sha256', secret).update(text).digest(encoding);
  // The first two are the examples that Standard Webhooks and GitHub publish.
  const SENDERS = [
    {
      scheme: 'standard',
      secret: SECRET,
      body: '{"test": 2432232314}',
      event: 'paid',
      id: 'w/msg_p5jXN8AQM9LWM0D4loKWxJek',
      headers: {
        'webhook-id': 'msg_p5jXN8AQM9LWM0D4loKWxJek',
        'webhook-timestamp': `${TIME}`,
        'webhook-signature': 'v1,AAAA v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=',
      },
    },
    {
      scheme: 'github',
      secret: "It's a Secret to Everybody",
      body: 'Hello, World!',
      event: '{type}',
      id: 'd1',
      headers: {
        'x-github-delivery': 'd1',
        'x-github-event': 'paid',
        'x-hub-signature-256':
          'sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17',
      },
    },
    {
      scheme: 'stripe',
      secret: SECRET,
      body: BODY,
      event: '{type}',
      id: 'evt_1',
      headers: { 'stripe-signature': `t=${TIME},v1=${sign(`${TIME}.${BODY}`, 'hex')},v0=00` },
    },
    {
      scheme: 'shopify',
      secret: SECRET,
      body: BODY,
      event: '{type}',
      id: 'd2',
      headers: {
        'x-shopify-webhook-id': 'd2',
        'x-shopify-topic': 'paid',
        'x-shopify-hmac-sha256': sign(BODY, 'base64'),
      },
    },
    {
      scheme: 'hmac',
      secret: SECRET,
      body: BODY,
      event: '{type}',
      id: 'w/request-1',
      headers: { 'x-signature': sign(BODY, 'hex') },
    },
  ] as const;

  it.each(SENDERS)('checks the scheme $scheme', ({ scheme, event, id, ...sent }) => {
    const check = (changes: object, lateS = 0) => {
      const { secret, body, headers } = { ...sent, ...changes };
      const settings = { id: 'w', scheme, event };
      const request = { headers, body: Buffer.from(body) };
      const claim = verifiedClaim(settings, [secret], request, (TIME + lateS) * 1_000);
      return claim.ok ? eventOf(settings, claim.value, request, 'request-1') : claim;
    };
    expect(check({}, 300)).toMatchObject({ ok: true, value: { event: { name: 'paid', id } } });
    for (const changes of [{ body: `${sent.body} ` }, { secret: 'anotherSecret' }, { headers: {} }])
      expect(check(changes)).toMatchObject({ error: { code: 'WEBHOOK_REFUSED' } });
    for (const lateS of [301, -301])
      expect(check({}, lateS).ok).toBe(scheme !== 'standard' && scheme !== 'stripe');
  });

  it.each([
    [false, undefined],
    [true, 'TENANT_SUSPENDED'],
  ])(
    'of an inactive tenant can be changed, unless that is being deleted: %s',
    async (isDeleting, code) => {
      const world = new SimulatedTriggers();
      world.tenantRefusal = failure('TENANT_SUSPENDED', { tenant: 'acme', isDeleting });
      const definition = { event: 'paid', scheme: 'hmac', secret: 'a new secret' };
      expect((await world.ask('setWebhook', { id: 'w', definition })).code).toBe(code);
    },
  );

  it('rotates its secret under one URL, and stores it encrypted', async () => {
    const world = new SimulatedTriggers();
    const change = (fields: object) =>
      world.ask('setWebhook', {
        id: 'w',
        definition: { event: 'paid', scheme: 'hmac', ...fields },
      });
    const token = (await change({})).url.split('/').at(-1);
    const accepted = async () => {
      const valid = [];
      for (const secret of ['', 'secret one', 'secret two']) {
        const headers = { 'x-signature': sign(BODY, 'hex', secret) };
        if ((await world.ask('verifyWebhook', { token, headers, base64: btoa(BODY) })).id)
          valid.push(secret);
      }
      return valid;
    };
    expect(await accepted()).toEqual([]);
    for (const secret of ['secret one', 'secret two', 'secret two']) await change({ secret });
    expect(await accepted()).toEqual(['secret one', 'secret two']);
    expect(JSON.stringify(await world.values.list('skill/_webhooks/acme'))).toMatch(
      /^(?!.*secret (one|two)).*encrypted/,
    );
    await world.time.advance(24 * HOUR);
    expect(await accepted()).toEqual(['secret two']);
    await change({ secret: 'secret one' });
    await change({ keepPreviousSecret: '0s' });
    expect(await accepted()).toEqual(['secret one']);
    await world.ask('deleteWebhook', { id: 'w' });
    await change({ secret: 'secret one' });
    expect((await world.ask('findWebhook', { token })).code).toBe('WEBHOOK_NOT_FOUND');
  });
});

/** Sets a webhook with one subscriber, and returns functions that use it. */
async function openWebhook(definition: object = {}) {
  const world = new SimulatedTriggers();
  world.subscribers = ['sync'];
  const secret = 'the signing secret';
  const { url } = await world.ask('setWebhook', {
    id: 'w',
    definition: { event: 'paid', scheme: 'hmac', secret, ...definition },
  });
  const token = url.split('/').at(-1);
  const send = (body: string, more: object = {}) => {
    const digest = createHmac('sha256', secret).update(body).digest('hex');
    const headers = {
      'content-type': 'application/json',
      'x-signature': digest,
      'x-hub-signature-256': `sha256=${digest}`,
      'x-github-delivery': randomUUID(),
      'x-shopify-hmac-sha256': digest,
      'x-shopify-webhook-id': randomUUID(),
      ...more,
    };
    const base64 = Buffer.from(body).toString('base64');
    return world.ask('receiveWebhook', { token, headers, base64, requestId: randomUUID() });
  };
  const runs = async () => {
    await world.time.advance(10);
    return [...world.runs.values()];
  };
  const inputs = async () => (await runs()).map(({ input }) => input);
  const deliveries = async (limit = 40) =>
    (await world.ask('listWebhooks', { deliveries: limit })).webhooks[0].deliveries;
  return { world, send, runs, inputs, deliveries };
}

describe('a request to a webhook', () => {
  it.each([`polar_whs_${'a'.repeat(43)}`, `whsec_${'a'.repeat(43)}`])(
    'may be signed with the whole text of the standard secret %s',
    async (secret) => {
      const { world, send, inputs } = await openWebhook({ scheme: 'standard', secret });
      const time = Math.floor(world.time.clock.wallMs() / 1_000);
      for (const key of [secret, `${secret}b`]) {
        const signature = createHmac('sha256', key).update(`${key}.${time}.1`).digest('base64');
        await send('1', {
          'webhook-id': key,
          'webhook-timestamp': `${time}`,
          'webhook-signature': `v1,${signature}`,
        });
      }
      expect(await inputs()).toEqual([1]);
    },
  );

  it.each([
    [{ idHeader: 'X-Id' }, 'the header X-Id'],
    [{ event: '{type}' }, "the body's field type"],
    [{ event: '{type}', scheme: 'github' }, 'the header X-GitHub-Event'],
  ])('to %o is told where a missing value belongs', async (definition, source) => {
    const { send } = await openWebhook(definition);
    expect((await send('{"event_type":"paid"}')).message).toContain(source);
  });

  it.each(['utf8', 'latin1'] as const)('keeps the text of a header in %s', async (encoding) => {
    const { send, runs } = await openWebhook({ headers: ['x-name'] });
    await send('1', { 'x-name': Buffer.from('Zoë', encoding).toString('latin1') });
    expect(JSON.stringify(await runs())).toContain('"Zoë"');
  });

  it("has the same payload in GitHub's form as in its JSON, but only with that scheme", async () => {
    const payload = '{"ref":"a+b & ü","id":820982911946154508}';
    const form = [
      `${new URLSearchParams({ payload })}`,
      { 'content-type': 'application/x-www-form-urlencoded' },
    ] as const;
    const [github, other] = [await openWebhook({ scheme: 'github' }), await openWebhook()];
    await github.send(payload);
    await github.send(...form);
    await other.send(...form);
    expect(await github.inputs()).toEqual(
      Array(2).fill({ ref: 'a+b & ü', id: '820982911946154508' }),
    );
    expect(await other.inputs()).toEqual([{ payload }]);
  });

  it.each([
    ['application/json', '\ufeff{"type":"v2.core.account[identity].updated"}'],
    ['text/plain', '\ufeff{"type":"v2.core.account[identity].updated"}'],
    ['application/octet-stream', '{"type":"v2.core.account[identity].updated"}'],
    ['application/x-www-form-urlencoded', 'type=v2.core.account%5Bidentity%5D.updated'],
  ])('has its type in a body of %s', async (type, body) => {
    const { send, deliveries } = await openWebhook({ event: 'a.{type}' });
    await send(body, { 'content-type': type });
    expect(await deliveries()).toMatchObject([
      { event: { name: 'a.v2.core.account[identity].updated' } },
    ]);
  });

  it.each([
    [undefined, { 'x-shopify-shop-domain': 'tea.example' }],
    [['X-Version', 'X-Absent'], { 'x-version': '7' }],
    [[], undefined],
  ])('passes on the headers %j', async (headers, expected) => {
    const { send, runs } = await openWebhook({ scheme: 'shopify', ...(headers && { headers }) });
    await send('{}', { 'x-shopify-shop-domain': 'tea.example', 'x-version': '7' });
    expect(eventIn((await runs())[0].labels).headers).toEqual(expected);
  });

  it('is refused if a chosen header is too long to pass on whole', async () => {
    const { send } = await openWebhook({ headers: ['x-note'] });
    expect((await send('{}', { 'x-note': 'x'.repeat(256) })).message).toMatch(/x-note.*256.*255/);
  });

  it('without an ID is a repeat only of the previous body, within the retry window', async () => {
    const { world, send, inputs } = await openWebhook();
    const first = await send('1');
    expect(await send('1')).toEqual(first);
    await send('2');
    await send('1');
    await world.time.advance(4 * MINUTE);
    await send('1');
    expect(await inputs()).toEqual([1, 2, 1]);
    await world.time.advance(MINUTE);
    await send('1');
    expect(await inputs()).toEqual([1, 2, 1, 1]);
  });

  it('without an ID is never a repeat if the window is zero', async () => {
    const { send, inputs } = await openWebhook({ retryWindow: '0s' });
    await Promise.all([send('1'), send('1')]);
    expect(await inputs()).toEqual([1, 1]);
  });

  it('is answered while its own start and those of a backlog hang', async () => {
    const { world, send, inputs } = await openWebhook();
    world.queuedMs = HOUR;
    const waitedMs: number[] = [];
    for (let at = 0; at < 12; at++) {
      const sentAtMs = world.time.clock.wallMs();
      expect(await send(`${at}`)).toEqual({ id: expect.any(String) });
      waitedMs.push(world.time.clock.wallMs() - sentAtMs);
      await world.time.advance(700);
    }
    // This is virtual time, which a slow machine does not change.
    expect(Math.max(...waitedMs)).toBeLessThan(1_100);
    expect(await inputs()).toEqual([]);
    expect((await world.ask('listWaitingEvents', { page: {} })).events).toHaveLength(12);
  });

  it('has its runs when a repeat by `publish` returns', async () => {
    const { world, send } = await openWebhook();
    world.queuedMs = 500;
    const { id } = await send('1');
    const { runs } = await world.ask('publish', { event: { name: 'paid', id } });
    expect(runs).toMatchObject([{ state: 'started' }]);
  });

  it('waits for a quota with a payload that is larger than a stored value', async () => {
    const { world, send, runs } = await openWebhook();
    const payload = { text: `é"${randomBytes(1_800_000).toString('base64')}` };
    world.refuse = () => OVER_QUOTA;
    const { id } = await send(JSON.stringify(payload));
    expect(await runs()).toEqual([]);
    world.refuse = () => undefined;
    await world.time.advance(5_000);
    const [run] = await runs();
    expect(run.input).toEqual(payload);
    expect(run.labels).toEqual({ 'skein/event': 'paid', 'skein/event-id': id });
    expect(await world.storedBytes()).toBeLessThan(5_000);
  });

  it('is listed with the reason why it was dropped or refused', async () => {
    const { world, send, deliveries } = await openWebhook({ event: '{type}', idHeader: 'x-id' });
    await send('{"type":"paid"}', { 'x-id': '1' });
    await send('{"type":"paid"}', { 'x-id': '1' });
    await send('{"type":"other"}', { 'x-id': '2' });
    await send('{"type":"paid"}', { 'x-signature': '0'.repeat(64) });
    await send('{', { 'x-id': '3' });
    world.tenantRefusal = failure('TENANT_SUSPENDED', { tenant: 'acme', isDeleting: false });
    await send('{"type":"paid"}', { 'x-id': '4' });
    world.tenantRefusal = failure('TENANT_SUSPENDED', { tenant: 'acme', isDeleting: true });
    await send('{"type":"paid"}', { 'x-id': '5' });
    const reason = (text: string) => expect.stringContaining(text);
    expect((await deliveries()).toReversed()).toMatchObject([
      { outcome: 'accepted', event: { name: 'paid', id: 'w/1' } },
      { outcome: 'dropped', reason: reason('already accepted') },
      { outcome: 'dropped', reason: reason('no deployed workflow') },
      { outcome: 'refused', code: 'WEBHOOK_REFUSED', reason: reason('does not match') },
      { outcome: 'refused', code: 'ARGUMENT_INVALID', reason: reason('invalid JSON') },
      { outcome: 'refused', code: 'TENANT_SUSPENDED', event: { id: 'w/4' } },
    ]);
  });

  it('stays listed as refused behind many accepted ones, until its webhook is deleted', async () => {
    const { world, send, deliveries } = await openWebhook();
    await send('{');
    for (let at = 0; at < 25; at++) await send(`${at}`);
    expect((await deliveries()).map(({ outcome }) => outcome)).toEqual([
      ...Array(20).fill('accepted'),
      'refused',
    ]);
    expect(await deliveries(3)).toHaveLength(3);
    await world.ask('deleteWebhook', { id: 'w' });
    await world.ask('setWebhook', { id: 'w', definition: { event: 'paid', scheme: 'hmac' } });
    expect(await deliveries()).toEqual([]);
  });
});

describe("a webhook's definition", () => {
  const KEY = 'MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw';

  it.each([
    [{ scheme: 'standard', secret: `v1,whsec_${KEY}` }, 'text before whsec_'],
    [{ scheme: 'standard', secret: `whsec_${KEY}…` }, 'not printable ASCII'],
    [{ scheme: 'standard', secret: `whsec_${KEY}"` }, 'not Base64'],
    [{ scheme: 'standard', secret: 'whsec_AAAA' }, 'a key of 3 bytes'],
    [{ scheme: 'stripe', secret: `"whsec_${KEY}"` }, 'text before whsec_'],
    [{ scheme: 'stripe', secret: `sk_live_${KEY}` }, 'an API key'],
    [{ scheme: 'github', secret: ' \n' }, '0 characters'],
    [{ scheme: 'github', retryWindow: '1m' }, 'the scheme github'],
    [{ scheme: 'hmac', retryWindow: '1m', idHeader: 'x-id' }, 'with idHeader'],
    [{ scheme: 'hmac', headers: ['Authorization'] }, 'no credential'],
  ])('%j is refused', async (fields, reason) => {
    const definition = { event: 'paid', ...fields };
    const { code, message } = await new SimulatedTriggers().ask('setWebhook', {
      id: 'w',
      definition,
    });
    expect([code, message]).toEqual(['ARGUMENT_INVALID', expect.stringContaining(reason)]);
    expect(message).not.toContain(KEY);
  });

  it('ignores whitespace around its secret', async () => {
    const { send, inputs } = await openWebhook({ secret: '\ufeff the signing secret\r\n' });
    await send('1');
    expect(await inputs()).toEqual([1]);
  });
});
