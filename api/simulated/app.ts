/** The client of `skein/app` for one tenant and release, on a simulated gateway. */

import type { ActorCallOptions } from '../../contracts/authoring/actor/index.ts';
import type { AppRequest } from '../app/requests.ts';
import { AppRuns } from '../app/runs.ts';
import { newIdempotencyKey } from '../app/start-keys.ts';
import { triggersApi } from '../app/triggers.ts';
import type { TenantClient } from '../app/types.ts';
import { CALL_OPTIONS } from '../client/actor-calls.ts';
import { actorClientOf } from '../client/actor-client.ts';
import { actorRequestBody, unpackValue } from '../client/actor-values.ts';
import { refuseUnknown } from '../client/http-error.ts';
import { type Balancer, TIMEOUT_MS } from './balancer.ts';
import { simulatedTransport } from './connections.ts';
import { type SimulatedGateway, unavailable } from './gateway.ts';

export type SimulatedApp = Pick<TenantClient, 'start' | 'run' | 'actor' | 'publish' | 'schedules'>;

export interface SimulatedAppParts {
  readonly balancer: Balancer;
  readonly gateway: SimulatedGateway;
  readonly tenant: string;
  /** The `NAME@VERSION` with which the client starts runs. */
  readonly deployment: string;
  /** Called when an answer lets the scenario's code continue. */
  readonly onAnswer: () => void;
}

const done = async (): Promise<void> => undefined;
const noStreams = (): never => {
  throw unavailable('a stream or a subscription');
};

export function simulatedApp(parts: SimulatedAppParts): SimulatedApp {
  const { balancer, gateway, tenant, deployment, onAnswer } = parts;
  const requests = {
    timeoutMs: TIMEOUT_MS,
    send: async <T>(request: AppRequest) => gateway.send(request).finally(onAnswer) as Promise<T>,
    newStartKey: newIdempotencyKey,
    close: done,
  };
  const publication = { deployment: async () => deployment, redeploy: done, close: done };
  const runs = new AppRuns(requests, publication, { read: noStreams, close: () => undefined });
  const { publish, schedules } = triggersApi(requests);
  const call = async (skill: string, sent: object, options: ActorCallOptions = {}) => {
    refuseUnknown('a call', options, CALL_OPTIONS);
    const { idempotencyKey = crypto.randomUUID(), timeoutMs, context, identity } = options;
    const fields = JSON.parse(actorRequestBody({ ...sent, identity }));
    const message = { skill, tenant, ...fields, idempotencyKey, timeoutMs, context };
    const patience = timeoutMs === undefined ? {} : { timeoutMs, attemptMs: timeoutMs + 500 };
    const reply = balancer.send((node) => node.askExposed(message), patience);
    return unpackValue(await reply.finally(onAnswer)) ?? null;
  };
  return {
    start: (name, ...[input, options]) => runs.start(name, input, options) as never,
    run: (id) => runs.handle(id) as never,
    actor: (kind, key) =>
      actorClientOf(kind, key, {
        call: (message, options) => call(kind, { key, ...message }, options),
        events: noStreams,
        createToken: () => Promise.reject(unavailable('a token')),
        transportFor: (given) => {
          const { identity } = JSON.parse(actorRequestBody({ identity: given }));
          return simulatedTransport(
            { ...balancer.forConnections, onAnswer },
            { tenant, kind, key, identity },
          );
        },
      }),
    publish,
    schedules,
  };
}
