/** The login session, and the hooks with which pages query the HTTP API. */

import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { SkeinClient, SkeinHttpError } from 'skein/client';
import { parseJson } from '../../../contracts/values/parse-json.ts';

/** Behind a proxy, the console and the API can have a path prefix. */
const PREFIX = location.pathname.replace(/\/[^/]*$/, '');
export const API_URL = `${location.origin}${PREFIX}`;
/** Clusters under different prefixes of one origin must not get each other's keys. */
const KEY = `skein-key${PREFIX}`;

/**
 * Takes the key from the link that `npm start` prints. A URL fragment is never sent to a server,
 * and it is removed from the history here.
 */
function keyIn(hash: string): string | undefined {
  const [, key] = /^#key=(skein_[\w.-]+)$/.exec(hash) ?? [];
  if (key !== undefined) {
    keepSessionKey(key);
    history.replaceState(null, '', '#/overview');
  }
  return key ?? sessionStorage.getItem(KEY) ?? undefined;
}

const ANSWER_MS = 150;
const otherTabs = new BroadcastChannel(KEY);
let onKey: (key?: string) => void = () => undefined;
otherTabs.onmessage = ({ data }: MessageEvent<'who' | 'out' | { readonly key: string }>) => {
  const key = sessionStorage.getItem(KEY);
  if (data === 'out') void logOut();
  else if (data !== 'who') onKey(data.key);
  else if (key !== null) otherTabs.postMessage({ key });
};

/** Whether the tab's credential is the token of a session, and not an API key. */
export const hasSession = (): boolean =>
  sessionStorage.getItem(KEY)?.startsWith('skein_session_') === true;

/** Replaces the tab's credential. */
export const keepSessionKey = (key: string): void => sessionStorage.setItem(KEY, key);

const LOGOUT_MS = 3_000;

/** Ends the session, so that nothing remains for the next user. */
async function logOut(): Promise<void> {
  const headers = { authorization: `Bearer ${sessionStorage.getItem(KEY)}` };
  const request = { method: 'POST', headers, body: '{}', signal: AbortSignal.timeout(LOGOUT_MS) };
  const ended = hasSession() ? fetch(`${API_URL}/v1/logout`, request) : undefined;
  sessionStorage.clear();
  // If the node does not answer, the session expires by itself, and the browser no longer has its token.
  await ended?.catch(() => undefined);
  location.reload();
}

/** Asks the other tabs for the key, because it is never written to persistent storage. */
const keyFromOtherTabs = (): Promise<string | undefined> =>
  new Promise((resolve) => {
    onKey = resolve;
    otherTabs.postMessage('who');
    setTimeout(resolve, ANSWER_MS);
  });

/** Returns a client for the logged-in user, or undefined if there is none. */
export async function clientOf(): Promise<SkeinClient | undefined> {
  const key = keyIn(location.hash) ?? (await keyFromOtherTabs());
  if (key === undefined) return undefined;
  keepSessionKey(key);
  const tenant = new URLSearchParams(location.search).get('tenant') || undefined;
  return new SkeinClient({ url: API_URL, key, tenant });
}

/** Logs in with a key, or with null logs out in all tabs. */
export function setSessionKey(key: string | null): void {
  if (key === null) {
    otherTabs.postMessage('out');
    void logOut();
  } else {
    keepSessionKey(key);
    location.reload();
  }
}

/** The latest result of a query, and when it arrived. */
export interface Query<T> {
  readonly value: T | undefined;
  /** The error of the latest attempt, if it failed. */
  readonly problem: string | undefined;
  readonly atMs: number;
  /** Refreshes immediately, or with `isSoon` after the backoff. */
  readonly refresh: (isSoon?: boolean) => void;
}

const UNREACHABLE = 'The node is unreachable. This data may be out of date.';

export const messageOf = (thrown: unknown, fallback = UNREACHABLE): string =>
  thrown instanceof SkeinHttpError || thrown instanceof SyntaxError ? thrown.message : fallback;

/** Parses JSON that the user typed. Returns undefined for empty text. */
export function jsonOf(name: string, text: string): unknown {
  if (text.trim() === '') return undefined;
  const parsed = parseJson(text);
  if (parsed.ok) return parsed.value;
  const { line, column, found, expected, isSyntax } = parsed.error;
  const problem = isSyntax ? 'is not valid JSON' : 'cannot be sent unchanged';
  throw new SyntaxError(
    `${name} ${problem}: line ${line}, column ${column}: found ${found}, expected ${expected}`,
  );
}

/** The error of an action whose request got no response. */
export const NO_RESPONSE = 'The node did not respond. Check whether the action took effect.';

const ACTED = 'skein-acted';

