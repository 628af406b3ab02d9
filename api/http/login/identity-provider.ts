/**
 * Performs the authorization code flow of OpenID Connect. The console or the CLI that starts a login keeps one secret,
 * from which the state, the nonce and the PKCE verifier are derived. Any gateway can therefore finish the login, and a
 * code that leaks is useless.
 */
import { createHmac } from 'node:crypto';
import type { Configuration } from 'openid-client';
import { failure, printable, type Result, success } from '../../../contracts/index.ts';
import type { LoginSettings } from '../../../runtime/index.ts';
import { type Claims, claimsUsedBy, completed, valuesOf } from './claim-rules.ts';
import { describeFailure, statusIn } from './provider-errors.ts';

/** One login, as its client knows it. */
export interface LoginAttempt {
  readonly secret: string;
  /** The console's address, to which the provider sends the browser back. */
  readonly redirect: string;
  /** Set for the CLI: the loopback port to which the console passes the response, or 0 if the person pastes it. */
  readonly port?: number | undefined;
}

const TIMEOUT_SECONDS = 15;
const REASON_LENGTH = 300;

function checksOf({ secret, port }: LoginAttempt): Record<'state' | 'nonce' | 'verifier', string> {
  const derive = (name: string): string =>
    createHmac('sha256', secret).update(name).digest('base64url');
  const prefix = port === undefined ? '' : `cli.${port}.`;
  return { state: prefix + derive('state'), nonce: derive('nonce'), verifier: derive('verifier') };
}

/** Every method fails with LOGIN_FAILED. */
export class IdentityProvider {
  /** Returns the provider's login page. With `isFresh`, it asks for credentials even if it knows the browser. */
  loginUrl(
    settings: LoginSettings,
    attempt: LoginAttempt,
    isFresh: boolean,
  ): Promise<Result<string>> {
    return this.#use(settings, async (library, configuration) => {
      const { state, nonce, verifier } = checksOf(attempt);
      const url = library.buildAuthorizationUrl(configuration, {
        redirect_uri: attempt.redirect,
        scope: settings.scopes.join(' '),
        state,
        nonce,
        code_challenge: await library.calculatePKCECodeChallenge(verifier),
        code_challenge_method: 'S256',
        ...(isFresh && { prompt: 'login' }),
      });
      return url.href;
    });
  }

  /** Redeems the provider's response, which is the query of the redirect, and returns the person's claims. */
  claimsOf(
    settings: LoginSettings,
    attempt: LoginAttempt,
    response: string,
  ): Promise<Result<Claims>> {
    return this.#use(settings, async (library, configuration) => {
      const { state, nonce, verifier } = checksOf(attempt);
      const url = new URL(attempt.redirect);
      url.search = response;
      const tokens = await library.authorizationCodeGrant(configuration, url, {
        expectedState: state,
        expectedNonce: nonce,
        pkceCodeVerifier: verifier,
      });
      const claims = tokens.claims() as Claims;
      // Many providers leave groups, the email address or its verification out of the ID token.
      const used = claimsUsedBy(settings).flatMap((name) =>
        name === 'email' ? [name, 'email_verified'] : name,
      );
      const isComplete = used.every((name) => valuesOf(claims, name).length > 0);
      if (isComplete || !configuration.serverMetadata().userinfo_endpoint) return claims;
      try {
        const more = await library.fetchUserInfo(configuration, tokens.access_token, claims.sub);
        return completed(claims, more) as Claims;
      } catch (thrown) {
        // ADFS always refuses. After an outage, in contrast, the missing claims could give the person a wrong role.
        if ([400, 401, 403, 404].includes(statusIn(thrown))) return claims;
        throw thrown;
      }
    });
  }

  async #use<T>(
    settings: LoginSettings,
    work: (library: typeof import('openid-client'), configuration: Configuration) => Promise<T>,
  ): Promise<Result<T>> {
    try {
      return success(await work(await import('openid-client'), await discover(settings)));
    } catch (thrown) {
      const reason = printable(describeFailure(thrown)).slice(0, REASON_LENGTH);
      return failure('LOGIN_FAILED', { reason: `${reason} (provider: ${settings.issuer})` });
    }
  }
}

/** Nothing is cached, so a login sees the provider's current endpoints and signing keys. */
async function discover(settings: LoginSettings): Promise<Configuration> {
  const { issuer, clientId, clientSecret, clientAuthentication } = settings;
  const library = await import('openid-client');
  const method =
    clientAuthentication === 'client_secret_basic'
      ? library.ClientSecretBasic
      : library.ClientSecretPost;
  const url = new URL(issuer);
  const execute = [
    // By default, the library relies on TLS alone and does not verify the signature of an ID token.
    library.enableNonRepudiationChecks,
    ...(url.protocol === 'http:' ? [library.allowInsecureRequests] : []),
  ];
  const authentication = clientSecret === undefined ? library.None() : method(clientSecret);
  return library.discovery(url, clientId, undefined, authentication, {
    execute,
    timeout: TIMEOUT_SECONDS,
  });
}
