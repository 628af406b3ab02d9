/** A webhook that stands in for a chat service, by which the demo shows a notification. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { EffectSettings } from '../../runtime/index.ts';

export const SAMPLE_CHANNEL = 'team';

export interface SampleWebhook {
  /** The setting that configures the channel in a node. */
  readonly notify: EffectSettings['notify'];
  /** The texts of the notifications that have arrived. */
  readonly received: readonly string[];
  readonly close: () => void;
}

export async function startSampleWebhook(): Promise<SampleWebhook> {
  const received: string[] = [];
  const server = createServer(async (request, response) => {
    const body = await json(request).catch(() => undefined);
    const hasText = typeof body === 'object' && body !== null && 'text' in body;
    if (hasText) received.push(String(body.text));
    response.writeHead(hasText ? 204 : 400).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  return {
    notify: { [SAMPLE_CHANNEL]: { url, privateAddresses: true } },
    received,
    close: () => server.close().closeAllConnections(),
  };
}
