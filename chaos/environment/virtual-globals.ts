/**
 * Gives the scenario's own code virtual time and seeded randomness through the ordinary globals, so that the
 * same file runs live and simulated. Only code inside `withGlobals` sees them, and a test runner does not.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { ChildProcess } from 'node:child_process';
import nodeCrypto from 'node:crypto';
import fsPromises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import timers from 'node:timers';
import timerPromises from 'node:timers/promises';
import type { Random, TimerHandle } from '../../contracts/index.ts';

/** What the globals stand for in one call of the scenario's code. */
export interface Globals {
  readonly wallMs: () => number;
  readonly elapsedMs: () => number;
  readonly after: (delayMs: number, fire: () => void) => TimerHandle;
  readonly random: Random;
  readonly fetch: (request: Request) => Promise<Response>;
  /** Stops virtual time until work on the thread pool has settled. */
  readonly hold: (work: Promise<unknown>) => void;
  /** Throws, because `what` would leave the simulation. */
  readonly refuse: (what: string) => never;
  /** Receives a rejection that nothing handles, which would otherwise end the process. */
  readonly onUnhandled: ((thrown: unknown) => void) | undefined;
}

// biome-ignore lint/suspicious/noExplicitAny: The replaced functions have many signatures.
type Replacement = (globals: Globals, ...args: any[]) => unknown;
type Callback = (...args: unknown[]) => void;

const current = new AsyncLocalStorage<Globals>();

export const withGlobals = <T>(globals: Globals, code: () => T): T => current.run(globals, code);

class VirtualTimeout {
  readonly #start: () => TimerHandle;
  #timer: TimerHandle;

  constructor(globals: Globals, fire: () => void, delayMs: unknown, isRepeated: boolean) {
    const due = AsyncLocalStorage.bind(() => {
      if (isRepeated) this.refresh();
      fire();
    });
    // Node treats any delay below one millisecond as one.
    this.#start = () => globals.after(Math.max(1, Number(delayMs) || 0), due);
    this.#timer = this.#start();
  }

  readonly ref = (): this => this;
  readonly unref = (): this => this;
  readonly hasRef = (): boolean => true;

  refresh(): this {
    this.#timer.cancel();
    this.#timer = this.#start();
    return this;
  }

