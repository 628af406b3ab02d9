/**
 * `skein login` and `skein logout`. The identity provider sends the browser back to the console, so that only one redirect
 * URI must be registered. The console passes the response to a loopback port of this command, or shows it for pasting.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import type { RemoteApi } from '../../api/control/remote-api.ts';
import type { SessionView } from '../../api/http/index.ts';
import { failure, printable, type Result, success, within } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  datedTime,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { remoteAt, urlOf } from '../shared/remote-options.ts';
import { savedSession, saveSession } from '../shared/saved-sessions.ts';

export interface LoginOptions extends GlobalOptions {
  readonly url: string;
  readonly tenant?: string;
  readonly paste?: boolean;
}

interface Opened {
  readonly token: string;
  readonly session: SessionView;
}

/** Where the provider's response arrives. */
interface Receiver extends Disposable {
  /** 0 if the person pastes it. */
  readonly port: number;
  /** Resolves to the query of the redirect that has this state, or to undefined if none can arrive. */
  readonly response: (state: string | null) => Promise<string | undefined>;
}

const WAIT_MS = 600_000;

export async function loginCommand(options: LoginOptions): Promise<number> {
  const url = urlOf(options.url);
  const opened = await logIn(remoteAt(url, ''), options);
  if (!opened.ok) return reportError(opened.error, options.json);
  const { token, session } = opened.value;
  const earlier = savedSession(url);
  const saved = saveSession(url, token);
  if (!saved.ok) return reportError(saved.error, options.json);
  if (earlier) await remoteAt(url, earlier).call('POST', '/v1/logout', {});
  const { name, role, tenant, expires } = session;
  const until = datedTime(Date.parse(expires), realPorts.clock.wallMs());
  if (options.json) printJson(session);
  else printLine(`Logged in as ${printable(name)}, ${role} of ${tenant}, until ${until}.`);
  if (options.tenant !== undefined && options.tenant !== tenant)
    printNote(
      `warning: an admin's session is for all tenants, so pass --tenant ${options.tenant} to each command`,
    );
  if (process.env.SKEIN_API_KEY)
    printNote('warning: SKEIN_API_KEY is set, so commands use that key and not this session');
  return 0;
}

export async function logoutCommand({ url: given, json }: LoginOptions): Promise<number> {
  const url = urlOf(given);
  const token = savedSession(url);
  const ended =
    token === undefined ? undefined : await remoteAt(url, token).call('POST', '/v1/logout', {});
  // The token stays if the server was not reached, so that the command can be repeated.
  if (ended?.ok === false && ended.error.code !== 'API_KEY_REFUSED')
    return reportError(ended.error, json);
  const deleted = token === undefined ? undefined : saveSession(url, null);
  if (deleted?.ok === false) return reportError(deleted.error, json);
  if (json) printJson({ wasLoggedIn: token !== undefined });
  else printLine(token === undefined ? `You are not logged in at ${url}.` : 'Logged out.');
  return 0;
}

async function logIn(remote: RemoteApi, { tenant, paste }: LoginOptions): Promise<Result<Opened>> {
  // Over SSH, the browser's loopback address is that of another machine.
  using receiver = paste || process.env.SSH_CONNECTION ? fromTerminal() : await fromBrowser();
  const attempt = { redirect: `${remote.url}/`, port: receiver.port };
  const started = await remote.call<Record<'url' | 'secret', string>>('POST', '/v1/login', attempt);
  if (!started.ok) return started;
  const { url, secret } = started.value;
  const then =
    receiver.port === 0
      ? 'Then paste what the page shows.'
      : 'If the browser is on another machine, use --paste.';
  // The address must stay on one line.
  process.stderr.write(
    `Open this address in a browser, and log in:\n\n${printable(url)}\n\n${then}\n`,
  );
  const state = new URL(url).searchParams.get('state');
  const response = await within(realPorts.timers, WAIT_MS, receiver.response(state).then(success));
  if (response === 'late' || response.value === undefined)
    return failure('LOGIN_FAILED', { reason: "the provider's response did not arrive" });
  const body = { ...attempt, secret, tenant, response: response.value };
  return remote.call<Opened>('POST', '/v1/login/finish', body);
}

async function fromBrowser(): Promise<Receiver> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    response: (state) =>
      new Promise((resolve) => {
        server.on('request', (request, response) => {
          const query = /\?(.*)/.exec(request.url ?? '')?.[1];
          if (new URLSearchParams(query).get('state') !== state)
            return void response.writeHead(404).end();
          response.writeHead(200, { 'content-type': 'text/plain' });
          response.end('You can close this page, and return to the terminal.\n', () =>
            resolve(query),
          );
        });
      }),
    [Symbol.dispose]: () => void server.close().closeAllConnections(),
  };
}

function fromTerminal(): Receiver {
  const terminal = createInterface({ input: process.stdin });
  const lines = terminal[Symbol.asyncIterator]();
  return {
    port: 0,
    response: async () => {
      // A whole address is accepted too.
      for await (const line of lines)
        if (line.trim() !== '') return line.trim().replace(/^https?:[^?]*\?|#.*/g, '');
      return undefined;
    },
    [Symbol.dispose]: () => terminal.close(),
  };
}
