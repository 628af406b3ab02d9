/**
 * The calls on this node that wait for a replica. Tenants take turns, as do the tools of a tenant, and
 * the calls of one tool form a `CallLine`. A call keeps its position while its run is suspended.
 */
import type { RunId, TimerHandle, Timers } from '../../contracts/index.ts';
import { CallLine } from '../limits/call-line.ts';
import type { Slot, WantedTool } from './replica-slots.ts';

export interface ToolQueueParts {
  readonly timers: Timers;
  readonly take: (wanted: WantedTool) => Slot | undefined;
  /** Returns whether such calls must fail instead of waiting. */
  readonly isDenied: (wanted: WantedTool) => boolean;
  /** Resumes a suspended run. Returns false if it is paused, has finished or has moved. */
  readonly wake: (runId: RunId) => Promise<boolean>;
}

export interface QueuedCall extends WantedTool {
  readonly runId: RunId;
  readonly step: string;
  /** The wall-clock time at which its run began. Default: the call goes after those that have one. */
  readonly runStartMs?: number;
}

interface Waiter {
  readonly call: QueuedCall;
  /** Undefined while the run is suspended. */
  onReady: (() => void) | undefined;
  reserved?: { readonly slot: Slot; readonly expiry: TimerHandle };
}

/** How long a slot is reserved for a run that is being resumed. */
const RESERVED_MS = 15_000;

const lineOf = ({ tool, deployment, isPublic }: WantedTool): string =>
  `${tool} ${isPublic} ${deployment}`;

export class ToolQueue {
  readonly #parts: ToolQueueParts;
  readonly #byRun = new Map<RunId, Map<string, Waiter>>();
  /** The waiters without a slot, by tenant and line. Both maps are in the order of their next turn. */
  readonly #byTenant = new Map<string, Map<string, CallLine<Waiter>>>();

  constructor(parts: ToolQueueParts) {
    this.#parts = parts;
  }

  /** The number of calls that wait. */
  get size(): number {
    return this.#byRun.values().reduce((sum, { size }) => sum + size, 0);
  }

  /** Returns a call that waits, or that has a slot reserved. */
  find(runId: RunId, step: string): QueuedCall | undefined {
    return this.#byRun.get(runId)?.get(step)?.call;
  }

  /** Returns how many of a tenant's calls wait for each tool. */
  countsOf(tenant: string): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const waiters of this.#byTenant.get(tenant)?.values() ?? []) {
      const [first] = waiters;
      if (first) counts.set(first.call.tool, (counts.get(first.call.tool) ?? 0) + waiters.size);
    }
    return counts;
  }

  /** Returns a slot, or queues the call. After `onReady`, the next request returns one, unless the call is denied. */
  request(call: QueuedCall, onReady: () => void): Slot | undefined {
    const known = this.#byRun.get(call.runId)?.get(call.step);
    if (known) {
      known.onReady = onReady;
      if (known.reserved) this.#remove(known);
      return known.reserved?.slot;
    }
    const slot = this.#parts.take(call);
    if (slot) return slot;
    const waiter = { call, onReady };
    this.#byRun.getOrInsertComputed(call.runId, () => new Map()).set(call.step, waiter);
    const lines = this.#byTenant.getOrInsertComputed(call.tenant, () => new Map());
    const { runStartMs = Number.MAX_SAFE_INTEGER } = call;
    lines.getOrInsertComputed(lineOf(call), () => new CallLine<Waiter>()).add(waiter, runStartMs);
    return undefined;
  }

  /** From now on, the run is woken when one of its calls gets a slot. */
  suspend(runId: RunId): void {
    for (const waiter of this.#byRun.get(runId)?.values() ?? []) {
      waiter.onReady = undefined;
      if (waiter.reserved) void this.#wake(waiter);
    }
  }

  /** Removes one call of a run, or all of them. */
  withdraw(runId: RunId, step?: string): void {
    const all = [...(this.#byRun.get(runId)?.values() ?? [])];
    const waiters = all.filter(({ call }) => step === undefined || call.step === step);
    for (const waiter of waiters) this.#remove(waiter);
    for (const { reserved } of waiters) reserved?.slot.release();
  }

  /** Hands out every slot that a waiting call can use. */
  advance(): void {
    // A tenant that was served moves to the end, where this loop meets it again.
    for (const [tenant, lines] of this.#byTenant)
      for (const [line, waiters] of lines) {
        const first = waiters.next;
        if (first && this.#parts.isDenied(first.call)) this.#dismiss(waiters);
        const slot = first && this.#parts.take(first.call);
        if (!slot) continue;
        this.#reserve(first, slot);
        moveToEnd(lines, line);
        moveToEnd(this.#byTenant, tenant);
        break;
      }
  }

  #reserve(waiter: Waiter, slot: Slot): void {
    const { runId, step } = waiter.call;
    const expiry = this.#parts.timers.after(RESERVED_MS, () => this.withdraw(runId, step));
    waiter.reserved = { slot, expiry };
    this.#leaveLine(waiter);
    if (waiter.onReady) waiter.onReady();
    else void this.#wake(waiter);
  }

  #dismiss(waiters: Iterable<Waiter>): void {
    for (const waiter of waiters) {
      this.#remove(waiter);
      // The run may be suspending, and would then miss `onReady`.
      waiter.onReady?.();
      void this.#parts.wake(waiter.call.runId);
    }
  }

  async #wake(waiter: Waiter): Promise<void> {
    const { runId, step } = waiter.call;
    if (!(await this.#parts.wake(runId)) && !waiter.onReady) this.withdraw(runId, step);
  }

  #remove(waiter: Waiter): void {
    const { runId, step } = waiter.call;
    waiter.reserved?.expiry.cancel();
    this.#leaveLine(waiter);
    const ofRun = this.#byRun.get(runId);
    if (ofRun?.delete(step) && ofRun.size === 0) this.#byRun.delete(runId);
  }

  #leaveLine(waiter: Waiter): void {
    const { call } = waiter;
    const lines = this.#byTenant.get(call.tenant);
    const line = lines?.get(lineOf(call));
    if (line?.delete(waiter) && line.size === 0) lines?.delete(lineOf(call));
    if (lines?.size === 0) this.#byTenant.delete(call.tenant);
  }
}

function moveToEnd<Key, Value>(map: Map<Key, Value>, key: Key): void {
  const value = map.get(key);
  if (value !== undefined && map.delete(key)) map.set(key, value);
}
