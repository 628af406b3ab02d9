/**
 * Generates programs for the interpreter workflow. A crash changes all timings, so whatever a program's
 * result depends on is ordered by cause instead: the loser of a race waits for a signal that is sent
 * only once the race is decided.
 */
import { seededRandom } from '../../../chaos/environment/index.ts';

/** A request, with the answer that the server must give. */
export interface Fetch {
  kind: 'fetch';
  method: 'GET' | 'POST';
  takesMs: number;
  /** With `reset`, the server processes the request and then drops the connection. */
  status: 200 | 404 | 500 | 'reset';
  /** The number of further characters in the response. A long one is stored apart from its event. */
  padding: number;
  read: 'json' | 'text' | 'bytes' | 'stream';
}

/** A message to a handler of `ctx.on`, which evaluates `body` unless its validator refuses. */
export interface Handled {
  kind: 'handler' | 'update' | 'refusal';
  afterMs: number;
  body: Expression;
}

export type Expression =
  | Handled
  /** A signal that a child sends with `ctx.runs`, in answer to one from its parent. */
  | { kind: 'echo' }
  | { kind: 'patch' }
  | { kind: 'abort'; of: 'sleep' | 'until' | 'call'; afterMs: number }
  /** A child that its parent gives up. */
  | { kind: 'abandon'; by: 'signal' | 'timeout'; cleanUp: Expression }
  | { kind: 'call'; takesMs: number; failures: number }
  /** A call of a tool that must not be repeated. */
  | { kind: 'once'; takesMs: number }
  | Fetch
  | { kind: 'throw'; by: 'tool' | 'code' }
  | { kind: 'sleep'; ms: number; by: 'ctx' | 'setTimeout' }
  | { kind: 'signal'; afterMs: number }
  | { kind: 'sequence' | 'all'; parts: Expression[] }
  | { kind: 'loop'; times: number; body: Expression }
  /** The loser is the first entrant. `rejected` is a further entrant of `any`, which fails. */
  | { kind: 'race' | 'any'; winner: Expression; loser?: Expression; rejected?: Expression }
  /** A race that either part may win. The winner is the input of a call, so a replay must agree on it. */
  | { kind: 'tie'; parts: Expression[] }
  | { kind: 'catch' | 'finally'; body: Expression; handler: Expression }
  | { kind: 'child' | 'detached'; program: Program }
  /** A child that loses a race, and is cancelled when its parent ends. */
  | { kind: 'orphan'; cleanUp: Expression };

export type Ending =
  | { kind: 'return' }
  /** The code returns while a call is open. With `cancelAfterMs`, that call is then cancelled. */
  | { kind: 'unawaited'; cancelAfterMs?: number }
  /** The continuation first waits for a signal that was sent to this run. */
  | { kind: 'continue'; signalAfterMs: number; next: Program }
  | {
      kind: 'cancel';
      afterMs: number;
      during: 'sleep' | 'signal' | 'retry' | 'child' | 'until' | 'setTimeout' | 'shield';
      cleanUp: Expression;
      isCaught: boolean;
    };

/** The code of one run. */
export interface Program {
  body: Expression;
  /** An update whose handler has only started when the code returns or continues as new. */
  last?: Handled;
  ending: Ending;
}

interface Scope {
  readonly mayFail: boolean;
  /** A child that starts in a shielded block is never cancelled, so it cannot be an orphan. No shield covers a handler. */
  readonly isShielded: boolean;
}

/** The engine suspends a run for a wait of 2 s or more, so these durations lie on both sides of that. */
const DURATIONS_MS = [0, 0, 0, 5, 5, 40, 3_000];
const SIZES = [2, 3, 3, 4, 5];
const SHIELDED: Scope = { mayFail: false, isShielded: true };

class Generator {
  readonly #random: ReturnType<typeof seededRandom>;

  constructor(seed: number) {
    this.#random = seededRandom(`program ${seed}`);
  }

