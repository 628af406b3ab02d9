/**
 * Routes the requests of the HTTP API. Each passes the `Host` and `Origin` checks, the public
 * routes, authentication, the per-tenant request limit and the role or scope check, in that order.
 *
 * Handlers write to Node's response, because the limits and event streams depend on its `close` and
 * `drain` events.
 */

import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import {
  errorOf,
  type Failure,
  failure,
  invariant,
  isRunId,
  KeyedMutex,
  type Ports,
  type Result,
  type SkeinError,
} from '../../contracts/index.ts';
import { CONSOLE_PATHS, consoleFile } from '../console/serve-console.ts';
import { isMalformedBody, readChecked } from '../control/socket.ts';
import { SUBSCRIBE_TO_ACTOR } from './actor-access.ts';
import { ActorTokens, outOfScope } from './actor-tokens.ts';
import { type Caller, hasRole } from './api-keys.ts';
import {
  type AuthSettings,
  askPermitted,
  authenticate,
  checkHostAndOrigin,
  hasActorToken,
  identify,
  permit,
  type WatchCredential,
} from './auth.ts';
import { CALLBACK_ROUTES, CallbackRoutes, isCallbackRequest } from './callbacks.ts';
import { CLIENT_MODULE_PATH, sendClientModule } from './client-module.ts';
import { askerOf, relayOf } from './connections/connection-requests.ts';
import type { ConnectionTarget } from './connections/serve-connection.ts';
import { allowAnyOrigin, sendPreflight } from './cors.ts';
import type {
  HttpContext,
  HttpExtension,
  MountedExtension,
  PublicRoute,
  RawRoute,
} from './extension.ts';
import type { GatewayTenants } from './gateway-tenants.ts';
import { healthOf } from './health.ts';
import {
  ACTOR_CALL_BYTES,
  type ApiRequest,
  EventData,
  type Operation,
  type Session,
} from './operation.ts';
import { operationsWith } from './operations.ts';
import type { ReadAudit } from './read-audit.ts';
import { RequestLimits } from './request-limits.ts';
import { actorAttributes, callerTraceOf, type RequestTracing } from './request-tracing.ts';
import {
  type CorrelatedResponse,
  problemOf,
  sendConsoleFile,
  sendEventData,
  sendJson,
  sendProblem,
} from './responses.ts';
import { pathOf, RouteTable, takeId } from './route-table.ts';
import { EventStreams } from './run-events-sse.ts';
import { READ_RUN_STREAM } from './run-streams.ts';
import type { ServeSocketRequest } from './socket-request.ts';
import { socketRouter } from './socket-router.ts';
import type { Reauthenticate, SubscriptionTarget } from './subscription-delivery.ts';
import { serveEventStream } from './subscription-sse.ts';
import type { Subscribe } from './subscription-websocket.ts';
import type { Subscriptions } from './subscriptions.ts';
import {
  acceptAny,
  lastEventIdOf,
  readBoundedBody,
  type Validated,
  validatorFor,
} from './validation.ts';
import { isWebhookRequest, WEBHOOK_ROUTE, WebhookReceiver } from './webhook-receiver.ts';

/** The body limit of an operation that sets none. */
const DEFAULT_BODY_BYTES = 64 * 1024;
/** Shared, because `abort()` without a reason captures a stack trace each time. */
const DISCONNECTED = new Error('the client disconnected');

/** A handler writes the response, or returns a failure to be sent as a problem document. */
type Handled = Promise<Failure | void> | Failure | void;

/** A route that needs no credential. */
interface OpenRoute {
  readonly method: string;
  readonly path: string;
  readonly handle: (request: IncomingMessage, response: ServerResponse) => Handled;
}

interface GuardedRoute
  extends Pick<Operation, 'method' | 'path' | 'role' | 'takesToken' | 'isCorrelated'> {
  readonly handle: (response: ServerResponse, session: Session, id: string) => Handled;
}

