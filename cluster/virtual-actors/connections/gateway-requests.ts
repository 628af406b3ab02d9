/** The requests that a node sends to the owners of actors on behalf of a gateway. */
import {
  type ActorSockets,
  type ClientEventBatch,
  CONNECTION_REPORT_MS,
  type ConnectionOpening,
  type ConnectionReport,
  type EndedSocket,
  type OpenedConnection,
  type PolledPage,
} from '../../../contracts/index.ts';
import { awaitEvents, type EventPosition, type QueryParts } from '../actor-queries.ts';
import type { VirtualAddress } from '../virtual-address.ts';

const RELAY_MS = 1_000;

export class GatewayRequests {
  readonly #parts: QueryParts;

  constructor(parts: QueryParts) {
    this.#parts = parts;
  }

  /** See `awaitEvents`. */
  awaitEvents(
    address: VirtualAddress,
    position: EventPosition,
    signal: AbortSignal,
  ): Promise<PolledPage | undefined> {
    return awaitEvents(this.#parts, address, position, signal);
  }

  /** Events that do not reach the owner soon are dropped, because later ones make them obsolete. */
  async relay(address: VirtualAddress, batch: ClientEventBatch): Promise<void> {
    const opened = await this.#parts.opened();
    if (opened.ok) await opened.value.request({ ...address, timeoutMs: RELAY_MS }, '$relay', batch);
  }

  /** Returns undefined unless the owner has the connection, and has moved it to the new socket. */
  async resume(
    route: VirtualAddress & { readonly timeoutMs: number },
    opening: ConnectionOpening,
  ): Promise<OpenedConnection | undefined> {
    const opened = await this.#parts.opened();
    const answer = opened.ok ? await opened.value.request(route, '$resume', opening) : undefined;
    return answer?.kind === 'answered' ? (answer.value ?? undefined) : undefined;
  }

  /** Sends each partition its part of a report. One that does not answer is left out, because the next report repeats it. */
  async report(
    report: ConnectionReport<ActorSockets & VirtualAddress>,
  ): Promise<readonly EndedSocket[]> {
    const opened = await this.#parts.opened();
    if (!opened.ok) return [];
    const router = opened.value;
    const byPartition = Map.groupBy(
      report.actors,
      ({ kind, key }) => `${kind} ${router.partitionOf(key)}`,
    );
    const answers = Array.from(byPartition.values(), async (actors) => {
      const [{ kind, key }] = actors as [ActorSockets & VirtualAddress];
      const route = { kind, key, timeoutMs: CONNECTION_REPORT_MS };
      const answer = await router.request(route, '$connections', { ...report, actors });
      return answer.kind === 'answered' ? answer.value : [];
    });
    return (await Promise.all(answers)).flat();
  }
}
