/** The request sockets of an application, one for each of its URLs. They tell it which node owns a run. */
import { partitionOf, runIdForKey } from '../../contracts/runs/run-address.ts';
import { pause } from '../client/waiting.ts';
import { RequestSocket } from './request-socket.ts';
import { StartKeys } from './start-keys.ts';
import type { ReplicaSocket, SocketEvents } from './tools/replica-socket.ts';

/** Names the run of a request by its ID, or by the idempotency key from which that follows. */
export type RunAddress = { readonly run: string } | { readonly key: string };

/** A node, and the URL that leads to it without another node. */
export interface NodeAddress {
  readonly node: string;
  readonly url: string;
}

export interface ChosenSocket {
  readonly url: string;
  readonly socket: RequestSocket;
  /** The ID of the request's run, if the socket leads to its owner. */
  readonly run?: string;
}

const FIRST_ANSWER_MS = 5_000;
/** An unreachable URL must not delay the start of an application for long. */
const OTHER_ANSWERS_MS = 1_000;

export class NodeSockets {
  readonly #sockets: readonly ChosenSocket[];
  readonly #oneSettled = new AbortController();
  readonly #allSettled = new AbortController();
  /** For each partition, the sockets whose gateways list it, in the order in which they first did. */
  #claims: readonly (readonly ChosenSocket[])[] = [];
  #ownTenant = '';
  #keys: { readonly nodes: string; readonly keys: StartKeys | undefined } | undefined;

  constructor(
    urls: readonly string[],
    connect: (url: string, events: SocketEvents) => ReplicaSocket,
  ) {
    this.#sockets = urls.map((url) => ({
      url,
      socket: new RequestSocket(
        (events) => connect(url, events),
        () => this.#onChange(),
      ),
    }));
  }

  /** Resolves when each gateway has answered or refused, or a moment after the first has. */
  async settled(): Promise<void> {
    await pause(FIRST_ANSWER_MS, this.#oneSettled.signal);
    await pause(OTHER_ANSWERS_MS, this.#allSettled.signal);
  }

  /** Lists each node that a gateway reaches now. */
  nodes(): readonly NodeAddress[] {
    const all = this.#sockets.flatMap(({ url, socket }) =>
      (socket.gateway?.nodes ?? []).map(({ node }) => ({ node, url })),
    );
    return [...new Map(all.map((each) => [each.node, each])).values()];
  }

  /** Returns the URLs for which no node is known. */
  silentUrls(): readonly string[] {
    return this.#sockets.flatMap(({ url, socket }) => (socket.gateway?.nodes.length ? [] : url));
  }

  /** Returns the socket that leads to a run's owner, or else that of `usualUrl`, if it is open. */
  choose(
    address: RunAddress | undefined,
    tenant: string | undefined,
    usualUrl: string,
  ): ChosenSocket | undefined {
    const usual = this.#sockets.find(({ url, socket }) => url === usualUrl && socket.gateway);
    if (!address || this.#sockets.length === 1) return usual;
    const run =
      'run' in address ? address.run : runIdForKey(tenant ?? this.#ownTenant, address.key);
    const owner = this.#ownerOf(run);
    if (owner?.socket.gateway) return { ...owner, run };
    // The usual URL may have lost its socket because it is frozen.
    return usual ?? this.#sockets.find(({ socket }) => socket.gateway?.nodes.length);
  }

  /**
   * Returns whether a tenant's starts may go to different gateways. Each gateway applies `runsAtOnce` to one start
   * at a time, so several would exceed it. They report that quota only for the tenant of the API key.
   */
  maySpreadStarts(tenant = this.#ownTenant): boolean {
    return (
      tenant === this.#ownTenant && !this.#sockets.some(({ socket }) => socket.gateway?.limitsRuns)
    );
  }

  /** Returns undefined if a tenant's starts should have plain random keys. */
  keysFor(tenant = this.#ownTenant): StartKeys | undefined {
    return tenant === this.#ownTenant ? this.#keys?.keys : undefined;
  }

  close(): void {
    for (const { socket } of this.#sockets) socket.close();
  }

  /** A frozen gateway's last list still has the partitions that it has lost, so the newest claim counts. */
  #ownerOf(run: string): ChosenSocket | undefined {
    return this.#claims[partitionOf(run, this.#claims.length)]?.at(-1);
  }

  #onChange(): void {
    const counts = this.#sockets.flatMap(({ socket }) => socket.gateway?.nodes ?? []);
    const count = Math.max(1, ...counts.map((each) => each.count));
    const claims = Array.from({ length: count }, (): ChosenSocket[] => []);
    for (const chosen of this.#sockets) {
      const { nodes = [], tenant = this.#ownTenant } = chosen.socket.gateway ?? {};
      this.#ownTenant = tenant;
      for (const node of nodes.filter((each) => each.count === count))
        for (const partition of node.owned) claims[partition]?.push(chosen);
    }
    this.#claims = claims.map((now, partition) => {
      const kept = this.#claims[partition]?.filter((each) => now.includes(each)) ?? [];
      return [...new Set([...kept, ...now])];
    });
    const listed = [...new Map(counts.map((each) => [each.node, each])).values()];
    // Gateways repeat their lists as heartbeats.
    const nodes = JSON.stringify(listed);
    if (nodes !== this.#keys?.nodes)
      this.#keys = { nodes, keys: StartKeys.of(this.#ownTenant, listed) };
    for (const { socket } of this.#sockets)
      socket.endWaits((run) => (this.#ownerOf(run)?.socket ?? socket) !== socket);
    this.#oneSettled.abort();
    if (this.#sockets.every(({ socket }) => socket.isSettled)) this.#allSettled.abort();
  }
}
