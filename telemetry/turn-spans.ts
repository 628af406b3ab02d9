/**
 * Holds the spans below actor turns until it is known whether their turn is kept. They have a buffer of their own,
 * because a busy actor would otherwise evict the spans of runs within milliseconds.
 */
import { keepNewest } from '../contracts/index.ts';
import { OF_TURN } from './span-attributes.ts';
import type { SpanRecord } from './span-record.ts';

const TURNS_MAX = 4_096;
const SPANS_PER_TURN = 200;

/** The finished spans of the most recent turns. */
export class TurnSpans {
  readonly #turns = new Map<string, SpanRecord[]>();

  /** Keeps the spans of turns, and returns the others. */
  divert(spans: readonly SpanRecord[]): readonly SpanRecord[] {
    return spans.filter((span) => {
      const { [OF_TURN]: turn, 'skein.open': isOpen } = span.attributes;
      if (typeof turn !== 'string') return true;
      if (isOpen) return false;
      const known = this.#turns.get(turn) ?? [];
      // The span of the sandbox call ends last, and is the parent of the others.
      if (known.length < SPANS_PER_TURN || span.parentSpanId === turn) known.push(span);
      keepNewest(this.#turns, turn, known, TURNS_MAX);
      return false;
    });
  }

  /** Removes and returns the spans below the span of a turn. */
  take(turn: string): readonly SpanRecord[] {
    const spans = this.#turns.get(turn) ?? [];
    this.#turns.delete(turn);
    return spans;
  }
}
