/** Routes the requests of request sockets. Each passes the checks of an HTTP request, in the same order. */
import { type Clock, errorOf, failure, type Result } from '../../contracts/index.ts';
import { type Caller, hasRole } from './api-keys.ts';
import type { HttpContext } from './extension.ts';
import { heldRequestsOf } from './held-requests.ts';
import type { Operation, Session } from './operation.ts';
import { RequestLimits } from './request-limits.ts';
import { callerTraceOf, type RequestTracing } from './request-tracing.ts';
import { problemOf } from './responses.ts';
import { pathOf, RouteTable } from './route-table.ts';
import type { ServeSocketRequest, SocketRequest } from './socket-request.ts';
import { type Validated, validatorFor } from './validation.ts';

export interface SocketRouterParts {
  readonly operations: readonly Operation[];
  readonly context: HttpContext;
  /** The limits that HTTP requests count against too. */
  readonly limits: RequestLimits;
  readonly tracing: RequestTracing;
  readonly clock: Clock;
  readonly callerOf: (request: SocketRequest) => Promise<Result<Caller>>;
  /** Checks the tenant's state, and calls the operation's handler. */
  readonly perform: (
    operation: Operation,
    session: Session,
    name: string,
    validated: Validated,
  ) => Promise<Result<unknown>>;
}

type Route = Operation & { readonly validate: ReturnType<typeof validatorFor> };

export function socketRouter(parts: SocketRouterParts): ServeSocketRequest {
  const { operations, limits, tracing, clock, callerOf, perform } = parts;
  const { node, quotas, dataDir } = parts.context;
  const routes = new RouteTable<Route>(
    operations
      .filter(({ isOnSocket }) => isOnSocket)
      .map((operation) => ({ ...operation, validate: validatorFor(operation) })),
  );
  // The waits for outputs have a limit of their own, beyond which the client must ask for a result.
  const outputs = new RequestLimits();

  async function serve(request: SocketRequest, caller: Caller): Promise<Result<unknown>> {
    const { method, headers, signal, response } = request;
    const full = limits.enter(caller, response);
    if (full) return full;
    const path = pathOf(request);
    const found = routes.find(method, path);
    if (!found) {
      const expected = routes.routes.map((route) => `${route.method} ${route.path}`).join(' or ');
      return failure('PATH_UNKNOWN', { found: `${method} ${path.slice(0, 100)}`, expected });
    }
    const { route, id } = found;
    if (!hasRole(caller.role, route.role))
      return failure('ROLE_MISSING', { role: route.role, has: caller.role });
    heldRequestsOf(node).track(request, response);
    const sendOutput =
      request.wantsOutput && !outputs.enter(caller, request) ? request.sendOutput : undefined;
    const [startMs, callerTrace, subject] = [clock.wallMs(), callerTraceOf(headers), {}];
    const session = { caller, node, quotas, dataDir, signal, callerTrace, subject, sendOutput };
    const bound = limits.bodyLimit(caller, response, route.maxBodyBytes ?? 0);
    const validated = await route.validate(request, bound);
    const result = validated.ok ? await perform(route, session, id, validated.value) : validated;
    if (method !== 'POST') return result;
    const error = result.ok ? undefined : result.error;
    tracing.served({
      correlationId: undefined,
      route,
      tenant: caller.tenant,
      subject,
      callerTrace,
      startMs,
      status: error ? problemOf(error).status : route.status,
      error,
    });
    return result;
  }

  return async (request) => {
    try {
      const caller = await callerOf(request);
      // The limits release a request when it closes, which may have happened by now.
      if (request.signal.aborted) return;
      const result = caller.ok ? await serve(request, caller.value) : caller;
      if (result.ok) await request.respond(result.value);
      else request.refuse(result.error);
    } catch (thrown) {
      request.refuse(errorOf(thrown));
    }
  };
}
