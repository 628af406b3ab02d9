/** Starts the runs of an application, and creates their handles. */

import { CALLER_ID_RULE, isCallerId } from '../../contracts/runs/caller-id.ts';
import { activeTrace } from '../../contracts/tracing/active-trace.ts';
import { invalidArgument } from '../client/http-error.ts';
import { MINIMAL_ANSWER } from '../client/protocol.ts';
import type { RunView } from '../http/run-views.ts';
import { continuedMessageIn } from './chat-continuation.ts';
import { chatResponse, nothingToResume } from './chat-response.ts';
import { EarlyResult } from './early-result.ts';
import { checkFields, checkText, refuseDryRun, shown } from './options.ts';
import type { Publication } from './publication.ts';
import type { AppRequest, Requests } from './requests.ts';
import { isRunId, Results } from './results.ts';
import { newIdempotencyKey } from './start-keys.ts';
import type { Streams } from './streams.ts';
import type { MessageOptions, RunHandle, StartOptions } from './types.ts';
import { isNotDeployed } from './upload.ts';
import { decodeValue, encodeArgument, encodeTime, ownErrorOf } from './values.ts';

type RunRequests = Pick<Requests, 'send' | 'newStartKey' | 'timeoutMs' | 'close'>;
type RunStreams = Pick<Streams, 'read' | 'close'>;

/** An update that takes longer is sent again under its key, so that a silent node is noticed. */
const UPDATE_HOLD_MS = 10_000;

function keyOf(method: string, options: MessageOptions): string {
  checkFields(method, options, ['idempotencyKey']);
  const { idempotencyKey = newIdempotencyKey() } = options;
  return idempotencyKey;
}

export class AppRuns {
  readonly #requests: RunRequests;
  readonly #publication: Publication | undefined;
  readonly #results: Results;
  readonly #streams: RunStreams;

  constructor(requests: RunRequests, publication: Publication | undefined, streams: RunStreams) {
    this.#streams = streams;
    this.#publication = publication;
    this.#requests = requests;
    this.#results = new Results(requests);
  }

  /** Implements `App.start`. */
  async start(name: string, input: unknown, options: StartOptions = {}): Promise<RunHandle> {
    checkText('name', name);
    checkFields('start', options, ['id', 'labels', 'key', 'signal', 'startBy', 'context']);
    const { id, labels, key, signal, context } = options;
    if (id !== undefined && !isCallerId(id)) throw invalidArgument('id', shown(id), CALLER_ID_RULE);
    if (signal instanceof AbortSignal)
      throw invalidArgument('signal', 'an AbortSignal', 'a signal for the run: { name, value }');
    const body = {
      skill: name,
      input: encodeArgument('input', input),
      id,
      labels,
      context,
      startBy: encodeTime('startBy', options.startBy),
      key,
      signal: signal && { ...signal, value: encodeArgument('signal', signal.value) },
      // An instrumented HTTP client adds the header itself, and two of them would be invalid.
      trace: activeTrace(),
    };
    const idempotencyKey = id === undefined ? this.#requests.newStartKey() : undefined;
    const early = new EarlyResult();
    const runKey = id ?? idempotencyKey;
    // The run of a business key may exist already, under any ID.
    const onSocket =
      key === undefined && runKey !== undefined
        ? { address: { key: runKey }, onOutput: early.expect }
        : { address: undefined };
    const send = async (): Promise<Pick<RunView, 'id'>> => {
      const deployment = await this.#publication?.deployment();
      return this.#requests.send({
        path: '/v1/runs',
        body: { ...body, deployment },
        idempotencyKey,
        headers: { prefer: MINIMAL_ANSWER },
        onSocket,
      });
    };
    const run = await send().catch(async (thrown: unknown) => {
      if (!isNotDeployed(thrown)) throw thrown;
      await this.#publication?.redeploy();
      return send();
    });
    return this.handle(id ?? run.id, early);
  }

  /** Implements `App.run`. Only the handle that `start` returns has `early`. */
  handle(id: string, early?: EarlyResult): RunHandle {
    if (!isRunId(id) && !isCallerId(id))
      throw invalidArgument('id', shown(id), 'the ID of a run, as a string');
    const requests = this.#requests;
    const path = `/v1/runs/${encodeURIComponent(id)}`;
    return {
      id,
      result: async (options = {}) => {
        checkFields('result', options, ['signal']);
        if (options.signal !== undefined && !(options.signal instanceof AbortSignal))
          throw invalidArgument('signal', shown(options.signal), 'an AbortSignal');
        return this.#results.of(id, options.signal, early?.take());
      },
      stream: (options) => this.#streams.read(id, options),
      chatResponse: async (options = {}) => {
        checkFields('chatResponse', options, ['resume']);
        const { resume: isResumed = !early } = options;
        if (typeof isResumed !== 'boolean')
          throw invalidArgument('resume', shown(isResumed), 'true or false');
        return requests.send<RunView>({ path }).then(({ input }) => {
          const message = continuedMessageIn(decodeValue(input));
          return chatResponse(this.#streams, id, message && { message, isResumed });
        }, nothingToResume);
      },
      createToken: async (options = {}) => {
        checkFields('createToken', options, ['expiresInMs']);
        return requests.send({ path: `${path}/tokens`, body: options });
      },
      signal: async (name, value, options = {}) => {
        await requests.send({
          path: `${path}/signal`,
          body: { name, value: encodeArgument('signal', value) },
          idempotencyKey: keyOf('signal', options),
        });
      },
      query: async (name, input) =>
        this.#ask({ path: `${path}/query`, body: { name, input: encodeArgument('query', input) } }),
      update: async (name, value, options = {}) => {
        const holdMs = Math.min(UPDATE_HOLD_MS, requests.timeoutMs);
        return this.#ask({
          path: `${path}/update`,
          body: { name, value: encodeArgument('update', value), timeoutMs: holdMs },
          idempotencyKey: keyOf('update', options),
          holdMs,
        });
      },
      cancel: async (...surplus: unknown[]) => {
        refuseDryRun('cancel', surplus);
        await requests.send({
          path: `${path}/cancel`,
          body: { graceful: true },
          idempotencyKey: newIdempotencyKey(),
        });
      },
      retry: async (options = {}) => {
        checkFields('retry', options, ['newCode', 'idempotencyKey']);
        const { newCode, ...keyed } = options;
        await requests.send({
          path: `${path}/retry`,
          body: { newCode },
          idempotencyKey: keyOf('retry', keyed),
        });
      },
      status: async () => {
        const run = await requests.send<RunView>({ path: `${path}?latest=true` });
        return { ...run, input: decodeValue(run.input), output: decodeValue(run.output) };
      },
    };
  }

  /** Ends the waits for results and streams, and resolves when the other requests have settled. */
  close(): Promise<void> {
    this.#results.close();
    this.#streams.close();
    return this.#requests.close();
  }

  async #ask<Value>(request: AppRequest): Promise<Value> {
    try {
      return decodeValue((await this.#requests.send<{ value: unknown }>(request)).value) as Value;
    } catch (thrown) {
      throw ownErrorOf(thrown);
    }
  }
}
