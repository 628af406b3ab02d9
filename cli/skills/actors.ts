/**
 * `skein actors`: sends messages to actors defined by skill packages, and lists the active ones.
 */

import type { ActorMessage } from '../../actors/index.ts';
import { failure, type Json, type Result, reasonOf, success } from '../../contracts/index.ts';
import type { ActiveActor } from '../../runtime/index.ts';
import { askNode } from '../shared/ask-node.ts';
import { bold, type GlobalOptions, printJson, printLine, reportError } from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';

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

function payloadIn(text: string | undefined): Result<Json> {
  if (text === undefined) return success(null);
  try {
    return success(JSON.parse(text) as Json);
  } catch (thrown) {
    const found = `${text.slice(0, 100)} (${reasonOf(thrown)})`;
    return failure('ARGUMENT_INVALID', { argument: 'payload', found, expected: 'JSON' });
  }
}

export async function listCommand({ data, json }: GlobalOptions): Promise<number> {
  const actors = await clientOf(data).get<readonly ActiveActor[]>('/v1/actors');
  if (!actors.ok) return reportError(actors.error, json);
  if (json) printJson(actors.value);
  else if (actors.value.length === 0)
    printLine('No active actors. An actor is activated by its first message.');
  else
    for (const { skill, tenant, key } of actors.value)
      printLine(`${bold(skill)}  ${tenant}  ${key}`);
  return 0;
}
