/**
 * Routes the requests of the HTTP API. Each passes the `Host` and `Origin` checks, the public
 * routes, authentication, the per-tenant request limit and the role or scope check, in that order.
 *
 * Handlers write to Node's response instead of returning a `Response`. The limits and event streams
 * depend on its `close` and `drain` events, and a standard `Response` is slow to send unless the
 * adapter replaces the global class, which a library must not do.
 */
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { getRequestListener, type HttpBindings } from '@hono/node-server';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import { type Context, Hono } from 'hono';
import {
  errorOf,
  type Failure,
  failure,
  invariant,
  KeyedMutex,
  type Ports,
  type Result,
  readTraceHeaders,
  type SkeinError,
} from '../../contracts/index.ts';
import { CONSOLE_PATHS, consoleFile } from '../console/serve-console.ts';
import { readChecked } from '../control/socket.ts';
import { SUBSCRIBE_TO_ACTOR } from './actor-access.ts';
import { ActorTokens, outOfScope } from './actor-tokens.ts';
import { type Caller, hasRole } from './api-keys.ts';
import {
  type AuthSettings,
  authenticate,
  checkHostAndOrigin,
  hasActorToken,
  identify,
  permit,
} from './auth.ts';
import { CallbackRoutes, isCallbackRequest } from './callbacks.ts';
import { CLIENT_MODULE_PATH, sendClientModule } from './client-module.ts';
import { allowAnyOrigin, sendPreflight } from './cors.ts';
import { EventStreams } from './event-stream.ts';
import type { HttpContext, HttpExtension, MountedExtension } from './extension.ts';
import { healthOf } from './health.ts';
import { RequestLimits } from './limits.ts';
import { openApi } from './openapi.ts';
import { type ApiRequest, EventData, type Operation, type Session } from './operation.ts';
import { operationsWith } from './operations.ts';
import { sendConsoleFile, sendEventData, sendJson, sendProblem } from './responses.ts';
import { serveEventStream } from './subscription-sse.ts';
import type { Subscribe } from './subscription-websocket.ts';
import type { Subscriptions, SubscriptionTarget } from './subscriptions.ts';
import { acceptAny, lastEventIdOf, readBoundedBody, validatorFor } from './validation.ts';

/** The body limit of an operation that sets none. */
const DEFAULT_BODY_BYTES = 64 * 1024;
/** The limit on `{id}` in a path, in characters before decoding. */
const ID_MAX = 200;
/** Shared, because `abort()` without a reason captures a stack trace each time. */
const DISCONNECTED = new Error('the client disconnected');

interface Env {
  Bindings: HttpBindings;
  Variables: {
    session: Session;
    /** The methods of the routes that matched the path but not the method. */
    allowed: string[];
  };
}

/** Writes the response, or returns a failure to be sent as a problem document. */
type Handler = (context: Context<Env>) => Promise<Failure | void> | Failure | void;

interface RouterOptions {
  readonly context: HttpContext;
  readonly auth: AuthSettings;
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly subscriptions: Subscriptions;
  readonly extensions: readonly HttpExtension[];
  readonly mounted: readonly MountedExtension[];
}

export interface Router {
  readonly onRequest: RequestListener;
  /** Serves a request for which `isWebSocketSubscription` holds. */
  readonly onWebSocket: Subscribe;
}

/** Other requests to upgrade, such as to HTTP/2, are served as plain requests. */
export const isWebSocketSubscription = (request: IncomingMessage): boolean =>
  request.headers.upgrade?.toLowerCase() === 'websocket' && matches(SUBSCRIBE_TO_ACTOR, request);

