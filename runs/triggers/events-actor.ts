/**
 * The actor that holds one tenant's events until all their runs have started. The publishing node
 * starts the runs and reports back. The actor's reminder starts whatever is left. It also has the
 * waits of runs for events, which `waits/` implements.
 */
import { hash } from 'node:crypto';
import { splitActorKey } from '../../actors/index.ts';
import { defineVirtualActor, type VirtualContext } from '../../cluster/index.ts';
import {
  EVENT_ID_LABEL,
  EVENT_LABEL,
  type EventRun,
  type Json,
  LIMITS,
  type PublishedEvent,
  type TenantId,
  type TraceHeaders,
  tenantOverload,
  valueIn,
  type WebhookDelivery,
} from '../../contracts/index.ts';
import type { NewEvent, PageRequest } from '../../contracts/schemas.ts';
import { readStartBy, refuseBeforeUpgrade } from '../engine/run/start-deadline.ts';
import type { RunTarget } from '../erasure/erase-runs.ts';
import { PARENT_LABEL } from '../workflow/definition.ts';
import { DeliveryLog, type RepeatRule, UNWANTED } from './delivery-log.ts';
import { DueTable, emptyTable, type TableState } from './due-table.ts';
import { type PackedPayload, unpackPayload } from './packed-payload.ts';
import {
  ERROR_BYTES,
  START_MS,
  type StartError,
  startOnce,
  type TriggerParts,
  triggeredRunId,
} from './triggered-start.ts';
import { reservedBytes, type StateWithWaits, withMatcher } from './waits/actor-waits.ts';
import type { KeptErasure, WaitRelease, WaitRequest } from './waits/messages.ts';

type EventId = Pick<NewEvent, 'name' | 'id'>;
/** How the start of one subscriber has ended. */
type Attempt = { readonly workflow: string; readonly error: StartError | null };

/** Of the events with one name and this ID, only `limit` start runs while the actor has their receipts. */
export interface EventSeries {
  readonly id: string;
  readonly limit: number;
}

/** An event with the versions for which it was accepted. */
export interface AcceptedEvent extends NewEvent {
  /** The `NAME@VERSION` that had each subscriber when the event was accepted. Release 454d930a does not set it. */
  readonly acceptedBy?: readonly (readonly [workflow: string, deployment: string])[];
  /** The trace of the publisher, which the runs continue. */
  readonly callerTrace?: TraceHeaders;
  readonly series?: EventSeries;
  /** The run or the actor that has published it. */
  readonly publisher?: string;
  /** See `EventHead`. */
  readonly requestedAtMs?: number;
}

interface WaitingEvent extends Omit<AcceptedEvent, 'payload'> {
  readonly acceptedAtMs: number;
  readonly dueAtMs: number;
  readonly bytes: number;
  /** The subscribers when the event was accepted. */
  readonly workflows: readonly string[];
  readonly waiting: readonly Attempt[];
  /** The number of parts, if the payload is packed. */
  readonly partCount?: number;
  /** Since when its starts fail for another reason than the tenant's quota. */
  readonly failingSinceMs?: number;
}

/** A verified request to a webhook. */
export interface Delivery {
  readonly webhook: string;
  /** It has no payload if that is `packed`. */
  readonly event: AcceptedEvent;
  readonly packed?: PackedPayload | undefined;
  /** What waits can match of a payload that is too large for them, and the size of that. */
  readonly outline?: { readonly payload: Json; readonly bytes: number } | undefined;
  readonly repeat?: RepeatRule | undefined;
  readonly workflows: readonly string[];
}

interface EventsState extends TableState, Omit<StateWithWaits, 'bytes'> {
  /** Events wait for the tenant's quota, so a new one queues behind them. */
  isBehind?: boolean;
}

const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 300_000;
/** An event waits this long for a subscriber that has been removed or forbidden, or whose limits refuse the payload. */
const MISSING_MS = 30 * 86_400_000;
const MISSING: readonly string[] = [
  'SKILL_NOT_FOUND',
  'CAPABILITY_DENIED',
  'SKILL_INPUT_TOO_LARGE',
];
const TENANT_WIDE: readonly string[] = ['QUOTA_EXCEEDED', 'TENANT_SUSPENDED'];
/** The node that has accepted an event has this long to start its runs and report. */
const FIRST_ATTEMPT_MS = START_MS + RETRY_MS_MIN;
/** New events wait for the turn that retries older ones, so that turn leaves slow starts to a later one. */
const RETRY_WAIT_MS = 1_000;
/** The first event of the queue keeps its place this long if its start is slow. Then the others may pass it. */
const KEEP_PLACE_MS = 10_000;
/**
 * Release 454d930a cannot read a packed payload, and would start the runs without one. It refuses a start with this
 * label, so the event waits there for a later release.
 */
