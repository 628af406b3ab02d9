/**
 * The skills of the delegation workload, one for each effect class, and the external ledger that
 * they post to. The ledger deduplicates by idempotency key on `/keyed` and applies every request on
 * `/blind`.
 */

import type { Json, NodeId, Random, SkillManifest, SkillPackage } from '../../contracts/index.ts';
import type { HttpClient } from '../../host/index.ts';
import { packageOf } from '../../skills/index.ts';
import type { SimulatedLife, SimulatedSkill, SimulatedTime } from '../environment/index.ts';
import type { Effects } from '../facts/delegation-facts.ts';
import type { Fact } from '../facts/fact.ts';

export interface DelegatedInput {
  readonly task: string;
  /** The expected result. */
  readonly value: number;
  readonly workMs: number;
}

export type DelegatedSkill = 'far-sum' | 'far-book' | 'far-pay' | 'far-keep';
export const DELEGATED_SKILLS: readonly DelegatedSkill[] = [
  'far-sum',
  'far-book',
  'far-pay',
  'far-keep',
];

const HOST = 'ledger.test';
const HTTP = { hosts: [HOST], methods: ['POST'] } as const;
const ASK_MS = 400;
export const DELEGATED_WALL_MS = 5_000;
export const DELEGATED_GRANTS = { http: HTTP, kv: true } as const;

/** Each skill's effect on the ledger. */
export const EFFECTS: Readonly<Record<DelegatedSkill, Effects>> = {
  'far-sum': 'none',
  'far-book': 'idempotent',
  'far-pay': 'once',
  'far-keep': 'none',
};

const sourceOf = (name: string): string => `simulated skill ${name}`;
const PACKAGES = new Map(DELEGATED_SKILLS.map((name) => [name, packageNamed(name)]));

function packageNamed(name: DelegatedSkill) {
  const manifest: SkillManifest = {
    name,
    version: '1.0.0',
    description: `simulated: ${name}`,
    input: true,
    output: true,
    resources: { wallMs: DELEGATED_WALL_MS, cpuMs: DELEGATED_WALL_MS },
    capabilities: { http: { hosts: [HOST], methods: ['POST'] }, kv: true },
    effects: name === 'far-keep' ? 'idempotent' : EFFECTS[name],
  };
  return packageOf(manifest, sourceOf(name));
}

/**
 * Returns the skill implementations, keyed by source text, for the sandbox hosts of one
 * incarnation.
 */
export function delegatedImplementations(
  by: string,
  emit: (fact: Fact) => void,
): readonly (readonly [string, SimulatedSkill])[] {
  const begun = (input: Json): DelegatedInput => {
    const given = input as unknown as DelegatedInput;
    emit({ kind: 'task performed', task: given.task, by });
    return given;
  };
  /** Posts halfway through the work, so that the node can fail before or after the effect. */
  const posting =
    (account: 'keyed' | 'blind'): SimulatedSkill =>
    async (input, { work, call }) => {
      const { task, value, workMs } = begun(input);
      await work(1 + workMs / 2);
      await call('http.request', {
        url: `http://${HOST}/${account}`,
        method: 'POST',
        body: task,
        timeoutMs: ASK_MS,
      });
      await work(1 + workMs / 2);
      return value;
    };
  const implementations: Readonly<Record<DelegatedSkill, SimulatedSkill>> = {
    'far-sum': async (input, { work }) => {
      const { value, workMs } = begun(input);
      await work(1 + workMs);
      return value - 1 + 1;
    },
    'far-book': posting('keyed'),
    'far-pay': posting('blind'),
    /** Returns the value previously stored for the task, by any node. */
    'far-keep': async (input, { work, call }) => {
      const { task, value, workMs } = begun(input);
      const before = await call('kv.get', task);
      await work(1 + workMs);
      await call('kv.set', task, value);
      return before;
    },
  };
  return DELEGATED_SKILLS.map((name) => [sourceOf(name), implementations[name]] as const);
}

const LACKING_SHARE = 0.25;

/**
 * Distributes the skills. Every node has `far-sum`; each other skill is on at least one node and
 * missing from some.
 */
export function distributeSkills(
  nodes: readonly NodeId[],
  { next }: Random,
): ReadonlyMap<NodeId, readonly SkillPackage[]> {
  const skills = new Map<NodeId, SkillPackage[]>(nodes.map((node) => [node, []]));
  for (const [name, skill] of PACKAGES) {
    const holder = nodes[Math.floor(next() * nodes.length)];
    for (const [node, held] of skills) {
      const isLacking = next() < LACKING_SHARE && node !== holder && name !== 'far-sum';
      if (!isLacking) held.push(skill);
    }
  }
  return skills;
}

const REFUSED_SHARE = 0.05;
const LATE_SHARE = 0.1;
const TRANSIT_MS = 20;

export interface LedgerOptions {
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly emit: (fact: Fact) => void;
  readonly isTroubled: () => boolean;
}

/**
 * An external service that outlives every node. It applies a request even if the caller has died.
 */
export class Ledger {
  readonly #options: LedgerOptions;
  readonly #keys = new Set<string>();

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  /** Returns an HTTP client for one incarnation. Requests to other hosts go to `others`. */
  client(by: string, life: SimulatedLife, others: HttpClient): HttpClient {
    const { time, random, isTroubled } = this.#options;
    const { timers } = time;
    return {
      resolve: others.resolve,
      send: (request) => {
        if (request.hostname !== HOST) return others.send(request);
        const { body = '', path, headers, timeoutMs } = request;
        const task = String(body);
        const bytes = task.length;
        const roll = isTroubled() ? random.next() : 1;
        const { promise, resolve } =
          Promise.withResolvers<Awaited<ReturnType<typeof others.send>>>();
        if (roll < REFUSED_SHARE)
          return Promise.resolve({ kind: 'failed', reason: 'connection refused', bytes });
        timers.after(random.next() * TRANSIT_MS, () => {
          this.#post({ task, by }, headers['idempotency-key'] ?? '', path === '/keyed');
          const isLate = roll < REFUSED_SHARE + LATE_SHARE;
          timers.after(isLate ? timeoutMs : random.next() * TRANSIT_MS, () =>
            life.act(() =>
              resolve(
                isLate
                  ? { kind: 'timeout', bytes }
                  : { kind: 'answered', status: 200, headers: {}, body: '', bytes },
              ),
            ),
          );
        });
        return promise;
      },
    };
  }

  #post(of: { readonly task: string; readonly by: string }, key: string, isKeyed: boolean): void {
    const isRepeat = isKeyed && this.#keys.has(key);
    this.#keys.add(key);
    this.#options.emit({ kind: 'task effect', ...of, key, isRepeat });
  }
}
