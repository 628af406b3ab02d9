/**
 * Takes one request to a model, and its answer, through their guards. A conversation sends its whole history with each
 * request, so the outcome for each text is remembered, and guards and approvers see it once.
 */
import {
  type ActiveGuard,
  addUsage,
  type Failure,
  failure,
  isOutage,
  type Json,
  limitConcurrency,
  type Result,
  success,
  type Usage,
} from '../../contracts/index.ts';
import type { GuardDecision, GuardLink, GuardMemos } from './guard-link.ts';
import { auditDecision, claimHolds, type GuardedExchange, type Hold, isOfRun } from './holds.ts';
import { breaksJson, startsAsJson } from './json-texts.ts';
import { digestOf, inspects, memoKeyOf, type Part, type Subject } from './subjects.ts';
import { type Verdict, verdictOf } from './verdicts.ts';

/** The outcome for a text. Without `text`, it is unchanged. */
interface Outcome {
  readonly text?: string;
  readonly holds?: readonly Hold[];
}

/** An answer that awaits approval. The model would give another if it were asked again. */
interface HeldAnswer<Answer> {
  readonly answer: Answer;
  readonly holds: readonly Hold[];
  readonly memos: GuardMemos;
}

/** It omits the guard's reason, which may quote the result. */
const WITHHELD = 'This result was withheld by a guard.';
const SUBJECTS_AT_ONCE = 8;

export class Screening {
  readonly #guards: readonly ActiveGuard[];
  readonly #link: GuardLink;
  readonly #exchange: GuardedExchange;
  /** What the guards hold of the answer. */
  readonly #holds: Hold[] = [];
  /** Marks the texts of the answer as passed, for when they return in a prompt. */
  readonly #said: Record<string, Json> = {};
  /** The guards that have passed pieces of the answer, with their usage. They are recorded once, at its end. */
  readonly #passes = new Map<string, Usage | undefined>();
  /** The guard that has changed a text most recently. */
  #rewriter = '';

  constructor(guards: readonly ActiveGuard[], link: GuardLink, exchange: GuardedExchange) {
    this.#guards = guards;
    this.#link = link;
    this.#exchange = exchange;
  }

  /** Whether a part of the answer awaits approval. Readers then get no more of it. */
  get isHolding(): boolean {
    return this.#holds.length > 0;
  }

  get wantsWholeAnswer(): boolean {
    return this.#guards.some((guard) => guard.wholeAnswer && inspects(guard, { on: 'answer' }));
  }

  inspects(on: Subject['on']): boolean {
    return this.#guards.some((guard) => inspects(guard, { on }));
  }

