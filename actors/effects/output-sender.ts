/** Sends the live output of a call to its run, in order. What arrives during one message goes into the next. */
import type { Json, SkeinError } from '../../contracts/index.ts';
import type { Detached } from '../../kernel/index.ts';
import type { GuardLink, PartSink } from '../../sandbox/index.ts';
import type { AttemptOfRun, RunRef } from '../run-protocol.ts';
import { GUARD_ASK, remoteGuardLink } from './guard-requests.ts';

const ASK = { timeoutMs: 60_000 };
const MESSAGE_BYTES = 128 * 1024;

type Queued = { bytes: number } & (
  | { readonly from: number; readonly items: Json[] }
  | { readonly at: number; text: string }
  | { readonly restart: 'answer' }
);

export class OutputSender {
  /** Settles when the run has all output so far. Returns an error if some has not reached it. */
  drained: Promise<SkeinError | undefined> | undefined;
  readonly to: AttemptOfRun;
  readonly #sender: Pick<Detached, 'ask'>;
  /** The last message, until it is sent. */
  #open: Queued | undefined;
  #items = 0;

  constructor(to: AttemptOfRun, sender: Pick<Detached, 'ask'>) {
    this.to = to;
    this.#sender = sender;
  }

  readonly addItem = (item: Json, bytes: number): void => {
    const open = this.#roomFor(bytes);
    if (open && 'items' in open) open.items.push(item);
    else this.#queue({ from: this.#items, items: [item], bytes });
    this.#items++;
  };

  readonly addText = (text: string, at: number): void => {
    const open = this.#roomFor(text.length);
    if (open && 'text' in open) open.text += text;
    else this.#queue({ at, text, bytes: text.length });
  };

  /** Voids the text so far, because the model has failed in the middle of it. */
  abandonText(): void {
    if (this.drained) this.#queue({ restart: 'answer', bytes: 0 });
  }

  /** Returns the link to the run that serves the call's guards. */
  guardLink(): GuardLink {
    const { run, ...attempt } = this.to;
    return remoteGuardLink((request) =>
      this.#sender.ask(run as RunRef, 'guard', { ...attempt, request }, GUARD_ASK),
    );
  }

  readonly sendPart: PartSink = async (part) => {
    const { run, ...attempt } = this.to;
    const answer = await this.#sender.ask(run as RunRef, 'part', { ...attempt, part }, ASK);
    return answer.kind === 'answered' ? answer.value : undefined;
  };

  #roomFor(bytes: number): Queued | undefined {
    const open = this.#open;
    if (!open || open.bytes + bytes > MESSAGE_BYTES) return undefined;
    open.bytes += bytes;
    return open;
  }

  #queue(message: Queued): void {
    this.#open = message;
    this.drained = Promise.resolve(this.drained).then((error) => error ?? this.#send(message));
  }

  async #send(message: Queued): Promise<SkeinError | undefined> {
    if (this.#open === message) this.#open = undefined;
    const { run, ...attempt } = this.to;
    const { bytes: _, ...output } = message;
    const answer = await this.#sender.ask(run as RunRef, 'output', { ...attempt, output }, ASK);
    return answer.kind === 'answered' ? undefined : answer.error;
  }
}
