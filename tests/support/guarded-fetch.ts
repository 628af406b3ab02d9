/** A `fetch` for the providers' SDKs that leads through a guard to a scripted provider. A stream arrives byte by byte. */
import { expect } from 'vitest';
import { success } from '../../contracts/index.ts';
import { serveCall } from '../../sandbox/capabilities/dispatch.ts';
import { serveWithGuards } from '../../sandbox/guards/serve-with-guards.ts';
import { guardRefusalOf } from '../../skills/guest/platform/guard-refusal.ts';
import { screen } from './guards.ts';

/** `answer` is a body or a list of events. A reply that still names `shop` fails the test. */
export function through(answer, guard = screen, settings = {}) {
  const [seen, sent, memos] = [[], [], {}];
  const isStream = Array.isArray(answer);
  const headers = { 'content-type': isStream ? 'text/event-stream' : 'application/json' };
  const eventOf = (data) =>
    `${data.type ? `event: ${data.type}\n` : ''}data: ${JSON.stringify(data)}\n\n`;
  const body = isStream ? answer.map(eventOf).join('') : JSON.stringify(answer);
  const send = async (request) => {
    sent.push(String(request.body));
    request.onHead({ status: 200, headers });
    for (const byte of Buffer.from(body)) await request.onBody(Uint8Array.of(byte));
    return { kind: 'answered', status: 200, headers, body, bytes: body.length };
  };
  const link = {
    ask: async (_, input) => ({ result: success(guard(seen[seen.push(input) - 1])) }),
    recall: async (keys) => success(keys.map((key) => memos[key] ?? null)),
    record: async (record) => success(Object.assign(memos, record.memos) && null),
  };
  const fetch = async (url, init) => {
    const args = [{ url: String(url), method: init.method ?? 'POST', body: init.body }];
    const call = {
      name: 'http.request',
      args,
      fetch: {},
      signal: new AbortController().signal,
      onEgress: () => {},
    };
    const grants = {
      http: { hosts: [new URL(url).host], methods: ['GET', 'POST'], privateAddresses: true },
    };
    const http = { resolve: async () => ['127.0.0.1'], send };
    const context = { guards: { declared: [{ name: 'screen', ...settings }], link } };
    const served = await serveWithGuards(
      { call, effects: { http }, context },
      (screened, effects) => serveCall(screened, grants, effects),
    );
    const value = served.ok ? served.value : guardRefusalOf(served.error);
    expect(value.body).not.toMatch(/shop/);
    return new Response(value.body, value);
  };
  const outline = () =>
    seen.map(({ on, role, tool }) => [on, role, tool].filter(Boolean).join(' '));
  return { fetch, seen, sent, outline };
}
