/** The random choices of one scenario. Each seed enables only some features, so that those meet often. */
import { seededRandom } from '../../../chaos/environment/index.ts';
import type { Random } from '../../../contracts/index.ts';
import { WORKFLOWS, type WorkflowName } from './releases.ts';
import type { Job, Step } from './scenario.ts';

const DEPTH_MAX = 2;

export class Draws {
  readonly workflows: WorkflowName[];
  readonly actorKinds = ['wallet'];
  readonly #random: Random;
  readonly #steps: Step['kind'][];
  #jobs = 0;
  #work = 0;

  constructor(seed: number) {
    this.#random = seededRandom(`lifecycle/${seed}`);
    this.workflows = this.list(1, 2, () => this.pick(WORKFLOWS));
    this.#steps = [
      'call',
      'call',
      ...this.some(['sleep', 'signal', 'child', 'parallel'] as const),
      ...this.some(this.some(['mail', 'patch', 'abort', 'timeout'] as const)),
      ...this.some(['credit', 'spawn'] as const),
    ];
    // The model of deployments shares this class, and one more draw would change the scenarios of its planted bugs.
    if (seededRandom(`lifecycle/listen/${seed}`).next() < 0.6) this.#steps.push('listen');
  }

  useModel(): void {
    this.#steps.push('consult');
  }

  useTills(): void {
    this.#steps.push('book');
    this.actorKinds.push('till', 'till');
  }

  chance(probability: number): boolean {
    return this.#random.next() < probability;
  }

  between(least: number, most: number): number {
    return least + Math.floor(this.#random.next() * (most - least + 1));
  }

  pick<T>(items: readonly T[]): T {
    return items[this.between(0, items.length - 1)];
  }

  some<T>(items: readonly T[]): T[] {
    return items.filter(() => this.chance(0.6));
  }

  list<T>(least: number, most: number, draw: () => T): T[] {
    return Array.from({ length: this.between(least, most) }, draw);
  }

  /** Returns the ID of one of the latest jobs. */
  recentJob(): string {
    return `j${this.between(Math.max(1, this.#jobs - 4), this.#jobs)}`;
  }

  newJobId(): string {
    return `j${++this.#jobs}`;
  }

  newWorkId(): string {
    return `w${++this.#work}`;
  }

  newJob(): Job {
    return {
      id: this.newJobId(),
      key: this.chance(0.85) ? 'a' : 'b',
      ...(this.chance(0.15) && { priority: 1 }),
      ...(this.chance(0.7) && { hasHandlers: true }),
      ...(this.chance(0.3) && { deposits: [] }),
      ...(this.chance(0.15) && { startWithinMs: this.pick([10, 1_000, 5_000]) }),
      rounds: this.#rounds(0),
    };
  }

  #rounds(depth: number): Step[][] {
    return this.list(1, this.chance(0.5) ? 3 - depth : 1, () => this.#sequence(depth));
  }

  #sequence(depth: number): Step[] {
    return this.list(1, 2, () => this.#step(depth));
  }

  #step(depth: number): Step {
    const kind = this.pick(this.#steps);
    if (kind === 'signal' || kind === 'mail' || kind === 'patch' || kind === 'consult')
      return { kind };
    if (kind === 'credit' || kind === 'spawn' || kind === 'book') return { kind };
    if (kind === 'listen') return { kind, isEarly: this.chance(0.5) };
    if (kind === 'abort' || kind === 'timeout') return { kind, ms: this.pick([10, 500, 3_000]) };
    if (kind === 'sleep') return { kind, ms: this.pick([500, 3_000, 3_000, 45_000]) };
    if (kind === 'parallel' && depth < DEPTH_MAX)
      return { kind, branches: this.list(2, 3, () => this.#sequence(depth + 1)) };
    if (kind === 'child' && depth < DEPTH_MAX) {
      const workflow = this.chance(0.7) ? 'plain' : this.pick(this.workflows);
      return { kind, workflow, rounds: this.#rounds(depth + 1) };
    }
    return {
      kind: 'call',
      tool: this.chance(0.01) ? 'chrage' : this.pick(['charge', 'charge', 'ship', 'invoice']),
      ms: this.chance(0.06) ? 12_000 : this.pick([0, 20, 300, 1_500]),
      ...(this.chance(0.2) && { retries: true }),
    };
  }
}
