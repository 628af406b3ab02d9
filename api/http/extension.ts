/** The interface through which an optional feature adds routes to the HTTP API. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Result, SkeinError } from '../../contracts/index.ts';
import type { ControlClient } from '../control/client.ts';
import type { Caller, Role } from './api-keys.ts';
import type { AddressOf } from './client-address.ts';
import type { DescribedRoute } from './openapi/parts.ts';
import type { Operation, Session } from './operation.ts';
import type { Quotas } from './quotas.ts';
import type { Problem } from './responses.ts';

/** What one feature adds to the HTTP API. */
export interface HttpExtension {
  /** Validated, authorised and listed in the OpenAPI document like the built-in operations. */
  readonly operations?: readonly Operation[];
  /** Returns extra members for the problem document of a failed request to `path`. They may replace its status. */
  readonly problemFields?: (
    problem: Problem,
    path: string,
    error: SkeinError,
  ) => object | undefined;
  /** Describes the routes of `mount` in the OpenAPI document. */
  readonly describedRoutes?: readonly DescribedRoute[];
  /** The OpenAPI security schemes that those routes name. */
  readonly securitySchemes?: Readonly<Record<string, object>>;
  /** Creates the routes that speak a protocol of their own. Called once for each server. */
  readonly mount?: (context: HttpContext) => MountedExtension;
}

/** What a server shares with its extensions. */
export interface HttpContext {
  readonly node: ControlClient;
  readonly quotas: Quotas;
  readonly dataDir: string;
  readonly version: string;
  /** Clients use HTTPS even if a request arrives as plain HTTP. */
  readonly behindProxy?: boolean;
  /** Returns the IP address of a request's client. */
  readonly addressOf: AddressOf;
  readonly onTrouble: (error: SkeinError) => void;
}

/** The raw routes of an extension on one server, and their lifecycle. */
export interface MountedExtension {
  /** Served without an API key. The `Host` and `Origin` checks still apply. */
  readonly publicRoutes?: readonly PublicRoute[];
  readonly routes?: readonly RawRoute[];
  readonly socketRoutes?: readonly SocketRoute[];
  /** Called once the server listens. */
  readonly start?: () => void;
  /** Called before the server closes its connections. */
  readonly close?: () => Promise<void>;
}

/** A route that needs no API key. */
export interface PublicRoute {
  readonly method: Operation['method'];
  readonly path: string;
  /** A success is sent as JSON with status 200, a failure as a problem document. */
  readonly handle: (exchange: PublicExchange) => Promise<Result<unknown>>;
}

/** A request to a public route. */
export interface PublicExchange {
  readonly request: IncomingMessage;
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
  /**
   * Reads the JSON body, and counts the request against the limits of the tenant that the route has
   * authenticated. Fails with OVERLOADED or ARGUMENT_INVALID.
   */
  readonly readBody: (caller: Pick<Caller, 'tenant'>, maxBytes: number) => Promise<Result<unknown>>;
}

/** A route that needs an API key and writes its own response. */
export interface RawRoute {
  readonly method: Operation['method'];
  readonly path: string;
  /** The lowest role that may call it. */
  readonly role: Role;
  readonly maxBodyBytes: number;
  /** Returns the protocol's own response to a body that is not JSON. It is sent with status 400. */
  readonly parseError?: (message: string) => object;
  readonly handle: (exchange: RawExchange) => Promise<void>;
}

/** An authorised request to a raw route. */
export interface RawExchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly session: Session;
  /** Parsed JSON within the limits on size and depth. No schema has been applied. */
  readonly body: unknown;
}

/** A route that takes over the connection of a WebSocket request. */
export interface SocketRoute {
  readonly path: string;
  /** A failure is sent as a problem document, so the handler must not have written to the socket. */
  readonly handle: (exchange: SocketExchange) => Promise<Result<void>>;
}

/** A WebSocket request whose `Host` and `Origin` have been checked. */
export interface SocketExchange {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
  /** Returns the holder of the request's API key, as of now. Fails with API_KEY_REFUSED. */
  readonly authenticate: () => Result<Caller>;
}
