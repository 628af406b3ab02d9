/** Serves the requests that read a partition's actors without activating them, and those that import, repair and erase actors. */

import {
  type ActorInspection,
  type ActorListing,
  type ClientEventBatch,
  type ConnectionOpening,
  type ConnectionReport,
  type EndedSocket,
  errorOf,
  type FailingWorkList,
  type OpenedConnection,
  type PolledPage,
  type RepairResult,
  valueIn,
  within,
} from '../../contracts/index.ts';
import type { Row } from '../../store/index.ts';
import type { StoredState } from './actor-record.ts';
import type { Backlog, Ticket } from './backlog.ts';
import { type CensusPage, type CensusRequest, countPage } from './census.ts';
import type { ConnectionLeases } from './connections/connection-leases.ts';
import {
  connectionNamedLike,
  connectionRow,
  openConnectionsIn,
} from './connections/connection-rows.ts';
import { lastEventIn, readEvents } from './event-feed.ts';
import { FAILURES_MIN, type FailingRows } from './failing-rows.ts';
import { failingWorkIn } from './failing-work.ts';
import type { HostedType } from './hosted-type.ts';
import { DUE } from './live-actor.ts';
import { type LabelledStarts, messageDeletions, startDeletions } from './outbox.ts';
import type { Reminder } from './reminders.ts';
import { isPaused, type RepairHome, type RepairRequest, Repairs } from './repairs.ts';
import {
  compareTexts,
  FIELD,
  FIRST_OWN_FIELD,
  OUTBOX_KEY,
  OWN_FIELDS,
  withPrefix,
} from './storage/fields.ts';
import { type RowView, readField } from './storage/row-view.ts';
import { bytesOfTenant, countActors, mayHaveTenant, nextDeletions } from './storage/tenant-rows.ts';
import { type ActorSearch, type FoundActors, searchAmong, summaryIn } from './summaries.ts';
import type { FailedMessage } from './turn-causes.ts';
import { notHere, type VirtualAnswer } from './virtual-actor.ts';
import { formatVirtualAddress } from './virtual-address.ts';

/** The payload and the reply of each request. They travel like messages, under reserved types. */
export interface Requests {
  /** Waits up to `waitMs` for an event after `after`, or for a transient one after the position `since`. */
  readonly $events: readonly [
    { after?: number | undefined; since?: number | undefined; waitMs: number },
    PolledPage,
  ];
  readonly $connections: readonly [ConnectionReport, readonly EndedSocket[]];
  /** Passes a client's transient events to the other connections, unless its own has ended or the actor is paused. */
  readonly $relay: readonly [ClientEventBatch, null];
  /** Moves an open connection to the socket on which its client has resumed it. The reply is null if there is none. */
  readonly $resume: readonly [ConnectionOpening, OpenedConnection | null];
  readonly $inspect: readonly [null, ActorInspection];
  readonly $list: readonly [
    { prefix: string; after: string; limit: number },
    readonly ActorListing[],
  ];
  readonly $search: readonly [ActorSearch, FoundActors];
  /** Counts one page of the durable actors whose keys start with a prefix. */
  readonly $census: readonly [CensusRequest, CensusPage];
  /** Lists all failing work of one actor, or without a key what keeps failing among the keys with a prefix. */
  readonly $failing: readonly [prefix: string, FailingWorkList];
  readonly $repair: readonly [RepairRequest, RepairResult];
  /** Stores an actor's rows, and replies with false if the partition has that actor already. */
  readonly $import: readonly [readonly Row[], boolean];
  /** Returns the size of a tenant's actors. */
  readonly $measure: readonly [tenant: string, number];
  /** Deletes some of a tenant's rows, and replies with the number of actors, or with null if no row was left. */
  readonly $erase: readonly [tenant: string, number | null];
  /** Deletes starts of runs from the outbox and the cluster's storage, and replies with their number. */
  readonly $withdraw: readonly [LabelledStarts, number];
  /** Removes a tenant's deleted rows from the cluster's storage. */
  readonly $purge: readonly [tenant: string, null];
}

