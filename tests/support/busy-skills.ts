/** Skills that never finish, and a loopback server that records when their calls arrive. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

/** Each skill first calls `/ping` if its input has a URL. */
const BODIES = {
  /** Blocks in a native call that the isolate cannot interrupt. */
  native: `return Array.prototype.indexOf.call({ length: 2 ** 53 - 1 }, 'x');`,
  /** Waits for a response that never arrives. */
  hung: `return ctx.http.request({ url: input.url + '/hung', timeoutMs: 240_000 });`,
  /** Makes calls in an endless loop. */
  calling: `for (;;) await ctx.http.request({ url });`,
};
export type BusyKind = keyof typeof BODIES;

/** Writes a skill folder and returns its path. */
export function busySkill(folder: string, kind: BusyKind, host: string): string {
  const path = join(folder, `busy_${kind}`);
  mkdirSync(path, { recursive: true });
  const manifest = {
    name: `busy_${kind}`,
    version: '1.0.0',
    description: `Busy: ${kind}.`,
    input: true,
    output: true,
    effects: 'idempotent',
    // With this much memory, it runs in the host that a node starts with.
    resources: {
      memoryMiB: 64,
      cpuMs: 60_000,
      wallMs: 300_000,
      hostCalls: 100_000,
      hostCallsPerSecond: 100_000,
    },
    capabilities: { http: { hosts: [host], methods: ['GET'] } },
  };
  writeFileSync(join(path, 'skill.json'), JSON.stringify(manifest));
  const begin = 'const url = `${input?.url}/ping?${input?.actor}`;';
  const first = 'if (input?.url) await ctx.http.request({ url });';
  const body = [begin, first, BODIES[kind]].join('\n  ');
  const source = `export default async (input, ctx) => {\n  ${body}\n};\n`;
  writeFileSync(join(path, 'index.js'), source);
  return path;
}

export interface Arrivals {
  readonly url: string;
  readonly host: string;
  /** The wall-clock arrival time of each request. */
  readonly atMs: readonly number[];
  /** The distinct URLs requested. */
  readonly asked: ReadonlySet<string>;
  /** Returns the number of connections waiting for a response. */
  readonly hanging: () => number;
  readonly close: () => void;
}

/** Starts a server that answers `/ping` after `delayMs` and never answers `/hung`. */
export async function startArrivals(delayMs = 0): Promise<Arrivals> {
  const atMs: number[] = [];
  const asked = new Set<string>();
  let hanging = 0;
  const server = createServer((request, response) => {
    atMs.push(Date.now());
    asked.add(request.url ?? '');
    if (request.url !== '/hung') {
      setTimeout(() => response.end('pong'), delayMs);
      return;
    }
    hanging++;
    response.once('close', () => {
      hanging--;
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url: `http://${host}`,
    host,
    atMs,
    asked,
    hanging: () => hanging,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}
