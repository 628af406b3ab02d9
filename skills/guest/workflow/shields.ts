/** Decides which of the code's calls and waits a cancellation spares. */
import { currentScope, shielded } from './scope.ts';
import type { Task } from './tasks.ts';

/** Protects a call or a wait while it is open. */
export interface Shield {
  readonly isOpen: boolean;
}

export const PERMANENT_SHIELD: Shield = { isOpen: true };

/** Returns whether a shielded block has started a wait, or awaits it. */
export const servesShield = (wait: {
  readonly shield?: Shield | undefined;
  readonly task: Task;
}): boolean =>
  wait.shield?.isOpen === true || wait.task.dependents().some(({ scope }) => scope.isShielded);

export class Shields {
  /** In runtime version 1, a block shields whatever any branch starts meanwhile, and for good. */
  isGlobal = false;
  readonly #onClosed: () => void;
  #blocks = 0;
  /** Blocks that overlap share a shield, because a queue may run the work of one in the scope of another. */
  #shared = { isOpen: false };

  constructor(onClosed: () => void) {
    this.#onClosed = onClosed;
  }

  get isAnyOpen(): boolean {
    return this.#blocks > 0;
  }

  /** The shield of the code that is executing. */
  get current(): Shield | undefined {
    if (!this.isAnyOpen) return undefined;
    if (this.isGlobal) return PERMANENT_SHIELD;
    return currentScope().isShielded ? this.#shared : undefined;
  }

  readonly run = async (work: () => unknown): Promise<unknown> => {
    if (this.#blocks++ === 0) this.#shared = { isOpen: true };
    try {
      return await shielded(work);
    } finally {
      this.#shared.isOpen = --this.#blocks > 0;
      if (!this.isAnyOpen) this.#onClosed();
    }
  };
}
