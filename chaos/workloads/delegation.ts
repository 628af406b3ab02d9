/**
 * The delegation workload of one node. It starts runs whose steps may execute on other nodes, and
 * occasionally drains its node so that offers are refused.
 */
import { contractOf, type delegatorActor } from '../../actors/index.ts';
import {
  DEFAULT_TENANT,
  type Json,
  type NodeId,
  type Ports,
  type StepPlace,
} from '../../contracts/index.ts';
import type { RefOf } from '../../kernel/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import type { SimulatedLife } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';
import {
  DELEGATED_GRANTS,
  type DelegatedInput,
  type DelegatedSkill,
  EFFECTS,
} from './delegated-skills.ts';
import { PLAN_FOLDER } from './skills.ts';

export interface DelegationWorkloadOptions {
  /** The node's incarnation, such as `n-1#2`. */
  readonly name: string;
  readonly node: SkeinNode;
  readonly ports: Ports;
  readonly life: SimulatedLife;
  readonly emit: (fact: Fact) => void;
  /** Random runs and drains continue while this returns true. */
  readonly isTroubled: () => boolean;
}

interface TaskSpec {
  readonly skill: DelegatedSkill;
  readonly place: StepPlace;
  readonly workMs: number;
  readonly attempts: number;
}

/** More than a node's limit of concurrent delegated tasks. */
const BURST_STEPS = 8;
const EVERY_MS = 2_000;
const CONCURRENT_MAX = 3;
const RUN_WALL_MS = 20_000;
const ASK_MS = 40_000;
const DRAIN_EVERY_MS = 4_000;
const DRAIN_FOR_MS = 800;
const DUPLICATE_SHARE = 0.15;
const DUPLICATE_DELAY_MS = 400;
/** Attempts allowed beyond the plan's, for lost threads. */
const FREE_ATTEMPTS = 2;
const RETRY = { minMs: 50, maxMs: 500 } as const;

export class DelegationWorkload {
  readonly #options: DelegationWorkloadOptions;
  #count = 0;
  #active = 0;
  #refused = 0;
  #isClosed = false;
  #onIdle: (() => void) | undefined;

  constructor(options: DelegationWorkloadOptions) {
    this.#options = options;
    this.#next();
    this.#drainPeriodically();
  }

  /** Delegates one step to any other node. Returns the error if it fails. */
  async probe(): Promise<string | undefined> {
    const place = { elsewhere: true };
    return this.#run({ skill: 'far-sum', place, workMs: 1, attempts: 1 });
  }

  /** Delegates one short step to `node`. Returns the error if it fails. */
  delegateTo(node: NodeId): Promise<string | undefined> {
    return this.#run({ skill: 'far-sum', place: { labels: { node } }, workMs: 1, attempts: 1 });
  }

  /**
   * Delegates more consecutive steps to `node` than it has slots, which exposes a leaked slot.
   * Returns the first error.
   */
  async delegateBurst(node: NodeId): Promise<string | undefined> {
    for (let step = 0; step < BURST_STEPS; step++) {
      const spec = {
        skill: 'far-sum',
        place: { labels: { node } },
        workMs: 1,
        attempts: 1,
      } as const;
      const reason = await this.#run(spec);
      if (reason !== undefined) return reason;
    }
    return undefined;
  }

  /**
   * Delegates long steps to `node` and one to any other node. Resolves when they have finished,
   * successfully or not.
   */
  async delegateLongSteps(node: NodeId): Promise<void> {
    const held = new Set(this.#options.node.skills().map(({ manifest }) => manifest.name));
    const skills = (['far-pay', 'far-book'] as const).filter((skill) => held.has(skill));
    const long = { workMs: 2_500, attempts: 1 };
    await Promise.all([
      ...skills.map((skill) => this.#run({ ...long, skill, place: { labels: { node } } })),
      this.#run({ ...long, skill: 'far-sum', place: { elsewhere: true } }),
    ]);
  }

  /** Starts no more work and waits for the work in progress. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#active > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
  }

  #next(): void {
    const { ports, isTroubled } = this.#options;
    const { random, timers } = ports;
    timers.after(-Math.log(1 - random.next()) * EVERY_MS, () => {
      if (this.#isClosed || !isTroubled()) return;
      const takesRuns = this.#options.node.facts().work === 'ready';
      if (takesRuns && this.#active < CONCURRENT_MAX) {
        if (random.next() < DUPLICATE_SHARE) void this.#sendDuplicate();
        else void this.#run(this.#draw());
      }
      this.#next();
    });
  }

  #draw(): TaskSpec {
    const { random } = this.#options.ports;
    const roll = random.next();
    const skill = (['far-sum', 'far-book', 'far-pay', 'far-keep'] as const)[
      Math.floor(random.next() * 4)
    ] as DelegatedSkill;
    const workMs = random.next() < 0.3 ? 500 + random.next() * 2_500 : random.next() * 60;
    const zone = roll < 0.6 ? 'odd' : 'even';
    const place = roll < 0.45 ? { elsewhere: true } : roll < 0.75 ? { labels: { zone } } : {};
    return { skill, place, workMs: Math.floor(workMs), attempts: 3 };
  }

  /** Executes one task. Returns the error if it fails. */
  async #run({ skill, place, workMs, attempts }: TaskSpec): Promise<string | undefined> {
    const length = skill === 'far-keep' ? 2 : 1;
    const task = this.#begin(skill, length * (attempts + FREE_ATTEMPTS));
    const input: DelegatedInput = { task, value: this.#count, workMs };
    // The second step must read what the first stored, whichever nodes execute them.
    const steps = Array.from({ length }, (_, at) => ({
      id: `s${at}`,
      skill,
      input,
      place,
      retry: { attempts, ...RETRY },
      ...(at > 0 ? { needs: [`s${at - 1}`] } : {}),
    }));
    const plan = { plan: task, steps, grants: DELEGATED_GRANTS, budget: { wallMs: RUN_WALL_MS } };
    const outcome = await this.#options.node.execute({
      target: { kind: 'plan', plan, folder: PLAN_FOLDER },
    });
    if (outcome.ok) this.#end(task, undefined, outcome.value === input.value);
    else this.#end(task, outcome.error, false);
    return outcome.ok ? undefined : `${outcome.error.code}: ${outcome.error.message}`;
  }

