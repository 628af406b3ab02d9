/** Serves the URLs of webhooks. A request needs no key, and its body is parsed only if its signature is valid. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { unescape as decodeLeniently } from 'node:querystring';
import {
  type Failure,
  failure,
  LIMITS,
  newCorrelationId,
  type Result,
  type TenantId,
  WEBHOOK_PATH,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { TriggerRequest } from '../../runtime/index.ts';
import type { ControlClient } from '../control/client.ts';
import { isUnknownToNode } from '../control/protocol.ts';
import { readBytes } from '../control/socket.ts';
import { refuseCompressed } from './callback-body.ts';
import { receiveOnEarlierNode, type SignedRequest } from './earlier-nodes.ts';
import type { RequestLimits } from './request-limits.ts';
import { sendJson } from './responses.ts';
import { pathOf } from './route-table.ts';
import { askTriggers } from './triggers.ts';

/** The route that `WebhookReceiver` serves. */
export const WEBHOOK_ROUTE = { method: 'POST', path: `${WEBHOOK_PATH}{token}` } as const;
/** Until its token has been checked, a request belongs to no tenant whose limits could hold it. */
const UNCHECKED_MAX = 1_000;

export const isWebhookRequest = ({ url = '' }: IncomingMessage): boolean =>
  url.startsWith(WEBHOOK_PATH);

export class WebhookReceiver {
  readonly #node: ControlClient;
  readonly #limits: RequestLimits;
  #unchecked = 0;

  constructor(node: ControlClient, limits: RequestLimits) {
    this.#node = node;
    this.#limits = limits;
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<Failure | void> {
    if (request.method !== 'POST') {
      response.setHeader('allow', 'POST');
      return failure('METHOD_REFUSED', {
        found: `${request.method} on a webhook URL`,
        expected: 'POST',
      });
    }
    const token = decodeLeniently(pathOf(request).slice(WEBHOOK_PATH.length).replace(/\/$/, ''));
    const owner = await this.#askUncounted<{ readonly tenant: TenantId }>({
      kind: 'findWebhook',
      token,
    });
    if (!owner.ok) return owner;
    // The limits release a request when its response closes, which may have happened by now.
    if (response.closed) return;
    const limit = this.#limits.bodyLimit(owner.value, response, LIMITS.webhookBodyBytes);
    const bytes =
      this.#limits.enter(owner.value, response) ??
      refuseCompressed(request) ??
      (await readBytes(request, { ...limit, advice: 'a smaller body' }));
    if (!bytes.ok) {
      const { code, message } = bytes.error;
      await this.#askUncounted({ kind: 'webhookRefused', token, code, message });
      return bytes;
    }
    const headers = Object.fromEntries(
      Object.entries(request.headers).map(([name, value]) => [name, String(value)]),
    );
    const received = await this.#receive(owner.value.tenant, {
      token,
      headers,
      base64: bytes.value.toString('base64'),
    });
    // The sender is a third party, so the answer has only the event's ID and nothing about the workflows.
    return received.ok ? sendJson(response, 200, received.value) : received;
  }

  async #receive(
    tenant: TenantId,
    signed: SignedRequest,
  ): Promise<Result<{ readonly id: string }>> {
    const ask = <Answer>(request: TriggerRequest) => askTriggers<Answer>(this.#node, request);
    const requestId = newCorrelationId(realPorts.random);
    const received = await ask<{ id: string }>({ kind: 'receiveWebhook', ...signed, requestId });
    return isUnknownToNode(received) ? receiveOnEarlierNode(ask, tenant, signed) : received;
  }

  /** Asks the node on behalf of a request that no tenant's limits hold. */
  async #askUncounted<Answer>(request: TriggerRequest): Promise<Result<Answer>> {
    if (this.#unchecked >= UNCHECKED_MAX)
      return failure('OVERLOADED', { reason: 'too many webhook requests are open' });
    this.#unchecked++;
    try {
      return await askTriggers(this.#node, request);
    } finally {
      this.#unchecked--;
    }
  }
}
