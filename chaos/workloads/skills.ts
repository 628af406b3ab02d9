/**
 * The skills of the run workload, each with a different behaviour, and the unreliable bank service
 * that `pay` calls.
 */

import type { Json, SkillManifest, SkillPackage } from '../../contracts/index.ts';
import type { HttpClient } from '../../host/index.ts';
import { packageOf } from '../../skills/index.ts';
import type { SimulatedSkill } from '../environment/index.ts';

const WALL_MS = 800;
const HOST = 'bank.test';
const ADDRESS = '1.1.1.1';

interface Sum {
  readonly left: number;
  readonly right: number;
}

const implementations: Readonly<Record<string, SimulatedSkill>> = {
  sum: async (input, { work }) => {
    await work(2);
    const { left, right } = input as unknown as Sum;
    return left + right;
  },
  /** Runs long enough for its node to fail meanwhile. */
  toil: async (input, { work }) => {
    for (let part = 0; part < 4; part++) await work(50);
    const { left, right } = input as unknown as Sum;
    return left + right;
  },
  /** Returns random numbers, which must be the same when it is re-executed. */
  draw: async (_input, { random }) => [random(), random()],
  count: async (input, { call }) => {
    const found = (await call('kv.get', input)) as number | null;
    await call('kv.set', input, (found ?? 0) + 1);
    return (found ?? 0) + 1;
  },
  pay: async (input, { call }) => {
    const reply = await call('http.request', {
      url: `http://${HOST}/pay`,
      method: 'POST',
      body: JSON.stringify(input),
      timeoutMs: 400,
    });
    const { status } = reply as { readonly status: number };
    if (status !== 200) throw new Error(`the bank says ${status}`);
    return status;
  },
  tire: async (_input, { work }) => {
    await work(1e9);
    return null;
  },
  wait: () => new Promise<Json>(() => undefined),
  fault: async (_input, { random, abort }) => (random() < 0.5 ? abort() : null),
};

export type SimulatedSkillName =
  'sum' | 'toil' | 'draw' | 'count' | 'pay' | 'tire' | 'wait' | 'fault';

const manifests: Readonly<Record<SimulatedSkillName, Partial<SkillManifest>>> = {
  sum: {},
  toil: {},
  draw: {},
  count: { capabilities: { kv: true }, effects: 'idempotent' },
  pay: { capabilities: { http: { hosts: [HOST], methods: ['POST'] } }, effects: 'once' },
  tire: {},
  wait: {},
  fault: {},
};

export const GRANTS = { http: { hosts: [HOST], methods: ['POST'] }, kv: true, log: true } as const;

function packageNamed(name: SimulatedSkillName): SkillPackage {
  const manifest: SkillManifest = {
    name,
    version: '1.0.0',
    description: `simulated: ${name}`,
    input: true,
    output: true,
    resources: { wallMs: WALL_MS },
    ...manifests[name],
  };
  return packageOf(manifest, sourceOf(name));
}

const sourceOf = (name: string): string => `simulated skill ${name}`;

/** The implementations for the simulated host, keyed by placeholder source text. */
export const SIMULATED_SKILLS: ReadonlyMap<string, SimulatedSkill> = new Map(
  Object.entries(implementations).map(([name, body]) => [sourceOf(name), body]),
);

/** Like the built-in `sleep` and `signal`, these have no code: the run itself waits. */
const sleep = { name: 'sleep', version: '1.0.0', description: 'waits', input: true, output: true };
const signal = { ...sleep, name: 'signal' };

export const SIMULATED_PACKAGES = [
  ...(Object.keys(manifests) as SimulatedSkillName[]).map(packageNamed),
  packageOf(sleep, sourceOf('sleep')),
  packageOf(signal, sourceOf('signal')),
];

export interface Bank {
  readonly uniform: () => number;
  readonly sleep: (ms: number) => Promise<void>;
  /** Called for each payment that is made. */
  readonly paid: (payment: string) => void;
}

/**
 * Returns a client of the bank, which sometimes refuses the connection and sometimes times out
 * after paying.
 */
export function bankClient({ uniform, sleep, paid }: Bank): HttpClient {
  return {
    resolve: async () => [ADDRESS],
    send: async ({ body = '', timeoutMs }) => {
      const bytes = body.length;
      const roll = uniform();
      if (roll < 0.1) return { kind: 'failed', reason: 'connection refused', bytes };
      await sleep(1 + uniform() * 20);
      paid(String(JSON.parse(String(body))));
      if (roll < 0.2) {
        await sleep(timeoutMs);
        return { kind: 'timeout', bytes };
      }
      return { kind: 'answered', status: 200, headers: {}, body: '', bytes };
    },
  };
}

/**
 * The directory of every simulated plan. A run records it, so the default, the working directory,
 * would make a seed's events depend on where the simulator runs.
 */
export const PLAN_FOLDER = '/simulation';