  /** Sends the same call to one node twice, like a retry after an unknown outcome. */
  async #sendDuplicate(): Promise<void> {
    const { node: self, ports } = this.#options;
    const { random, timers, clock } = ports;
    const others = self.facts().members.filter((node) => node !== self.id);
    const node = others[Math.floor(random.next() * others.length)];
    const found = await self.describe('far-book');
    const delegator = self.system.refAt(`skein://${self.id}/main/root/delegator`);
    if (node === undefined || !found.ok || !delegator.ok) return;
    const { value: skill } = found;
    const contract = contractOf(skill.manifest, { grants: DELEGATED_GRANTS, ceilings: [] });
    if (!contract.ok) return;
    const task = this.#begin('far-book', 1, 2);
    const value = this.#count;
    const workMs = 200;
    const invocation = {
      skill,
      ...contract.value,
      tenant: DEFAULT_TENANT,
      place: { labels: { node } },
      input: { task, value, workMs } as unknown as Json,
      attempt: 1,
      seed: task,
      task,
      startWallMs: Math.floor(clock.wallMs()),
    };
    const call = async (): Promise<void> => {
      const ref = delegator.value as RefOf<typeof delegatorActor>;
      const answer = await self.system.ask(ref, 'invoke', invocation, { timeoutMs: ASK_MS });
      if (answer.kind !== 'answered') return this.#end(task, answer.error, false);
      const { result } = answer.value;
      if (result.ok) this.#end(task, undefined, result.value === value);
      else this.#end(task, result.error, false);
    };
    void call();
    timers.after(random.next() * DUPLICATE_DELAY_MS, () => void call());
  }

  #begin(skill: DelegatedSkill, attempts: number, calls = 1): string {
    const { name, emit } = this.#options;
    const task = `${name} task ${++this.#count}`;
    this.#active += calls;
    emit({ kind: 'task began', task, effects: EFFECTS[skill], attempts, calls });
    return task;
  }

  #end(
    task: string,
    error: { readonly code: string; readonly details: unknown } | undefined,
    isRight: boolean,
  ): void {
    const { life, emit } = this.#options;
    const { code } = error ?? {};
    const { node } = Object(error?.details) as { readonly node?: string };
    const lost = code === 'DELEGATION_UNKNOWN' ? node : undefined;
    if (life.isAlive) emit({ kind: 'task ended', task, code, isRight, lost });
    if (--this.#active === 0) this.#onIdle?.();
  }

  /** Drains the node at random times and resumes it shortly afterwards. */
  #drainPeriodically(): void {
    const { name, ports, node, isTroubled, emit } = this.#options;
    const { random, timers } = ports;
    timers.after(-Math.log(1 - random.next()) * DRAIN_EVERY_MS, () => {
      if (this.#isClosed || !isTroubled()) return;
      void node.drain({ timeoutMs: DRAIN_FOR_MS }).then(({ ok }) => {
        const { work, members } = node.facts();
        // A node without other members has nowhere to hand its actors over to.
        if (ok && work === 'drained' && members.length > 1)
          emit({ kind: 'node drained', node: name });
      });
      timers.after(DRAIN_FOR_MS, () => {
        emit({ kind: 'node resumed', node: name });
        node.resume();
        if (this.#isClosed) return;
        void this.#emitRefusals();
        this.#drainPeriodically();
      });
    });
  }

  async #emitRefusals(): Promise<void> {
    const { name, node, emit, life } = this.#options;
    const { cluster } = await node.status();
    const refused = cluster?.delegation?.refusedToOthers ?? 0;
    if (refused > this.#refused && life.isAlive) emit({ kind: 'offer refused', by: name });
    this.#refused = refused;
  }
}