const OPENAPI_PATH = '/v1/openapi.json';
const SUBSCRIPTIONS = new RouteTable([SUBSCRIBE_TO_ACTOR, READ_RUN_STREAM]);
/** A target that `URL` would leave as it is. */
const NORMAL_TARGET = /^(?:\/[\w-]+)+$/;

interface RouterOptions {
  readonly context: HttpContext;
  readonly auth: AuthSettings;
  readonly watch: WatchCredential;
  /** Set if reads are audited. */
  readonly reads?: ReadAudit | undefined;
  readonly tenants: GatewayTenants;
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly subscriptions: Subscriptions;
  readonly tracing: RequestTracing;
  readonly extensions: readonly HttpExtension[];
  readonly mounted: readonly MountedExtension[];
}

export interface Router {
  readonly onRequest: RequestListener;
  /** Serves a request for which `isWebSocketSubscription` holds. */
  readonly onWebSocket: Subscribe;
  /** Serves a request that has arrived on a request socket. */
  readonly onSocketRequest: ServeSocketRequest;
  /** Every route that `onRequest` serves. */
  readonly routes: readonly { readonly method: string; readonly path: string }[];
}

/** Other requests to upgrade, such as to HTTP/2, are served as plain requests. */
export const isWebSocketSubscription = (request: IncomingMessage): boolean =>
  request.headers.upgrade?.toLowerCase() === 'websocket' && isSubscription(request);

const isSubscription = (request: IncomingMessage): boolean =>
  SUBSCRIPTIONS.find(request.method, pathOf(request)) !== undefined;

