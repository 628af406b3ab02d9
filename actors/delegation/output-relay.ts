/** Passes the live output of a delegated call to its run, but only from the node that executes it now. */
import Type from 'typebox';
import { checkedJson, closed, fits, type NodeId } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { Invocation } from '../execution.ts';
import type { AttemptOfRun, CallOutput, RunRef } from '../run-protocol.ts';

const count = Type.Integer({ minimum: 0 });
/** The other node knows a call by its task, which it sends as `step`. */
const isMessage = fits(
  Type.Object({
    step: Type.String(),
    attempt: count,
    output: Type.Union([
      Type.Object({ from: count, items: Type.Array(Type.Unknown()) }, closed),
      Type.Object({ at: count, text: Type.String() }, closed),
      Type.Object({ restart: Type.Literal('answer') }, closed),
    ]),
  }),
);

export class OutputRelay {
  readonly #system: ActorSystem;
  readonly #open = new Map<string, AttemptOfRun>();

  private constructor(system: ActorSystem) {
    this.#system = system;
  }

  static of(system: ActorSystem): OutputRelay {
    return system.extension('output-relay', () => ({
      value: new OutputRelay(system),
      close: async () => undefined,
    }));
  }

  /** Accepts the output of `node` until `execution` settles. */
  async during<T>(node: NodeId, invocation: Invocation, execution: Promise<T>): Promise<T> {
    const { task, attempt, outputTo } = invocation;
    if (!outputTo) return execution;
    const key = `${node} ${task} ${attempt}`;
    this.#open.set(key, outputTo);
    return execution.finally(() => this.#open.delete(key));
  }

  /** Voids the output so far, because another node executes the same attempt. */
  restart({ outputTo }: Invocation): void {
    if (outputTo) this.#tell(outputTo, { restart: 'execution' });
  }

  receive(node: NodeId | undefined, message: unknown): void {
    if (!isMessage(message) || !checkedJson(message, 'output').ok) return;
    const to = this.#open.get(`${node} ${message.step} ${message.attempt}`);
    if (to) this.#tell(to, message.output as CallOutput);
  }

  #tell({ run, ...attempt }: AttemptOfRun, output: CallOutput): void {
    this.#system.tell(run as RunRef, 'output', { ...attempt, output });
  }
}