const PACKED_FENCE = { [PARENT_LABEL]: 'needs-a-later-release' };
const RECORD_BYTES = 400;
const SUBSCRIBER_BYTES = ERROR_BYTES + 160;

const keyOf = ({ name, id }: EventId): string =>
  hash('sha256', `${name} ${id}`, 'base64url').slice(0, 22);

const runIdOf = (tenant: TenantId, { name, id }: EventId, workflow: string) =>
  triggeredRunId(tenant, 'event', name, id, workflow);

function labelsOf({ name, id, labels = {} }: NewEvent): Readonly<Record<string, string>> {
  const { [PARENT_LABEL]: _fence, ...own } = labels;
  return { ...own, [EVENT_LABEL]: name, [EVENT_ID_LABEL]: id };
}

const versionOf = ({ acceptedBy }: AcceptedEvent, workflow: string): string | undefined =>
  acceptedBy?.find(([name]) => name === workflow)?.[1];

const partKeys = (key: string, count = 0): readonly string[] =>
  Array.from({ length: count }, (_, at) => `${key}/${at}`);

const isRefused = (
  attempts: readonly { readonly error?: { readonly code: string } | null }[],
): boolean => attempts.some(({ error }) => error && TENANT_WIDE.includes(error.code));

/** Returns an event with the starts that have just failed, and with the time of its next attempt. */
function afterAttempt(
  event: WaitingEvent,
  waiting: readonly Attempt[],
  nowMs: number,
): WaitingEvent {
  const { failingSinceMs: before, ...rest } = event;
  // An event that waits for the quota keeps its place in the queue.
  if (isRefused(waiting)) return { ...rest, waiting, dueAtMs: event.acceptedAtMs };
  // The time in the queue says nothing about this failure, so it does not lengthen the backoff.
  const wasQueued = event.dueAtMs === event.acceptedAtMs;
  const failingSinceMs = before ?? (wasQueued ? nowMs : event.acceptedAtMs);
  const failingMs = nowMs - failingSinceMs;
  const isSlow = waiting.every(({ error }) => error?.retryable);
  if (isRefused(event.waiting) && isSlow && failingMs < KEEP_PLACE_MS) {
    const isLeft = (start: Attempt) => waiting.some(({ workflow }) => workflow === start.workflow);
    return { ...rest, failingSinceMs, waiting: event.waiting.filter(isLeft) };
  }
  const delayMs = Math.min(RETRY_MS_MAX, Math.max(RETRY_MS_MIN, Math.floor(failingMs / 4)));
  return { ...rest, failingSinceMs, waiting, dueAtMs: nowMs + delayMs };
}

/** Tries once to start the runs of an event. */
export function startSubscribers(
  tenant: TenantId,
  event: AcceptedEvent & Partial<Pick<WaitingEvent, 'acceptedAtMs'>>,
  workflows: readonly string[],
  parts: TriggerParts,
  waitMs?: number,
): Promise<readonly Attempt[]> {
  const labels = labelsOf(event);
  const input = event.payload as Json | undefined;
  const { startByMs } = valueIn(readStartBy(event.startBy));
  return Promise.all(
    workflows.map(async (workflow) => {
      const runId = runIdOf(tenant, event, workflow);
      const deployment = versionOf(event, workflow);
      const delivery = { workflow, deployment, event: event.name, key: event.id, input, labels };
      // A successor of the subscriber gets the same run ID, which the publisher has received.
      const route = () => parts.routeEvent?.(tenant, delivery);
      return {
        workflow,
        error: await startOnce(
          {
            runId,
            tenant,
            workflow,
            input,
            labels,
            startByMs,
            callerTrace: event.callerTrace,
            context: event.context,
            causedAtMs: event.acceptedAtMs,
            route,
          },
          parts,
          waitMs,
        ),
      };
    }),
  );
}

