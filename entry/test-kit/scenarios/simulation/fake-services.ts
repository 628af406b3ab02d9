/** Lets the scenario's `fetch` answer the HTTP requests of workflows and actors, after the node has checked them. */
import { isUtf8 } from 'node:buffer';
import { reasonOf, within } from '../../../../contracts/index.ts';
import type { HttpClient, HttpReply, HttpSend } from '../../../../host/index.ts';
import type { OwnCode } from './own-code.ts';

/** An address that the egress rules treat as public. Nothing connects to it. */
const ADDRESS = '93.184.215.14';

export function fakeServices(own: OwnCode): HttpClient {
  return {
    resolve: async () => [ADDRESS],
    send: async (request) => {
      const bytes = request.body?.length ?? 0;
      const name = `fetch/${own.time.clock.monotonicMs()}`;
      const answered = own
        .enter(name, () => answer(own, request))
        .catch((thrown): HttpReply => ({ kind: 'failed', reason: reasonOf(thrown), bytes }));
      const reply = await within(own.time.timers, request.timeoutMs, answered);
      return reply === 'late' ? { kind: 'timeout', bytes } : reply;
    },
  };
}

async function answer(own: OwnCode, request: HttpSend): Promise<HttpReply> {
  const { secure, hostHeader, path, method, headers, body, signal, maxBytes } = request;
  const url = `${secure ? 'https' : 'http'}://${hostHeader}${path}`;
  const response = await own.answer(
    new Request(url, { method, headers, signal, ...(body?.length && { body }) }),
  );
  const raw = await response.bytes();
  const bytes = (body?.length ?? 0) + raw.length;
  if (raw.length > maxBytes) return { kind: 'too-large', bytes };
  const { status, statusText } = response;
  const head = { status, statusText, headers: Object.fromEntries(response.headers) };
  request.onHead?.(head);
  request.onBody?.(raw);
  const binary = !isUtf8(raw) && ({ raw, isBinary: true } as const);
  return { kind: 'answered', ...head, body: Buffer.from(raw).toString(), ...binary, bytes };
}
