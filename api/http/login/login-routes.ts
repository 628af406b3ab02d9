/** The routes that open a session, and so need no credential: for an identity provider, and for a customer's link. */
import type { IncomingMessage } from 'node:http';
import Type, { type Static, type TSchema } from 'typebox';
import {
  checker,
  closed,
  failure,
  type Result,
  success,
  type TenantId,
} from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { type LoginSession, type LoginSettings, readLoginFile } from '../../../runtime/index.ts';
import { checkBody } from '../../control/socket.ts';
import { type AuthSettings, checkHostAndOrigin } from '../auth.ts';
import type { CredentialWatch } from '../credential-watch.ts';
import type { HttpContext, PublicRoute } from '../extension.ts';
import type { GatewayTenants } from '../gateway-tenants.ts';
import { type Access, accessOf, missingClaims, nameIn } from './claim-rules.ts';
import { IdentityProvider } from './identity-provider.ts';
import { hashOfToken, newToken } from './session-cache.ts';
import { SessionSchema, sessionViewOf } from './session-operations.ts';

const redirect = Type.String({
  maxLength: 2_000,
  description: "The console's address, which is registered with the provider as a redirect URI.",
});
const port = Type.Optional(
  Type.Integer({ minimum: 0, maximum: 65_535, description: 'Only `skein login` sends this.' }),
);
const secret = Type.String({ pattern: '^[\\w-]{43}$' });
const opened = Type.Object({ token: Type.String(), session: SessionSchema }, closed);

/** The routes, as the OpenAPI document describes them. */
export const LOGIN_ROUTES = {
  getLogin: {
    method: 'GET',
    path: '/v1/login',
    summary: 'Returns the identity provider with which people log in, if there is one.',
    answer: Type.Object({ issuer: Type.Union([Type.String(), Type.Null()]) }, closed),
  },
  startLogin: {
    method: 'POST',
    path: '/v1/login',
    summary: "Returns the provider's login page, and the secret that finishes this login.",
    body: Type.Object(
      {
        redirect,
        port,
        isFresh: Type.Optional(
          Type.Boolean({ description: 'Makes the provider ask for credentials.' }),
        ),
      },
      closed,
    ),
    answer: Type.Object({ url: Type.String(), secret }, closed),
  },
  finishLogin: {
    method: 'POST',
    path: '/v1/login/finish',
    summary: "Opens a session with the provider's response. Its token is used like an API key.",
    body: Type.Object(
      {
        redirect,
        port,
        secret,
        response: Type.String({ maxLength: 16_000, description: 'The query of the redirect.' }),
        tenant: Type.Optional(
          Type.String({ maxLength: 64, description: 'Chooses among several.' }),
        ),
      },
      closed,
    ),
    answer: opened,
  },
  redeemLink: {
    method: 'POST',
    path: '/v1/login/link',
    summary: "Opens a session with the token of a customer's link, once.",
    body: Type.Object({ link: Type.String({ maxLength: 200 }) }, closed),
    answer: opened,
  },
} as const;

type BodyOf<Name extends 'startLogin' | 'finishLogin' | 'redeemLink'> = Static<
  (typeof LOGIN_ROUTES)[Name]['body']
>;

export interface LoginParts {
  readonly context: Pick<HttpContext, 'node' | 'onTrouble'>;
  readonly auth: AuthSettings;
  readonly tenants: GatewayTenants;
  readonly watch: CredentialWatch;
  readonly loginFile?: string | undefined;
}

const BODY_BYTES = 32 * 1024;
/** Logins count against the limits of this tenant, whose name no real one can have. */
const LOGINS = { tenant: '(logins)' as TenantId };
const refuse = (reason: string) => failure('LOGIN_FAILED', { reason });

export class LoginRoutes {
  readonly routes: readonly PublicRoute[];
  readonly #parts: LoginParts;
  readonly #provider = new IdentityProvider();
  #lastValid: LoginSettings | undefined;
  #lastProblem = '';

  constructor(parts: LoginParts) {
    this.#parts = parts;
    const { getLogin, startLogin, finishLogin, redeemLink } = LOGIN_ROUTES;
    const issuer = (): string | null => this.#lastValid?.issuer ?? null;
    this.routes = [
      { ...getLogin, handle: async () => success({ issuer: issuer() }) },
      this.#route(startLogin, (body, request) => this.#start(body, request)),
      this.#route(finishLogin, (body) => this.#finish(body)),
      this.#route(redeemLink, (body) => this.#redeem(body)),
    ];
    this.#settings();
  }

