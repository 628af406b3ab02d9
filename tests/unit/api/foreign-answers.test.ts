/** How clients treat a wrong URL, a long outage and a node of an earlier release, on virtual time. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';

const options = { url: 'http://127.0.0.1:1/wrong', key: 'key' };
const notFound = async () => new Response('404 page not found', { status: 404 });
const unknownField = (name: string) => {
  const detail = `invalid argument ${name}: found an unknown field`;
  return Response.json({ code: 'ARGUMENT_INVALID', detail, retryable: false }, { status: 400 });
};

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

it.each([
  ['connect', () => connect({ ...options, onError: () => undefined })],
  ['stream', () => new SkeinClient(options).stream('a').next()],
  ['events', () => new SkeinClient(options).events('a').next()],
])('ends %s with an error that names a wrong URL', async (_, call) => {
  vi.stubGlobal('fetch', notFound);
  const ended = call().catch((thrown) => thrown);
  await vi.advanceTimersByTimeAsync(60_000);
  expect((await ended).message).toMatch(/127\.0\.0\.1:1\/wrong.* 404.*check the URL/);
});

it('reports a 404 once while connect waits for its end', async () => {
  vi.stubGlobal('fetch', notFound);
  const reports = [];
  const connecting = connect({ ...options, onError: ({ message }) => reports.push(message) });
  await vi.advanceTimersByTimeAsync(30_000);
  expect(reports).toEqual([expect.stringContaining('404')]);
  vi.stubGlobal('fetch', async () => Response.json({}));
  await vi.runAllTimersAsync();
  expect((await connecting).url).toBe(options.url);
});

it('reads a stream through a long outage, once Skein has answered', async () => {
  let answer = async () => Response.json({});
  const client = new SkeinClient({ ...options, fetch: () => answer() });
  await client.caller();
  answer = notFound;
  const read = client.stream('a').next();
  await vi.advanceTimersByTimeAsync(120_000);
  answer = async () => new Response('data: {"end":{"ok":true}}\n\n');
  await vi.runAllTimersAsync();
  expect((await read).done).toBe(true);
});

it('puts an ID back into the path for a node that refuses it in the query', async () => {
  const fetch = async (url) =>
    url.includes('?id=') ? unknownField('query/id') : Response.json({ url });
  expect(await new SkeinClient({ ...options, fetch }).get('a/b')).toEqual({
    url: `${options.url}/v1/runs/a%2Fb`,
  });
});

it("reports the proxy's limit if the node takes no parts", async () => {
  vi.stubGlobal('fetch', async (_url, { body }) => {
    if (!body) return Response.json({});
    return JSON.parse(body).part ? unknownField('body/part') : new Response('', { status: 413 });
  });
  const app = await connect(options);
  await expect(app.deploy({ version: '0123456789ab', code: 'AAAA' })).rejects.toThrow(
    'client_max_body_size 1m',
  );
});