  close(): void {
    this.#timer.cancel();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

const timer =
  (isRepeated: boolean): Replacement =>
  (globals, fire: Callback, delayMs: unknown, ...args: unknown[]) =>
    new VirtualTimeout(globals, () => fire(...args), delayMs, isRepeated);

const sleep: Replacement = (globals, delayMs: unknown, value: unknown, { signal } = {}) =>
  new Promise<unknown>((resolve, reject) => {
    const timeout = new VirtualTimeout(globals, () => resolve(value), delayMs, false);
    const abort = (): void => {
      timeout.close();
      reject(new DOMException('The operation was aborted', 'AbortError'));
    };
    if (signal?.aborted) abort();
    signal?.addEventListener('abort', abort, { once: true });
  });

const timeoutSignal: Replacement = (globals, delayMs: unknown) => {
  const controller = new AbortController();
  const reason = new DOMException('The operation was aborted due to timeout', 'TimeoutError');
  new VirtualTimeout(globals, () => controller.abort(reason), delayMs, false);
  return controller.signal;
};

const randomUuid: Replacement = ({ random }) =>
  Buffer.from(random.bytes(16))
    .toString('hex')
    .replace(/^(.{8})(.{4}).(.{3}).(.{3})/, '$1-$2-4$3-8$4-');

const randomValues: Replacement = ({ random }, array: Uint8Array) => {
  new Uint8Array(array.buffer, array.byteOffset).set(random.bytes(array.byteLength));
  return array;
};

const randomInt: Replacement = ({ random }, first: number, second?: number) => {
  const [min, max] = second === undefined ? [0, first] : [first, second];
  return min + Math.floor(random.next() * (max - min));
};

const randomBytes: Replacement = ({ random }, size: number, done?: Callback) => {
  const bytes = Buffer.from(random.bytes(size));
  return done ? queueMicrotask(() => done(null, bytes)) : bytes;
};

type Replaced = readonly [owner: object, name: string, Replacement];

/** Node.js can be built without Temporal. */
function temporalReplacements(): readonly Replaced[] {
  const { Now, Instant } = Reflect.get(globalThis, 'Temporal') ?? {};
  if (!Now) return [];
  const zoned = (zone = Now.timeZoneId()) => Now.instant().toZonedDateTimeISO(zone);
  return [
    [Now, 'instant', () => Instant.fromEpochMilliseconds(Date.now())],
    [Now, 'zonedDateTimeISO', (_, zone) => zoned(zone)],
    [Now, 'plainDateTimeISO', (_, zone) => zoned(zone).toPlainDateTime()],
    [Now, 'plainDateISO', (_, zone) => zoned(zone).toPlainDate()],
    [Now, 'plainTimeISO', (_, zone) => zoned(zone).toPlainTime()],
  ];
}

const REPLACEMENTS: readonly Replaced[] = [
  ...[globalThis, timers].flatMap((owner) => [
    [owner, 'setTimeout', timer(false)] as const,
    [owner, 'setInterval', timer(true)] as const,
  ]),
  [timerPromises, 'setTimeout', sleep],
  [AbortSignal, 'timeout', timeoutSignal],
  [Date, 'now', ({ wallMs }) => Math.floor(wallMs())],
  ...temporalReplacements(),
  [performance, 'now', ({ elapsedMs }) => elapsedMs()],
  [Math, 'random', ({ random }) => random.next()],
  [crypto, 'randomUUID', randomUuid],
  [crypto, 'getRandomValues', randomValues],
  [nodeCrypto, 'randomUUID', randomUuid],
  [nodeCrypto, 'randomInt', randomInt],
  [nodeCrypto, 'randomBytes', randomBytes],
  [globalThis, 'fetch', async ({ fetch }, input, init) => fetch(new Request(input, init))],
  [Socket.prototype, 'connect', ({ refuse }) => refuse('opened a network connection')],
  [ChildProcess.prototype, 'spawn', ({ refuse }) => refuse('started a process')],
];

/** These finish on the thread pool, at a real time that must not become a virtual one. */
const POOLED = [fsPromises, SubtleCrypto.prototype].flatMap((owner) =>
  Object.entries(Object.getOwnPropertyDescriptors(owner)).flatMap(([name, { value }]) =>
    typeof value === 'function' && name !== 'constructor' ? [[owner, name] as const] : [],
  ),
);

/** Replaces the globals until the returned object is disposed of. */
export function installVirtualGlobals(): Disposable {
  const undo = new DisposableStack();
  undo.defer(syncBuiltinESMExports);
  const replace = (owner: object, name: string, handler: ProxyHandler<Callback>): void => {
    const real = Reflect.get(owner, name);
    Reflect.set(owner, name, new Proxy(real, handler));
    undo.defer(() => void Reflect.set(owner, name, real));
  };
  for (const [owner, name, replacement] of REPLACEMENTS)
    replace(owner, name, {
      apply: (real, self, args) => {
        const globals = current.getStore();
        return globals ? replacement(globals, ...args) : Reflect.apply(real, self, args);
      },
    });
  for (const [owner, name] of POOLED)
    replace(owner, name, {
      apply: (real, self, args) => {
        const result: unknown = Reflect.apply(real, self, args);
        if (result instanceof Promise) current.getStore()?.hold(result);
        return result;
      },
    });
  for (const owner of [globalThis, timers])
    for (const name of ['clearTimeout', 'clearInterval'])
      replace(owner, name, {
        apply: (real, _, [given]) =>
          given instanceof VirtualTimeout ? given.close() : real(given),
      });
  replace(process, 'emit', {
    apply: (real, self, args) => {
      const report = args[0] === 'unhandledRejection' ? current.getStore()?.onUnhandled : undefined;
      report?.(args[1]);
      return report !== undefined || Reflect.apply(real, self, args);
    },
  });
  replace(globalThis, 'Date', {
    construct: (real, args, target) =>
      Reflect.construct(real, args.length === 0 ? [Date.now()] : args, target),
  });
  syncBuiltinESMExports();
  return undo;
}