/** The events of a tenant during one turn. */
class Events {
  readonly #state: EventsState;
  readonly #ctx: VirtualContext;
  readonly #table: DueTable<WaitingEvent>;
  readonly #tenant: TenantId;

  constructor(state: EventsState, ctx: VirtualContext) {
    this.#state = state;
    this.#ctx = ctx;
    this.#table = new DueTable(state, ctx);
    this.#tenant = splitActorKey(ctx.key).tenant;
  }

  /**
   * With `mustStart`, the sender starts the runs and calls `report`. With `isStarting`, the sender of an equal
   * event is doing that.
   */
  accept(
    event: AcceptedEvent,
    subscribers: readonly string[],
    parts: TriggerParts,
    delivery?: Delivery,
  ): { mustStart: boolean; isStarting?: boolean; isAwaited?: boolean; event: PublishedEvent } {
    const { packed } = delivery ?? {};
    const key = keyOf(event);
    if (this.#isKnown(event))
      return { mustStart: false, isStarting: this.#isStarting(event), event: this.#viewOf(event) };
    const { payload, series, ...head } = event;
    const isAdmitted = !series || this.#joinSeries(event.name, series);
    const workflows = isAdmitted ? subscribers : [];
    const acceptedAtMs = Math.floor(this.#ctx.clock.wallMs());
    // A retry unpacks the payload, so the quota also bounds the memory that retries take.
    const packedBytes = packed
      ? Math.max(
          packed.bytes,
          packed.parts.reduce((sum, part) => sum + part.length, 0),
        )
      : 0;
    const bytes =
      Buffer.byteLength(JSON.stringify(event)) +
      packedBytes +
      RECORD_BYTES +
      workflows.length * SUBSCRIBER_BYTES;
    const limit = LIMITS.tenantTriggerBytes;
    if (reservedBytes(this.#state) + bytes > limit)
      valueIn(tenantOverload(this.#tenant, limit, 'bytes of waiting events'));
    if (workflows.length > 0) valueIn(parts.admitBytes(this.#tenant, bytes));
    const mustStart = workflows.length > 0 && !this.#state.isBehind;
    const dueAtMs = acceptedAtMs + (mustStart ? FIRST_ATTEMPT_MS : 0);
    const waiting = workflows.map((workflow) => ({ workflow, error: null }));
    this.#table.putInput(key, payload);
    for (const [at, partKey] of partKeys(key, packed?.parts.length).entries())
      this.#table.putInput(partKey, packed?.parts[at]);
    const inParts = packed && {
      partCount: packed.parts.length,
      labels: { ...head.labels, ...PACKED_FENCE },
    };
    const view = this.#store({
      ...head,
      ...inParts,
      acceptedAtMs,
      dueAtMs,
      bytes,
      workflows,
      waiting,
    });
    this.#table.remind();
    const isAwaited = isAdmitted && this.#offer(event, view, parts, delivery);
    return { mustStart, isAwaited, event: view };
  }

  /** Gives a new event to the runs that wait for it, now or soon. Returns whether any does already. */
  #offer(
    event: AcceptedEvent,
    { runs }: PublishedEvent,
    parts: TriggerParts,
    { webhook, outline }: Partial<Delivery> = {},
  ): boolean {
    // A node of release 454d930a, which may own this actor next, would never delete the event.
    if (!this.#state.waits && refuseBeforeUpgrade('event', parts.format?.())) return false;
    const { name, id, publisher, requestedAtMs } = event;
    const head = {
      name,
      id,
      runs: [...runs.map((run) => run.id), ...(publisher === undefined ? [] : [publisher])],
      labels: Object.entries(labelsOf(event)).map((label) => label.join('=')),
      requestedAtMs,
      droppedBy: runs.length === 0 ? webhook : undefined,
      omittedBytes: outline?.bytes,
      traceparent: event.callerTrace?.traceparent,
    };
    const payload = ((outline ?? event).payload ?? null) as Json;
    return withMatcher(this.#state, this.#ctx, parts, (matcher) => matcher.offer(head, payload));
  }

  /** Accepts the event of a webhook request unless it is a repeat, and records the delivery. */
  deliver(delivery: Delivery, parts: TriggerParts) {
    const { webhook, event, repeat, workflows } = delivery;
    const log = new DeliveryLog(this.#ctx, webhook);
    const { name } = event;
    const drop = (id: string, reason: string) => {
      log.add({ outcome: 'dropped', event: { name, id }, reason });
      return { id, mustStart: false };
    };
    if (this.#isKnown(event)) return drop(event.id, 'an event with this ID was already accepted');
    const repeatedId = repeat && log.repeatedId(repeat);
    if (repeatedId)
      return drop(repeatedId, 'its body equals the previous one, within the retryWindow');
    const { mustStart, isAwaited } = this.accept(event, workflows, parts, delivery);
    if (repeat) log.rememberBody(repeat, event.id);
    if (workflows.length === 0 && !isAwaited) return drop(event.id, UNWANTED);
    log.add({ outcome: 'accepted', event: { name, id: event.id } });
    return { id: event.id, mustStart };
  }

  report(event: EventId, attempts: readonly Attempt[]): PublishedEvent {
    const stored = this.#table.get(keyOf(event));
    if (!stored) return this.#viewOf(event);
    this.#state.isBehind ||= isRefused(attempts);
    const view = this.#record(stored, attempts);
    this.#table.remind();
    return view;
  }

  waiting(page: PageRequest) {
    const { entries, next } = this.#table.page(page);
    const events = entries.map(([, event]) => this.#viewOf(event, event));
    return { events, acceptedBy: entries.map(([, event]) => event.acceptedBy ?? []), next };
  }

  /** Withdraws the waiting runs of one page that an erasure selects. Their events still count as published. */
  erase({ run, label, untilMs = Infinity }: RunTarget, page: PageRequest) {
    const { entries, next } = this.#table.page(page);
    let count = 0;
    for (const [, event] of entries) {
      const hasLabel =
        event.acceptedAtMs <= untilMs &&
        Object.entries(labelsOf(event)).some((each) => each.join('=') === label);
      const waiting = event.waiting.filter(
        ({ workflow }) => !hasLabel && runIdOf(this.#tenant, event, workflow) !== run,
      );
      if (waiting.length === event.waiting.length) continue;
      count += event.waiting.length - waiting.length;
      this.#store({ ...event, waiting });
    }
    if (count > 0) this.#table.remind();
    return { count, next };
  }

  async startDue(parts: TriggerParts): Promise<void> {
    await this.#ctx.committed?.();
    const attempts = this.#table.due().map(async ([key, stored]) => {
      const event = { ...stored, payload: this.#payloadOf(key, stored) };
      const workflows = stored.waiting.map(({ workflow }) => workflow);
      const ended = await startSubscribers(this.#tenant, event, workflows, parts, RETRY_WAIT_MS);
      return this.#record(stored, ended).runs;
    });
    const wasRefused = isRefused((await Promise.all(attempts)).flat());
    this.#table.pace(wasRefused);
    this.#state.isBehind = wasRefused || (this.#state.isBehind === true && this.#table.hasDue);
    this.#table.remind();
  }

  /** Takes a free place in a series, and returns false if there is none. */
  #joinSeries(name: string, { id, limit }: EventSeries): boolean {
    const { receipts } = this.#ctx;
    const free = partKeys(keyOf({ name, id }), limit).find((key) => !receipts?.get(key));
    if (free) receipts?.add({ id: free, value: true, isTransient: false });
    else
      this.#ctx.log.warn('event dropped after too many of its kind', {
        tenant: this.#tenant,
        event: name,
        series: id,
        limit,
      });
    return free !== undefined;
  }

  #isKnown(event: EventId): boolean {
    const key = keyOf(event);
    return Boolean(this.#table.get(key) ?? this.#ctx.receipts?.get(key));
  }

  #isStarting(event: EventId): boolean {
    const stored = this.#table.get(keyOf(event));
    if (!stored || stored.dueAtMs !== stored.acceptedAtMs + FIRST_ATTEMPT_MS) return false;
    return stored.waiting.every(({ error }) => !error);
  }

  #payloadOf(key: string, { partCount }: WaitingEvent): Json | undefined {
    if (partCount === undefined) return this.#table.input(key);
    return unpackPayload(partKeys(key, partCount).map((partKey) => this.#table.input(partKey)));
  }

  #record(event: WaitingEvent, attempts: readonly Attempt[]): PublishedEvent {
    const nowMs = Math.floor(this.#ctx.clock.wallMs());
    const ageMs = nowMs - event.acceptedAtMs;
    const failed = attempts.filter(
      ({ workflow, error }) => error && event.waiting.some((each) => each.workflow === workflow),
    );
    const expired = failed
      .filter(({ error }) => ageMs > MISSING_MS && error && MISSING.includes(error.code))
      .map(({ workflow }) => workflow);
    if (expired.length > 0)
      this.#ctx.log.warn('event expired for workflows that cannot start', {
        tenant: this.#tenant,
        event: event.name,
        workflows: expired,
      });
    const workflows = event.workflows.filter((workflow) => !expired.includes(workflow));
    const waiting = failed.filter(({ workflow }) => !expired.includes(workflow));
    return this.#store(afterAttempt({ ...event, workflows }, waiting, nowMs));
  }

  #store(event: WaitingEvent): PublishedEvent {
    const key = keyOf(event);
    if (event.waiting.length > 0) this.#table.put(key, event);
    else {
      this.#table.delete(key);
      for (const partKey of partKeys(key, event.partCount))
        this.#table.putInput(partKey, undefined);
      this.#ctx.receipts?.add({ id: key, value: event.workflows, isTransient: false });
    }
    return this.#viewOf(event, event);
  }

  #viewOf(event: EventId, stored = this.#table.get(keyOf(event))): PublishedEvent {
    const workflows =
      stored?.workflows ?? ((this.#ctx.receipts?.get(keyOf(event)) ?? []) as readonly string[]);
    const runs = workflows.map((workflow): EventRun => {
      const waiting = stored?.waiting.find((each) => each.workflow === workflow);
      const error = waiting?.error;
      return {
        id: runIdOf(this.#tenant, event, workflow),
        workflow,
        state: waiting ? 'waiting' : 'started',
        ...(error && { error: { code: error.code, message: error.message } }),
      };
    });
    return { name: event.name, id: event.id, runs };
  }
}

/** The kinds of tenants are lowercase, so none of them can have or reach this one. */
export const EVENTS_KIND = 'SkeinEvents';

/** Defines the actor. */
export const eventsActor = (parts: TriggerParts) =>
  defineVirtualActor({
    kind: EVENTS_KIND,
    pipelined: true,
    initial: (): EventsState => emptyTable(),
    receive: {
      accept: (state, sent: { event: AcceptedEvent; workflows: readonly string[] }, ctx) =>
        new Events(state, ctx).accept(sent.event, sent.workflows, parts),
      deliver: (state, delivery: Delivery, ctx) => new Events(state, ctx).deliver(delivery, parts),
      logDelivery: (_, sent: { webhook: string; delivery: Omit<WebhookDelivery, 'at'> }, ctx) =>
        new DeliveryLog(ctx, sent.webhook).add(sent.delivery),
      deliveries: (_, sent: { webhook: string; limit: number }, ctx) =>
        new DeliveryLog(ctx, sent.webhook).recent(sent.limit),
      clearDeliveries: (_, webhook: string, ctx) => new DeliveryLog(ctx, webhook).clear(),
      report: (state, sent: { event: EventId; attempts: readonly Attempt[] }, ctx) =>
        new Events(state, ctx).report(sent.event, sent.attempts),
      waiting: (state, page: PageRequest, ctx) => new Events(state, ctx).waiting(page),
      erase: (state, sent: { target: RunTarget; page: PageRequest }, ctx) =>
        new Events(state, ctx).erase(sent.target, sent.page),
      wait: (state, request: WaitRequest, ctx) =>
        withMatcher(state, ctx, parts, (matcher) => valueIn(matcher.wait(request))),
      release: (state, release: WaitRelease, ctx) =>
        state.waits !== undefined &&
        withMatcher(state, ctx, parts, (matcher) => matcher.release(release)),
      isAwaited: (state, name: string, ctx) =>
        state.waits !== undefined &&
        withMatcher(state, ctx, parts, (matcher) => matcher.isAwaited(name)),
      recentBytes: (state, _none: null) => state.waits?.recentBytes ?? 0,
      eraseKept: (state, erased: KeptErasure, ctx) =>
        state.waits !== undefined &&
        withMatcher(state, ctx, parts, (matcher) => matcher.erase(erased)),
    },
    reminders: {
      due: (state, _, ctx) => new Events(state, ctx).startDue(parts),
      upkeep: (state, _, ctx) => {
        state.upkeepAtMs = null;
        withMatcher(state, ctx, parts, (matcher) => matcher.upkeep());
      },
    },
  });