  /** Rewrites the parts of a request in place. Returns why it must not be sent: GUARD_BLOCKED, APPROVAL_* or an outage. */
  async screenRequest(all: readonly Part[]): Promise<Failure | undefined> {
    const parts = all.filter(({ subject }) => subject.text !== '' && this.inspects(subject.on));
    const groups = [...Map.groupBy(parts, ({ subject }) => this.#keyOf(subject))];
    const known = await this.#link.recall(groups.map(([key]) => key));
    if (!known.ok) return known;
    const limited = limitConcurrency(SUBJECTS_AT_ONCE);
    let refused: Failure | undefined;
    const outcomes = await Promise.all(
      groups.map(([key, [part]], at) =>
        limited(async (): Promise<Outcome> => {
          const memo = known.value[at] as Outcome | null;
          if (memo || refused || !part) return memo ?? {};
          const judged = await this.#judge(part.subject, key);
          if (!judged.ok) refused ??= judged;
          return judged.ok ? judged.value : {};
        }),
      ),
    );
    if (refused) return refused;
    const approved: Record<string, Json> = {};
    for (const [at, [key, same]] of groups.entries()) {
      const { text, holds } = outcomes[at] ?? {};
      if (text !== undefined) for (const part of same) part.replace(text);
      if (holds) approved[key] = text === undefined ? {} : { text };
    }
    return this.#approve(
      outcomes.flatMap(({ holds = [] }) => holds),
      approved,
    );
  }

  /** Returns what readers may get in place of a text of the answer, or of a piece of one. Fails as `screenRequest` does. */
  async screenAnswer(given: Subject): Promise<Result<string>> {
    const isBlank = given.text.trim() === '';
    if (isBlank && given.on !== 'call') return success(given.text);
    // Providers omit the arguments of a tool that has no parameters, and a guard must still see its call.
    const subject = isBlank ? { ...given, text: '{}' } : given;
    const judged = await this.#judge(subject);
    if (!judged.ok) return judged;
    const { text = given.text, holds = [] } = judged.value;
    this.#holds.push(...holds);
    if (subject.before !== undefined) return success(text);
    this.notePassed({ ...subject, text: judged.value.text ?? subject.text });
    return (await this.refuseBrokenJson(given.text, text)) ?? success(text);
  }

  /** Rewrites whole parts of the answer in place. */
  async screenParts(parts: readonly Part[]): Promise<Failure | undefined> {
    for (const { subject, replace } of parts) {
      const text = await this.screenAnswer(subject);
      if (!text.ok) return text;
      if (text.value !== subject.text) replace(text.value);
    }
    return undefined;
  }

  /** Blocks a request or an answer whose format guards cannot read. */
  refuseUnreadable(on: 'prompt' | 'answer', what: string): Promise<Failure> {
    return this.#refuse({
      guard: this.#guards[0]?.name ?? '',
      on,
      reason: `guards cannot read ${what}`,
    });
  }

  /** Blocks an answer in JSON that no longer parses, because its reader would fail without naming the guard. */
  async refuseBrokenJson(original: string, guarded: string): Promise<Failure | undefined> {
    if (!startsAsJson(original) || !breaksJson(original, guarded)) return undefined;
    const reason = 'the guard failed: it rewrote an answer in JSON to a text that is not JSON';
    return this.#refuse({ guard: this.#rewriter, on: 'answer', reason });
  }

  /** Notes a text of the answer as the caller gets it. */
  notePassed(subject: Subject): void {
    if (subject.text !== '' && this.inspects(subject.on)) this.#said[this.#keyOf(subject)] = {};
  }

  /**
   * Returns the answer to a request. `ask` gets and screens it, unless an earlier execution of the call has done so
   * and was held.
   */
  async answer<Answer>(
    request: unknown,
    ask: () => Promise<Result<Answer>>,
  ): Promise<Result<Answer>> {
    // The approval of an actor's call is for the same request in a later turn.
    const caller = isOfRun(this.#exchange) ? this.#exchange.call.idempotencyKey : '';
    const key = digestOf([caller, this.#guards, JSON.stringify(request)]);
    const answer = await this.#answerOnce(key, ask);
    if (!answer.ok || isOfRun(this.#exchange)) return answer;
    // If the turn is held later, its repeat reaches the held request only if it gets the same answers before.
    const given: HeldAnswer<Answer> = { answer: answer.value, holds: [], memos: {} };
    const answers = { [key]: given as unknown as Json };
    await this.#link.record({ decisions: [], memos: { [key]: null }, answers });
    return answer;
  }

  async #answerOnce<Answer>(
    key: string,
    ask: () => Promise<Result<Answer>>,
  ): Promise<Result<Answer>> {
    const known = await this.#link.recall([key]);
    if (!known.ok) return known;
    const [earlier] = known.value;
    if (earlier) return this.#release(key, earlier as unknown as HeldAnswer<Answer>);
    const answer = await ask();
    const passes = [...this.#passes].map(
      ([guard, usage]): GuardDecision => ({
        guard,
        on: 'answer',
        verdict: 'pass',
        ...(usage && { usage }),
      }),
    );
    if (!answer.ok || !this.isHolding)
      return (await this.#record(passes, answer.ok ? this.#said : undefined)) ?? answer;
    const held: HeldAnswer<Answer> = {
      answer: answer.value,
      holds: this.#holds,
      memos: this.#said,
    };
    const unrecorded = await this.#record(passes, { [key]: held as unknown as Json });
    return unrecorded ?? this.#release(key, held);
  }

  async #release<Answer>(key: string, held: HeldAnswer<Answer>): Promise<Result<Answer>> {
    const refused = await this.#approve(held.holds, held.memos);
    if (!refused) return success(held.answer);
    const isOpen = refused.error.code === 'APPROVAL_REQUIRED' || isOutage(refused.error);
    if (!isOpen) await this.#record([], { [key]: null });
    return refused;
  }

  async #approve(
    [first, ...others]: readonly Hold[],
    memos: GuardMemos,
  ): Promise<Failure | undefined> {
    if (!first) return undefined;
    const claimed = await claimHolds([first, ...others], this.#exchange);
    if (!claimed.ok && claimed.error.code === 'APPROVAL_REQUIRED' && !isOfRun(this.#exchange))
      await this.#link.record({ decisions: [], isHeld: true });
    if (!claimed.ok) return claimed;
    const decisions = [first, ...others].map(
      ({ text: _, reason: __, ...held }): GuardDecision => ({
        ...held,
        verdict: 'approved',
        approval: claimed.value,
      }),
    );
    return this.#record(decisions, memos);
  }

  /** Asks each guard in turn about the text that the earlier ones have left. With `key`, the outcome is remembered. */
  async #judge(subject: Subject, key?: string): Promise<Result<Outcome>> {
    const { on, tool } = subject;
    const decisions: GuardDecision[] = [];
    const held: Omit<Hold, 'text'>[] = [];
    let { text } = subject;
    for (const guard of this.#guards.filter((each) => inspects(each, subject))) {
      const parts = { model: this.#exchange.model, link: this.#link };
      const answered = await verdictOf(guard, { ...subject, text }, parts);
      if (!answered.ok) return (await this.#record(decisions)) ?? answered;
      const { verdict, reason, usage } = answered.value;
      const about = {
        guard: guard.name,
        on,
        ...(tool !== undefined && { tool }),
        ...(reason && { reason }),
      };
      if (verdict === 'pass' && subject.before !== undefined) this.#notePass(guard.name, usage);
      else decisions.push({ ...about, verdict, ...(usage && { usage }) });
      if ('text' in answered.value && answered.value.text !== undefined)
        [text, this.#rewriter] = [answered.value.text, guard.name];
      if (verdict === 'hold') held.push(about);
      if (verdict !== 'block') continue;
      if (on !== 'result' || answered.value.failure)
        return (await this.#record(decisions)) ?? blocked(about, answered.value, this.#exchange);
      [text, held.length] = [WITHHELD, 0];
      break;
    }
    const outcome = {
      ...(text !== subject.text && { text }),
      ...(held.length > 0 && { holds: held.map((each) => ({ ...each, text })) }),
    };
    return (
      (await this.#record(decisions, key ? { [key]: outcome } : undefined)) ?? success(outcome)
    );
  }

  #keyOf(subject: Subject): string {
    return memoKeyOf(subject, this.#guards, this.#exchange.model);
  }

  async #refuse(about: Omit<Hold, 'text'>): Promise<Failure> {
    return (
      (await this.#record([{ ...about, verdict: 'block' }])) ?? failure('GUARD_BLOCKED', about)
    );
  }

  #notePass(guard: string, usage: Usage | undefined): void {
    const before = this.#passes.get(guard);
    this.#passes.set(guard, before && usage ? addUsage(before, usage) : usage);
  }

  async #record(
    decisions: readonly GuardDecision[],
    memos: GuardMemos = {},
  ): Promise<Failure | undefined> {
    if (decisions.length + Object.keys(memos).length === 0) return undefined;
    for (const decision of decisions) auditDecision(decision, this.#exchange);
    const recorded = await this.#link.record({ decisions, memos });
    return recorded.ok ? undefined : recorded;
  }
}

function blocked(about: Omit<Hold, 'text'>, verdict: Verdict, exchange: GuardedExchange): Failure {
  const { error } = failure('GUARD_BLOCKED', about);
  return {
    ok: false,
    error: { ...error, retryable: verdict.failure?.retryable === true && isOfRun(exchange) },
  };
}
