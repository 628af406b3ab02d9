/**
 * The active virtual actors of a node. An activation that has had no message lately is only a small
 * record with its serialised state, and the least recently used are passivated when memory runs short.
 */
import type { TransientFeed } from './connections/transient-feed.ts';
import type { ActorPartition } from './storage/actor-partition.ts';
import type { TurnMeter } from './turn-meter.ts';

/** The partition that has an activation. */
export interface ActivationHome {
  readonly partition: ActorPartition;
  readonly meter: TurnMeter;
  readonly transient: Pick<TransientFeed, 'add' | 'positionOf' | 'read'>;
  readonly deactivate: (activation: Activation, reason: string) => void;
  readonly closeMailbox: (activation: Activation) => void;
  readonly becameBusy: () => void;
  readonly becameIdle: (activation: Activation, wantsPassivation: boolean) => void;
}

export class Activation {
  readonly key: string;
  readonly home: ActivationHome;
  /** The revision of its fencing token. */
  readonly revision: number;
  /** The state after the last turn. `ActivationList.setState` changes it. */
  text: string;
  /** False while the state is the initial one, and has never been written. */
  isStored: boolean;
  lastActiveMs = 0;
  /** Whether a message is waiting, being handled or being committed. */
  isBusy = false;
  isOver = false;
  /** Mirrors the stored pause, so that a turn need not read it. */
  isPaused = false;
  older: Activation | undefined = undefined;
  newer: Activation | undefined = undefined;

  constructor(key: string, home: ActivationHome, text: string, isStored: boolean) {
    this.key = key;
    this.home = home;
    this.revision = home.partition.nextNumber();
    this.text = text;
    this.isStored = isStored;
  }
}

/** An estimate that errs on the high side: a string may take two bytes per character. */
const RECORD_BYTES = 384;
const bytesOf = ({ key, text }: Activation): number =>
  RECORD_BYTES + 2 * (key.length + text.length);

/** The memory that the activations of all types share. */
export class ActivationBudget {
  readonly lists = new Set<ActivationList>();
  usedBytes = 0;
  readonly #maxBytes: number;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Passivates the least recently used idle actors until the rest fit. */
  trim(): void {
    while (this.usedBytes > this.#maxBytes) {
      let oldest: Activation | undefined;
      for (const list of this.lists) {
        const idle = list.values().find(({ isBusy }) => !isBusy);
        if (idle && (!oldest || idle.lastActiveMs < oldest.lastActiveMs)) oldest = idle;
      }
      if (!oldest) return;
      oldest.home.deactivate(oldest, 'the node has too many active actors');
    }
  }
}

/** The activations of one type, least recently used first. */
export class ActivationList {
  size = 0;
  readonly #budget: ActivationBudget;
  #oldest: Activation | undefined;
  #newest: Activation | undefined;

  constructor(budget: ActivationBudget) {
    this.#budget = budget;
    budget.lists.add(this);
  }

  /** The current activation may be removed meanwhile. */
  *values(): Generator<Activation> {
    for (let next = this.#oldest; next;) {
      const current = next;
      next = current.newer;
      yield current;
    }
  }

  add(activation: Activation, nowMs: number): void {
    this.#budget.usedBytes += bytesOf(activation);
    this.#budget.trim();
    this.size++;
    this.#append(activation, nowMs);
  }

  touch(activation: Activation, nowMs: number): void {
    this.#unlink(activation);
    this.#append(activation, nowMs);
  }

  setState(activation: Activation, text: string): void {
    this.#budget.usedBytes += 2 * (text.length - activation.text.length);
    activation.text = text;
    this.#budget.trim();
  }

  remove(activation: Activation): void {
    this.#budget.usedBytes -= bytesOf(activation);
    this.size--;
    this.#unlink(activation);
  }

  close(): void {
    this.#budget.lists.delete(this);
  }

  #append(activation: Activation, nowMs: number): void {
    activation.lastActiveMs = nowMs;
    activation.older = this.#newest;
    if (this.#newest) this.#newest.newer = activation;
    else this.#oldest = activation;
    this.#newest = activation;
  }

  #unlink(activation: Activation): void {
    const { older, newer } = activation;
    if (older) older.newer = newer;
    else this.#oldest = newer;
    if (newer) newer.older = older;
    else this.#newest = older;
    activation.older = undefined;
    activation.newer = undefined;
  }
}
