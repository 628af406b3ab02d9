/**
 * The backpressure of a client: decides when each request of one tenant is sent.
 *
 * Only a window of requests is sent at a time. A slow request leaves the window, but still counts as
 * open. Requests that a node serves in turn share a lane, and lanes take turns.
 */
import { isNodeFailure, SkeinHttpError } from './http-error.ts';
import { type Link, LinkedQueue } from './linked-queue.ts';
import { OutageWatch } from './outage-watch.ts';
import { RequestWindow } from './request-window.ts';
import { RetryBudget } from './retry-budget.ts';

export const CLIENT_LIMITS = {
  /** The calls that a program makes at once beyond this number are a burst. */
  burst: 128,
  /** The open requests of a tenant. A gateway accepts 1,000. */
  open: 960,
  /** A burst leaves the rest of `open` to other calls, on which its own may depend. */
  openInBurst: 768,
  /** The open requests of all tenants of an application. */
  openInAll: 2_048,
  /** The calls of a tenant that have not been sent yet. */
  waiting: 500_000,
} as const;

/** An answer that takes this long while this many requests are open shows that they queue in the node. */
const CONGESTION = { latencyMs: 5_000, open: 16 };

export interface QueueEntry {
  /** The requests of a lane are sent in order, and `limit` of them at first. By default a request has its own. */
  readonly lane?: { readonly name: string; readonly limit: number };
  /** Only requests of the same kind keep their order in the lane. Kinds take turns, as do a burst and other calls. */
  readonly kind?: string;
  /** The node is expected to hold the request, so it is slow from the start. */
  readonly isHeld?: boolean;
  /** The caller has been accepted before, so a full queue must not report it as not delivered. */
  readonly isAccepted?: boolean;
  /** The request is refused if it has not been sent after this time. */
  readonly waitMs?: number | undefined;
  readonly signal?: AbortSignal | null | undefined;
}

/** The right to have one request open. */
export interface Permit {
  readonly lane: { limit: number; readonly outage: Pick<OutageWatch, 'answeredMs'> };
  /** Reports an answer, which may be an error that no retry can fix. */
  readonly answered: () => void;
  /** Reports an error that is worth a retry. */
  readonly failed: (error: SkeinHttpError) => void;
  /** Returns the error with which the lane or the nodes have failed for `durationMs` since `calledMs`. */
  readonly outageSince: (calledMs: number, durationMs: number) => SkeinHttpError | undefined;
  /** Must be called exactly once. */
  readonly release: () => void;
}

interface Waiter {
  readonly isHeld: boolean;
  readonly isInBurst: boolean;
  readonly admit: (permit: Permit) => void;
}

/** The waiting requests of a lane that keep their order. */
interface Line {
  readonly name: string;
  readonly waiters: LinkedQueue<Waiter>;
}

interface Lane {
  readonly name: string | undefined;
  /** The lines that are not empty, in the order of their turns. */
  readonly lines: Line[];
  readonly outage: OutageWatch;
  limit: number;
  open: number;
  /** Set while the lane waits for its turn. */
  turn: { readonly queue: LinkedQueue<Lane>; readonly link: Link<Lane> } | undefined;
}

/** What the queues of an application's tenants share. */
interface AllTenants {
  open: number;
  /** The queues that wait for `openInAll`, in the order of their turns. */
  readonly blocked: Set<RequestQueue>;
}

export class RequestQueue {
  readonly retries = new RetryBudget();
  readonly #all: AllTenants;
  readonly #outage = new OutageWatch();
  readonly #lanes = new Map<string, Lane>();
  readonly #burstTurns = new LinkedQueue<Lane>();
  readonly #otherTurns = new LinkedQueue<Lane>();
  readonly #window: RequestWindow<Permit>;
  #open = 0;
  #waiting = 0;
  /** When a node last refused a request as overloaded, or showed congestion. */
  #overloadedMs = Number.NEGATIVE_INFINITY;
  /** The calls since the last dispatch. */
  #arrivals = 0;
  #wasBurstLast = false;
  #isDispatchDue = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** `sibling` is the queue of another tenant of the same application. */
  constructor(sibling?: RequestQueue, isConnecting: () => boolean = () => false) {
    this.#window = new RequestWindow(isConnecting);
    this.#all = sibling ? sibling.#all : { open: 0, blocked: new Set() };
  }

