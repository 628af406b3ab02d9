/** Reports the events of a run as MCP progress notifications, if the client asked for them. */
import type { ServerContext } from '@modelcontextprotocol/server';
import { describeCallWait, type Timers } from '../../../../contracts/index.ts';
import type { RunEvent, RunReport } from '../../../../runs/index.ts';

/** Clients restart their timeout at each notification, so a silent run repeats its last one. */
const REPEAT_MS = 15_000;

export class Progress {
  readonly #request: ServerContext['mcpReq'];
  readonly #timers: Timers;
  #sent = 0;
  #repeat: ReturnType<Timers['after']> | undefined;
  #isStopped = false;

  constructor({ mcpReq }: ServerContext, timers: Timers) {
    this.#request = mcpReq;
    this.#timers = timers;
  }

  report(event: RunEvent): void {
    const message = messageOf(event);
    if (message !== undefined) this.send(message);
  }

  /** No notification may follow the response. */
  stop(): void {
    this.#isStopped = true;
    this.#repeat?.cancel();
  }

  send(message: string): void {
    const progressToken = this.#request._meta?.progressToken;
    if (progressToken === undefined || this.#isStopped) return;
    // The total is unknown, so `progress` only counts the notifications.
    const params = { progressToken, progress: ++this.#sent, message };
    // Sending fails only if the client has disconnected, which the call notices by itself.
    this.#request.notify({ method: 'notifications/progress', params }).catch(() => this.stop());
    this.#repeat?.cancel();
    this.#repeat = this.#timers.after(REPEAT_MS, () => this.send(message));
  }
}

function messageOf(event: RunEvent): string | undefined {
  switch (event.type) {
    case 'run.started':
      return `Started run ${event.runId}.`;
    case 'attempt.succeeded':
      return `${event.skill} succeeded.`;
    case 'attempt.failed':
      return `${event.skill} failed with ${event.error.code}.`;
    case 'step.waiting':
      return `Waiting for approval ${event.approval}.`;
    case 'step.resumed':
      return `Approval ${event.approval} was decided.`;
    case 'step.paused':
      return describeWait(event.wait);
    case 'run.paused':
      return 'The run is paused.';
    case 'skill.logged':
      return event.message;
    default:
      return undefined;
  }
}

/** Says what an unfinished run waits for. */
export function describeStatus({ waits, run }: RunReport): string {
  const described = new Set(waits.map(describeWait));
  return described.size > 0 ? [...described].join(' ') : `Its run is ${run.state}.`;
}

function describeWait(wait: RunReport['waits'][number]): string {
  switch (wait.kind) {
    case 'approval':
      return `Waiting for approval ${wait.approval}.`;
    case 'signal':
      return `Waiting for the signal ${wait.name}.`;
    case 'event':
      return `Waiting for the event ${wait.name}.`;
    case 'time':
      return `Waiting until ${new Date(wait.untilMs).toISOString()}.`;
    case 'tool':
      return `Waiting ${describeCallWait(wait.name, wait.reason)}.`;
    case 'peer':
      return `Waiting for the peer cluster ${wait.peer}.`;
    default:
      return 'Waiting for replication.';
  }
}