/** Runs one user action at a time, ignoring repeated clicks, and keeps its error. */
export function useAction(): {
  readonly isBusy: boolean;
  readonly problem: string | undefined;
  readonly work: (action: () => Promise<unknown>) => Promise<void>;
  /** Wraps an action as a form's submit handler. */
  readonly submit: (action: () => Promise<unknown>) => (event: Event) => void;
} {
  const [{ isBusy, problem }, setState] = useState<{ isBusy: boolean; problem?: string }>({
    isBusy: false,
  });
  const busy = useRef(false);
  const work = async (action: () => Promise<unknown>): Promise<void> => {
    if (busy.current) return;
    busy.current = true;
    setState({ isBusy: true });
    try {
      await action();
      setState({ isBusy: false });
    } catch (thrown) {
      setState({ isBusy: false, problem: messageOf(thrown, NO_RESPONSE) });
    }
    busy.current = false;
    // The action may have changed other data on the page.
    dispatchEvent(new Event(ACTED));
  };
  const submit = (action: () => Promise<unknown>) => (event: Event) => {
    event.preventDefault();
    void work(action);
  };
  return { isBusy, problem, work, submit };
}

/** A `ref` callback that focuses an element. */
export const focused = (field: HTMLElement | null): void => field?.focus();

/**
 * After each query the page backs off for this multiple of its latency, which bounds the load on
 * the node.
 */
const BACKOFF_FACTOR = 10;

/**
 * Polls while the tab is visible, and keeps the last value when a poll fails. An `everyMs` of 0
 * queries once.
 */
export function useQuery<T>(
  fetchValue: () => Promise<T>,
  everyMs: number,
  dependencies: readonly unknown[],
): Query<T> {
  const [result, setResult] = useState<Omit<Query<T>, 'refresh'>>({
    value: undefined,
    problem: undefined,
    atMs: 0,
  });
  const last = useRef(fetchValue);
  last.current = fetchValue;
  const again = useRef<Query<T>['refresh']>(() => undefined);
  useEffect(() => {
    let isUnmounted = false;
    let isFetching = false;
    /** A refresh that was requested, to start after the current query. */
    let next: 'now' | 'soon' | undefined;
    let backoffUntilMs = 0;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const schedule = (): void => {
      clearTimeout(timer);
      if (isUnmounted || isFetching) return;
      const backoffMs = next === 'now' ? 0 : backoffUntilMs - performance.now();
      if (next) timer = setTimeout(poll, backoffMs);
      else if (everyMs > 0) timer = setTimeout(poll, Math.max(everyMs, backoffMs));
    };
    const poll = async (): Promise<void> => {
      next = undefined;
      isFetching = true;
      if (document.visibilityState === 'visible') {
        const askedMs = performance.now();
        try {
          const value = await last.current();
          if (!isUnmounted) setResult({ value, problem: undefined, atMs: Date.now() });
        } catch (thrown) {
          if (!isUnmounted) setResult((before) => ({ ...before, problem: messageOf(thrown) }));
        }
        const answeredMs = performance.now();
        backoffUntilMs = answeredMs + BACKOFF_FACTOR * (answeredMs - askedMs);
      }
      isFetching = false;
      schedule();
    };
    again.current = (isSoon = false) => {
      next = isSoon && next !== 'now' ? 'soon' : 'now';
      schedule();
    };
    const refreshNow = (): void => again.current();
    void poll();
    document.addEventListener('visibilitychange', refreshNow);
    addEventListener(ACTED, refreshNow);
    return () => {
      isUnmounted = true;
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', refreshNow);
      removeEventListener(ACTED, refreshNow);
    };
  }, [...dependencies, everyMs]);
  return { ...result, refresh: useCallback((isSoon) => again.current(isSoon), []) };
}

/** Returns the path segments in the URL fragment, without its parameters. */
export function useRoute(): readonly string[] {
  const partsOf = (): readonly string[] =>
    location.hash
      .replace(/^#\/?|\?.*/g, '')
      .split('/')
      .map(decodeURIComponent);
  const [parts, setParts] = useState(partsOf());
  useEffect(() => {
    const follow = (): void => setParts(partsOf());
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  return parts;
}

const units = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1_000, 's'],
] as const;

/** Formats a value as indented JSON. */
export const json = (value: unknown): string => JSON.stringify(value, null, 2) ?? 'nothing';

/** The states of a finished run. */
export const FINISHED: ReadonlySet<string> = new Set(['succeeded', 'failed']);

/** Formats a count: "1 attempt", "2 attempts". */
export const countOf = (count: number, what: string): string =>
  `${count} ${what}${count === 1 ? '' : 's'}`;

/** Formats a duration: "1.5 s", "12 ms", "3 min". */
export function span(ms: number | null): string {
  if (ms === null) return '';
  const [size, unit] = units.find(([least]) => ms >= least) ?? [1, 'ms'];
  return `${Number((ms / size).toPrecision(ms / size < 10 ? 2 : 3))} ${unit}`;
}

export const ago = (time: string): string => {
  const passedMs = Math.max(0, Date.now() - Date.parse(time));
  const [unitMs = 1_000] = [86_400_000, 3_600_000, 60_000].filter((each) => passedMs >= each);
  return passedMs < 1_000 ? 'now' : `${span(Math.round(passedMs / unitMs) * unitMs)} ago`;
};
