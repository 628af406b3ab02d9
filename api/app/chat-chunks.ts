/** Converts a run's stream to the chunks of the AI SDK's UI message protocol. */
import type { StreamEvent } from '../../contracts/runs/run-stream.ts';
import { withoutAbandoned } from '../../contracts/runs/stream-reading.ts';

export interface ChatChunk {
  readonly type: string;
  readonly [field: string]: unknown;
}
type ChunkEvent = Extract<StreamEvent<ChatChunk>, { readonly type: 'item' }>;

/** The chat client fails on any other item. */
const CHUNK_TYPE =
  /^(?:(?:text|reasoning|tool|source|data)-.+|(?:start|finish|reset)-step|start|finish|abort|error|file|custom|message-metadata)$/;
/** The client shows the same whether it gets such a chunk once or twice. */
const REPEATABLE_TYPE =
  /^(?:start|finish|finish-step|message-metadata|tool-output-.+|tool-approval-response)$/;

const RESTARTED: ChatChunk = {
  type: 'error',
  errorText: 'The answer has started again. Resume the stream to read it.',
};

function isChunk(event: StreamEvent<unknown>): event is ChunkEvent {
  const { type, payload } = event;
  if (type !== 'item' || typeof payload !== 'object' || payload === null) return false;
  return 'type' in payload && typeof payload.type === 'string' && CHUNK_TYPE.test(payload.type);
}

/** Tracks what one client shows. The protocol's `reset-step` can retract only its current step. */
export class ChatChunks {
  #messageId: string;
  readonly #isContinued: boolean;
  /** Whether the client knows the message's ID. */
  #isNamed: boolean;
  #shown: ChunkEvent[] = [];
  /** The sequence at which the client's current step began. */
  #stepSequence = 0;
  /** Whether the client has kept the start of a step that was abandoned. */
  #hasSpareStep = false;

  /** `isContinued` means that the message has steps of an earlier run. */
  constructor(messageId: string, isContinued = false) {
    this.#messageId = messageId;
    this.#isContinued = isContinued;
    this.#isNamed = isContinued;
  }

  /** Adopts the message ID that the workflow has chosen, before the chunks that precede its `start` are sent. */
  preview(events: readonly StreamEvent<unknown>[]): void {
    for (const { payload } of events.filter(isChunk)) this.#named(payload);
  }

  /** Returns what to send for the next event. */
  of(event: StreamEvent<unknown>): readonly ChatChunk[] {
    if (event.type === 'abandoned') return this.#retract(event);
    if (!isChunk(event)) return [];
    // The client would file a chunk that precedes `start` under a random ID, as a second message.
    const needsStart = !this.#isNamed && event.payload.type !== 'start';
    this.#isNamed = true;
    return [...(needsStart ? [this.#named({ type: 'start' })] : []), ...this.#show(event)];
  }

  #show(event: ChunkEvent): readonly ChatChunk[] {
    const { payload: chunk, sequence } = event;
    this.#shown.push(event);
    if (chunk.type !== 'start-step') return [this.#named(chunk)];
    const isNeeded = !this.#hasSpareStep;
    this.#hasSpareStep = false;
    this.#stepSequence = sequence;
    return isNeeded ? [chunk] : [];
  }

  /** With a stable ID, a client that resumes replaces the message that it has. */
  #named(chunk: ChatChunk): ChatChunk {
    if (chunk.type !== 'start') return chunk;
    if (typeof chunk.messageId === 'string') this.#messageId = chunk.messageId;
    return { ...chunk, messageId: this.#messageId };
  }

  #retract(abandoned: StreamEvent<unknown>): readonly ChatChunk[] {
    const kept = new Set(withoutAbandoned([...this.#shown, abandoned]));
    const lost = this.#shown.filter((event) => !kept.has(event));
    if (lost.length === 0) return [];
    this.#shown = this.#shown.filter((event) => kept.has(event));
    // The client's current step is then that of the earlier run, which must stay.
    const isInEarlierRun = this.#isContinued && this.#stepSequence === 0;
    const earlier = lost.filter(({ sequence }) => isInEarlierRun || sequence < this.#stepSequence);
    if (earlier.some(({ payload }) => !REPEATABLE_TYPE.test(payload.type))) return [RESTARTED];
    if (isInEarlierRun) return [];
    this.#hasSpareStep ||= lost.some(({ sequence }) => sequence === this.#stepSequence);
    const rest = this.#shown.filter(({ sequence }) => sequence > this.#stepSequence);
    return [{ type: 'reset-step' }, ...rest.map(({ payload }) => this.#named(payload))];
  }
}
