/** A hub's end of one worker's connection: the handshake, the worker's slots, and its open orders. */
import type { ByteStream, Ports, TimerHandle } from '../../contracts/index.ts';
import { isSignedBy, parseKeyText } from '../../transport/index.ts';
import { MessageStream } from './message-stream.ts';
import {
  type Admission,
  type Challenge,
  HANDSHAKE,
  HANDSHAKE_BYTES,
  type Hello,
  readHello,
  type Statement,
  signedBytesOf,
} from './protocol.ts';

/** The reply to an order, or why there is none. Without `isOfWorker`, the fault is the cluster's. */
export type Delivery =
  { readonly text: string } | { readonly lost: string; readonly isOfWorker?: boolean };

export interface OrderLimits {
  readonly replyBytes: number;
  readonly timeoutMs: number;
}

export interface LinkEvents {
  /** Receives a hello whose signature is valid, or else what is wrong with it. */
  readonly onHello: (hello: Hello | string) => void;
  readonly onClose: (reason: string) => void;
}

const HANDSHAKE_MS = 30_000;
/** A refused worker gets this long to read the reason. */
const FAREWELL_MS = 1_000;
/** A statement must fit into `HANDSHAKE_BYTES`. */
const DISPUTED_SKILLS_MAX = 40;

export class WorkerLink {
  readonly #ports: Pick<Ports, 'timers'>;
  readonly #messages: MessageStream;
  readonly #open = new Map<number, OrderLimits & { settle: (delivery: Delivery) => void }>();
  /** The calls that wait for a slot, oldest first. */
  readonly #waiting = new Set<(isTaken: boolean) => void>();
  #deadline: TimerHandle;
  #hasHello = false;
  #freeSlots = 0;
  #orders = 0;
  #closedFor: string | undefined;
  #lastStatement = '';

  constructor(
    stream: ByteStream,
    ports: Pick<Ports, 'clock' | 'timers' | 'random'>,
    events: LinkEvents,
  ) {
    const { clock, timers, random } = ports;
    const challenge = Buffer.from(random.bytes(32)).toString('base64url');
    this.#ports = ports;
    this.#deadline = timers.after(HANDSHAKE_MS, () => this.close('the worker sent no hello'));
    this.#messages = new MessageStream(stream, timers, {
      limitOf: (id) =>
        id === HANDSHAKE && !this.#hasHello
          ? HANDSHAKE_BYTES
          : (this.#open.get(id)?.replyBytes ?? 0),
      onMessage: (id, text) => {
        if (id !== HANDSHAKE) return this.#open.get(id)?.settle({ text });
        this.#hasHello = true;
        events.onHello(verified(readHello(text), challenge));
      },
      onClose: (reason) => {
        this.#closedFor = reason;
        this.#deadline.cancel();
        for (const { settle } of this.#open.values()) settle({ lost: reason, isOfWorker: true });
        for (const settle of this.#waiting) settle(false);
        events.onClose(reason);
      },
    });
    const first: Challenge = { challenge, nowMs: clock.wallMs() };
    this.#messages.send(HANDSHAKE, JSON.stringify(first));
  }

  admit(hub: string, slots: number): void {
    this.#deadline.cancel();
    this.#freeSlots = slots;
    this.#messages.send(HANDSHAKE, JSON.stringify({ hub } satisfies Admission));
  }

  refuse(admission: Required<Admission>): void {
    this.#messages.send(HANDSHAKE, JSON.stringify(admission));
    this.#deadline.cancel();
    this.#deadline = this.#ports.timers.after(FAREWELL_MS, () =>
      this.close(admission.refusal.reason),
    );
  }

  /** Does nothing if the worker already has this statement. */
  sendStatement(statement: Statement): void {
    const wrongIn = statement.wrongIn.slice(0, DISPUTED_SKILLS_MAX);
    const text = JSON.stringify({ ...statement, wrongIn });
    if (text !== this.#lastStatement) this.#messages.send(HANDSHAKE, text);
    this.#lastStatement = text;
  }

  /** Takes a slot as soon as one is free. Returns false if none was free within `waitMs`. */
  takeSlot(waitMs: number): Promise<boolean> {
    if (this.#freeSlots > 0) {
      this.#freeSlots--;
      return Promise.resolve(true);
    }
    return new Promise((resolve) => {
      const settle = (isTaken: boolean): void => {
        timer.cancel();
        this.#waiting.delete(settle);
        resolve(isTaken);
      };
      const timer = this.#ports.timers.after(waitMs, () => settle(false));
      this.#waiting.add(settle);
    });
  }

  freeSlot(): void {
    const [next] = this.#waiting;
    if (next) next(true);
    else this.#freeSlots++;
  }

  /** Sends an order. A worker that misses the timeout is disconnected, so no late reply is read. */
  order(text: string, limits: OrderLimits): Promise<Delivery> {
    if (this.#closedFor !== undefined)
      return Promise.resolve({ lost: this.#closedFor, isOfWorker: true });
    const id = ++this.#orders;
    return new Promise((resolve) => {
      const timer = this.#ports.timers.after(limits.timeoutMs, () =>
        this.close(`a call had no result after ${Math.round(limits.timeoutMs / 1_000)} s`),
      );
      const settle = (delivery: Delivery): void => {
        timer.cancel();
        this.#open.delete(id);
        resolve(delivery);
      };
      this.#open.set(id, { ...limits, settle });
      this.#messages.send(id, text);
    });
  }

  close(reason: string): void {
    this.#messages.close(reason);
  }
}

function verified(hello: Hello | string, challenge: string): Hello | string {
  if (typeof hello === 'string')
    return `its release of Skein may not match the cluster's (${hello})`;
  const key = parseKeyText(hello.key);
  const signature = Buffer.from(hello.signature, 'base64url');
  return key && isSignedBy(key, signedBytesOf(challenge), signature)
    ? hello
    : 'it has not proved that it holds its key';
}
