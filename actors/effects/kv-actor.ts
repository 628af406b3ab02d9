/**
 * The node's key-value store as an actor, so that skills on any thread share one store, and the
 * proxy that calls it.
 */
import { failure, type Json, type KeyValue } from '../../contracts/index.ts';
import {
  type ActorRef,
  type AskResult,
  type Detached,
  defineActor,
  type RefOf,
} from '../../kernel/index.ts';

interface PutRequest {
  readonly space: string;
  readonly key: string;
  readonly value: Json;
  readonly expectedRevision: number | null;
  /** Absent in requests from older nodes. */
  readonly expiresInMs?: number | null;
  readonly writer?: string;
}

/**
 * Other nodes reach the store through a proxy actor. A malformed request from one must fail on its
 * own, and not count towards the restart limit.
 */
const guarded = async <T>(request: () => Promise<T>): Promise<T> => request();

function put(store: KeyValue, request: PutRequest): ReturnType<KeyValue['put']> {
  const { space, key, value, expectedRevision, expiresInMs = null, writer } = request;
  return store.put(space, key, value, {
    ...(expectedRevision !== null && { expectedRevision }),
    ...(expiresInMs !== null && { expiresInMs }),
    ...(writer !== undefined && { writer }),
  });
}

/** Serves a node's key-value store to its other threads. */
export const kvActor = defineActor({
  kind: 'kv',
  initial: (store: KeyValue) => store,
  receive: {
    get: (store, at: { space: string; key: string }, ctx) =>
      ctx.replyLater(guarded(() => store.get(at.space, at.key))),
    put: (store, { space, ...request }: PutRequest, ctx) =>
      ctx.replyLater(guarded(() => put(store, { space, ...request }))),
    // Links between nodes limit the depth and the keys of a value, so other nodes use JSON text.
    getJson: (store, at: { space: string; key: string }, ctx) =>
      ctx.replyLater(guarded(async () => JSON.stringify(await store.get(at.space, at.key)))),
    putJson: (store, request: PutRequest & { readonly value: string }, ctx) =>
      ctx.replyLater(guarded(() => put(store, { ...request, value: JSON.parse(request.value) }))),
    list: (
      store,
      { space, prefix, limit }: { space: string; prefix: string; limit: number },
      ctx,
    ) => ctx.replyLater(guarded(() => store.list(space, { prefix, limit }))),
    delete: (store, at: { space: string; key: string }, ctx) =>
      ctx.replyLater(guarded(() => store.delete(at.space, at.key))),
  },
});

/**
 * Returns a `KeyValue` that calls the actor. An unanswered request fails with JOURNAL_UNAVAILABLE.
 */
export function remoteKeyValue(ref: ActorRef, send: Detached, isOnOtherNode = false): KeyValue {
  const kv = ref as RefOf<typeof kvActor>;
  const unwrap = <T>(answer: AskResult<T>) =>
    answer.kind === 'answered'
      ? answer.value
      : failure('JOURNAL_UNAVAILABLE', { reason: answer.error.message });
  return {
    get: async (space, key) => {
      if (!isOnOtherNode) return unwrap(await send.ask(kv, 'get', { space, key }));
      const found = unwrap(await send.ask(kv, 'getJson', { space, key }));
      try {
        return typeof found === 'string' ? JSON.parse(found) : found;
      } catch {
        return failure('JOURNAL_UNAVAILABLE', { reason: `${ref.node} sent a malformed value` });
      }
    },
    put: async (
      space,
      key,
      value,
      { expectedRevision = null, expiresInMs = null, writer } = {},
    ) => {
      const request = {
        space,
        key,
        value,
        expectedRevision,
        expiresInMs,
        ...(writer && { writer }),
      };
      if (!isOnOtherNode) return unwrap(await send.ask(kv, 'put', request));
      return unwrap(await send.ask(kv, 'putJson', { ...request, value: JSON.stringify(value) }));
    },
    delete: async (space, key) => unwrap(await send.ask(kv, 'delete', { space, key })),
    list: async (space, { prefix = '', limit = 100 } = {}) =>
      unwrap(await send.ask(kv, 'list', { space, prefix, limit })),
    close: async () => undefined,
  };
}
