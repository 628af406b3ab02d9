/** Gives each message of a connection the checks, the limits and the span of a call by HTTP. */
import { moduleKey } from '../../../actors/index.ts';
import { type Clock, success } from '../../../contracts/index.ts';
import { CLIENT_EVENTS_PATH } from '../../control/protocol.ts';
import { ASK_ACTOR } from '../durable-actors.ts';
import type { GatewayTenants } from '../gateway-tenants.ts';
import type { Session } from '../operation.ts';
import { Exchange, type RequestLimits } from '../request-limits.ts';
import type { RequestTracing } from '../request-tracing.ts';
import { problemOf } from '../responses.ts';
import type { SocketRouterParts } from '../socket-router.ts';
import type { ConnectionRequest, ConnectionTarget } from './serve-connection.ts';

export interface ConnectionRequestParts extends Pick<SocketRouterParts, 'perform'> {
  readonly limits: RequestLimits;
  readonly tracing: RequestTracing;
  readonly clock: Clock;
}

/** The policy has permitted the connection, and the events change nothing. They are dropped for a tenant that is suspended. */
export const relayOf =
  (
    tenants: Pick<GatewayTenants, 'refuseChange'>,
    { caller, node }: Session,
    { kind, key }: ConnectionTarget,
  ): ConnectionRequest['relay'] =>
  async (batch) =>
    (await tenants.refuseChange(caller)) ??
    node.postFrequent(CLIENT_EVENTS_PATH, { kind, key: moduleKey(caller.tenant, key), ...batch });

export const askerOf =
  (
    { perform, limits, tracing, clock }: ConnectionRequestParts,
    opened: Session,
    { kind, key }: ConnectionTarget,
  ): ConnectionRequest['ask'] =>
  async ({ idempotencyKey, ...message }) => {
    const { caller } = opened;
    const [exchange, startMs, subject] = [new Exchange(), clock.wallMs(), {}];
    const full = limits.enter(caller, exchange);
    if (full) return full;
    const correlationId = tracing.newCorrelationId();
    const validated = { query: {}, body: { key, ...message }, idempotencyKey };
    const session = { ...opened, subject, correlationId };
    const result = await perform(ASK_ACTOR, session, kind, validated).finally(() =>
      exchange.close(),
    );
    const error = result.ok ? undefined : result.error;
    tracing.served({
      correlationId,
      route: ASK_ACTOR,
      tenant: caller.tenant,
      subject,
      callerTrace: undefined,
      startMs,
      status: error ? problemOf(error).status : ASK_ACTOR.status,
      error,
    });
    if (!result.ok) return { ...result, correlationId };
    return success((result.value as { readonly reply: unknown }).reply);
  };
