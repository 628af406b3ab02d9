/** An application whose one order passes through every kind of hop, and a service that records the trace of each. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ReceivedSpan } from './otlp-receiver.ts';

export const CALLER_SPAN = 'cd'.repeat(8);
export const traceparentOf = (traceId: string, flags = '01'): string =>
  `00-${traceId}-${CALLER_SPAN}-${flags}`;

const sourceOf = (host: string): string => `
import { defineDurableActor } from 'skein/actor';
import { workflow } from 'skein/workflow';
const capabilities = { http: { hosts: ['${host}'] }, actor: { kinds: ['account', 'bank'] } };
const hit = async (path: string) => void (await fetch('http://${host}/' + path));
export const order = workflow('order', async (ctx, id: string) => {
  console.log('order ' + id);
  await ctx.child(ship, id);
  await (ctx.actor('account', id) as any).add(id);
  await ctx.runs.start('invoice', id);
  ctx.on('note', () => 'noted');
  await ctx.signal('go');
}, { capabilities });
export const ship = workflow('ship', async (_ctx, id: string) => {
  console.log('ship ' + id);
  await hit('child/' + id);
}, { capabilities });
export const invoice = workflow('invoice', (_ctx, id: string) => hit('started/' + id), { capabilities });
export const paid = workflow('paid', (_ctx, id: string) => hit('event/' + id), { on: ['order.paid'], capabilities });
export const account = defineDurableActor({
  kind: 'account',
  state: () => ({}),
  capabilities,
  methods: {
    async add(_state, id: string, ctx) {
      console.log('add ' + id);
      await hit('call/' + id);
      ctx.send('bank', id, 'book', id);
      ctx.remind('close', { afterMs: 0 }, id);
    },
    fail(): void { throw new Error('bad tax table'); },
  },
  reminders: { close: (_state, fired) => hit('reminder/' + fired.payload) },
});
export const bank = defineDurableActor({
  kind: 'bank',
  state: () => ({}),
  capabilities,
  methods: {
    async book(_state, id: string, ctx) {
      await hit('message/' + id);
      ctx.runs.start('invoice', 'of-bank-' + id);
    },
  },
});
`;

export async function startTracedShop() {
  /** The `traceparent` of the request to each path. */
  const requests = new Map<string, string>();
  const server = createServer(({ url = '', headers }, response) => {
    requests.set(url.slice(1), String(headers.traceparent));
    response.writeHead(url.endsWith('/down') ? 503 : 200).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    host,
    requests,
    files: { 'shop.ts': sourceOf(host) },
    offers: { privateHosts: [host] },
    close: () => {
      server.closeAllConnections();
      server.close();
    },
  };
}

/** Returns the exported span that a `traceparent` names, and its ancestors, outermost first. */
export function chainTo(spans: readonly ReceivedSpan[], traceparent = ''): readonly ReceivedSpan[] {
  const [, traceId, id] = traceparent.split('-');
  const span = spans.find((each) => each.traceId === traceId && each.spanId === id);
  return span ? [...chainTo(spans, `00-${traceId}-${span.parentSpanId}`), span] : [];
}