  /** The time of the latest answer to any request. */
  get answeredMs(): number {
    return this.#outage.answeredMs;
  }

  /** The latest time until which the nodes were both overloaded and answering. Errors then mean that a call must wait. */
  get busyMs(): number {
    return Math.min(this.answeredMs, this.#overloadedMs);
  }

  /** Resolves when the request may be sent. Rejects with OVERLOADED, or with the reason of the signal. */
  enter(entry: QueueEntry): Promise<Permit> {
    const { kind, isHeld = false, isAccepted = false, waitMs, signal } = entry;
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (this.#waiting >= CLIENT_LIMITS.waiting && !isAccepted)
      return Promise.reject(notSent(`${this.#waiting} calls are waiting in this client`));
    const lane = this.#laneOf(entry);
    const isInBurst = ++this.#arrivals > CLIENT_LIMITS.burst;
    const line = lineOf(lane, kind === undefined ? '' : `${kind} ${isInBurst}`);
    return new Promise((resolve, reject) => {
      const mayLeave = waitMs !== undefined || signal;
      const admit = mayLeave
        ? watchWait(entry, resolve, (reason) => {
            this.#remove(lane, line, link);
            reject(reason);
          })
        : resolve;
      const link = line.waiters.push({ isHeld, isInBurst, admit });
      this.#waiting++;
      this.#update(lane);
    });
  }

  #laneOf({ lane: wanted }: QueueEntry): Lane {
    const known = wanted && this.#lanes.get(wanted.name);
    if (known) return known;
    const lane: Lane = {
      name: wanted?.name,
      lines: [],
      outage: new OutageWatch(),
      limit: wanted?.limit ?? 1,
      open: 0,
      turn: undefined,
    };
    if (wanted) this.#lanes.set(wanted.name, lane);
    return lane;
  }

  #remove(lane: Lane, line: Line, link: Link<Waiter>): void {
    line.waiters.remove(link);
    if (!line.waiters.first) lane.lines.splice(lane.lines.indexOf(line), 1);
    this.#waiting--;
    this.#update(lane);
  }

