/** What an HTTP gateway needs from a node to serve actor tokens and subscriptions. */

import { hkdfSync } from 'node:crypto';
import { moduleKey, splitActorKey, storedName } from '../../actors/index.ts';
import {
  type ActorEvent,
  type ActorSockets,
  type ClientEventBatch,
  type ConnectionReport,
  type EndedSocket,
  errorOf,
  failure,
  type PolledPage,
  type Ports,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import type { ReadStream, RunDeliveries } from '../../runs/index.ts';
import { type ActorLocator, hasNoHost } from './actor-locator.ts';

/** A long poll for the events of one actor. */
export interface EventPoll {
  readonly kind: string;
  /** The key, with its tenant prefix. */
  readonly key: string;
  /** Without it, the page holds only the latest sequence. */
  readonly after?: number | undefined;
  /** Set for a connection, which also gets the transient events after this position. */
  readonly since?: number | undefined;
  /** How long to wait if there is no event yet. */
  readonly waitMs: number;
}

/** An actor as a gateway names it: its key has the tenant prefix. */
type NamedActor = Pick<EventPoll, 'kind' | 'key'>;

/** The sockets that a gateway holds. */
export type GatewayReport = ConnectionReport<ActorSockets & NamedActor>;

export type GatewayRelay = ClientEventBatch & NamedActor;

/** A gateway's count of its subscriptions. It has no metrics endpoint, so a node exports them. */
export interface SubscriptionReport {
  readonly gateway: string;
  readonly open: number;
  /** How many of the open subscriptions are connections. A gateway of an earlier release has none. */
  readonly connections?: number;
  /** Slow subscribers that were disconnected since the last report. */
  readonly slow: number;
  /** Subscriptions that were refused at the limit since the last report. */
  readonly refused: number;
}

/** A gateway that has not reported for this long has stopped, or reports to another node. */
const REPORT_VALID_MS = 30_000;
/** A gateway holds one page for each subscriber that lags. A page has at least one event. */
const PAGE_CHARACTERS = 256 * 1024;
const LOCATE_MS = 10_000;
/** How long the poll of an open subscription waits for a host, before the gateway polls again. */
const HOST_WAIT_MS = 2_000;
const NO_HOST_CODES: ReadonlySet<string> = new Set(['SKILL_NOT_FOUND', 'VIRTUAL_UNREACHABLE']);
/** Shared, because `abort()` without a reason captures a stack trace each time. */
const POLL_ENDED = new Error('the poll ended');

/** Derives the key that signs actor tokens from the cluster's data key, or from a single node's key. */
export const tokenKeyFrom = (secret: Uint8Array): Uint8Array =>
  new Uint8Array(hkdfSync('sha256', secret, '', 'skein actor tokens 1', 32));

export class GatewaySupport {
  /** Returns the ID for a run that the caller starts at once, so that its client can learn it first. */
  readonly reserveRunId: () => RunId;
  /** Sends a request to a run as `ctx.runs` does, so that it takes effect once. */
  readonly deliver: RunDeliveries['deliver'];
  readonly readStream: ReadStream;
  readonly #tokenKeys: () => readonly Uint8Array[];
  readonly #actors: () => ActorLocator;
  readonly #ports: Pick<Ports, 'clock' | 'timers'>;
  readonly #gateways = new Map<
    string,
    { readonly open: number; readonly connections: number; readonly atMs: number }
  >();
  #slow = 0;
  #refused = 0;

  constructor(
    tokenKeys: () => readonly Uint8Array[],
    actors: () => ActorLocator,
    ports: Pick<Ports, 'clock' | 'timers'>,
    runs: Pick<GatewaySupport, 'reserveRunId' | 'deliver' | 'readStream'>,
  ) {
    this.reserveRunId = runs.reserveRunId;
    this.deliver = runs.deliver;
    this.readStream = runs.readStream;
    this.#tokenKeys = tokenKeys;
    this.#actors = actors;
    this.#ports = ports;
  }

  /** It is a method so that logging the node does not print the key. */
  tokenKey(): string {
    return this.tokenKeys()[0] ?? '';
  }

  /** Returns the keys whose tokens are valid. The first signs new ones, and the others exist only during a rotation. */
  tokenKeys(): readonly string[] {
    return this.#tokenKeys().map((key) => Buffer.from(key).toString('base64url'));
  }

  /** Returns the next events, or none after `waitMs`. Fails as `NodeActors.locate` and `ActorQueries` do. */
  async poll(poll: EventPoll): Promise<Result<PolledPage>> {
    const { kind, after, waitMs } = poll;
    const isOpen = after !== undefined && waitMs > 0;
    const actors = this.#actors();
    const located = await actors.locate(
      { kind, ...splitActorKey(poll.key) },
      {
        timeoutMs: LOCATE_MS,
        hostWaitMs: isOpen ? HOST_WAIT_MS : undefined,
        api: { events: true },
      },
    );
    // An open subscription outlasts a restart of all the type's hosts.
    if (!located.ok)
      return isOpen && NO_HOST_CODES.has(located.error.code)
        ? success({ events: [], last: after })
        : located;
    const page = await this.#read({ ...poll, kind: located.value.kind, key: located.value.key });
    // The events may come from a host that has replaced the one which exposed them.
    return located.value.refuse(actors.virtual.accessOf(located.value.kind)) ?? page;
  }

  /** Passes on a gateway's report, and returns the sockets that no longer carry a connection. */
  async reportConnections(report: GatewayReport): Promise<readonly EndedSocket[]> {
    const actors = report.actors.map((actor) => ({ ...actor, ...this.#storedAddressOf(actor) }));
    return this.#actors().virtual.gatewayRequests.report({ ...report, actors });
  }

  /** Passes a client's transient events to the owner of their actor, unless that is halted. */
  async relay({ from, events, ...actor }: GatewayRelay): Promise<null> {
    const { tenant } = splitActorKey(actor.key);
    if (this.#actors().isHalted?.(actor.kind, tenant)) return null;
    await this.#actors().virtual.gatewayRequests.relay(this.#storedAddressOf(actor), {
      from,
      events,
    });
    return null;
  }

  #storedAddressOf({ kind, key }: NamedActor): NamedActor {
    const name = storedName({ kind, ...splitActorKey(key) }, this.#actors().isSharedKind);
    return { kind: name.kind, key: moduleKey(name.tenant, name.key) };
  }

  async #read({ kind, key, after, since, waitMs }: EventPoll): Promise<Result<PolledPage>> {
    const { queries, gatewayRequests } = this.#actors().virtual;
    if (after === undefined || waitMs === 0) {
      const page = await queries.events(kind, key, after);
      if (page.ok) return success({ ...page.value, events: bounded(page.value.events) });
      return hasNoHost(page.error)
        ? failure('SKILL_NOT_FOUND', { skill: kind, isActor: true })
        : page;
    }
    const waiting = new AbortController();
    const timer = this.#ports.timers.after(waitMs, () => waiting.abort(POLL_ENDED));
    try {
      const page = await gatewayRequests.awaitEvents(
        { kind, key },
        { after, since },
        waiting.signal,
      );
      if (!page) return success({ events: [], last: after });
      // The transient events of a page follow its last durable one, so that must not be cut off.
      return success(page.transient?.length ? page : { ...page, events: bounded(page.events) });
    } catch (thrown) {
      return { ok: false, error: errorOf(thrown) };
    } finally {
      timer.cancel();
    }
  }

  report({ gateway, open, connections = 0, slow, refused }: SubscriptionReport): void {
    if (open === 0) this.#gateways.delete(gateway);
    else this.#gateways.set(gateway, { open, connections, atMs: this.#ports.clock.monotonicMs() });
    this.#slow += slow;
    this.#refused += refused;
  }

  /** Returns the sums over the gateways that report to this node. */
  subscriptions(): Required<Omit<SubscriptionReport, 'gateway'>> {
    const oldestMs = this.#ports.clock.monotonicMs() - REPORT_VALID_MS;
    const sums = { open: 0, connections: 0, slow: this.#slow, refused: this.#refused };
    for (const [gateway, { atMs }] of this.#gateways)
      if (atMs < oldestMs) this.#gateways.delete(gateway);
    for (const { open, connections } of this.#gateways.values()) {
      sums.open += open;
      sums.connections += connections;
    }
    return sums;
  }
}

function bounded(events: readonly ActorEvent[]): readonly ActorEvent[] {
  let size = 0;
  const end = events.findIndex((event) => {
    size += JSON.stringify(event).length;
    return size > PAGE_CHARACTERS;
  });
  return end < 0 ? events : events.slice(0, Math.max(1, end));
}
