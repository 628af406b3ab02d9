/**
 * Keeps signals for the next run while a shield delays the end of this one. The state has been handed on by then,
 * so whatever a background function made of a signal would be lost.
 */
import type { WorkflowEnding } from '../../../contracts/index.ts';
import type { Finishing } from './finishing.ts';
import type { Message } from './mailbox.ts';
import type { Operations } from './operations.ts';

type Run = Pick<Operations, 'commands' | 'conditions' | 'mailbox' | 'shields' | 'warn'>;

export class Handover {
  readonly #run: Run;
  readonly #finishing: Finishing;
  readonly #isReserved: (message: Message) => boolean;
  readonly #consumed: number;
  #hasReleased = false;

  constructor(run: Run, finishing: Finishing, { kind }: WorkflowEnding) {
    this.#run = run;
    this.#finishing = finishing;
    // After a result, only a signal-with-start has a next run to go to.
    this.#isReserved = ({ startsRun }) => kind === 'continued' || startsRun === true;
    this.#consumed = run.mailbox.consumed;
    run.mailbox.reserve(this.#isReserved);
  }

  /** Whether a shielded block may be waiting for what the other code makes of a message. */
  get needsOtherCode(): boolean {
    const { commands, conditions, mailbox, shields } = this.#run;
    if (!shields.isAnyOpen) return false;
    if (conditions.isAnyShielded) return true;
    // A block that has continued as new never ends, and waits for nothing.
    return !this.#finishing.isShielded && commands.open.size === 0 && !mailbox.isAnyShielded;
  }

  /** Whether code outside a shield has got a signal since the end, and must be able to finish its work on that. */
  get isServing(): boolean {
    return this.#hasReleased && this.#hasConsumed;
  }

  get #hasConsumed(): boolean {
    return this.#run.mailbox.consumed > this.#consumed;
  }

  /** Is called whenever the code is idle. Returns whether it has left microtasks to run. */
  step(): boolean {
    const { needsOtherCode } = this;
    this.#hasReleased ||= needsOtherCode;
    return this.#run.mailbox.reserve(needsOtherCode ? undefined : this.#isReserved);
  }

  /** Returns the continuation with a newer state, if the code has consumed messages since it was taken. */
  revisedEnding(): WorkflowEnding | undefined {
    if (!this.#hasConsumed) return undefined;
    const { warning, ending } = this.#finishing;
    if (warning === undefined) return ending();
    this.#run.warn(
      'a message was consumed after ctx.continueAsNew got its state, which lacks its changes; pass a function that returns the state',
    );
    return undefined;
  }
}
