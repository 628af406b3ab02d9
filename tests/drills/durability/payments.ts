/** A mock payment service on loopback, and the skill and workflows that pay it. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { nowMs, type Order, type Recorder } from './history.ts';

export interface PaymentService {
  readonly host: string;
  readonly close: () => void;
}

/** The delay makes it likely that a fault finds a payment made but not yet answered. */
const ANSWER_MS = 100;

/** Every request is a payment. The service ignores idempotency keys, so it hides no repetition. */
export async function startPaymentService(record: Recorder): Promise<PaymentService> {
  let count = 0;
  const server = createServer((request, response) => {
    const [, key = '', step = ''] = (request.url ?? '').split('/');
    const id = `payment-${++count}`;
    record({ type: 'payment', atMs: nowMs(), key, step, id });
    request.resume();
    setTimeout(() => response.end(id), ANSWER_MS);
  });
  await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
  return {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: () => server.close().closeAllConnections(),
  };
}

export const grantsFor = (host: string): object => ({
  http: { hosts: [host], methods: ['POST'], privateAddresses: true },
});

/** Writes the package of the skill `pay`. */
export function writePaySkill(folder: string, host: string): void {
  const manifest = {
    name: 'pay',
    version: '1.0.0',
    description: 'Makes a payment, and returns its ID with the given statement.',
    input: { type: 'object' },
    output: { type: 'object' },
    capabilities: { http: { hosts: [host], methods: ['POST'] } },
    resources: { cpuMs: 5_000 },
    effects: 'once',
  };
  const source = `export default async ({ key, step, statement }, ctx) => {
  const url = 'http://${host}/' + key + '/' + step;
  const { body: id } = await ctx.http.request({ url, method: 'POST', timeoutMs: 25000 });
  return { id, statement };
};
`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'skill.json'), JSON.stringify(manifest));
  writeFileSync(join(folder, 'index.js'), source);
}

/** Returns a plan that makes the order's payments in sequence, with a sleep between them. */
export function planFor({ key, steps, sleepMs, statementBytes = 0 }: Order, host: string): object {
  const statement = key.padEnd(statementBytes, '.');
  return {
    plan: 'payments',
    grants: grantsFor(host),
    steps: steps.flatMap((step, at) => {
      const pay = { id: step, skill: 'pay', input: { key, step, statement } };
      if (at === 0) return [pay];
      const id = `before_${step}`;
      const sleep = { id, skill: 'sleep', input: { for: `${sleepMs}ms` }, needs: [steps[at - 1]] };
      return [sleep, { ...pay, needs: [id] }];
    }),
    output: Object.fromEntries(steps.map((step) => [step, `\${steps.${step}.id}`])),
  };
}