  /** Gives a lane a turn if it can send, and drops it once it is unused. */
  #update(lane: Lane): void {
    const next = lane.lines[0]?.waiters.first?.item;
    if (!next || lane.open >= lane.limit) endTurn(lane);
    else if (!lane.turn) {
      const queue = next.isInBurst ? this.#burstTurns : this.#otherTurns;
      lane.turn = { queue, link: queue.push(lane) };
    }
    if (!next && lane.open === 0 && lane.name !== undefined) this.#lanes.delete(lane.name);
    this.#dispatchSoon();
  }

  /** Nothing is sent while the program is still making a burst, because deadlines would run meanwhile. */
  #dispatchSoon(): void {
    if (this.#isDispatchDue) return;
    this.#isDispatchDue = true;
    void Promise.resolve().then(() => {
      this.#dispatch();
      this.#arrivals = 0;
      this.#isDispatchDue = false;
    });
  }

  #dispatch(): void {
    const nowMs = performance.now();
    let lane = this.#nextLane();
    while (lane && this.#hasShare() && this.#window.waitMs(nowMs) === 0) {
      this.#admitFrom(lane, nowMs);
      this.#all.blocked.delete(this);
      lane = this.#nextLane();
    }
    const waitMs = lane ? this.#window.waitMs(nowMs) : 0;
    if (lane && waitMs === 0) this.#all.blocked.add(this);
    else this.#all.blocked.delete(this);
    if (waitMs > 0) this.#dispatchAfter(waitMs);
    else if (this.#timer !== undefined) {
      clearTimeout(this.#timer);
      this.#timer = undefined;
    }
    if (this.#open === 0) this.#window.reset();
  }

  #dispatchAfter(waitMs: number): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#dispatchSoon();
    }, waitMs);
  }

  /** A tenant may open only as many requests as all tenants leave unused, so a newcomer finds capacity. */
  #hasShare(): boolean {
    return this.#open < CLIENT_LIMITS.openInAll - this.#all.open;
  }

  /** A burst and the other calls alternate, so that neither waits for all of the other. */
  #nextLane(): Lane | undefined {
    if (this.#open >= CLIENT_LIMITS.open) return undefined;
    const other = this.#otherTurns.first;
    const burst = this.#open < CLIENT_LIMITS.openInBurst ? this.#burstTurns.first : undefined;
    return (this.#wasBurstLast ? (other ?? burst) : (burst ?? other))?.item;
  }

  #admitFrom(lane: Lane, nowMs: number): void {
    const line = lane.lines.shift() as Line;
    lane.lines.push(line);
    const link = line.waiters.first as Link<Waiter>;
    const { isHeld, admit } = link.item;
    this.#wasBurstLast = lane.turn?.queue === this.#burstTurns;
    endTurn(lane);
    this.#count(lane, 1);
    this.#remove(lane, line, link);
    const permit = this.#permitIn(lane, nowMs, isHeld);
    if (!isHeld) this.#window.add(permit, nowMs);
    admit(permit);
  }

  #permitIn(lane: Lane, sentMs: number, isHeld: boolean): Permit {
    const permit: Permit = {
      lane,
      answered: () => {
        lane.outage.answered();
        this.#outage.answered();
        const latencyMs = this.answeredMs - sentMs;
        if (!isHeld && latencyMs >= CONGESTION.latencyMs && this.#open >= CONGESTION.open)
          this.#overloadedMs = this.answeredMs;
        this.#window.adapt(latencyMs);
        this.retries.earn();
      },
      failed: (error) => {
        lane.outage.failed(error);
        if (error.code === 'OVERLOADED') this.#overloadedMs = performance.now();
        if (isNodeFailure(error)) this.#outage.failed(error);
      },
      outageSince: (calledMs, durationMs) =>
        lane.outage.errorThroughout(Math.max(calledMs, this.busyMs), durationMs) ??
        this.#outage.errorThroughout(calledMs, durationMs),
      release: () => {
        this.#window.delete(permit);
        this.#count(lane, -1);
        this.#wakeBlockedTenant();
        this.#update(lane);
      },
    };
    return permit;
  }

  #count(lane: Lane, change: number): void {
    lane.open += change;
    this.#open += change;
    this.#all.open += change;
  }

  /** The tenant that has waited longest gets the freed capacity before the one that freed it. */
  #wakeBlockedTenant(): void {
    for (const queue of this.#all.blocked) {
      if (!queue.#hasShare()) continue;
      this.#all.blocked.delete(queue);
      queue.#dispatchSoon();
      return;
    }
  }
}

function lineOf(lane: Lane, name: string): Line {
  const known = lane.lines.find((line) => line.name === name);
  if (known) return known;
  const line: Line = { name, waiters: new LinkedQueue() };
  lane.lines.push(line);
  return line;
}

function endTurn(lane: Lane): void {
  lane.turn?.queue.remove(lane.turn.link);
  lane.turn = undefined;
}

/** Calls `leave` when a wait times out or is aborted. Returns the function that ends it with a permit. */
function watchWait(
  { waitMs, signal }: QueueEntry,
  admit: (permit: Permit) => void,
  leave: (reason: unknown) => void,
): (permit: Permit) => void {
  const stop = (): void => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', end);
  };
  const end = (): void => {
    stop();
    leave(
      signal?.aborted
        ? signal.reason
        : notSent(`the call has waited ${waitMs} ms of its timeout behind others in this client`),
    );
  };
  const timer = waitMs === undefined ? undefined : setTimeout(end, waitMs);
  signal?.addEventListener('abort', end);
  return (permit) => {
    stop();
    admit(permit);
  };
}

const notSent = (reason: string): SkeinHttpError =>
  new SkeinHttpError({
    code: 'OVERLOADED',
    status: 429,
    detail: `${reason}; it was not delivered, so retry it later, and make fewer calls at once`,
    retryable: true,
    retryAfterMs: 1_000,
  });
