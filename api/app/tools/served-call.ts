/** One call in a replica. It keeps what it has sent, and sends it again over a new connection. */
import { ToolOutput } from '../../../actors/workflow/tool-output.ts';
import type { TimerHandle } from '../../../contracts/interfaces/ports.ts';
import {
  TOOL_PROTOCOL,
  type ToolProgress,
  type ToolReply,
} from '../../../contracts/runs/tool-protocol.ts';
import type { LinkPorts, ReplicaLink } from './replica-link.ts';

/** The parts of a `ToolContext` that lead back to the run. */
export type CallControls = Pick<ToolOutput, 'emit' | 'heartbeat'> & {
  readonly signal: AbortSignal;
};

export interface ServedCallParts extends Pick<LinkPorts, 'timers' | 'nowMs'> {
  readonly id: string;
  readonly drainMs: number | undefined;
  readonly link: Pick<ReplicaLink, 'send' | 'sendSoon' | 'sendBatched'>;
}

/** Heartbeats are sent at most this often. */
const HEARTBEAT_MS = 100;

export class ServedCall {
  readonly #parts: ServedCallParts;
  readonly #cancellation = new AbortController();
  readonly #interrupted = Promise.withResolvers<void>();
  readonly #output = new ToolOutput(
    {
      onItems: () => this.#sendItems(),
      onHeartbeat: (progress) => this.#onHeartbeat(progress),
    },
    { after: (ms, fire) => this.#parts.timers.after(ms, fire) },
  );
  #sentItems = 0;
  #progress: ToolProgress | undefined;
  #isProgressSent = true;
  #heartbeatAtMs = -Infinity;
  #nextHeartbeat: TimerHandle | undefined;
  #deadline: TimerHandle | undefined;
  #isInterrupted = false;
  #result: string | undefined;

  constructor(parts: ServedCallParts) {
    this.#parts = parts;
  }

  /** Settles when the call has its result, which `send` then includes. */
  async execute(run: (controls: CallControls) => Promise<ToolReply>): Promise<void> {
    const { emit, heartbeat } = this.#output;
    const { signal } = this.#cancellation;
    const reply = await Promise.race([run({ signal, emit, heartbeat }), this.#interrupted.promise]);
    this.#close();
    // A tool that returns because of its signal has not finished its work.
    this.#result = resultMessage(
      this.#parts.id,
      reply && !this.#isInterrupted ? reply : { interrupted: true },
    );
  }

  send(): void {
    this.#sendItems();
    if (!this.#isProgressSent) this.#sendHeartbeat();
    if (this.#result !== undefined) this.#parts.link.sendSoon(this.#result);
  }

  /** Makes `send` repeat whatever an earlier connection may have lost. */
  rewind(): void {
    this.#sentItems = 0;
    this.#isProgressSent = this.#progress === undefined;
  }

  confirm(count: number): void {
    this.#output.confirm(count);
  }

  cancel(): void {
    this.#cancellation.abort();
  }

  /** Stops a call that its run no longer wants. */
  abandon(): void {
    this.#close();
    this.cancel();
  }

  /** Interrupts a long call after its time, because the replica is stopping. */
  drain(): void {
    const { timers, drainMs } = this.#parts;
    if (drainMs === undefined) return;
    this.#deadline ??= timers.after(drainMs, () => {
      this.#isInterrupted = true;
      this.#deadline = timers.after(TOOL_PROTOCOL.stopMs, this.#interrupted.resolve);
      this.cancel();
    });
  }

  #close(): void {
    this.#output.close();
    this.#nextHeartbeat?.cancel();
    this.#deadline?.cancel();
  }

  #sendItems(): void {
    const { id, link } = this.#parts;
    for (;;) {
      const batch = this.#output.pending.batchAfter(this.#sentItems);
      if (!batch) return;
      this.#sentItems = batch.from + batch.items.length;
      link.sendBatched(JSON.stringify({ type: 'items', id, ...batch }));
    }
  }

  /** The clock decides, and not only a timer, because a tool that computes gives timers no turn. */
  #onHeartbeat(progress: ToolProgress | undefined): void {
    const { timers, nowMs } = this.#parts;
    if (progress !== undefined) {
      this.#progress = progress;
      this.#isProgressSent = false;
    }
    const waitMs = this.#heartbeatAtMs + HEARTBEAT_MS - nowMs();
    if (waitMs <= 0) this.#sendHeartbeat();
    else this.#nextHeartbeat ??= timers.after(waitMs, () => this.#sendHeartbeat());
  }

  #sendHeartbeat(): void {
    const { id, link, nowMs } = this.#parts;
    const progress = this.#isProgressSent ? undefined : this.#progress;
    this.#nextHeartbeat?.cancel();
    this.#nextHeartbeat = undefined;
    this.#heartbeatAtMs = nowMs();
    this.#isProgressSent = true;
    link.send(JSON.stringify({ type: 'heartbeat', id, ...progress }));
  }
}

/** A result that is too large would close every connection that it is sent over. */
function resultMessage(id: string, reply: ToolReply): string {
  let found = `more than ${TOOL_PROTOCOL.messageBytes} bytes`;
  try {
    const text = JSON.stringify({ type: 'result', id, ...reply });
    if (Buffer.byteLength(text) <= TOOL_PROTOCOL.messageBytes) return text;
  } catch (thrown) {
    found = `a value that cannot be sent (${thrown})`;
  }
  return JSON.stringify({ type: 'result', id, unsupportedOutput: { pointer: '', found } });
}
