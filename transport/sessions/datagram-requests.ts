/**
 * Requests and responses between nodes over sealed datagrams, which authenticate both sides and
 * reject replays. A request is retransmitted until it is answered, and one incarnation of the
 * receiver executes it only once.
 */
import Type from 'typebox';
import {
  failure,
  fits,
  LIMITS,
  type NodeId,
  type Result,
  success,
  type TimerHandle,
  within,
} from '../../contracts/index.ts';
import { SealedDatagrams, type SealedDatagramsOptions } from './sealed-datagrams.ts';

/** Answers the requests of other nodes. Requests and responses are JSON. */
export interface RequestServer {
  /** Returns the response to a node that may send no requests, and otherwise undefined. */
  readonly refusalOf: (from: NodeId) => unknown;
  /** Must not reject. */
  readonly serve: (request: unknown) => Promise<unknown>;
}

export type DatagramRequestsOptions = Pick<
  SealedDatagramsOptions,
  'self' | 'identity' | 'epoch' | 'subjectOf' | 'bus' | 'clock' | 'timers' | 'random' | 'refused'
>;

const RETRANSMIT_MS = 300;
/** Retransmissions end long before this many newer requests have arrived. */
const RESPONSES_MAX = 1_024;

const isEnvelope = fits(
  Type.Object({
    kind: Type.Enum(['request', 'response']),
    id: Type.String({ maxLength: 64 }),
    body: Type.Unknown(),
  }),
);

const encode = (kind: 'request' | 'response', id: string, body: unknown): Uint8Array =>
  Buffer.from(JSON.stringify({ kind, id, body }));

function decode(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    return undefined;
  }
}

/** One node's endpoint for requests over sealed datagrams. */
export class DatagramRequests {
  readonly #options: DatagramRequestsOptions;
  readonly #server: RequestServer;
  readonly #datagrams: SealedDatagrams;
  /** This node's open requests, by receiver and ID. */
  readonly #open = new Map<string, (response: unknown) => void>();
  /** Recent responses by sender and ID, oldest first. Undefined marks a request in progress. */
  readonly #responses = new Map<string, Uint8Array | undefined>();
  #sent = 0;
  #isClosed = false;

  constructor(options: DatagramRequestsOptions, server: RequestServer) {
    this.#options = options;
    this.#server = server;
    this.#datagrams = new SealedDatagrams({
      ...options,
      onConfirmed: () => undefined,
      onPacket: (from, bytes) => this.#receive(from, bytes),
    });
  }

  /**
   * Returns the node's response. Fails with ARGUMENT_INVALID if the request does not fit in a packet,
   * or with NODE_AWAY, in which case the node may still execute it.
   */
  async request(node: NodeId, request: unknown, timeoutMs: number): Promise<Result<unknown>> {
    const { epoch, timers } = this.#options;
    const id = `${epoch}.${++this.#sent}`;
    const bytes = encode('request', id, request);
    if (bytes.byteLength > LIMITS.packetBytes)
      return failure('ARGUMENT_INVALID', {
        argument: 'request',
        found: `${bytes.byteLength} bytes`,
        expected: `at most ${LIMITS.packetBytes} bytes`,
      });
    const { promise: answered, resolve } = Promise.withResolvers<Result<unknown>>();
    this.#open.set(`${node} ${id}`, (response) => resolve(success(response)));
    let timer: TimerHandle | undefined;
    const transmit = (): void => {
      this.#send(node, bytes);
      timer = timers.after(RETRANSMIT_MS, transmit);
    };
    transmit();
    const answer = await within(timers, timeoutMs, answered);
    timer?.cancel();
    this.#open.delete(`${node} ${id}`);
    if (answer !== 'late') return answer;
    return failure('NODE_AWAY', { reason: `${node} did not respond within ${timeoutMs} ms` });
  }

  close(): void {
    this.#isClosed = true;
    this.#datagrams.close();
  }

  #send(node: NodeId, bytes: Uint8Array): void {
    if (!this.#isClosed) this.#datagrams.send(node, bytes);
  }

  #receive(from: NodeId, bytes: Uint8Array): void {
    const envelope = decode(bytes);
    if (!isEnvelope(envelope)) this.#options.refused.count('malformed', from);
    else if (envelope.kind === 'request') void this.#answer(from, envelope.id, envelope.body);
    else this.#open.get(`${from} ${envelope.id}`)?.(envelope.body);
  }

  async #answer(from: NodeId, id: string, request: unknown): Promise<void> {
    // Refusals are not stored, so that a refused node cannot displace the responses to others.
    const refusal = this.#server.refusalOf(from);
    if (refusal !== undefined) return this.#send(from, encode('response', id, refusal));
    const key = `${from} ${id}`;
    if (!this.#responses.has(key)) {
      this.#store(key, undefined);
      this.#store(key, encode('response', id, await this.#server.serve(request)));
    }
    const response = this.#responses.get(key);
    if (response) this.#send(from, response);
  }

  #store(key: string, response: Uint8Array | undefined): void {
    this.#responses.set(key, response);
    const [oldest = key] = this.#responses.keys();
    if (this.#responses.size > RESPONSES_MAX) this.#responses.delete(oldest);
  }
}
