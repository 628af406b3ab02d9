/** `skein actors ask`: sends a message to an actor that a skill package defines. */

import type { ActorMessage } from '../../actors/index.ts';
import { type Json, type Result, success } from '../../contracts/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { jsonIn } from '../shared/input.ts';
import { type GlobalOptions, printJson, printLine, reportError } from '../shared/output.ts';

export interface AskOptions extends GlobalOptions {
  readonly tenant?: string;
  readonly timeout?: number;
  readonly idempotencyKey?: string;
}

export async function askCommand(
  target: Pick<ActorMessage, 'skill' | 'key' | 'type'>,
  text: string | undefined,
  { tenant, timeout, idempotencyKey, data, json }: AskOptions,
): Promise<number> {
  const payload = payloadIn(text);
  if (!payload.ok) return reportError(payload.error, json);
  const message: ActorMessage = {
    ...target,
    payload: payload.value,
    ...(tenant === undefined ? {} : { tenant }),
    ...(timeout === undefined ? {} : { timeoutMs: timeout }),
    ...(idempotencyKey === undefined ? {} : { idempotencyKey }),
  };
  const question = { path: '/v1/actors', body: message, isClusterWide: true };
  const reply = await askNode<Json>(data, question);
  if (!reply.ok) return reportError(reply.error, json);
  if (json) printJson(reply.value);
  else printLine(JSON.stringify(reply.value));
  return 0;
}

const payloadIn = (text: string | undefined): Result<Json | undefined> =>
  text === undefined ? success(undefined) : jsonIn(text, 'payload');
