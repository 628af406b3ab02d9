/**
 * Carries an experiment's requests between nodes, on a channel that injected faults do not affect.
 * Only nodes of the same operator exchange them, so a guest is neither a source nor a target.
 */
import {
  assertNever,
  checker,
  errorOf,
  failure,
  type NodeId,
  type Result,
  success,
  type ThreadName,
} from '../../contracts/index.ts';
import { type DatagramRequests, OWN_OPERATOR, type RequestServer } from '../../transport/index.ts';
import type { NodeFaults } from './fault-injection.ts';
import { type RelayedRequest, RelayedRequestSchema } from './fault-requests.ts';

export interface FaultRelayParts {
  readonly self: NodeId;
  /** This node's incarnation. */
  readonly life: number;
  readonly threads: readonly ThreadName[];
  readonly faults: NodeFaults;
  readonly operatorOf: (node: NodeId) => string | undefined;
}

const check = checker(RelayedRequestSchema);

/** A node's end of the fault channel. */
export class FaultRelay {
  readonly #parts: FaultRelayParts;
  #channel: DatagramRequests | undefined;

  constructor(parts: FaultRelayParts) {
    this.#parts = parts;
  }

  /** Starts to accept requests. The node must have loaded the cluster's policy by now. */
  open(connect: (server: RequestServer) => DatagramRequests | undefined): void {
    this.#channel = connect({
      refusalOf: (from) => this.#refusalBetween(from, this.#parts.self, from),
      serve: (request) =>
        this.#serve(request).catch((thrown: unknown) => ({ ok: false, error: errorOf(thrown) })),
    });
  }

  /**
   * Sends a request to another node and returns its result. Fails with FAULTS_NOT_ACCEPTED, NODE_AWAY
   * or the node's own error.
   */
  async send(to: NodeId, request: RelayedRequest, timeoutMs: number): Promise<Result<unknown>> {
    const refusal = this.#refusalBetween(this.#parts.self, to, to);
    if (refusal) return refusal;
    if (!this.#channel)
      return failure('NODE_AWAY', { reason: 'this node is starting or stopping' });
    const answer = await this.#channel.request(to, request, timeoutMs);
    return answer.ok ? (answer.value as Result<unknown>) : answer;
  }

  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }

  #refusalBetween(from: NodeId, to: NodeId, other: NodeId): Result<never> | undefined {
    const isOwn = this.#parts.operatorOf(other) === OWN_OPERATOR;
    return isOwn ? undefined : failure('FAULTS_NOT_ACCEPTED', { from, to });
  }

  async #serve(received: unknown): Promise<Result<unknown>> {
    const checked = check(received);
    if (!checked.ok)
      return failure('ARGUMENT_INVALID', { argument: 'request', ...checked.mismatch });
    const { self, faults, life, threads } = this.#parts;
    const relayed = checked.value;
    switch (relayed.kind) {
      case 'describe':
        return success({ life, threads, isInGroup: faults.isInGroup, isBarred: faults.isBarred });
      case 'inject':
        return faults.inject(relayed.request);
      case 'reach':
        return faults.reach(relayed.request.nodes, relayed.request.timeoutMs);
      case 'turns':
        return success(faults.turns.read(relayed.request));
      case 'process':
        if (relayed.life === life) return faults.injectIntoProcess(relayed.request);
        return failure('NODE_AWAY', { reason: `${self} has restarted since the request was sent` });
      case 'block':
        return faults.block(relayed.by);
      case 'unblock':
        return faults.unblock(relayed.by);
      default:
        return assertNever(relayed, 'the fault relay');
    }
  }
}