export function createRouter(options: RouterOptions): Router {
  const { context, auth, tenants, ports, subscriptions, tracing, extensions, mounted } = options;
  const { watch, reads } = options;
  const { timers } = ports;
  const { node, quotas, dataDir, version } = context;
  const operations = operationsWith(extensions);
  const events = new EventStreams(node, timers);
  const tokens = new ActorTokens(node, ports.clock, tenants.records);
  const tokenOperations = new RouteTable(operations.filter(({ takesToken }) => takesToken));
  const limits = new RequestLimits();
  const callbacks = new CallbackRoutes(node, limits);
  const webhooks = new WebhookReceiver(node, limits);
  // Each tenant runs one costly operation at a time.
  const costly = new KeyedMutex();
  let document: object | undefined;

  function reject(response: CorrelatedResponse, error: SkeinError): void {
    const path = pathOf(response.req);
    sendProblem(response, error, (problem) =>
      Object.assign(
        { correlationId: response.correlationId },
        ...extensions.map((each) => each.problemFields?.(problem, path, error)),
      ),
    );
  }

  async function callerOf(
    request: Pick<IncomingMessage, 'url' | 'headers'>,
  ): Promise<Result<Caller>> {
    const caller = await watch(request, await identify(request, auth, tokens));
    return caller.ok ? tenants.actingAs(caller.value, request.headers) : caller;
  }

  /** A token itself needs no second check, because its subscription ends when it expires. */
  function reauthenticator(request: IncomingMessage, { scope, tenant }: Caller): Reauthenticate {
    const refuseDeleted = tenants.watchDeletion(tenant);
    return async () => {
      const deleted = await refuseDeleted();
      const caller = scope ? undefined : authenticate(request.headers, auth);
      return caller?.ok === false ? caller : deleted;
    };
  }

  function requestOf(
    { id }: Operation,
    session: Session,
    name: string,
    { query, body, idempotencyKey, prefersMinimal }: Validated,
    onPolicyCheck: () => void = () => undefined,
  ): ApiRequest {
    const { caller, signal, callerTrace } = session;
    return {
      caller,
      node,
      quotas,
      dataDir,
      reads,
      signal,
      callerTrace,
      subject: session.subject,
      sendOutput: session.sendOutput,
      query,
      body,
      idempotencyKey,
      prefersMinimal,
      name,
      tokens,
      tenants,
      permit: (on = '', operation = id) => {
        onPolicyCheck();
        if (session.subject && isRunId(on)) session.subject['skein.run'] = on;
        return permit(session, operation, on);
      },
      inTurn: (work) => costly.take(caller.tenant, work),
      deferPermit: (implied) => {
        onPolicyCheck();
        return [id, ...implied];
      },
      askPermitted: (message) => {
        onPolicyCheck();
        if (session.subject) Object.assign(session.subject, actorAttributes(message));
        return askPermitted(session, id, message, session.correlationId);
      },
    };
  }

  async function perform(
    operation: Operation,
    session: Session,
    name: string,
    validated: Validated,
  ): Promise<Result<unknown>> {
    const { caller } = session;
    let isPolicyChecked = operation.method !== 'POST' || operation.isReadOnly === true;
    const refused =
      !isPolicyChecked && !operation.ignoresTenantState && (await tenants.refuseChange(caller));
    if (refused) return refused;
    const request = requestOf(operation, session, name, validated, () => {
      isPolicyChecked = true;
    });
    const unread = reads && (await reads.checkRequest(operation, request));
    if (unread) return unread;
    const run = () => operation.handle(request as ApiRequest<never, never>);
    const result = await (operation.isCostly ? costly.take(caller.tenant, run) : run());
    if (result.ok)
      invariant(isPolicyChecked, `${operation.id} checks the policy before it changes anything`);
    return result;
  }

  function operationHandler(operation: Operation): GuardedRoute['handle'] {
    const validate = validatorFor(operation);
    return async (outgoing, session, name) => {
      const incoming = outgoing.req;
      const { caller } = session;
      const bound = limits.bodyLimit(
        caller,
        outgoing,
        operation.maxBodyBytes ?? DEFAULT_BODY_BYTES,
      );
      const validated = await validate(incoming, { ...bound, advice: operation.bodyAdvice });
      if (!validated.ok) return validated;
      const result = await perform(operation, session, name, validated.value);
      if (!result.ok) return result;
      const isAuthorized = (): boolean => authenticate(incoming.headers, auth).ok;
      if (result.value instanceof EventData)
        return sendEventData(outgoing, result.value.lines, isAuthorized);
      if (operation.answer !== null) return sendJson(outgoing, operation.status, result.value);
      if (SUBSCRIPTIONS.routes.includes(operation))
        return serveEventStream({ subscriptions, timers }, outgoing, {
          caller,
          target: result.value as SubscriptionTarget,
          signal: session.signal,
          reauthenticate: reauthenticator(incoming, caller),
        });
      const followed = result.value as { run: string; version: number | null };
      const lastEventId = lastEventIdOf(incoming);
      if (!lastEventId.ok) return lastEventId;
      return events.send(outgoing, followed.run, {
        version: followed.version,
        lastEventId: lastEventId.value ?? 0,
        isAuthorized,
      });
    };
  }

  const open = new RouteTable<OpenRoute>([
    ...['GET', 'HEAD'].map(
      (method): OpenRoute => ({
        method,
        path: '/v1/health',
        handle: async (_, response) => {
          const health = await healthOf(node);
          sendJson(response, health.ready ? 200 : 503, { ...health, version });
        },
      }),
    ),
    ...mounted.flatMap((each) => each.publicRoutes ?? []).map(publicRoute),
    // The console's files contain no data. The page makes its user log in.
    ...CONSOLE_PATHS.map(
      (path): OpenRoute => ({
        method: 'GET',
        path,
        handle: async (_, response) => sendConsoleFile(response, await consoleFile(path)),
      }),
    ),
    {
      method: 'GET',
      path: CLIENT_MODULE_PATH,
      handle: (_, response) => sendClientModule(response),
    },
  ]);
  const guarded = new RouteTable<GuardedRoute>([
    ...mounted.flatMap((each) => each.routes ?? []).map(rawRoute),
    ...operations.map((operation) => ({ ...operation, handle: operationHandler(operation) })),
  ]);

  function publicRoute({ method, path, handle }: PublicRoute): OpenRoute {
    return {
      method,
      path,
      handle: async (request, response) => {
        const result = await handle({
          request,
          signal: disconnectSignal(response),
          readBody: async (caller, maxBytes) =>
            limits.enter(caller, response) ??
            readChecked(
              request,
              { method, check: acceptAny },
              limits.bodyLimit(caller, response, maxBytes),
            ),
        });
        return result.ok ? sendJson(response, 200, result.value) : result;
      },
    };
  }

  function rawRoute(raw: RawRoute): GuardedRoute {
    return {
      ...raw,
      handle: async (response, session) => {
        const request = response.req;
        const bound = limits.bodyLimit(session.caller, response, raw.maxBodyBytes);
        const body = await readBoundedBody(request, raw.method, acceptAny, bound);
        const refused = raw.method === 'POST' && (await tenants.refuseChange(session.caller));
        if (refused) return refused;
        if (body.ok) return raw.handle({ request, response, session, body: body.value });
        if (!raw.parseError || !isMalformedBody(body.error)) return body;
        return sendJson(response, 400, raw.parseError(body.error.message));
      },
    };
  }

  async function serve(
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<Failure | void> {
    // The limits and a stream pipeline together exceed the default of 10 `close` listeners.
    response.setMaxListeners(20);
    const url = NORMAL_TARGET.test(request.url ?? '')
      ? undefined
      : URL.parse(request.url ?? '/', 'http://skein');
    if (url) request.url = `${url.pathname}${url.search}`;
    // A callback or a webhook relies on no ambient credential, so any host name and origin may reach it.
    if (isCallbackRequest(request)) return callbacks.serve(request, response);
    if (isWebhookRequest(request)) return webhooks.serve(request, response);
    const { headers } = request;
    const path = pathOf(request);
    const isPreflight = request.method === 'OPTIONS';
    const method = isPreflight ? headers['access-control-request-method'] : request.method;
    const tokenOperation = tokenOperations.find(method, path)?.route;
    const isClientModule = path === CLIENT_MODULE_PATH;
    if (isClientModule || (tokenOperation && headers.origin !== undefined))
      allowAnyOrigin(response);
    const isForAnyOrigin = tokenOperation ? isPreflight || hasActorToken(request) : isClientModule;
    const foreign = checkHostAndOrigin(isForAnyOrigin ? { host: headers.host } : headers, auth);
    if (foreign) return { ok: false, error: foreign };
    if (tokenOperation && isPreflight) return sendPreflight(response, tokenOperation.method);
    const openRoute = open.find(request.method, path)?.route;
    if (openRoute) return openRoute.handle(request, response);

    const signal = disconnectSignal(response);
    const caller = await callerOf(request);
    if (!caller.ok) return caller;
    // The limits release a request when its response closes, which may have happened by now.
    if (signal.aborted) return;
    const callerTrace = callerTraceOf(headers);
    const session = { caller: caller.value, node, quotas, dataDir, reads, signal, callerTrace };
    return serveAuthenticated(response, session, path);
  }

  async function sendOpenApi(response: ServerResponse): Promise<void> {
    const { openApiDocument } = await import('./openapi/document.ts');
    document ??= openApiDocument(version, extensions);
    sendJson(response, 200, document);
  }

  function serveAuthenticated(response: ServerResponse, session: Session, path: string): Handled {
    const { method } = response.req;
    const { role: has, scope } = session.caller;
    if (method === 'GET' && path === OPENAPI_PATH)
      return scope ? outOfScope(scope, `GET ${OPENAPI_PATH}`) : sendOpenApi(response);
    // Subscriptions have a limit of their own.
    const full = isSubscription(response.req) ? undefined : limits.enter(session.caller, response);
    if (full) return full;
    const found = guarded.find(method, path);
    if (!found) return noRoute(response, path, guarded.methodsOf(path));
    const { role, takesToken } = found.route;
    if (scope && !takesToken) return outOfScope(scope, `${method} ${found.route.path}`);
    // What a token allows is in its scope, which the route checks.
    if (!scope && !hasRole(has, role)) return failure('ROLE_MISSING', { role, has });
    const id = takeId(response.req, found);
    if (!id.ok) return id;
    // Only a POST causes work. A GET can be a stream that lasts for days.
    return method === 'POST'
      ? handleTraced(found.route, response, session, id.value)
      : found.route.handle(response, session, id.value);
  }

  async function handleTraced(
    route: GuardedRoute,
    response: ServerResponse,
    session: Session,
    id: string,
  ): Promise<Failure | void> {
    const { callerTrace, caller } = session;
    const startMs = ports.clock.wallMs();
    const correlationId = route.isCorrelated ? tracing.correlate(response, callerTrace) : undefined;
    const subject = {};
    const failed = await route.handle(response, { ...session, correlationId, subject }, id);
    const error = failed?.error;
    const status = error ? problemOf(error).status : response.statusCode;
    tracing.served({
      correlationId,
      route,
      tenant: caller.tenant,
      subject,
      callerTrace,
      startMs,
      status,
      error,
    });
    return failed;
  }

  const onRequest: RequestListener = async (request, response) => {
    try {
      const failed = await serve(request, response);
      if (failed) reject(response, failed.error);
    } catch (thrown) {
      reject(response, errorOf(thrown));
    }
  };

  const socketRoutes = new RouteTable(
    SUBSCRIPTIONS.routes.map((route) => ({ ...route, validate: validatorFor(route) })),
  );
  const onWebSocket: Subscribe = async (request, subscriber, calls) => {
    const { headers } = request;
    const foreign = checkHostAndOrigin(
      hasActorToken(request) ? { host: headers.host } : headers,
      auth,
    );
    if (foreign) return { ok: false, error: foreign };
    const identified = await callerOf(request);
    if (!identified.ok) return identified;
    const found = socketRoutes.find(request.method, pathOf(request));
    invariant(found !== undefined, 'only a subscription is upgraded');
    const { route } = found;
    const id = takeId(request, found);
    if (!id.ok) return id;
    const validated = await route.validate(request, { mostBytes: 0, take: () => undefined });
    if (!validated.ok) return validated;
    const caller = identified.value;
    const session = { caller, node, quotas, dataDir, signal: subscriber.signal };
    const checked = requestOf(route, session, id.value, validated.value);
    const allowed =
      (await reads?.checkRequest(route, checked)) ??
      (await route.handle(checked as ApiRequest<never, never>));
    if (!allowed.ok) return allowed;
    const target = allowed.value as SubscriptionTarget;
    const reauthenticate = reauthenticator(request, caller);
    const connection =
      calls && 'connection' in target
        ? {
            target: target as ConnectionTarget,
            socket: calls.within((exchange) =>
              limits.bodyLimit(caller, exchange, ACTOR_CALL_BYTES),
            ),
            relay: relayOf(tenants, session, target as ConnectionTarget),
            ask: askerOf(
              { perform, limits, tracing, clock: ports.clock },
              session,
              target as ConnectionTarget,
            ),
          }
        : undefined;
    return subscriptions.serve({ caller, target, subscriber, reauthenticate, connection });
  };
  const routes = [
    ...open.routes,
    ...guarded.routes,
    ...CALLBACK_ROUTES,
    WEBHOOK_ROUTE,
    { method: 'GET', path: OPENAPI_PATH },
  ];
  const onSocketRequest = socketRouter({
    operations,
    context,
    limits,
    tracing,
    clock: ports.clock,
    callerOf,
    perform,
  });
  return { onRequest, onWebSocket, onSocketRequest, routes };
}

function noRoute(response: ServerResponse, path: string, allowed: readonly string[]): Failure {
  const found = `${response.req.method} ${path.slice(0, 100)}`;
  if (allowed.length === 0) {
    const advice = path.indexOf('/v1/') > 0 ? '; a proxy must remove its path prefix' : '';
    return failure('PATH_UNKNOWN', {
      found,
      expected: `a path listed in ${OPENAPI_PATH}${advice}`,
    });
  }
  response.setHeader('allow', allowed.join(', '));
  return failure('METHOD_REFUSED', { found, expected: allowed.join(' or ') });
}

function disconnectSignal(response: ServerResponse): AbortSignal {
  const controller = new AbortController();
  response.once('close', () => controller.abort(DISCONNECTED));
  return controller.signal;
}
