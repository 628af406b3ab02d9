/** Serves a run's stream to the chat client of the AI SDK. */
import type { StreamEvent } from '../../contracts/runs/run-stream.ts';
import { withoutAbandoned } from '../../contracts/runs/stream-reading.ts';
import { SkeinHttpError } from '../client/http-error.ts';
import { type ChatChunk, ChatChunks } from './chat-chunks.ts';
import { type ContinuedMessage, chunksOfMessage } from './chat-continuation.ts';
import type { Streams } from './streams.ts';

const HEADERS = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-store, no-transform',
  'x-vercel-ai-ui-message-stream': 'v1',
  'x-accel-buffering': 'no',
};
/** A proxy would close a response that is silent while the run waits for a person. */
const HEARTBEAT_MS = 10_000;
const HEARTBEAT = ': waiting\n\n';

const lineOf = (chunk: ChatChunk): string => `data: ${JSON.stringify(chunk)}\n\n`;
const hasCode = (thrown: unknown, code: string): boolean =>
  thrown instanceof SkeinHttpError && thrown.code === code;

/** The message that a run continues. A client that resumes replaces it, and so needs its beginning too. */
interface Continuation {
  readonly message: ContinuedMessage;
  readonly isResumed: boolean;
}

/** Returns the response for a run that exists. Cancelling its body stops only the reading. */
export function chatResponse(
  streams: Pick<Streams, 'read'>,
  id: string,
  continued?: Continuation,
): Response {
  const reading = new AbortController();
  const chunks = new ChatChunks(continued?.message.id ?? id, continued !== undefined);
  const beginning = continued?.isResumed ? chunksOfMessage(continued.message) : [];
  const events = settledEvents(streams, id, reading.signal, (past) => chunks.preview(past));
  const lines = linesOf(beginning, events, chunks);
  const encoder = new TextEncoder();
  const body = new ReadableStream<Uint8Array>({
    start: (controller) => controller.enqueue(encoder.encode(HEARTBEAT)),
    async pull(controller) {
      const beat = setInterval(() => controller.enqueue(encoder.encode(HEARTBEAT)), HEARTBEAT_MS);
      const next = await lines.next().finally(() => clearInterval(beat));
      if (reading.signal.aborted) return;
      if (next.done) controller.close();
      else controller.enqueue(encoder.encode(next.value));
    },
    async cancel() {
      reading.abort();
      await lines.return();
    },
  });
  return new Response(body, { headers: HEADERS });
}

/** Status 204 tells the client that there is nothing to resume. Any other error is thrown. */
export function nothingToResume(thrown: unknown): Response {
  if (!hasCode(thrown, 'RUN_NOT_FOUND')) throw thrown;
  return new Response(null, { status: 204 });
}

/** Leaves out what had been abandoned before the reader connected. */
async function* settledEvents(
  streams: Pick<Streams, 'read'>,
  id: string,
  signal: AbortSignal,
  onPast: (events: readonly StreamEvent<unknown>[]) => void,
): AsyncGenerator<StreamEvent<unknown>> {
  const held: StreamEvent<unknown>[] = [];
  let pastEnd: number | undefined;
  const onOpen = (last: number): void => {
    pastEnd ??= last;
  };
  for await (const event of streams.read(id, { signal }, onOpen)) {
    if (event.sequence > (pastEnd ?? 0)) yield event;
    else held.push(event);
    if (event.sequence !== pastEnd) continue;
    const past = withoutAbandoned(held.splice(0));
    onPast(past);
    yield* past;
  }
}

async function* linesOf(
  beginning: readonly ChatChunk[],
  events: AsyncIterable<StreamEvent<unknown>>,
  chunks: ChatChunks,
): AsyncGenerator<string, void, undefined> {
  yield* beginning.map(lineOf);
  try {
    for await (const event of events) yield* chunks.of(event).map(lineOf);
  } catch (thrown) {
    // The answer continues, so the client must see a lost connection and not an end.
    if (hasCode(thrown, 'APP_CLOSED')) throw thrown;
    // The message of an error is not meant for the application's users.
    const failed = { type: 'error', errorText: 'The answer has failed.' };
    yield lineOf(hasCode(thrown, 'RUN_CANCELLED') ? { type: 'abort' } : failed);
  }
  yield 'data: [DONE]\n\n';
}