  #route<Body extends TSchema>(
    { method, path, body }: Pick<PublicRoute, 'method' | 'path'> & { readonly body: Body },
    handle: (body: Static<Body>, request: IncomingMessage) => Promise<Result<unknown>>,
  ): PublicRoute {
    const { watch } = this.#parts;
    const check = checker(body);
    return {
      method,
      path,
      handle: async ({ request, readBody }) => {
        const result = await watch.admitLogin(request, async () => {
          const read = await readBody(LOGINS, BODY_BYTES);
          const checked = read.ok ? checkBody(read.value, check) : read;
          return checked.ok ? handle(checked.value as Static<Body>, request) : checked;
        });
        return result.ok ? result : watch.refused(request, result);
      },
    };
  }

  /** Reads the file for every login, so that new rules and a new secret need no restart. */
  #settings(): Result<LoginSettings> {
    const { loginFile, context } = this.#parts;
    if (loginFile === undefined)
      return refuse(
        'this server has no identity provider, because it was started without --login-file',
      );
    const read = readLoginFile(loginFile);
    if (!read.ok && read.error.message !== this.#lastProblem) context.onTrouble(read.error);
    this.#lastProblem = read.ok ? '' : read.error.message;
    if (read.ok) this.#lastValid = read.value;
    return this.#lastValid
      ? success(this.#lastValid)
      : refuse("the server's login file is invalid");
  }

  async #start(body: BodyOf<'startLogin'>, { headers }: IncomingMessage): Promise<Result<unknown>> {
    const settings = this.#settings();
    if (!settings.ok) return settings;
    // The provider checks the address too, but its registration may be a loose pattern.
    if (checkHostAndOrigin({ host: headers.host, origin: body.redirect }, this.#parts.auth))
      return refuse(
        `${body.redirect.slice(0, 100)} is not a name of this server; add it with --http-name`,
      );
    const attempt = {
      ...body,
      secret: Buffer.from(realPorts.random.bytes(32)).toString('base64url'),
    };
    const url = await this.#provider.loginUrl(settings.value, attempt, body.isFresh === true);
    return url.ok ? success({ url: url.value, secret: attempt.secret }) : url;
  }

  async #finish(body: BodyOf<'finishLogin'>): Promise<Result<unknown>> {
    const settings = this.#settings();
    if (!settings.ok) return settings;
    const { issuer, nameClaim, rules, sessionMs: lifetimeMs } = settings.value;
    const claims = await this.#provider.claimsOf(settings.value, body, body.response);
    if (!claims.ok) return claims;
    const tooOften = this.#parts.watch.admitPerson(claims.value.sub);
    if (tooOften) return tooOften;
    const name = nameIn(claims.value, nameClaim);
    const access = await this.#choose(accessOf(claims.value, rules), body.tenant);
    if (!access.ok) return access;
    const where = body.tenant === undefined ? '' : ` for the tenant ${body.tenant}`;
    if (!access.value)
      return refuse(
        `${name} has no role${where}; ask an administrator for access${missingClaims(claims.value, settings.value)}`,
      );
    const { token, hash } = newToken('session');
    const grant = { ...access.value, name, lifetimeMs, by: issuer, subject: claims.value.sub };
    const session = await this.#parts.context.node.post<LoginSession>('/v1/sessions', {
      hash,
      grant,
    });
    return session.ok ? success({ token, session: sessionViewOf(session.value) }) : session;
  }

  /** Returns the first access that fits the wanted tenant. That of a customer counts only if its tenant exists. */
  async #choose(all: readonly Access[], wanted?: string): Promise<Result<Access | undefined>> {
    const { tenants } = this.#parts;
    for (const access of all) {
      const { role, tenant, isHosted } = access;
      if (role !== 'admin' && tenant !== (wanted ?? tenant)) continue;
      const record = isHosted ? await tenants.records.refresh(tenant) : success(null);
      if (!record.ok) return record;
      if (!isHosted || (tenants.exists(tenant) && record.value?.state !== 'deleting'))
        return success(access);
    }
    return success(undefined);
  }

  async #redeem({ link }: BodyOf<'redeemLink'>): Promise<Result<unknown>> {
    const { token, hash } = newToken('session');
    const session = await this.#parts.context.node.post<LoginSession | null>(
      '/v1/sessions/redeem',
      {
        link: hashOfToken(link),
        hash,
      },
    );
    if (!session.ok) return session;
    return session.value
      ? success({ token, session: sessionViewOf(session.value) })
      : refuse('the link has expired or has been used already; get a new one');
  }
}
