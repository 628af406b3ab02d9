/** A process that starts runs at a steady rate, whether or not answers arrive. It exits if a start fails. */
import { setTimeout as delay } from 'node:timers/promises';
import { senderFor } from './senders.ts';

export interface Offer {
  readonly count: number;
  readonly forMs: number;
}

const send = await senderFor(JSON.parse(process.argv[2] ?? ''));

process.on('message', async ({ count, forMs }: Offer) => {
  const sinceMs = performance.now();
  for (let sent = 0; sent < count; await delay(10)) {
    const due = Math.min(count, (count * (performance.now() - sinceMs)) / forMs);
    for (; sent < due; sent++) void send(`busy-${crypto.randomUUID()}`);
  }
});
process.on('disconnect', () => process.exit());
process.send?.('ready');
