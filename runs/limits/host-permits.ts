/** Gives the HTTP requests of sandboxed code the permits of the hosts that the operator has limited. */
import type { HostPermits, HostRequest, HostTicket } from '../../actors/index.ts';
import type { CallOutcome, Timers, WaitReason } from '../../contracts/index.ts';
import type { CallLimiter, Permit } from './call-limiter.ts';
import type { LimitedCall } from './dependency.ts';

/** A request is taken to have reached its host this long after its permit, unless it has been answered. */
const SENT_MS = 250;
/** The thread of a request may be lost, so a permit ends this long after the request's timeout. */
const GRACE_MS = 5_000;

/** Serves the requests of all threads of a node. */
export class NodeHostPermits implements HostPermits {
  readonly #limiter: CallLimiter;
  readonly #timers: Timers;
  /** The function that ends each request that waits or has a permit. */
  readonly #open = new Map<string, (outcome?: CallOutcome) => void>();

  constructor(limiter: CallLimiter, timers: Timers) {
    this.#limiter = limiter;
    this.#timers = timers;
  }

  acquire(request: HostRequest): Promise<HostTicket> {
    const { id, task, host, tenant, attempt, digest, patienceMs, checkMs } = request;
    const limiter = this.#limiter;
    const call: LimitedCall = {
      dependency: limiter.hostDependency(host),
      id: task !== undefined && limiter.isReserved(task) ? task : id,
      tenant,
      attempt,
      input: digest,
    };
    const { promise, resolve } = Promise.withResolvers<HostTicket>();
    let [isSettled, isImpatient] = [false, patienceMs <= 0];
    const settle = (waitsFor: WaitReason | undefined): void => {
      isSettled = true;
      for (const timer of timers) timer.cancel();
      this.#open.delete(id);
      if (waitsFor) limiter.withdraw(call.id);
      else if (!request.isReservation) this.#hold(request, limiter.take(call));
      resolve(waitsFor ? { waitsFor } : {});
    };
    const look = (isLast = false): void => {
      if (isSettled) return;
      const reason = limiter.check(call, () => this.#timers.immediate(() => look()));
      if (!reason || isLast || (isImpatient && reason !== 'checking')) settle(reason);
    };
    const timers = [
      this.#timers.after(Math.max(patienceMs, checkMs), () => look(true)),
      this.#timers.after(Math.max(0, patienceMs), () => {
        isImpatient = true;
        look();
      }),
    ];
    this.#open.set(id, () => settle('checking'));
    look();
    return promise;
  }

  end(id: string, outcome?: CallOutcome): void {
    this.#open.get(id)?.(outcome);
  }

  #hold({ id, timeoutMs }: HostRequest, permit: Permit): void {
    const sent = this.#timers.after(SENT_MS, permit.start);
    const expiry = this.#timers.after(timeoutMs + GRACE_MS, () => this.end(id));
    this.#open.set(id, (outcome) => {
      this.#open.delete(id);
      sent.cancel();
      expiry.cancel();
      permit.report(outcome);
      permit.start();
      permit.release();
    });
  }
}
