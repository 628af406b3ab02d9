/** A real OpenID Connect provider on loopback. Its login page asks only for the name of an account. */
import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import Provider from 'oidc-provider';

export const CLIENT = { clientId: 'skein', clientSecret: 'a secret: with +/% in it' };
const SCOPES = 'openid email profile';
const PAGE =
  '<!doctype html><title>Provider</title><form method="post"><input name="account" aria-label="Account"><button>Sign in</button></form>';

const newKey = () => generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey;

/** `accounts` has the claims of each account. Call `register` before the first login. */
export async function startIdentityProvider(accounts: Readonly<Record<string, object>>) {
  const key = newKey();
  let serve: RequestListener = (_request, response) => response.writeHead(503).end();
  const server = createServer((request, response) => serve(request, response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  let userInfoStatus: number | undefined;
  let forgery: { claims: object; hasOtherKey: boolean } | undefined;

  function forge(token: string) {
    const [head, body = ''] = token.split('.');
    const claims = { ...JSON.parse(Buffer.from(body, 'base64url').toString()), ...forgery?.claims };
    const signed = `${head}.${Buffer.from(JSON.stringify(claims)).toString('base64url')}`;
    const signature = sign('sha256', Buffer.from(signed), forgery?.hasOtherKey ? newKey() : key);
    forgery = undefined;
    return `${signed}.${signature.toString('base64url')}`;
  }

  /** Registers Skein as a client with these redirect URIs. */
  function register(redirects: string[]) {
    const provider = new Provider(issuer, {
      clients: [
        {
          client_id: CLIENT.clientId,
          client_secret: CLIENT.clientSecret,
          redirect_uris: redirects,
        },
        { client_id: 'public', token_endpoint_auth_method: 'none', redirect_uris: redirects },
      ],
      jwks: { keys: [key.export({ format: 'jwk' })] },
      cookies: { keys: ['for tests'] },
      claims: { email: ['email', 'email_verified'], profile: ['groups', 'org', 'realm_access'] },
      features: { devInteractions: { enabled: false } },
      pkce: { required: () => true },
      ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
      findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, ...accounts[id] }) }),
      loadExistingGrant: async ({ oidc }) => {
        const grant = new provider.Grant({
          clientId: oidc.client?.clientId,
          accountId: oidc.session?.accountId,
        });
        grant.addOIDCScope(SCOPES);
        await grant.save();
        return grant;
      },
    });
    provider.use(async (context, next) => {
      await next();
      const tokens = context.body as { id_token?: string } | undefined;
      if (forgery && tokens?.id_token) tokens.id_token = forge(tokens.id_token);
    });
    const callback = provider.callback();
    serve = async (request, response) => {
      const status = request.url === '/me' && userInfoStatus;
      if (status) {
        userInfoStatus = undefined;
        return response
          .writeHead(status, status === 401 ? { 'www-authenticate': 'Bearer' } : {})
          .end();
      }
      if (!request.url?.startsWith('/interaction/')) return callback(request, response);
      if (request.method === 'GET')
        return response.setHeader('content-type', 'text/html').end(PAGE);
      const accountId = new URLSearchParams(await text(request)).get('account') ?? '';
      const result = accounts[accountId]
        ? { login: { accountId } }
        : { error: 'access_denied', error_description: 'no such account' };
      return provider.interactionFinished(request, response, result);
    };
  }

  /** Logs in as a browser would, and returns the URL to which the provider sends it back. */
  async function logIn(loginUrl: string, account: string) {
    const cookies = new Map();
    let url = new URL(loginUrl);
    while (url.origin === issuer) {
      const isForm = url.pathname.startsWith('/interaction/');
      const response = await fetch(url, {
        redirect: 'manual',
        headers: { cookie: [...cookies.values()].join('; ') },
        ...(isForm && { method: 'POST', body: new URLSearchParams({ account }) }),
      });
      for (const cookie of response.headers.getSetCookie())
        cookies.set(cookie.split('=')[0], cookie.split(';')[0]);
      const page = await response.text();
      if (!response.headers.has('location')) throw new Error(`the provider answered: ${page}`);
      url = new URL(`${response.headers.get('location')}`, url);
    }
    return url;
  }

  return {
    issuer,
    register,
    logIn,
    /** Replaces claims of the next ID token, and with `hasOtherKey` signs it with a key that is not the provider's. */
    forgeNext: (claims: object, { hasOtherKey = false } = {}) => {
      forgery = { claims, hasOtherKey };
    },
    /** Makes the user info endpoint answer the next request with this status. */
    failUserInfo: (status: number) => {
      userInfoStatus = status;
    },
    [Symbol.dispose]: () => void server.close().closeAllConnections(),
  };
}
