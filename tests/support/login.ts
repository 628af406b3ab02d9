/** A platform whose people log in with a real identity provider. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { CLIENT, startIdentityProvider } from './identity-provider.ts';
import { startPlatform } from './tenants.ts';

const ACCOUNTS = {
  ada: { email: 'ada@example.com', groups: ['staff', 'admins'] },
  grace: { email: 'grace@example.com', groups: ['staff'] },
  stranger: { email: 'stranger@example.net', groups: ['guests'] },
  customer: { email: 'owner@tea.example', org: ['tea', 'coffee'] },
};
const RULES = [
  { when: { groups: 'staff' }, role: 'reader' },
  { when: { groups: 'admins' }, role: 'admin' },
  { when: {}, role: 'runner', tenantClaim: 'org' },
];

/** Sends a request, and returns its status and JSON. */
export async function request(url, path, { token, body, headers } = {}) {
  const response = await fetch(`${url}${path}`, {
    method: body ? 'POST' : 'GET',
    headers: { ...headers, ...(token && { authorization: `Bearer ${token}` }) },
    body: JSON.stringify(body),
  });
  return { status: response.status, ...(await response.json()) };
}

export async function startLogins() {
  const provider = await startIdentityProvider(ACCOUNTS);
  const folder = mkdtempSync(join(tmpdir(), 'skein-login-'));
  const loginFile = join(folder, 'login.yaml');
  /** Replaces fields of the login file. */
  const configure = (more = {}) =>
    writeFileSync(
      loginFile,
      stringify({ issuer: provider.issuer, ...CLIENT, rules: RULES, ...more }),
    );
  configure();

  /** Logs in through the gateway `from`, and finishes through `to`. `alter` may change the provider's response. */
  async function logIn(account, { from, to = from, tenant, alter }) {
    const redirect = `${from}/`;
    const started = await request(from, '/v1/login', { body: { redirect } });
    if (started.status !== 200) return started;
    const { searchParams } = await provider.logIn(started.url, account);
    alter?.(searchParams);
    const body = { redirect, secret: started.secret, response: `${searchParams}`, tenant };
    return request(to, '/v1/login/finish', { body });
  }

  const close = () => {
    provider[Symbol.dispose]();
    rmSync(folder, { recursive: true });
  };
  return { provider, folder, loginFile, configure, logIn, [Symbol.dispose]: close };
}

export async function startLoginPlatform({ http = {}, ...node } = {}) {
  const logins = await startLogins();
  const platform = await startPlatform({
    node: {
      log: { level: 'silent' },
      http: { port: 0, loginFile: logins.loginFile, ...http },
      ...node,
    },
  });
  const { url } = platform.app;
  logins.provider.register([`${url}/`]);
  return {
    ...logins,
    platform,
    url,
    call: (token, path, body, headers) => request(url, path, { token, body, headers }),
    logIn: (account, options) => logins.logIn(account, { from: url, ...options }),
    close: () => platform.close().finally(logins[Symbol.dispose]),
  };
}
