/**
 * The calls of one node that only the limits of their dependency hold back. Calls of the same tenant and keys
 * form a line.
 */
import { CallLine } from './call-line.ts';
import type { CallKeys } from './dependency.ts';
import type { Refusal } from './permit-messages.ts';

export interface Line<Call> extends CallKeys {
  readonly tenant: string;
  readonly calls: CallLine<Call>;
  /** The latest answer for this line. */
  refusal?: Refusal['reason'];
  /** The monotonic time before which asking again is unlikely to help. */
  blockedUntilMs: number;
}

export interface Queued extends CallKeys {
  readonly tenant: string;
  /** See `LimitedCall.runStartMs`. */
  readonly runStartMs: number;
}

/** A report names at most this many lines. */
const REPORTED_MAX = 64;

const nameOf = ({ busyKey, rateKey }: CallKeys): string => `${busyKey} ${rateKey}`;

export class PermitLines<Call extends Queued> {
  /** Both maps are in the order of the next turn. */
  readonly #byTenant = new Map<string, Map<string, Line<Call>>>();

  get isEmpty(): boolean {
    return this.#byTenant.size === 0;
  }

  lineOf(call: Omit<Queued, 'runStartMs'>): Line<Call> | undefined {
    return this.#byTenant.get(call.tenant)?.get(nameOf(call));
  }

  add(call: Call): Line<Call> {
    const { tenant, busyKey, rateKey } = call;
    const lines = this.#byTenant.get(tenant) ?? new Map<string, Line<Call>>();
    const line = this.lineOf(call) ?? {
      tenant,
      busyKey,
      rateKey,
      calls: new CallLine<Call>(),
      blockedUntilMs: 0,
    };
    this.#byTenant.set(tenant, lines.set(nameOf(call), line));
    line.calls.add(call, call.runStartMs);
    return line;
  }

  delete(call: Call): void {
    const [lines, line] = [this.#byTenant.get(call.tenant), this.lineOf(call)];
    if (line?.calls.delete(call) && line.calls.size === 0) lines?.delete(nameOf(call));
    if (lines?.size === 0) this.#byTenant.delete(call.tenant);
  }

  /** Gives a line and its tenant the last turn. */
  moveToEnd(line: Line<Call>): void {
    const lines = this.#byTenant.get(line.tenant);
    if (lines?.get(nameOf(line)) !== line) return;
    lines.delete(nameOf(line));
    this.#byTenant.delete(line.tenant);
    this.#byTenant.set(line.tenant, lines.set(nameOf(line), line));
  }

  /** Returns the lines to ask for. If there are too many, the blocked ones go last, and `isPartial` is set. */
  next(nowMs: number): { readonly lines: readonly Line<Call>[]; readonly isPartial: boolean } {
    const ranked = [...this.#byTenant.values()].flatMap((lines) => {
      const isBlocked = ({ blockedUntilMs }: Line<Call>): boolean => blockedUntilMs > nowMs;
      const all = [...lines.values()];
      const ordered =
        all.length > REPORTED_MAX
          ? [...all.filter((line) => !isBlocked(line)), ...all.filter(isBlocked)]
          : all;
      return ordered.slice(0, REPORTED_MAX + 1).map((line, rank) => ({ line, rank }));
    });
    const lines = ranked.sort((a, b) => a.rank - b.rank).map(({ line }) => line);
    return { lines: lines.slice(0, REPORTED_MAX), isPartial: lines.length > REPORTED_MAX };
  }
}
