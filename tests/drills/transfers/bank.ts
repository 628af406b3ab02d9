/** The clients of the transfers drill. They know only what the HTTP API has told them. */
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { seededRandom } from '../../../chaos/environment/index.ts';
import type { DrillNode } from '../durability/nodes.ts';

const OPENING_BALANCE = 100;
const AMOUNT_MAX = 120;
const LANES = 256;
const ATTEMPT_MS = 15_000;
const GIVE_UP_MS = 120_000;

export class Bank {
  /** The balance that each account must have, given the replies. */
  readonly expected: Int32Array;
  readonly counts = { transfers: 0, declined: 0, retries: 0 };
  /** The longest call that ended in each period. A fault begins a period by adding an element. */
  readonly longestCallsMs = [0];
  readonly retried = new Map<string, number>();
  readonly #nodes: readonly DrillNode[];
  readonly #agent = new Agent({ keepAlive: true });
  readonly #random: () => number;

  constructor(nodes: readonly DrillNode[], accounts: number, seed: string) {
    this.#nodes = nodes;
    this.expected = new Int32Array(accounts).fill(OPENING_BALANCE);
    this.#random = seededRandom(`transfers/${seed}`).next;
  }

  get openingTotal(): number {
    return this.expected.length * OPENING_BALANCE;
  }

  /** Makes one transfer from each account in turn, at most `rate` per second, and continues while `goesOn`. */
  transfer(rate: number, goesOn: () => boolean): Promise<void> {
    const { expected, counts } = this;
    let next = 0;
    let nextAtMs = 0;
    return inLanes(async () => {
      while (next < expected.length || goesOn()) {
        const id = next++;
        nextAtMs = Math.max(nextAtMs + 1_000 / rate, performance.now());
        if (Number.isFinite(rate)) await delay(Math.max(0, nextAtMs - performance.now()));
        const from = id % expected.length;
        const to = Math.floor(this.#random() * expected.length);
        const amount = Math.ceil(this.#random() * AMOUNT_MAX);
        const isMade = await this.#call(from, 'transfer', { to: `${to}`, amount }, `t${id}`);
        counts[isMade ? 'transfers' : 'declined']++;
        if (!isMade) continue;
        expected[from] = (expected[from] ?? 0) - amount;
        expected[to] = (expected[to] ?? 0) + amount;
      }
    });
  }

  /** Reads the balances of some accounts into `found`, and returns those that are not as expected. */
  async read(accounts: readonly number[], found: Int32Array): Promise<readonly number[]> {
    const left = accounts.values();
    await inLanes(async () => {
      for (const account of left)
        found[account] = Number(await this.#call(account, 'balance', null));
    });
    return accounts.filter((account) => found[account] !== this.expected[account]);
  }

  close(): void {
    this.#agent.destroy();
  }

  /** Retries through random nodes, with the same idempotency key, until there is a reply. */
  async #call(account: number, type: string, payload: unknown, key?: string): Promise<unknown> {
    const body = JSON.stringify({ key: `${account}`, type, payload });
    const startMs = performance.now();
    for (;;) {
      const node = this.#nodes[Math.floor(this.#random() * this.#nodes.length)] as DrillNode;
      const answer = await this.#post(node, body, key).catch(({ code }) => ({ code }));
      const elapsedMs = performance.now() - startMs;
      this.longestCallsMs.push(Math.max(this.longestCallsMs.pop() ?? 0, Math.round(elapsedMs)));
      if ('reply' in answer) return answer.reply;
      if (elapsedMs > GIVE_UP_MS) throw new Error(`${body} still fails with ${answer.code}`);
      this.counts.retries++;
      this.retried.set(answer.code, (this.retried.get(answer.code) ?? 0) + 1);
      await delay(20);
    }
  }

  #post(
    { url, apiKey }: DrillNode,
    body: string,
    key?: string,
  ): Promise<{ reply: unknown } | { code: string }> {
    const headers = { authorization: `Bearer ${apiKey}`, ...(key && { 'idempotency-key': key }) };
    const options = { method: 'POST', headers, agent: this.#agent, timeout: ATTEMPT_MS };
    return new Promise((resolve, reject) => {
      const sent = request(`${url}/v1/actors/account`, options, (response) =>
        resolve(text(response).then(JSON.parse)),
      );
      sent.on('error', reject).on('timeout', () => sent.destroy());
      sent.end(body);
    });
  }
}

async function inLanes(lane: () => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: LANES }, lane));
}
