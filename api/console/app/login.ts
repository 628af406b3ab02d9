/** Opens a session: with the identity provider, or with a customer's link. It also passes on the logins of the CLI. */
import { API_URL, keepSessionKey } from './session.ts';

/** The provider sends the browser back here. */
const REDIRECT = `${API_URL}/`;
const PENDING = `skein-login ${API_URL}`;
/** Set after a logout or a refusal, so that the provider does not log the same person in again unasked. */
const NEEDS_CREDENTIALS = `skein-fresh ${API_URL}`;
const BY_PROVIDER = `skein-by-provider ${API_URL}`;

/** Whether the browser's last login was with the provider, which can also open another tenant of the person. */
export const isByProvider = (): boolean => localStorage.getItem(BY_PROVIDER) === 'true';

/** What the page shows in place of the console. */
export interface Arrival {
  /** Why a login has failed. */
  readonly problem?: string;
  /** What the person must paste into the terminal of `skein login`. */
  readonly forTerminal?: string;
}

/** The message of a `LoginError` is meant for the person. */
export class LoginError extends Error {}

async function call<Answer>(path: string, body?: object): Promise<Answer> {
  const response = await fetch(
    `${API_URL}${path}`,
    body && { method: 'POST', body: JSON.stringify(body) },
  );
  const answer = await response.json();
  if (!response.ok) throw new LoginError(answer.detail);
  return answer;
}

export const problemOf = (thrown: unknown): string =>
  thrown instanceof LoginError
    ? thrown.message.replace(/^./, (first) => first.toUpperCase())
    : 'The node is unreachable. Try again.';

/** Returns the URL of the identity provider, or null if there is none. */
export const findProvider = async (): Promise<string | null> =>
  (await call<{ issuer: string | null }>('/v1/login')).issuer;

export const askForCredentials = (): void => localStorage.setItem(NEEDS_CREDENTIALS, 'yes');

/** Leaves for the provider's login page. The login ends on the current page. */
export async function startLogin(): Promise<void> {
  const isFresh = localStorage.getItem(NEEDS_CREDENTIALS) !== null;
  const { url, secret } = await call<Record<'url' | 'secret', string>>('/v1/login', {
    redirect: REDIRECT,
    isFresh,
  });
  sessionStorage.setItem(
    PENDING,
    JSON.stringify({ secret, page: location.search + location.hash }),
  );
  location.assign(url);
}

/** Finishes the login that the page's address belongs to, if any, and removes its credentials from the history. */
export async function finishLogin(): Promise<Arrival> {
  const query = new URLSearchParams(location.search);
  const [, link] = /^#link=(\w+)/.exec(location.hash) ?? [];
  const isResponse = query.has('state') && (query.has('code') || query.has('error'));
  if (!isResponse && link === undefined) return {};
  const response = location.search.slice(1);
  history.replaceState(null, '', REDIRECT);
  const [, port] = /^cli\.(\d{1,5})\./.exec(query.get('state') ?? '') ?? [];
  if (port !== undefined) {
    if (port !== '0') location.replace(`http://127.0.0.1:${port}/?${response}`);
    return { forTerminal: response };
  }
  try {
    const opened =
      link === undefined ? redeemResponse(response) : call<Opened>('/v1/login/link', { link });
    keepSessionKey((await opened).token);
    localStorage.setItem(BY_PROVIDER, `${link === undefined}`);
    return {};
  } catch (thrown) {
    return { problem: problemOf(thrown) };
  }
}

interface Opened {
  readonly token: string;
}

async function redeemResponse(response: string): Promise<Opened> {
  const pending = sessionStorage.getItem(PENDING);
  sessionStorage.removeItem(PENDING);
  if (pending === null)
    throw new LoginError('This login was not started in this tab. Log in again.');
  const { secret, page } = JSON.parse(pending) as Record<'secret' | 'page', string>;
  history.replaceState(null, '', REDIRECT + page);
  const tenant = new URLSearchParams(location.search).get('tenant') || undefined;
  askForCredentials();
  const opened = await call<Opened>('/v1/login/finish', {
    redirect: REDIRECT,
    secret,
    response,
    tenant,
  });
  localStorage.removeItem(NEEDS_CREDENTIALS);
  return opened;
}

// A browser does not load the page again for a link that differs only in its fragment.
addEventListener('hashchange', () => {
  if (location.hash.startsWith('#link=')) location.reload();
});