export function createRouter(options: RouterOptions): Router {
  const { context, auth, ports, subscriptions, extensions, mounted } = options;
  const { timers } = ports;
  const { node, quotas, dataDir, version } = context;
  const operations = operationsWith(extensions);
  const events = new EventStreams(node, timers);
  const tokens = new ActorTokens(node, ports.clock);
  const tokenOperations = operations.filter(({ takesToken }) => takesToken);
  const limits = new RequestLimits();
  const callbacks = new CallbackRoutes(node, limits);
  // Each tenant runs one costly operation at a time.
  const costly = new KeyedMutex();
  // The default decodes the path, which would give every route several spellings.
  const app = new Hono<Env>({ getPath: (_, given) => pathOf(given?.env?.incoming) });

  function reject(response: ServerResponse, error: SkeinError): Response {
    const path = pathOf(response.req);
    sendProblem(response, error, (problem) =>
      Object.assign({}, ...extensions.map((each) => each.problemFields?.(problem, path, error))),
    );
    return RESPONSE_ALREADY_SENT;
  }

  async function respond(c: Context<Env>, handler: Handler): Promise<Response> {
    const failed = await handler(c);
    return failed ? reject(c.env.outgoing, failed.error) : RESPONSE_ALREADY_SENT;
  }

  /** Compares the method itself, because Hono would run a GET handler for HEAD. */
  function route(method: string, path: string, handler: Handler): void {
    app.all(path, (c, next) => (c.req.method === method ? respond(c, handler) : next()));
  }

  function guardedRoute(
    { method, path, role, takesToken }: Pick<Operation, 'method' | 'path' | 'role' | 'takesToken'>,
    handler: Handler,
  ): void {
    const idIndex = path.split('/').indexOf('{id}');
    app.all(path.replace('{id}', ':id'), async (c, next) => {
      if ((c.req.path.split('/')[idIndex]?.length ?? 0) > ID_MAX) return next();
      if (c.req.method !== method) {
        c.get('allowed').push(method);
        return next();
      }
      const { role: has, scope } = c.get('session').caller;
      if (scope && !takesToken)
        return reject(c.env.outgoing, outOfScope(scope, `${method} ${path}`).error);
      if (hasRole(has, role)) return respond(c, handler);
      return reject(c.env.outgoing, failure('ROLE_MISSING', { role, has }).error);
    });
  }

  /** A token needs no second check, because its subscription ends when it expires. */
  const reauthenticator =
    (request: IncomingMessage, { scope }: Caller) =>
    () => {
      const caller = scope ? undefined : authenticate(request.headers, auth);
      return caller?.ok === false ? caller : undefined;
    };

  function operationHandler(operation: Operation): Handler {
    const validate = validatorFor(operation);
    return async (c) => {
      const { incoming, outgoing } = c.env;
      const session = c.get('session');
      const { caller } = session;
      const bound = limits.bodyLimit(
        caller,
        outgoing,
        operation.maxBodyBytes ?? DEFAULT_BODY_BYTES,
      );
      const validated = await validate(incoming, bound);
      if (!validated.ok) return validated;
      let isPolicyChecked = operation.method !== 'POST' || operation.isReadOnly === true;
      const request: ApiRequest = {
        ...session,
        ...validated.value,
        name: c.req.param('id') ?? '',
        tokens,
        permit: (on = ''): Promise<Result<unknown>> => {
          isPolicyChecked = true;
          return permit(session, operation.id, on);
        },
      };
      const run = () => operation.handle(request as ApiRequest<never, never>);
      const result = await (operation.isCostly ? costly.take(caller.tenant, run) : run());
      if (!result.ok) return result;
      invariant(isPolicyChecked, `${operation.id} checks the policy before it changes anything`);
      if (result.value instanceof EventData) return sendEventData(outgoing, result.value.lines);
      if (operation.answer !== null) return sendJson(outgoing, operation.status, result.value);
      if (operation === SUBSCRIBE_TO_ACTOR)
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
        isAuthorized: () => authenticate(incoming.headers, auth).ok,
      });
    };
  }

  for (const method of ['GET', 'HEAD'])
    route(method, '/v1/health', async ({ env }) => {
      const health = await healthOf(node);
      sendJson(env.outgoing, health.ready ? 200 : 503, { ...health, version });
    });
  for (const { method, path, handle } of mounted.flatMap((each) => each.publicRoutes ?? []))
    route(method, path, async ({ env: { incoming, outgoing } }) => {
      const result = await handle({
        request: incoming,
        signal: disconnectSignal(outgoing),
        readBody: async (caller, maxBytes) =>
          limits.enter(caller, outgoing) ??
          readChecked(
            incoming,
            { method, check: acceptAny },
            limits.bodyLimit(caller, outgoing, maxBytes),
          ),
      });
      return result.ok ? sendJson(outgoing, 200, result.value) : result;
    });
  // The console's files contain no data. The page asks its user for an API key.
  for (const path of CONSOLE_PATHS)
    route('GET', path, async ({ env }) => sendConsoleFile(env.outgoing, await consoleFile(path)));
  route('GET', CLIENT_MODULE_PATH, ({ env }) => sendClientModule(env.outgoing));

  app.use(async (c, next) => {
    const signal = disconnectSignal(c.env.outgoing);
    const caller = await identify(c.env.incoming, auth, tokens);
    if (!caller.ok) return reject(c.env.outgoing, caller.error);
    // The limits release a request when its response closes, which may have happened by now.
    if (signal.aborted) return RESPONSE_ALREADY_SENT;
    const callerTrace = readTraceHeaders(c.env.incoming.headers);
    c.set('session', { caller: caller.value, node, quotas, dataDir, signal, callerTrace });
    c.set('allowed', []);
    return next();
  });
  route('GET', '/v1/openapi.json', (c) => {
    const { scope } = c.get('session').caller;
    if (scope) return outOfScope(scope, 'GET /v1/openapi.json');
    return sendJson(c.env.outgoing, 200, openApi(version, operations));
  });

  app.use(async (c, next) => {
    // Subscriptions have a limit of their own.
    if (matches(SUBSCRIBE_TO_ACTOR, c.env.incoming)) return next();
    const full = limits.enter(c.get('session').caller, c.env.outgoing);
    return full ? reject(c.env.outgoing, full.error) : next();
  });
  for (const raw of mounted.flatMap((each) => each.routes ?? []))
    guardedRoute(raw, async (c) => {
      const { incoming: request, outgoing: response } = c.env;
      const session = c.get('session');
      const bound = limits.bodyLimit(session.caller, response, raw.maxBodyBytes);
      const body = await readBoundedBody(request, raw.method, acceptAny, bound);
      return body.ok ? raw.handle({ request, response, session, body: body.value }) : body;
    });
  for (const operation of operations) guardedRoute(operation, operationHandler(operation));

  app.notFound((c) => {
    const found = `${c.req.method} ${c.req.path.slice(0, 100)}`;
    const allowed = c.get('allowed');
    if (allowed.length === 0) {
      const expected = 'a path listed in /v1/openapi.json';
      return reject(c.env.outgoing, failure('PATH_UNKNOWN', { found, expected }).error);
    }
    c.env.outgoing.setHeader('allow', allowed.join(', '));
    const expected = allowed.join(' or ');
    return reject(c.env.outgoing, failure('METHOD_REFUSED', { found, expected }).error);
  });
  app.onError((thrown, c) => reject(c.env.outgoing, errorOf(thrown)));

  const listener = getRequestListener(app.fetch, {
    overrideGlobalObjects: false,
    autoCleanupIncoming: false,
  });
  // These steps come first because the adapter rejects an odd host or target with a bare 400.
  const onRequest: RequestListener = (request, response) => {
    // The limits, the adapter and a stream pipeline together exceed the default of 10 `close` listeners.
    response.setMaxListeners(20);
    try {
      const url = URL.parse(request.url ?? '/', 'http://skein');
      if (url) request.url = `${url.pathname}${url.search}`;
      // A callback relies on no ambient credential, so any host name and origin may reach it.
      if (isCallbackRequest(request))
        return void callbacks
          .serve(request, response)
          .catch((thrown) => reject(response, errorOf(thrown)));
      const { headers } = request;
      const isPreflight = request.method === 'OPTIONS';
      const method = isPreflight ? headers['access-control-request-method'] : request.method;
      const tokenOperation = tokenOperations.find((each) => matches(each, request, method));
      const isClientModule = pathOf(request) === CLIENT_MODULE_PATH;
      if (tokenOperation || isClientModule) allowAnyOrigin(response);
      const isForAnyOrigin = tokenOperation
        ? isPreflight || hasActorToken(request)
        : isClientModule;
      const foreign = checkHostAndOrigin(isForAnyOrigin ? { host: headers.host } : headers, auth);
      if (foreign) return void reject(response, foreign);
      if (tokenOperation && isPreflight) return sendPreflight(response, tokenOperation.method);
      void listener(request, response);
    } catch (thrown) {
      reject(response, errorOf(thrown));
    }
  };

  const validateSubscription = validatorFor(SUBSCRIBE_TO_ACTOR);
  const onWebSocket: Subscribe = async (request, subscriber) => {
    const { headers } = request;
    const foreign = checkHostAndOrigin(
      hasActorToken(request) ? { host: headers.host } : headers,
      auth,
    );
    if (foreign) return { ok: false, error: foreign };
    const identified = await identify(request, auth, tokens);
    if (!identified.ok) return identified;
    const validated = await validateSubscription(request, { mostBytes: 0, take: () => undefined });
    if (!validated.ok) return validated;
    const caller = identified.value;
    const session = { caller, node, quotas, dataDir, signal: subscriber.signal };
    const checked: ApiRequest = {
      ...session,
      ...validated.value,
      name: pathOf(request).split('/').at(-2) ?? '',
      tokens,
      permit: (on = '') => permit(session, SUBSCRIBE_TO_ACTOR.id, on),
    };
    const allowed = await SUBSCRIBE_TO_ACTOR.handle(checked as ApiRequest<never, never>);
    if (!allowed.ok) return allowed;
    const target = allowed.value as SubscriptionTarget;
    const reauthenticate = reauthenticator(request, caller);
    return subscriptions.serve({ caller, target, subscriber, reauthenticate });
  };
  return { onRequest, onWebSocket };
}

/** Returns whether a request has the method and path of an operation. */
function matches(operation: Operation, request: IncomingMessage, method = request.method): boolean {
  if (method !== operation.method) return false;
  const [wanted, given] = [operation.path.split('/'), pathOf(request).split('/')];
  return (
    wanted.length === given.length &&
    wanted.every((part, at) => part === '{id}' || part === given[at])
  );
}

const pathOf = (request: IncomingMessage | undefined): string =>
  request?.url?.split('?', 1)[0] ?? '/';

function disconnectSignal(response: ServerResponse): AbortSignal {
  const controller = new AbortController();
  response.once('close', () => controller.abort(DISCONNECTED));
  return controller.signal;
}
