/**
 * The skill's side of an unsandboxed run. It provides the same `ctx`, limits and endings as the
 * sandbox, in the caller's realm.
 */

import type { PlainHandler } from '../../contracts/authoring/skill/index.ts';
import type { Timers } from '../../contracts/index.ts';
import { diagnostics } from '../diagnostics.ts';
import type { AnswerFrame, Ending, HostFrame, RunFrame } from '../protocol/frames.ts';
import { judgeInput, judgeOutput } from '../run/validate-io.ts';
import { SkillCalls } from './skill-calls.ts';

/** The outcome of an unsandboxed run. `thrown` is the original thrown value. */
export interface PlainEnd {
  readonly ending: Ending;
  readonly limitTouched: boolean;
  readonly thrown: unknown;
}

/** Executes one call of an unsandboxed module. */
export class PlainRun {
  readonly calls: SkillCalls;
  readonly end: Promise<PlainEnd>;
  /** Waiters that are woken on each answer or failure. */
  #waiting: (() => void)[] = [];
  #unhandled: { readonly reason: unknown } | undefined;
  #thrown: unknown;

  constructor(
    frame: RunFrame,
    load: () => Promise<PlainHandler>,
    parts: { readonly timers: Timers; readonly send: (frame: HostFrame) => void },
  ) {
    const { run, resources } = frame;
    const { send, timers } = parts;
    this.calls = new SkillCalls(frame, {
      call: (call) => send({ kind: 'call', run, ...call }),
      item: (value) => send({ kind: 'item', run, value }),
      log: (line) => send({ kind: 'log', run, ...line }),
    });
    const { promise: timedOut, resolve } = Promise.withResolvers<Ending>();
    const wall = timers.after(resources.wallMs, () => resolve({ kind: 'limit', limit: 'wall' }));
    const refused = judgeInput(frame);
    const ended = refused ? Promise.resolve(refused) : this.#invoke(frame, load);
    this.end = Promise.race([ended, timedOut]).then((ending) => {
      wall.cancel();
      this.calls.settle();
      return { ending, limitTouched: this.calls.limitTouched, thrown: this.#thrown };
    });
  }

  deliver(answer: AnswerFrame): void {
    this.calls.deliver(answer);
    this.#wake();
  }

  /** Fails the run with an unhandled rejection or uncaught exception. */
  fail(reason: unknown): void {
    this.#unhandled ??= { reason };
    this.#wake();
  }

  async #invoke(frame: RunFrame, load: () => Promise<PlainHandler>): Promise<Ending> {
    const { calls } = this;
    try {
      const handler = await load();
      const ctx = calls.ctx as Parameters<PlainHandler>[1];
      const returned = await Promise.race([
        handler(frame.input as never, ctx),
        this.#until(() => false),
      ]);
      // The run also waits for calls that the skill did not await.
      await this.#until(() => calls.owed === 0);
      const output = calls.outputOf(returned);
      return 'kind' in output ? output : judgeOutput(frame, output.json);
    } catch (thrown) {
      this.#thrown = thrown;
      const { stack } = diagnostics.describe(thrown);
      const ending = calls.endingOf(thrown);
      return ending.kind === 'threw' && stack !== undefined ? { ...ending, stack } : ending;
    }
  }

  /** Waits until `isDone` holds. Rejects with any unhandled error. */
  async #until(isDone: () => boolean): Promise<void> {
    while (!this.#unhandled && !isDone())
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    if (this.#unhandled) throw this.#unhandled.reason;
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
