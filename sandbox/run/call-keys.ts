/** Derives the idempotency keys of a run's host calls, which are the same in every attempt of its task. */
import { hash } from 'node:crypto';
import { actionOf } from '../capabilities/dispatch.ts';
import type { HostCall } from './effect-log.ts';
import { isResidentTurn } from './run-frame.ts';
import type { RunRequest } from './run-request.ts';

/** 64 bits tell the targets of one turn apart. */
const DIGEST_LENGTH = 16;

/**
 * Returns a function that is called once for each call, in order. Calls are numbered by their position.
 * Those of a resident turn are numbered for each target instead, because a call that fills a cache in only
 * one attempt would shift the positions. Headers, query and body are no part of a target: they may
 * hold a cached token or the time.
 */
export function callKeysOf(request: RunRequest): (call: HostCall) => string | undefined {
  const { task } = request;
  if (task === undefined) return () => undefined;
  if (!isResidentTurn(request)) return ({ seq }) => `${task}/${seq}`;
  const counts = new Map<string, number>();
  return (call) => {
    const { resource, attributes: { method, path, key, message } = {} } = actionOf(call) ?? {};
    const target = JSON.stringify([call.name, resource?.id, method, path, key, message]);
    const digest = hash('sha256', target).slice(0, DIGEST_LENGTH);
    const count = (counts.get(digest) ?? 0) + 1;
    counts.set(digest, count);
    return `${task}/${digest}-${count}`;
  };
}
