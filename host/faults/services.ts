/**
 * Injects delays, errors and garbage responses into the HTTP calls of skills, on live and simulated
 * nodes.
 */
import {
  type FaultScope,
  matchesScope,
  type Random,
  type ServiceFault,
  serviceHitName,
  type Timers,
} from '../../contracts/index.ts';
import type { HttpClient, HttpReply, HttpSend } from '../http-client.ts';

/** The source of the active service faults, and the counter of their effects. */
export interface ServiceFaultOptions {
  readonly faults: () => readonly ServiceFault[];
  readonly hit: (what: string) => void;
  readonly timers: Timers;
  readonly random: Random;
}

const NONSENSE = '<html>\u0000 }{ "ok": maybe';
/** The Retry-After header of an injected error response. */
const RETRY_AFTER_S = '1';

/** Returns a client whose requests name their sender, so that a service fault with a scope can match them. */
export const sendingAs = (client: HttpClient, sender: FaultScope): HttpClient => ({
  ...client,
  send: (request) => client.send({ ...request, sender }),
});

/** Wraps an HTTP client so that the active service faults apply to its requests. */
export function breakableServices(client: HttpClient, options: ServiceFaultOptions): HttpClient {
  const { faults, hit, timers, random } = options;
  const wait = (ms: number, { signal }: HttpSend): Promise<void> =>
    new Promise((due) => {
      const timer = timers.after(ms, due);
      signal.addEventListener('abort', () => {
        timer.cancel();
        due();
      });
    });
  const send = async (request: HttpSend): Promise<HttpReply> => {
    const matching = faults().filter(
      ({ host, scope = {}, share = 1 }) =>
        (host === undefined || host === request.hostname || host === request.hostHeader) &&
        matchesScope(scope, request.sender ?? {}) &&
        (share === 1 || random.next() < share),
    );
    const count = (effect: string, isCause: (fault: ServiceFault) => unknown): void => {
      hit(effect);
      for (const { host, scope } of matching.filter(isCause))
        hit(serviceHitName(effect, host, scope));
    };
    const delayMs = matching.reduce((sum, fault) => sum + (fault.delayMs ?? 0), 0);
    if (delayMs > 0) {
      count('service calls delayed', (fault) => fault.delayMs);
      await wait(Math.min(delayMs, request.timeoutMs), request);
      if (delayMs >= request.timeoutMs) return { kind: 'timeout', bytes: 0 };
    }
    const status = matching.find((fault) => fault.status !== undefined)?.status;
    if (status !== undefined) {
      count('service calls refused', (fault) => fault.status !== undefined);
      if (status === 0) return { kind: 'failed', reason: 'ECONNREFUSED', isUnsent: true, bytes: 0 };
      const headers = { 'retry-after': RETRY_AFTER_S };
      return { kind: 'answered', status, headers, body: '', bytes: 0 };
    }
    const reply = await client.send({ ...request, timeoutMs: request.timeoutMs - delayMs });
    if (reply.kind !== 'answered' || !matching.some(({ isLying }) => isLying)) return reply;
    count('answers of services replaced', ({ isLying }) => isLying);
    return { ...reply, body: NONSENSE };
  };
  return { ...client, send };
}