  pick<const T>(choices: readonly T[]): T {
    return choices[Math.floor(this.#random.next() * choices.length)] as T;
  }

  /** `size` is about the number of leaves. */
  program(size: number, mayFail: boolean): Program {
    const scope = { mayFail, isShielded: false };
    const kind = this.pick(['return', 'return', 'return', 'unawaited', 'continue', 'cancel']);
    if (kind === 'return' || (kind === 'continue' && size < 2))
      return { body: this.#expression(size, scope), ...this.#last(), ending: { kind: 'return' } };
    const body = this.#expression(size - 1, scope);
    const afterMs = this.pick(DURATIONS_MS);
    if (kind === 'continue')
      return {
        body,
        ...this.#last(),
        ending: { kind, signalAfterMs: afterMs, next: this.program(1, mayFail) },
      };
    if (kind === 'unawaited') {
      const isCancelled = mayFail && this.pick([true, false]);
      return { body, ending: { kind, ...(isCancelled && { cancelAfterMs: afterMs }) } };
    }
    const during = this.pick([
      'sleep',
      'signal',
      'retry',
      'child',
      'until',
      'setTimeout',
      'shield',
    ]);
    const isCaught = !mayFail || this.pick([true, false]);
    return { body, ending: { kind, afterMs, during, isCaught, cleanUp: this.#leaf(SHIELDED) } };
  }

  #last(): Pick<Program, 'last'> {
    if (this.pick([true, true, false])) return {};
    const body = this.#leaf({ mayFail: true, isShielded: false });
    return { last: { kind: 'update', afterMs: this.pick(DURATIONS_MS), body } };
  }

  #expression(size: number, scope: Scope): Expression {
    if (size <= 1) return this.#leaf(scope);
    const kind = this.pick([
      ...(['sequence', 'all', 'all', 'loop', 'race', 'race', 'any', 'tie'] as const),
      ...(['catch', 'finally', 'child', 'child', 'detached', 'orphan'] as const),
      ...(['handler', 'update', 'update', 'refusal', 'abandon'] as const),
    ]);
    const safe = { ...scope, mayFail: false };
    const share = 1 + Math.floor(this.#random.next() * (size - 1));
    const first = (within: Scope) => this.#expression(share, within);
    const second = (within: Scope) => this.#expression(size - share, within);
    switch (kind) {
      case 'sequence':
        return { kind, parts: [first(scope), second(scope)] };
      case 'all':
        return { kind, parts: [first(safe), second(scope)] };
      case 'tie':
        return { kind, parts: [first(safe), second(safe)] };
      case 'loop':
        return { kind, times: 2, body: this.#expression(Math.ceil(size / 2), scope) };
      case 'race':
        return this.pick([true, true, false])
          ? { kind, winner: first(scope), loser: second(safe) }
          : { kind, winner: this.#expression(size - 1, scope) };
      case 'any':
        return { kind, winner: first(safe), loser: second(safe), rejected: this.#throw() };
      case 'catch': {
        const parts = [first({ ...scope, mayFail: true }), this.#throw()];
        return { kind, body: { kind: 'sequence', parts }, handler: second(scope) };
      }
      case 'finally':
        return { kind, body: first(scope), handler: second(scope) };
      case 'orphan':
        return scope.isShielded
          ? this.#leaf(scope)
          : { kind, cleanUp: this.#expression(size - 1, SHIELDED) };
      case 'abandon':
        return { kind, by: this.pick(['signal', 'timeout']), cleanUp: first(SHIELDED) };
      case 'handler':
      case 'update':
      case 'refusal': {
        if (scope.isShielded) return this.#leaf(scope);
        const body = this.#expression(size - 1, { ...scope, mayFail: kind === 'update' });
        return { kind, afterMs: this.pick(DURATIONS_MS), body };
      }
      default:
        return { kind, program: this.program(size - 1, scope.mayFail) };
    }
  }

  #leaf({ mayFail }: Scope): Expression {
    const kind = this.pick([
      ...(['call', 'call', 'once', 'once', 'fetch', 'fetch'] as const),
      ...(['sleep', 'signal', 'throw', 'abort', 'echo', 'patch'] as const),
    ]);
    const ms = this.pick(DURATIONS_MS);
    if (kind === 'throw' && mayFail) return this.#throw();
    if (kind === 'echo' || kind === 'patch') return { kind };
    if (kind === 'abort') return { kind, of: this.pick(['sleep', 'until', 'call']), afterMs: ms };
    if (kind === 'once') return { kind, takesMs: ms };
    if (kind === 'fetch') return this.#fetch(ms);
    if (kind === 'sleep') return { kind, ms, by: this.pick(['ctx', 'setTimeout']) };
    if (kind === 'signal') return { kind, afterMs: ms };
    return { kind: 'call', takesMs: ms, failures: this.pick([0, 0, 0, 1]) };
  }

  #fetch(takesMs: number): Fetch {
    return {
      kind: 'fetch',
      method: this.pick(['GET', 'POST']),
      takesMs,
      status: this.pick([200, 200, 200, 404, 500, 'reset']),
      padding: this.pick([0, 0, 0, 20_000]),
      read: this.pick(['json', 'text', 'bytes', 'stream']),
    };
  }

  #throw(): Expression {
    return { kind: 'throw', by: this.pick(['tool', 'code']) };
  }
}

export function generateProgram(seed: number): Program {
  const generator = new Generator(seed);
  return generator.program(generator.pick(SIZES), true);
}
