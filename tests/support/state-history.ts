/**
 * Records the history of calls to a shared state, and every write when it is applied. `violations`
 * compares the two: the history is linearizable if each operation takes effect between its call and
 * its reply.
 */
import type { SimulatedState, SimulatedTime } from '../../chaos/environment/index.ts';
import type { Json, Result, StateEntry, StateWrite } from '../../contracts/index.ts';

export interface AppliedWrite {
  readonly key: string;
  readonly text: string | undefined;
  readonly revision: number;
  readonly atMs: number;
}

interface Call {
  readonly what: 'get' | 'write';
  readonly key: string;
  /** The value of a write, which is unique. A delete has none and is identified by its revision. */
  readonly value: Json | undefined;
  readonly expected: number | 'absent-or-deleted' | 'any';
  readonly fromMs: number;
  toMs: number;
  result: Result<StateEntry | StateWrite | undefined> | undefined;
}

export class StateHistory {
  readonly calls: Call[] = [];
  readonly done: AppliedWrite[] = [];
  readonly #time: SimulatedTime;

  constructor(time: SimulatedTime, state: SimulatedState) {
    this.#time = time;
    state.onWrite((write) => this.done.push({ ...write, atMs: time.clock.monotonicMs() }));
  }

  async record<T extends StateEntry | StateWrite | undefined>(
    call: Pick<Call, 'what' | 'key' | 'value' | 'expected'>,
    answer: Promise<Result<T>>,
  ): Promise<Result<T>> {
    const nowMs = this.#time.clock.monotonicMs();
    const recorded: Call = { ...call, fromMs: nowMs, toMs: nowMs, result: undefined };
    this.calls.push(recorded);
    const result = await answer;
    recorded.toMs = this.#time.clock.monotonicMs();
    recorded.result = result;
    return result;
  }

  violations(): string[] {
    const wrong = this.calls.filter((call) => !this.#isLinearizable(call));
    const inOrder = this.done.every(({ revision }, at) => revision === at + 1);
    return [
      ...(inOrder ? [] : ['revisions are not 1, 2, 3']),
      ...wrong.map((call) => JSON.stringify(call)),
    ];
  }

  #isLinearizable(call: Call): boolean {
    const { what, result } = call;
    if (result === undefined) return false;
    if (what === 'get') return !result.ok || this.#wasSeen(call, result.value as StateEntry);
    if (result.ok) return this.#wasApplied(call, (result.value as StateWrite).revision);
    if (result.error.code === 'JOURNAL_CONFLICT')
      return this.#writesOf(call).length === 0 && this.#couldConflict(call);
    const { mayHaveHappened } = result.error.details as { readonly mayHaveHappened: boolean };
    const found = this.#writesOf(call);
    const isFounded = found.every((write) => this.#isBasedOn(call, write));
    return mayHaveHappened ? found.length <= 1 && isFounded : found.length === 0;
  }

  /** Returns the writes that a call made, identified by their unique value. */
  #writesOf({ key, value }: Call): readonly AppliedWrite[] {
    if (value === undefined) return [];
    return this.done.filter((write) => write.key === key && write.text === JSON.stringify(value));
  }

  #wasApplied(call: Call, revision: number): boolean {
    const write = this.done[revision - 1];
    if (!write || write.key !== call.key || write.text !== JSON.stringify(call.value)) return false;
    const isOnce = call.value === undefined || this.#writesOf(call).length === 1;
    return isOnce && isWithin(call, write.atMs) && this.#isBasedOn(call, write);
  }

  /** Returns whether the write replaced the revision that the call expected. */
  #isBasedOn({ expected }: Call, write: AppliedWrite): boolean {
    const before = this.done.findLast(
      ({ key, revision }) => key === write.key && revision < write.revision,
    );
    if (expected === 'any') return true;
    if (expected === 'absent-or-deleted') return before?.text === undefined;
    return before?.revision === expected;
  }

  /** Returns the values that the key had during the call, in order. */
  #valuesDuring(call: Call): readonly (AppliedWrite | undefined)[] {
    const ofKey = this.done.filter(({ key }) => key === call.key);
    const before = ofKey.findLast(({ atMs }) => atMs < call.fromMs);
    return [before, ...ofKey.filter(({ atMs }) => isWithin(call, atMs))];
  }

  #wasSeen(call: Call, entry: StateEntry | undefined): boolean {
    return this.#valuesDuring(call).some((held) =>
      entry === undefined
        ? held?.text === undefined
        : held?.revision === entry.revision && held.text === JSON.stringify(entry.value),
    );
  }

  #couldConflict(call: Call): boolean {
    return this.#valuesDuring(call).some((held) =>
      call.expected === 'absent-or-deleted'
        ? held?.text !== undefined
        : held?.revision !== call.expected,
    );
  }
}

const isWithin = ({ fromMs, toMs }: Call, atMs: number): boolean => atMs >= fromMs && atMs <= toMs;
