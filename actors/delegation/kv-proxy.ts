/**
 * The proxy through which other nodes reach this node's key-value store while they execute its
 * calls. It exposes only the key space of one skill and tenant. The store's own actor accepts no
 * messages from other nodes.
 */
import { failure } from '../../contracts/index.ts';
import { type ActorContext, type ActorRef, defineActor } from '../../kernel/index.ts';

interface ProxyArgs {
  readonly kv: ActorRef;
  readonly space: string;
}

interface SpaceRequest {
  readonly space: string;
}

const forward = (type: 'get' | 'getJson' | 'put' | 'putJson' | 'list' | 'delete') => {
  return ({ kv, space }: ProxyArgs, request: SpaceRequest | null, ctx: ActorContext) => {
    if (request?.space === space) return ctx.forward(kv, type, request);
    return failure('CAPABILITY_DENIED', {
      capability: 'kv',
      reason: 'the key space belongs to another skill or tenant',
    });
  };
};

export const kvProxy = defineActor({
  kind: 'kv-gate',
  initial: (args: ProxyArgs) => args,
  receive: {
    get: forward('get'),
    put: forward('put'),
    getJson: forward('getJson'),
    putJson: forward('putJson'),
    list: forward('list'),
    delete: forward('delete'),
  },
});
