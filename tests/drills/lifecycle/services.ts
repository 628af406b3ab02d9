/** The external services behind the tools. They record every attempt, and can have an outage. */
import type { SimulatedLife, SimulatedTime } from '../../../chaos/environment/index.ts';
import { sleep } from '../../../contracts/index.ts';
import type { ToolContext, Tools } from '../../../entry/workflow.ts';
import type { Call, HandledEvent, History } from './history.ts';
import { modelOf, screen } from './model.ts';
import { type Deployment, SHIP_LIMITS } from './scenario.ts';
import { tillOf } from './till.ts';
import { lobby } from './visitors.ts';

type Input = Pick<Call, 'path' | 'signal' | 'startedAtMs'> & { readonly ms?: number };

/** Returns when the call that threw this error was made, if an outage caused it. */
export function outageTimeIn(message: string | null): number | undefined {
  const found = /outage at (\d+)/.exec(message ?? '');
  return found ? Number(found[1]) : undefined;
}

export class Services {
  isDown = false;
  readonly #time: SimulatedTime;
  readonly #history: History;
  readonly #onCall: (call: Call) => void;

  constructor(time: SimulatedTime, history: History, onCall: (call: Call) => void) {
    this.#history = history;
    this.#time = time;
    this.#onCall = onCall;
  }

  toolsOf({ hasInvoice }: Deployment, life: SimulatedLife, limitsShip = false): Tools {
    const run = (tool: string) => (input: Input, ctx: ToolContext) =>
      new Promise((resolve, reject) => {
        life.act(() => {
          this.#serve(tool, input, ctx, life).then(
            () => life.act(() => resolve(null)),
            (error) => life.act(() => reject(error)),
          );
        });
      });
    return {
      record: { effects: 'idempotent', run: run('record') },
      ship: { effects: 'idempotent', run: run('ship'), ...(limitsShip && SHIP_LIMITS) },
      charge: run('charge'),
      ...(hasInvoice && { invoice: run('invoice') }),
      screen: { effects: 'idempotent', run: async (input) => screen(input) },
      notify: { effects: 'idempotent', run: (event: HandledEvent) => this.#notify(event) },
    };
  }

  modelOf(life: SimulatedLife) {
    return modelOf(this.#history, this.#time, life);
  }

  /** Returns the actors that a node hosts beside `wallet`. */
  actorsOf(life: SimulatedLife) {
    const { hasTills, operations } = this.#history.scenario;
    const tills = hasTills ? [tillOf(this.#history, this.#time, life)] : [];
    return operations.some(({ kind }) => kind === 'visit') ? [...tills, lobby] : tills;
  }

  #notify(event: HandledEvent): null {
    const { events } = this.#history;
    if (!events.some(({ handler }) => handler === event.handler)) events.push(event);
    return null;
  }

  async #serve(tool: string, { ms = 0, ...input }: Input, ctx: ToolContext, life: SimulatedLife) {
    const { clock, timers } = this.#time;
    const { runId, idempotencyKey, attempt } = ctx;
    const fromMs = clock.wallMs();
    const hasEffect = tool === 'record' || !this.isDown;
    const call = {
      tool,
      ...input,
      runId,
      idempotencyKey,
      attempt,
      callerContext: ctx.callerContext,
      hasEffect,
      fromMs,
      untilMs: fromMs + ms,
    };
    const cutOff = (): void => {
      call.untilMs = Math.min(call.untilMs, clock.wallMs());
    };
    life.onDeath(cutOff);
    ctx.signal.addEventListener('abort', cutOff);
    this.#onCall(call);
    await sleep(timers, ms);
    if (!hasEffect) throw new Error(`outage at ${Math.ceil(fromMs)}`);
  }
}
