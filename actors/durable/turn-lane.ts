/**
 * Collects the turns of one resident package and tenant into batches. A batch is one call for the
 * pool, the policy, the kill switch and the sandbox, so its turns share that cost.
 *
 * Only turns that compute are batched. A turn that a batch leaves unfinished has had no effect, and
 * is executed alone. That would be wasteful if it happened often, so a message type must first show
 * that its turns are short and make no host calls.
 */
import {
  type Json,
  type Result,
  success,
  type Timers,
  type TraceContext,
  type TurnCause,
  type TurnInput,
  type Usage,
  within,
} from '../../contracts/index.ts';
import { BatchHistory } from '../scheduler/batch-history.ts';
import type { Executed } from './pool-call.ts';

/** The most turns in one batch. */
export const BATCH_TURNS = 32;
/**
 * How long a call holds back the turns after it. It may be stuck, so they then go to another host. A shorter
 * delay usually means that the machine is short of CPU, and starting that host would make it worse.
 */
const HOLD_MS = 250;

/** Successive turns of one actor. Each after the first starts from the state that the one before it returns. */
export interface TurnChain {
  readonly turns: readonly { readonly input: TurnInput; readonly seed: string }[];
  readonly trace: TraceContext | undefined;
  /** A batch has one tenant, so its first chain receives all its usage. */
  readonly onUsage?: ((usage: Usage) => void) | undefined;
}

/**
 * The unchecked outputs of a chain's first turns, and the limit on one turn's input. Without outputs,
 * the first turn must be executed alone. A failure means that the pool did not answer.
 */
export type ChainOutputs = Result<{
  readonly outputs: readonly Json[];
  readonly inputBytes: number;
}>;

interface Waiting extends TurnChain {
  readonly settle: (outputs: ChainOutputs) => void;
}

interface TypeHistory {
  readonly batching: BatchHistory;
  /** A turn has read the storage, which only the node can answer. */
  hasRead: boolean;
}

const NONE: ChainOutputs = success({ outputs: [], inputBytes: 0 });
/** Reminder names are unbounded, so all reminders count as one type. */
function typeOf(cause: TurnCause): string {
  if (cause.kind === 'message') return cause.type;
  return cause.kind === 'connection' ? `$${cause.name}` : '';
}

export class TurnLane {
  readonly #timers: Timers;
  readonly #execute: (chains: readonly TurnChain[]) => Promise<Result<Executed | undefined>>;
  readonly #types = new Map<string, TypeHistory>();
  readonly #waiting: Waiting[] = [];
  #waitingTurns = 0;
  #calls = 0;
  #isFlushDue = false;

  /** `execute` runs one batch. It succeeds with undefined if the batch was refused. */
  constructor(
    timers: Timers,
    execute: (chains: readonly TurnChain[]) => Promise<Result<Executed | undefined>>,
  ) {
    this.#timers = timers;
    this.#execute = execute;
  }

  mayBatch(cause: TurnCause): boolean {
    return this.#types.get(typeOf(cause))?.batching.allowBatches === true;
  }

  /** Whether a turn is likely to finish at its first execution, so that another can follow it. */
  mayChain(cause: TurnCause): boolean {
    return this.mayBatch(cause) && this.#types.get(typeOf(cause))?.hasRead === false;
  }

  noteRead(cause: TurnCause): void {
    this.#historyOf(cause).hasRead = true;
  }

  /** Executes a turn alone, and records whether it could have been batched. */
  async alone(
    cause: TurnCause,
    execute: () => Promise<Result<Executed>>,
  ): Promise<Result<Executed>> {
    const executed = await (this.mayBatch(cause) ? this.#asCall(execute()) : execute());
    const history = this.#historyOf(cause);
    if (executed.ok) record(history, executed.value, 1);
    else history.batching.record(undefined);
    return executed;
  }

  /** Adds at most `BATCH_TURNS` turns to the next batch. */
  submit(chain: TurnChain): Promise<ChainOutputs> {
    return new Promise((settle) => {
      this.#waiting.push({ ...chain, settle });
      this.#waitingTurns += chain.turns.length;
      if (this.#calls === 0 || this.#waitingTurns >= BATCH_TURNS) this.#flushSoon();
    });
  }

  #historyOf(cause: TurnCause): TypeHistory {
    const history = this.#types.get(typeOf(cause)) ?? {
      batching: new BatchHistory(),
      hasRead: false,
    };
    this.#types.set(typeOf(cause), history);
    return history;
  }

  /** Turns that arrive during a short call wait for it, and so form the next batch. */
  #asCall<T>(call: Promise<T>): Promise<T> {
    this.#calls++;
    const release = (): void => {
      this.#calls--;
      if (this.#calls === 0 && this.#waiting.length > 0) this.#flushSoon();
    };
    void within(this.#timers, HOLD_MS, call).then(release, release);
    return call;
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#timers.immediate(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    this.#waitingTurns = 0;
    let [batch, turns]: [Waiting[], number] = [[], 0];
    for (const chain of this.#waiting.splice(0)) {
      if (turns + chain.turns.length > BATCH_TURNS) {
        void this.#run(batch, turns);
        [batch, turns] = [[], 0];
      }
      batch.push(chain);
      turns += chain.turns.length;
    }
    void this.#run(batch, turns);
  }

  async #run(batch: readonly Waiting[], turns: number): Promise<void> {
    const executed = turns > 1 ? await this.#asCall(this.#execute(batch)) : success(undefined);
    if (!executed.ok || !executed.value) {
      for (const { settle } of batch) settle(executed.ok ? NONE : executed);
      return;
    }
    const causes = batch.flatMap((chain) => chain.turns.map(({ input }) => input.cause));
    for (const history of new Set(causes.map((cause) => this.#historyOf(cause))))
      record(history, executed.value, turns);
    const { result } = executed.value.execution;
    const outputs: readonly Json[] = result.ok && Array.isArray(result.value) ? result.value : [];
    const { inputBytes } = executed.value.resources;
    let at = 0;
    for (const chain of batch) {
      chain.settle(success({ outputs: outputs.slice(at, at + chain.turns.length), inputBytes }));
      at += chain.turns.length;
    }
  }
}

/** Turns qualify if a full batch of them would log nothing, and use at most half of one turn's limits. */
function record(history: TypeHistory, { execution, resources }: Executed, turns: number): void {
  const { logBytes, outputBytes } = execution.usage;
  const share = 1 / (2 * BATCH_TURNS);
  const bytesMax = Math.min(resources.outputBytes, resources.inputBytes) * share * turns;
  const isSmall = logBytes === 0 && outputBytes <= bytesMax;
  // A batch continues after a turn that throws, so such a turn suits it like one that returns.
  const hasThrown = !execution.result.ok && execution.result.error.code === 'SKILL_THREW';
  const counted = hasThrown && turns === 1 ? { ...execution, result: success(null) } : execution;
  history.batching.record(isSmall ? counted : undefined, turns, resources.cpuMs * share);
}
