/** Computes what a program must do, without the engine, promises or time. */
import type { Expression, Program } from './program.ts';

export type Result = { value: unknown } | { error: string };

export class Model {
  /** The paths of the effects that must happen. */
  readonly effects: string[] = [];
  /** The reply to each update, by its path. */
  readonly replies = new Map<string, Result>();
  /** The number of runs, with children and continuations. */
  runs = 0;
  readonly result: Result;

  constructor(program: Program, at: string) {
    this.result = attempt(() => this.#run(program, at));
  }

  #run({ body, last, ending }: Program, at: string, inherited: unknown[] = []): unknown {
    this.runs++;
    const value = [...inherited, this.#evaluate(body, `${at}.body`)];
    const state = last ? [value, this.#evaluate(last, `${at}.last`)] : value;
    if (ending.kind === 'return') return value;
    const end = this.#effect(`${at}.end`);
    if (ending.kind === 'continue') return this.#run(ending.next, end, [state, end]);
    if (ending.kind === 'unawaited') {
      if (ending.cancelAfterMs === undefined) return value;
      throw new Error('stopped');
    }
    if (ending.during === 'shield') this.#effect(`${end}.spared`);
    if (ending.during === 'child') this.runs++;
    this.#evaluate(ending.cleanUp, `${end}.cleanUp`);
    if (ending.isCaught) return [...value, 'stopped', true];
    throw new Error('stopped');
  }

  #evaluate(node: Expression, at: string): unknown {
    const inner = (part: Expression, name: string | number) =>
      this.#evaluate(part, `${at}.${name}`);
    switch (node.kind) {
      case 'handler':
      case 'update':
      case 'refusal': {
        this.#effect(at);
        const reply =
          node.kind === 'refusal' ? { error: 'refused' } : attempt(() => inner(node.body, 'body'));
        if (node.kind !== 'handler') this.replies.set(at, reply);
        return [1, 'value' in reply ? reply.value : null];
      }
      case 'echo':
        this.runs++;
        return [at, 'once'];
      case 'abandon':
        this.runs++;
        this.#effect(at);
        inner(node.cleanUp, 'cleanUp');
        return node.by === 'signal' ? at : 'TOOL_TIMEOUT';
      case 'abort':
      case 'patch':
      case 'call':
      case 'once':
      case 'signal':
        return this.#effect(at);
      case 'fetch': {
        const { method, status, padding } = node;
        this.#effect(at);
        if (status === 'reset') return method === 'GET' ? 'EGRESS_FAILED' : 'EFFECT_UNKNOWN';
        return [status, status === 200, method, at, padding];
      }
      case 'throw':
        throw new Error(node.by === 'tool' ? this.#effect(at) : at);
      case 'sleep':
        return at;
      case 'sequence':
        return node.parts.map(inner);
      case 'loop':
        return Array(node.times).fill(node.body).map(inner);
      case 'all':
        return node.parts.map((part, index) => attempt(() => inner(part, index))).map(unwrap);
      case 'tie':
        this.#effect(at);
        return [true, node.parts.map(inner)];
      case 'race':
      case 'any': {
        const { winner, loser, rejected } = node;
        if (rejected) attempt(() => inner(rejected, 'rejected'));
        if (loser) this.#effect(`${at}.gate`);
        const late = loser ? inner(loser, 'loser') : null;
        return [inner(winner, 'winner'), late];
      }
      case 'catch': {
        const result = attempt(() => inner(node.body, 'body'));
        return 'value' in result ? result.value : [result.error, inner(node.handler, 'handler')];
      }
      case 'finally': {
        const result = attempt(() => inner(node.body, 'body'));
        inner(node.handler, 'handler');
        return unwrap(result);
      }
      case 'child':
        return this.#run(node.program, at);
      case 'detached':
        attempt(() => this.#run(node.program, at));
        return at;
      case 'orphan':
        this.runs++;
        inner(node.cleanUp, 'cleanUp');
        return this.#effect(at);
    }
  }

  #effect(at: string): string {
    this.effects.push(at);
    return at;
  }
}

function attempt(evaluate: () => unknown): Result {
  try {
    return { value: evaluate() };
  } catch (thrown) {
    return { error: (thrown as Error).message };
  }
}

function unwrap(result: Result): unknown {
  if ('value' in result) return result.value;
  throw new Error(result.error);
}