const REQUESTS: ReadonlySet<string> = new Set<keyof Requests>([
  '$events',
  '$connections',
  '$relay',
  '$resume',
  '$inspect',
  '$list',
  '$search',
  '$census',
  '$failing',
  '$repair',
  '$import',
  '$measure',
  '$erase',
  '$withdraw',
  '$purge',
]);

export const isRequest = (type: string): type is keyof Requests => REQUESTS.has(type);

interface Home extends RepairHome {
  readonly failing: FailingRows;
  readonly leases: Pick<ConnectionLeases, 'report'>;
  readonly backlogOf: (key: string) => Backlog | undefined;
}

export const LIST_MAX = 1_000;
const WAIT_MS_MAX = 30_000;
const MAILBOX_SHOWN = 20;

/** The message of a durable actor is an envelope, which names the method. */
function methodOf({ type, payload }: Pick<Ticket, 'type' | 'payload'>): string {
  if (type === DUE)
    return String(payload).startsWith(FIELD.reminder) ? '(reminder)' : '(retried message)';
  const isEnvelope = type === 'message' && typeof payload === 'object' && payload !== null;
  return isEnvelope && 'type' in payload && typeof payload.type === 'string'
    ? payload.type.slice(0, 64)
    : type;
}

export class PartitionRequests {
  readonly #home: Home;
  readonly #type: HostedType;
  readonly #repairs: Repairs;
  /** The subscribers that wait for each actor's next event. */
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(home: Home, type: HostedType) {
    this.#home = home;
    this.#type = type;
    this.#repairs = new Repairs(home, type);
  }

  /** Never rejects. */
  async serve(type: keyof Requests, key: string, payload: unknown): Promise<VirtualAnswer> {
    if (type === '$repair') return this.#repairs.serve(key, payload as RepairRequest);
    let answer: VirtualAnswer;
    try {
      const value = await this.#serve(type, key, payload as never);
      answer =
        value === undefined ? notHere('the request must be repeated') : { kind: 'answered', value };
    } catch (thrown) {
      answer = { kind: 'refused', error: errorOf(thrown) };
    }
    // An error can reveal the rows too.
    const synced = await this.#home.partition.synced();
    return synced.ok ? answer : { kind: 'refused', error: synced.error };
  }

