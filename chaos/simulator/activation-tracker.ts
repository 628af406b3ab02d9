/** Tracks every activation of every key in true simulated time. No node has this global view. */

import type { Hold } from '../../cluster/index.ts';
import type { Fact } from '../checkers/checker.ts';
import type { SimulatedLife } from '../environment/index.ts';

export interface Copy {
  readonly copy: string;
  readonly key: string;
  readonly life: SimulatedLife;
  readonly hold: Pick<Hold, 'token' | 'remainingMs'>;
}

export class Copies {
  readonly #hear: (fact: Fact) => void;
  readonly #copies = new Map<string, Set<Copy>>();
  readonly #told = new Map<string, string>();

  constructor(hear: (fact: Fact) => void) {
    this.#hear = hear;
  }

  /** Registers an activation and returns a function that ends it. */
  begin(copy: Copy): () => void {
    const { key, hold, life } = copy;
    const copies = this.#copies.get(key) ?? new Set();
    this.#copies.set(key, copies.add(copy));
    this.#hear({ kind: 'copy began', copy: copy.copy, key, ...hold.token });
    this.look(key);
    life.onDeath(() => copies.delete(copy) && this.look(key));
    return () => {
      if (!copies.delete(copy)) return;
      this.#hear({ kind: 'copy ended', copy: copy.copy });
      this.look(key);
    };
  }

  /** Emits the key's current holders if they have changed. */
  look(key: string): void {
    const holding = [...(this.#copies.get(key) ?? [])].filter(
      ({ life, hold }) => life.isAlive && hold.remainingMs() > 0,
    );
    const copies = holding.map(({ copy }) => copy);
    const told = copies.join(' ');
    if (told === (this.#told.get(key) ?? '')) return;
    this.#told.set(key, told);
    this.#hear({ kind: 'held', key, copies });
  }

  lookAtAll(): void {
    for (const key of this.#copies.keys()) this.look(key);
  }
}
