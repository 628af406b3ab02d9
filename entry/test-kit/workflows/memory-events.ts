/** Keeps the events of a test's tenant in memory, with the rules of a node. They outlive a restart of the engine. */
import {
  decodeValue,
  type Json,
  type Result,
  success,
  type TenantId,
  type VirtualStorage,
} from '../../../contracts/index.ts';
import {
  deliverWaitNotice,
  EventMatcher,
  emptyMatcher,
  type RunDeliveries,
  type RunEvents,
} from '../../../runs/index.ts';
import type { SkippedTime } from './skipped-time.ts';
import type { PublishedByWorkflow } from './test-workflow-types.ts';

const RETRY_MS = 100;

/** The matcher reads no range in reverse, and all its keys are ASCII. */
function memoryStorage(): VirtualStorage {
  const rows = new Map<string, string>();
  return {
    get: (key) => (rows.has(key) ? JSON.parse(rows.get(key) ?? '') : undefined),
    put: (key, value) => void rows.set(key, JSON.stringify(value)),
    delete: (key) => rows.delete(key),
    range: ({ prefix = '', start = '', end, limit } = {}) =>
      [...rows]
        .filter(([key]) => key.startsWith(prefix) && key >= start && (!end || key < end))
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .slice(0, limit)
        .map(([key, json]) => [key, JSON.parse(json)]),
  };
}

export class MemoryEvents implements RunEvents {
  /** The events that the workflow and its relatives have published. */
  readonly published: PublishedByWorkflow[] = [];
  readonly #time: SkippedTime;
  readonly #deliver: RunDeliveries['deliver'];
  readonly #state = emptyMatcher();
  readonly #storage = memoryStorage();
  readonly #known = new Set<string>();

  constructor(time: SkippedTime, deliver: RunDeliveries['deliver']) {
    this.#time = time;
    this.#deliver = deliver;
  }

  readonly publish: RunEvents['publish'] = async (tenant, { name, id, payload }) => {
    if (this.accept(tenant, { name, id }, payload ?? null))
      this.published.push({ name, id, payload: decodeValue(payload ?? null) });
    return success(undefined);
  };

  readonly wait: RunEvents['wait'] = async (tenant, request) => this.#matcher(tenant).wait(request);

  readonly release: RunEvents['release'] = async (tenant, release) => {
    for (let hasMore = true; hasMore;) hasMore = this.#matcher(tenant).release(release);
    return success(undefined);
  };

  /** Returns false for a repeat. */
  accept(
    tenant: TenantId,
    { name, id }: { readonly name: string; readonly id: string },
    payload: Json,
  ): boolean {
    if (this.#known.has(`${name} ${id}`)) return false;
    this.#known.add(`${name} ${id}`);
    const matcher = this.#matcher(tenant);
    matcher.offer({ name, id, runs: [], labels: [] }, payload);
    while ((matcher.upkeepAtMs ?? Infinity) <= this.#time.clock.wallMs()) matcher.upkeep();
    return true;
  }

  #matcher(tenant: TenantId): EventMatcher {
    return new EventMatcher(this.#state, {
      storage: this.#storage,
      nowMs: this.#time.clock.wallMs(),
      admit: () => success(undefined),
      notify: (release) => {
        const notice = { ...release, isWaitNotice: true, sender: { tenant } } as const;
        const parts = { deliver: this.#deliver, release: this.release };
        this.#time.timers.immediate(() => this.#repeat(() => deliverWaitNotice(notice, parts)));
      },
    });
  }

  #repeat(send: () => Promise<Result<void>>): void {
    void send().then(({ ok }) => ok || this.#time.timers.after(RETRY_MS, () => this.#repeat(send)));
  }
}
