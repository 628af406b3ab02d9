/** Sends the start of a run from a gateway straight to the node that owns the run, which can also return its output. */
import { type Json, onAbortDuring, type Result, type SkeinError } from '../../contracts/index.ts';
import { runIdForKey } from '../../runs/index.ts';
import type { ControlClient } from './client.ts';
import { mayAnotherNodeStart } from './group-runs.ts';
import { DISCONNECTED, isUnknownToNode } from './protocol.ts';
import { type NodeRoute, runOwnersOf } from './run-owners.ts';
import { type RunStart, type StartedRun, type StartOptions, startThrough } from './run-start.ts';

/** How long the owner waits for the output of a run that it has started. */
export const OUTPUT_WAIT_MS = 10_000;

/** Returns no route for a start without an idempotency key, because only a supervisor can safely take that to a second node. */
function routeOf(front: ControlClient, request: RunStart): NodeRoute | undefined {
  const owners = runOwnersOf(front);
  const { once } = request.start;
  if (once) return owners.routeTo(runIdForKey(request.tenant, once.key));
  return request.idempotencyKey === undefined ? undefined : owners.nextRoute();
}

/**
 * Like `startThrough`. If a node of a group cannot start the run, the supervisor finds one that can, or waits for
 * one. With `wantsOutput`, the result may have `output`.
 */
export async function startAtOwner(
  front: ControlClient,
  request: RunStart,
  options: StartOptions,
  wantsOutput: boolean,
): Promise<Result<StartedRun>> {
  const route = options.onEvent ? undefined : routeOf(front, request);
  if (!route) return startThrough(front, request, options);
  const { start } = request;
  const isAwaited = wantsOutput && start.once !== undefined && start.waitMs === 0 && !options.admit;
  const sent = isAwaited ? { ...request, start: { ...start, outputMs: OUTPUT_WAIT_MS } } : request;
  if (!route.isShortcut) return startThrough(front, sent, options);
  const started = await startUnlessLost(front, route, sent, options);
  const isFinal = started && (started.ok || options.signal.aborted || !needsSupervisor(started));
  return isFinal ? started : startThrough(front, request, options);
}

const needsSupervisor = (refusal: { readonly ok: false; readonly error: SkeinError }): boolean =>
  isUnknownToNode(refusal) || mayAnotherNodeStart(refusal.error);

/** Resolves to undefined if the node stops serving before it has answered. */
function startUnlessLost(
  front: ControlClient,
  route: NodeRoute,
  request: RunStart,
  options: StartOptions,
): Promise<Result<StartedRun> | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<Result<StartedRun> | undefined>();
  const left = new AbortController();
  const leave = (): void => left.abort(DISCONNECTED);
  const ended: Promise<Json | undefined> = promise.then(
    (started) => (started?.ok ? started.value.output : undefined),
    () => undefined,
  );
  void onAbortDuring(ended, options.signal, leave);
  void runOwnersOf(front).during(route, ended, () => {
    resolve(undefined);
    leave();
  });
  startThrough(route.client, request, { ...options, signal: left.signal }).then(resolve, reject);
  return promise;
}
