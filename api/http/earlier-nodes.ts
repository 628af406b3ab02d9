/**
 * Serves webhooks through nodes of release 454d930a. A group has those between `skein up --take-over` with a later
 * release and `skein redeploy`.
 */
import {
  encodeBody,
  failure,
  LIMITS,
  parseBody,
  type Result,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import type { TriggerRequest } from '../../runtime/index.ts';

type Ask = <Answer>(request: TriggerRequest) => Promise<Result<Answer>>;
export type SignedRequest = Omit<Extract<TriggerRequest, { kind: 'verifyWebhook' }>, 'kind'>;

/** Such a node checks the signature in one request, and publishes the event in another. */
export async function receiveOnEarlierNode(
  ask: Ask,
  tenant: TenantId,
  signed: SignedRequest,
): Promise<Result<{ readonly id: string }>> {
  const verified = await ask<{ name: string; id: string }>({ kind: 'verifyWebhook', ...signed });
  if (!verified.ok) return verified;
  const bytes = Buffer.from(signed.base64, 'base64');
  if (bytes.length > LIMITS.eventPayloadBytes) {
    const reason = `a body of more than ${LIMITS.eventPayloadBytes} bytes needs every node to be upgraded`;
    return failure('NODE_AWAY', { reason });
  }
  const parsed = parseBody(bytes, signed.headers['content-type'], 'digits');
  const payload = parsed.ok ? encodeBody(parsed.value) : parsed;
  if (!payload.ok) return payload;
  const event = { ...verified.value, payload: payload.value };
  const published = await ask({ kind: 'publish', tenant, event });
  return published.ok ? success({ id: event.id }) : published;
}
