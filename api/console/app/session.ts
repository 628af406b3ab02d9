/** Who looks, and what they see: everything is asked for now, by the same HTTP API as programs use. */
import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import { SkeinClient, SkeinHttpError } from 'skein/client';

const KEY = 'skein-key';

/** From the address, which `npm start` prints: there it is not sent to anybody, and does not stay. */
function keyIn(hash: string): string | undefined {
  const [, key] = /^#key=(skein_\w+)$/.exec(hash) ?? [];
  if (key !== undefined) {
    sessionStorage.setItem(KEY, key);
    history.replaceState(null, '', '#/runs');
  }
  return key ?? sessionStorage.getItem(KEY) ?? undefined;
}

const ANSWER_MS = 150;
const otherTabs = new BroadcastChannel('skein-key');
let hear: (key?: string) => void = () => undefined;
otherTabs.onmessage = ({ data }: MessageEvent<'who' | 'out' | { readonly key: string }>) => {
  const key = sessionStorage.getItem(KEY);
  if (data === 'out') leave();
  else if (data !== 'who') hear(data.key);
  else if (key !== null) otherTabs.postMessage({ key });
};

/** Nothing stays for whoever comes next. */
function leave(): void {
  sessionStorage.clear();
  location.reload();
}

/** A new tab has the key that another one has: it is kept nowhere else. */
const keyOfOthers = (): Promise<string | undefined> =>
  new Promise((resolve) => {
    hear = resolve;
    otherTabs.postMessage('who');
    setTimeout(resolve, ANSWER_MS);
  });

/** The client of whoever has come in; undefined: nobody has. */
export async function clientOf(): Promise<SkeinClient | undefined> {
  const key = keyIn(location.hash) ?? (await keyOfOthers());
  if (key === undefined) return undefined;
  sessionStorage.setItem(KEY, key);
  return new SkeinClient({ url: location.origin, key });
}

/** Lets somebody in, or out in all tabs. */
export function useKey(key: string | null): void {
  if (key === null) {
    otherTabs.postMessage('out');
    leave();
  } else {
    sessionStorage.setItem(KEY, key);
    location.reload();
  }
}

/** An answer, and how old it is. */
export interface Seen<T> {
  readonly value: T | undefined;
  /** Why there is none, or no newer one. */
  readonly problem: string | undefined;
  readonly atMs: number;
  /** Asks at once; `isSoon`: when that costs the node little. */
  readonly again: (isSoon?: boolean) => void;
}

const OLD = 'the node cannot be reached: what stands here may be old';

export const wordsOf = (thrown: unknown, away = OLD): string =>
  thrown instanceof SkeinHttpError || thrown instanceof SyntaxError ? thrown.message : away;

/** What somebody wrote as JSON; undefined: nothing. */
export function jsonOf(name: string, text: string): unknown {
  if (text.trim() === '') return undefined;
  try {
    return JSON.parse(text);
  } catch (thrown) {
    throw new SyntaxError(`${name} is no JSON: ${(thrown as Error).message}`);
  }
}

const ACTED = 'skein-acted';

/** What somebody wants done: one thing at a time, however often they press, and why it was not done. */
export function useWork(): {
  readonly isBusy: boolean;
  readonly problem: string | undefined;
  readonly work: (doing: () => Promise<unknown>) => Promise<void>;
  /** The same for a form. */
  readonly submit: (doing: () => Promise<unknown>) => (event: Event) => void;
} {
  const [{ isBusy, problem }, tell] = useState<{ isBusy: boolean; problem?: string }>({
    isBusy: false,
  });
  const busy = useRef(false);
  const work = async (doing: () => Promise<unknown>): Promise<void> => {
    if (busy.current) return;
    busy.current = true;
    tell({ isBusy: true });
    try {
      await doing();
      tell({ isBusy: false });
    } catch (thrown) {
      const away = 'the node did not answer: look whether this is done';
      tell({ isBusy: false, problem: wordsOf(thrown, away) });
    }
    busy.current = false;
    // Whatever else is shown may be another now.
    dispatchEvent(new Event(ACTED));
  };
  const submit = (doing: () => Promise<unknown>) => (event: Event) => {
    event.preventDefault();
    void work(doing);
  };
  return { isBusy, problem, work, submit };
}

/** `ref` of a field that somebody is to write in at once. */
export const focused = (field: HTMLElement | null): void => field?.focus();

/** Of the time of a node, whoever looks takes no more than such a part. */
const SHARE = 10;

/** Asks again and again while somebody looks; what came before stays while nothing new does. `everyMs`: 0 for once. */
export function useSeen<T>(
  ask: () => Promise<T>,
  everyMs: number,
  about: readonly unknown[],
): Seen<T> {
  const [seen, see] = useState<Omit<Seen<T>, 'again'>>({
    value: undefined,
    problem: undefined,
    atMs: 0,
  });
  const last = useRef(ask);
  last.current = ask;
  const again = useRef<Seen<T>['again']>(() => undefined);
  useEffect(() => {
    let isOver = false;
    let isAsking = false;
    /** When it is to ask next, as soon as the answer is there. */
    let next: 'now' | 'soon' | undefined;
    let restUntilMs = 0;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const plan = (): void => {
      clearTimeout(timer);
      if (isOver || isAsking) return;
      const restMs = next === 'now' ? 0 : restUntilMs - performance.now();
      if (next) timer = setTimeout(look, restMs);
      else if (everyMs > 0) timer = setTimeout(look, Math.max(everyMs, restMs));
    };
    const look = async (): Promise<void> => {
      next = undefined;
      isAsking = true;
      if (document.visibilityState === 'visible') {
        const askedMs = performance.now();
        try {
          const value = await last.current();
          if (!isOver) see({ value, problem: undefined, atMs: Date.now() });
        } catch (thrown) {
          if (!isOver) see((before) => ({ ...before, problem: wordsOf(thrown) }));
        }
        const answeredMs = performance.now();
        restUntilMs = answeredMs + SHARE * (answeredMs - askedMs);
      }
      isAsking = false;
      plan();
    };
    again.current = (isSoon = false) => {
      next = isSoon && next !== 'now' ? 'soon' : 'now';
      plan();
    };
    const seeAgain = (): void => again.current();
    void look();
    document.addEventListener('visibilitychange', seeAgain);
    addEventListener(ACTED, seeAgain);
    return () => {
      isOver = true;
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', seeAgain);
      removeEventListener(ACTED, seeAgain);
    };
  }, [...about, everyMs]);
  return { ...seen, again: useCallback((isSoon) => again.current(isSoon), []) };
}

/** Where one is, as the address says it after its #. */
export function useRoute(): readonly string[] {
  const partsOf = (): readonly string[] =>
    location.hash.replace(/^#\//, '').split('/').map(decodeURIComponent);
  const [parts, go] = useState(partsOf());
  useEffect(() => {
    const follow = (): void => go(partsOf());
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

/** As people read it. */
export const json = (value: unknown): string => JSON.stringify(value, null, 2) ?? 'nothing';

/** States in which nothing more happens in a run. */
export const OVER: ReadonlySet<string> = new Set(['succeeded', 'failed']);

/** 1 attempt, 2 attempts. */
export const many = (count: number, what: string): string =>
  `${count} ${what}${count === 1 ? '' : 's'}`;

/** 1.5 s, 12 ms, 3 min. */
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