  committed(rows: readonly Row[]): void {
    if (this.#waiting.size === 0) return;
    for (const [key, field] of rows) if (field === FIELD.feed) this.wake(key);
  }

  /** Answers the subscribers that wait for an actor's next event. */
  wake(key: string): void {
    for (const wake of this.#waiting.get(key) ?? []) wake();
  }

  close(): void {
    for (const waiters of this.#waiting.values()) for (const wake of waiters) wake();
  }

  #serve(type: keyof Requests, key: string, payload: never): unknown {
    if (type === '$events') return this.#events(key, payload);
    if (type === '$connections') return this.#home.leases.report(payload);
    if (type === '$relay') return this.#relay(key, payload);
    if (type === '$resume') return this.#resume(key, payload);
    if (type === '$inspect') return this.#inspect(key);
    if (type === '$failing') return this.#failing(key, payload);
    if (type === '$search') return this.#search(payload);
    if (type === '$census') return this.#census(payload);
    if (type === '$measure') return bytesOfTenant(this.#home.partition.rows, payload);
    if (type === '$erase') return this.#erase(payload);
    if (type === '$withdraw') return this.#withdraw(payload);
    if (type === '$purge') return this.#purge(payload);
    return type === '$list' ? this.#list(payload) : this.#store(key, payload);
  }

  /** Leaves out the changes that are not written yet. */
  #written(key: string): RowView {
    const { rows } = this.#home.partition;
    return { get: (field) => rows.get(key, field), range: (range) => rows.range(key, range) };
  }

  async #events(
    key: string,
    { after, since, waitMs }: Requests['$events'][0],
  ): Promise<PolledPage | undefined> {
    const actor = formatVirtualAddress({ kind: this.#type.definition.kind, key });
    const read = (): PolledPage => {
      const durable = valueIn(readEvents(actor, this.#written(key), after));
      if (since === undefined) return durable;
      const lastRead = durable.events.at(-1)?.sequence ?? durable.last;
      return { ...durable, ...this.#home.transient.read(key, since, lastRead) };
    };
    const page = read();
    if (page.events.length > 0 || page.since !== since || !(waitMs > 0)) return page;
    const { promise, resolve } = Promise.withResolvers<void>();
    const waiters = this.#waiting.get(key) ?? new Set();
    this.#waiting.set(key, waiters.add(resolve));
    await within(this.#type.ports.timers, Math.min(waitMs, WAIT_MS_MAX), promise);
    waiters.delete(resolve);
    if (waiters.size === 0) this.#waiting.delete(key);
    return this.#home.partition.isHeld ? read() : undefined;
  }

  #relay(key: string, { from, events }: ClientEventBatch): null {
    const view = this.#written(key);
    const sender = connectionNamedLike(view, from);
    if (sender?.id !== from || sender.closeReason !== undefined || isPaused(view)) return null;
    this.#home.transient.add(
      key,
      events.map((event) => ({ ...event, from })),
      lastEventIn(view),
    );
    return null;
  }

  /** It does not wait in the mailbox, because the connection would end as lost during a long turn or a pause. */
  #resume(
    key: string,
    { id: wanted, gateway, socket }: ConnectionOpening,
  ): OpenedConnection | null {
    const { partition } = this.#home;
    const stored = connectionNamedLike(partition.view(key), wanted);
    if (!stored || stored.closeReason !== undefined) return null;
    const nowMs = Math.floor(this.#type.ports.clock.wallMs());
    void partition.commit([connectionRow(key, { ...stored, gateway, socket }, nowMs)]);
    const { id, after, since, clientEvents = [] } = stored;
    return { id, after, since, clientEvents };
  }

  #inspect(key: string): ActorInspection {
    const view = this.#written(key);
    let isTruncated: true | undefined;
    const valuesOf = <T>(prefix: string): (T & { readonly id: string })[] => {
      const rows = [...Iterator.from(view.range(withPrefix(prefix))).take(LIST_MAX + 1)];
      if (rows.length > LIST_MAX) isTruncated = true;
      return rows
        .slice(0, LIST_MAX)
        .map(([field, text]) => ({ id: field.slice(prefix.length), ...JSON.parse(text) }));
    };
    const reminders = valuesOf<Reminder>(FIELD.reminder).map(
      ({ name, dueAtMs, everyMs, payload, retry }) => ({
        name,
        dueAtMs,
        everyMs,
        payload,
        failures: retry?.failures,
        reason: retry?.reason,
        retryAtMs: retry?.atMs,
      }),
    );
    const connections = [...openConnectionsIn(view).take(LIST_MAX + 1)];
    if (connections.length > LIST_MAX) isTruncated = true;
    const backlog = this.#home.backlogOf(key);
    const address = formatVirtualAddress({ kind: this.#type.definition.kind, key });
    const inspection = {
      ...this.#listing(key),
      ...readField<StoredState>(view, FIELD.state),
      paused: readField(view, FIELD.paused),
      reminders,
      failedMessages: valuesOf<FailedMessage>(FIELD.failedMessage),
      connections: connections.length > 0 ? connections.slice(0, LIST_MAX) : undefined,
      isTruncated,
      storageBytes: readField<number>(view, FIELD.size) ?? 0,
      lastEvent: lastEventIn(view),
      queued: backlog?.size ?? 0,
      mailbox: backlog?.first(MAILBOX_SHOWN).map(methodOf) ?? [],
      recentTurns: this.#type.recentTurns.of(address),
    };
    // A local caller gets the same plain data as a remote one.
    return JSON.parse(JSON.stringify(inspection));
  }

  #failing(only: string, prefix: string): FailingWorkList {
    const { definition, hasTenants } = this.#type;
    const { keys, isTruncated } =
      only === '' ? this.#home.failing.keysWith(prefix) : { keys: [only], isTruncated: false };
    const all = keys.values().flatMap((key) => {
      const view = this.#written(key);
      const actor = { kind: definition.kind, key, isPaused: isPaused(view) };
      return failingWorkIn(view, hasTenants)
        .filter(({ failures }) => only !== '' || failures >= FAILURES_MIN)
        .map((work) => ({ ...actor, ...work }));
    });
    const { blocked } = this.#home.outbox;
    const sent =
      only === '' ? blocked.search({ prefix }, FAILURES_MIN) : blocked.search({ key: only });
    // The pause of a sender does not hold up what it has sent.
    const undelivered = sent.found.map(({ work }) => ({
      kind: definition.kind,
      isPaused: false,
      ...work,
    }));
    const failing = [...all.take(LIST_MAX + 1), ...undelivered];
    return {
      failing: failing.slice(0, LIST_MAX),
      isTruncated: isTruncated || sent.isTruncated || failing.length > LIST_MAX,
    };
  }

  #list({ prefix, after, limit }: Requests['$list'][0]): readonly ActorListing[] {
    const keys = this.#storedKeys(prefix, after).take(Math.min(limit, LIST_MAX));
    return Array.from(keys, (key) => this.#listing(key));
  }

  #search(search: ActorSearch): FoundActors {
    const keys = this.#storedKeys(search.prefix, search.after);
    return searchAmong(
      keys.map((key) => this.#listing(key)),
      search,
    );
  }

  #census({ prefix, after, handlers }: CensusRequest): CensusPage {
    return countPage(this.#storedKeys(prefix, after), (key) => this.#written(key), handlers);
  }

  *#storedKeys(prefix: string, after: string): Generator<string> {
    let key = this.#firstStored(compareTexts(prefix, after) > 0 ? prefix : `${after}\0`);
    for (; key?.startsWith(prefix); key = this.#firstStored(`${key}\0`)) yield key;
  }

  /** The first step avoids a scan of all the events and receipts of a busy actor. */
  #firstStored(from: string): string | undefined {
    const { rows } = this.#home.partition;
    const key = rows.firstKey(from);
    if (key === undefined) return undefined;
    const [own] = rows.range(key, OWN_FIELDS);
    return own ? key : rows.firstKey(`${key}\0`, FIRST_OWN_FIELD);
  }

  #listing(key: string): ActorListing {
    const summary = this.#type.hasTenants ? summaryIn(this.#written(key)) : undefined;
    return {
      key,
      node: this.#type.system.node,
      isActive: this.#home.activationOf(key) !== undefined,
      ...(summary && { summary }),
    };
  }

  async #erase(tenant: string): Promise<number | null> {
    const { partition } = this.#home;
    const deactivate = (): void => {
      for (const activation of this.#type.activations.values())
        if (activation.home === this.#home && activation.key.startsWith(`${tenant}/`))
          this.#home.deactivate(activation, 'its tenant was deleted');
    };
    deactivate();
    valueIn(await partition.settled());
    const own = nextDeletions(partition.rows, tenant);
    const deletions = own.length > 0 ? own : messageDeletions(partition, tenant);
    if (deletions.length === 0) return null;
    // A reminder may have activated an actor meanwhile.
    deactivate();
    valueIn(await partition.commit(deletions));
    return countActors(deletions);
  }

  async #withdraw(starts: LabelledStarts): Promise<number> {
    const { partition } = this.#home;
    valueIn(await partition.settled());
    const deletions = startDeletions(partition, starts);
    if (deletions.length === 0) return 0;
    valueIn(await partition.commit(deletions));
    await this.#purge(starts.tenant);
    return deletions.length;
  }

  async #purge(tenant: string): Promise<null> {
    const { partition } = this.#home;
    valueIn(await partition.purge(mayHaveTenant(partition.rows, 'tombstones', tenant)));
    return null;
  }

  async #store(key: string, rows: readonly Row[]): Promise<boolean | undefined> {
    const home = this.#home;
    const [known] = home.partition.view(key).range({ ...OWN_FIELDS, from: '' });
    if (known && key !== OUTBOX_KEY)
      return (await home.partition.durable(key)).ok ? false : undefined;
    const activation = home.activationOf(key);
    if (activation?.isBusy) return undefined;
    if (activation) home.deactivate(activation, 'its stored state was imported');
    const own = rows.map(([, field, value, dueAtMs]): Row => [key, field, value, dueAtMs ?? null]);
    return (await home.partition.commit(own)).ok || undefined;
  }
}
