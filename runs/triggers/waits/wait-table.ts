/** The registered waits of a tenant. They are found by their run and, until they have an event, by their group. */
import type { VirtualStorage } from '../../../contracts/index.ts';
import { positionKey } from './kept-events.ts';
import type { WaitOwner } from './messages.ts';

/** The part of the actor's state that belongs to its waits. */
export interface WaitTableState {
  waitCount: number;
}

export interface WaitId extends WaitOwner {
  readonly step: string;
}

interface StoredWait {
  readonly name: string;
  readonly group: string;
  /** It takes the first event of its group after this position. */
  readonly after: number;
  /** The position of that event, which is held for it. */
  readonly event?: number;
}

export interface RegisteredWait extends WaitId, StoredWait {}

/** The most that the two rows of a wait take. */
export const WAIT_BYTES = 450;
const BY_RUN = 'wait/run/';
const BY_GROUP = 'wait/group/';

const pathOf = ({ run, epoch, step }: WaitId): string => `${run}/${epoch}/${step}`;

function idIn(key: string): WaitId {
  const [run, epoch = '', step = ''] = key.split('/').slice(-3);
  return { run: run as WaitId['run'], epoch, step };
}

const groupKeyOf = (wait: RegisteredWait): string =>
  `${BY_GROUP}${wait.group}/${positionKey(wait.after)}/${pathOf(wait)}`;

export class WaitTable {
  readonly #state: WaitTableState;
  readonly #storage: VirtualStorage;

  constructor(state: WaitTableState, storage: VirtualStorage) {
    this.#state = state;
    this.#storage = storage;
  }

  get({ run, epoch, step }: WaitId): RegisteredWait | undefined {
    const id = { run, epoch, step };
    const stored = this.#storage.get(BY_RUN + pathOf(id)) as StoredWait | undefined;
    return stored && { ...id, ...stored };
  }

  add(wait: RegisteredWait): void {
    const { name, group, after } = wait;
    this.#state.waitCount++;
    this.#storage.put(BY_RUN + pathOf(wait), { name, group, after });
    this.#storage.put(groupKeyOf(wait), 0);
  }

  /** Gives a wait its event, so that no later one finds it. */
  assign(wait: RegisteredWait, event: number): void {
    const { name, group, after } = wait;
    this.#storage.put(BY_RUN + pathOf(wait), { name, group, after, event });
    this.#storage.delete(groupKeyOf(wait));
  }

  delete(wait: RegisteredWait): void {
    this.#state.waitCount--;
    this.#storage.delete(BY_RUN + pathOf(wait));
    if (wait.event === undefined) this.#storage.delete(groupKeyOf(wait));
  }

  /** Returns the waits of a group that the event at a position ends. */
  before(group: string, position: number, limit: number): readonly RegisteredWait[] {
    const prefix = `${BY_GROUP}${group}/`;
    return this.#storage
      .range({ prefix, end: prefix + positionKey(position), limit })
      .flatMap(([key]) => this.get(idIn(key)) ?? []);
  }

  /** Returns whether a wait without an event has a group that starts with this text. */
  hasOpen(start: string): boolean {
    if (this.#state.waitCount === 0) return false;
    return this.#storage.range({ prefix: BY_GROUP + start, limit: 1 }).length > 0;
  }

  /** Returns the first waits of a run, in one epoch or in all. */
  ofRun(run: string, epoch: string | undefined, limit: number): readonly RegisteredWait[] {
    const prefix = `${BY_RUN}${run}/${epoch === undefined ? '' : `${epoch}/`}`;
    return this.#storage.range({ prefix, limit }).flatMap(([key]) => this.get(idIn(key)) ?? []);
  }

  /** Returns the owners of the first waits that follow those of the owner `after`. */
  ownersAfter(after: WaitOwner | null, limit: number): readonly WaitOwner[] {
    // The digit 0 is the character that follows the slash.
    const start = after ? `${BY_RUN}${after.run}/${after.epoch}0` : BY_RUN;
    const ids = this.#storage.range({ prefix: BY_RUN, start, limit }).map(([key]) => idIn(key));
    return [...new Map(ids.map(({ run, epoch }) => [`${run}/${epoch}`, { run, epoch }])).values()];
  }
}
