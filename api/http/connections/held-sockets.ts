/**
 * The sockets of one gateway that carry connections. The gateway reports them to the owners of their actors, which
 * end every connection that a report no longer lists, or whose gateway has stopped reporting.
 */
import {
  CONNECTION_REPORT_MS,
  type ConnectionSocket,
  type EndedSocket,
  type Ports,
  type TimerHandle,
} from '../../../contracts/index.ts';
import type { GatewayReport } from '../../../runtime/index.ts';
import type { ControlClient } from '../../control/client.ts';
import { CONNECTIONS_PATH } from '../../control/protocol.ts';

/** An actor, with the tenant in its key. */
export interface HeldActor {
  readonly kind: string;
  readonly key: string;
}

export interface HeldSocket extends ConnectionSocket {
  /** Registers what to do if the actor no longer has the connection. Call it once the connection is open. */
  readonly onEnded: (end: (closeReason: string | undefined) => void) => void;
  /** Ends the connection at once if it was closed on purpose. Otherwise the client has a few seconds to resume it. */
  readonly release: (isFinal: boolean) => void;
}

interface Sockets extends HeldActor {
  readonly open: Set<number>;
  readonly left: number[];
}

/** A client needs this long to renew its token, or to reach another gateway. */
const RESUME_MS = 5_000;
const ACTORS_PER_REQUEST = 1_000;

export class HeldSockets {
  readonly #node: Pick<ControlClient, 'postFrequent'>;
  readonly #timers: Ports['timers'];
  readonly #gateway: string;
  readonly #actors = new Map<string, Sockets>();
  readonly #onEnded = new Map<number, (closeReason: string | undefined) => void>();
  /** The actors that have lost a socket since the last report. */
  readonly #changed = new Set<Sockets>();
  readonly #waiting = new Set<TimerHandle>();
  #lastSocket = 0;
  #isReportingChanges = false;
  #heartbeat: TimerHandle | undefined;
  #isClosed = false;

  /** `gateway` must differ from the name of every other gateway, also of one that ran earlier. */
  constructor(node: Pick<ControlClient, 'postFrequent'>, timers: Ports['timers'], gateway: string) {
    this.#node = node;
    this.#timers = timers;
    this.#gateway = gateway;
  }

  hold({ kind, key }: HeldActor): HeldSocket {
    const socket = ++this.#lastSocket;
    const create = (): Sockets => ({ kind, key, open: new Set(), left: [] });
    const sockets = this.#actors.getOrInsertComputed(`${kind} ${key}`, create);
    sockets.open.add(socket);
    this.#beatLater();
    return {
      gateway: this.#gateway,
      socket,
      onEnded: (end) => void this.#onEnded.set(socket, end),
      release: (isFinal) => this.#release(sockets, socket, isFinal),
    };
  }

  /** The connections then last until their leases end, so that their clients can resume them on another gateway. */
  close(): void {
    this.#isClosed = true;
    this.#heartbeat?.cancel();
    for (const timer of this.#waiting) timer.cancel();
  }

  #release(sockets: Sockets, socket: number, isFinal: boolean): void {
    this.#onEnded.delete(socket);
    if (this.#isClosed) return;
    if (isFinal) {
      sockets.left.push(socket);
      return this.#drop(sockets, socket);
    }
    const timer = this.#timers.after(RESUME_MS, () => {
      this.#waiting.delete(timer);
      this.#drop(sockets, socket);
    });
    this.#waiting.add(timer);
  }

  #drop(sockets: Sockets, socket: number): void {
    sockets.open.delete(socket);
    this.#changed.add(sockets);
    if (!this.#isReportingChanges) void this.#reportChanges();
  }

  /** Sockets that close during a report share the next, because each report lists all sockets of its actors. */
  async #reportChanges(): Promise<void> {
    this.#isReportingChanges = true;
    while (this.#changed.size > 0 && !this.#isClosed) await this.#report([...this.#changed]);
    this.#isReportingChanges = false;
  }

  #beatLater(): void {
    if (this.#isClosed) return;
    this.#heartbeat ??= this.#timers.after(CONNECTION_REPORT_MS, () => {
      this.#heartbeat = undefined;
      void this.#report([...this.#actors.values()]);
      if (this.#actors.size > 0) this.#beatLater();
    });
  }

  /** A report that fails is not repeated. The next one says the same, or else the lease ends. */
  async #report(all: readonly Sockets[]): Promise<void> {
    const actors = all.map((sockets) => {
      const { kind, key, open, left } = sockets;
      this.#changed.delete(sockets);
      if (open.size === 0) this.#actors.delete(`${kind} ${key}`);
      return { kind, key, open: [...open], left: left.splice(0) };
    });
    const requests: Promise<void>[] = [];
    while (actors.length > 0) requests.push(this.#send(actors.splice(0, ACTORS_PER_REQUEST)));
    await Promise.all(requests);
  }

  async #send(actors: GatewayReport['actors']): Promise<void> {
    // An actor may not have stored a connection yet that is still being opened.
    const opened = new Set(
      actors.flatMap(({ open }) => open.filter((each) => this.#onEnded.has(each))),
    );
    const report: GatewayReport = { gateway: this.#gateway, lastSocket: this.#lastSocket, actors };
    const ended = await this.#node
      .postFrequent<readonly EndedSocket[]>(CONNECTIONS_PATH, report)
      .catch(() => undefined);
    for (const { socket, closeReason } of ended?.ok ? ended.value : [])
      if (opened.has(socket)) this.#onEnded.get(socket)?.(closeReason);
  }
}
