/** Runs `ask_model` for a request, and yields the text as it arrives. */

import type { CompletionResponse, ToolCall } from '../../../../contracts/authoring/skill/index.ts';
import { failure, type Result, success } from '../../../../contracts/index.ts';
import type { RunEvent } from '../../../../runs/index.ts';
import { type Finished, type ModelRequest, runModel } from './model-run.ts';

export type Completed = Finished<CompletionResponse>;

export interface CompletionStream {
  readonly runId: string;
  /** Yields the whole text in pieces, unless the run fails. */
  readonly pieces: AsyncIterable<string>;
  /** Call it after the last piece. */
  readonly result: () => Promise<Result<Completed>>;
}

/** Fails if the run does not start, or with the run's error. */
export const runCompletion = (request: ModelRequest, input: object): Promise<Result<Completed>> =>
  runModel<CompletionResponse>(request, 'chat with', { skill: 'ask_model', input });

/** Resolves at the first piece, so that an earlier failure becomes an ordinary error response. */
export async function streamCompletion(
  request: ModelRequest,
  input: object,
): Promise<Result<CompletionStream>> {
  const streamed = new StreamedText();
  const completion = runCompletion({ ...request, onEvent: (event) => streamed.take(event) }, input);
  void completion.then(() => streamed.wake());
  await streamed.more(0);
  const ended = streamed.text === '' ? await completion : undefined;
  if (ended?.ok === false) return ended;
  const result = async (): Promise<Result<Completed>> => {
    const finished = await completion;
    if (!finished.ok || finished.value.answer.text.startsWith(streamed.text)) return finished;
    return failure('SERVICE_FAILED', {
      service: `model ${request.body.model}`,
      reason:
        'the request was retried, and the new response differs from the text already streamed',
    });
  };
  async function* pieces(): AsyncGenerator<string, void> {
    let sent = 0;
    while (await streamed.more(sent)) {
      const piece = streamed.text.slice(sent);
      sent += piece.length;
      yield piece;
    }
    const finished = await result();
    const rest = finished.ok ? finished.value.answer.text.slice(sent) : '';
    if (rest !== '') yield rest;
  }
  return success({ runId: streamed.runId, pieces: pieces(), result });
}

export const argumentsOf = ({ input = {}, providerData }: ToolCall): string =>
  providerData?.arguments ?? JSON.stringify(input);

/** Accumulates the text of a streaming response. */
class StreamedText {
  runId = '';
  text = '';
  #isDone = false;
  #notify = (): void => undefined;

  /** After a gap, further chunks are ignored. The rest arrives with the final output. */
  take(event: RunEvent): void {
    if (event.type === 'run.started') this.runId = event.runId;
    if (event.type !== 'model.streamed' || event.at !== this.text.length) return;
    this.text += event.text;
    this.#notify();
  }

  wake(): void {
    this.#isDone = true;
    this.#notify();
  }

  /** Resolves to true when the text is longer than `sent` characters, and to false at the end. */
  async more(sent: number): Promise<boolean> {
    while (!this.#isDone && this.text.length <= sent)
      await new Promise<void>((more) => {
        this.#notify = more;
      });
    return this.text.length > sent;
  }
}
