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
import { type RealWorkListener, watchRealWork } from './real-work.ts';

/** What the globals stand for in one call of the scenario's code. */
export interface Globals extends RealWorkListener {
  readonly wallMs: () => number;
  readonly elapsedMs: () => number;
  readonly after: (delayMs: number, fire: () => void) => TimerHandle;
  readonly random: Random;
  readonly fetch: (request: Request) => Promise<Response>;
  /** Throws, because `what` would leave the simulation. */
  readonly refuse: (what: string) => never;
  /** Receives an unhandled rejection or the error of a timer, which would otherwise end the process. */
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
      try {
        fire();
      } catch (thrown) {
        if (!globals.onUnhandled) throw thrown;
        globals.onUnhandled(thrown);
      }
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

const ticks: Replacement = async function* (globals, ...args: unknown[]) {
  for (;;) yield await sleep(globals, ...args);
};

const fakedFetch: Replacement = async ({ fetch }, input, init) => {
  const request = new Request(input, init);
  request.signal.throwIfAborted();
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  request.signal.addEventListener('abort', () => reject(request.signal.reason));
  return Promise.race([fetch(request), aborted]);
};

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

const timeOrderedUuid: Replacement = (globals) => {
  const time = Math.floor(globals.wallMs()).toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${String(randomUuid(globals)).slice(15)}`;
};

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
  [timerPromises, 'setInterval', ticks],
  [
    timerPromises.scheduler,
    'wait',
    (globals, ms, options) => sleep(globals, ms, undefined, options),
  ],
  [AbortSignal, 'timeout', timeoutSignal],
  [Date, 'now', ({ wallMs }) => Math.floor(wallMs())],
  ...temporalReplacements(),
  [performance, 'now', ({ elapsedMs }) => elapsedMs()],
  [process.hrtime, 'bigint', ({ elapsedMs }) => BigInt(Math.round(elapsedMs() * 1e6))],
  [Math, 'random', ({ random }) => random.next()],
  [crypto, 'randomUUID', randomUuid],
  [crypto, 'getRandomValues', randomValues],
  [nodeCrypto, 'randomUUID', randomUuid],
  [nodeCrypto, 'randomUUIDv7', timeOrderedUuid],
  [nodeCrypto, 'randomInt', randomInt],
  [nodeCrypto, 'randomBytes', randomBytes],
  [globalThis, 'fetch', fakedFetch],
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
  undo.use(watchRealWork(() => current.getStore()));
  const replace = (owner: object, name: string, handler: ProxyHandler<Callback>): void => {
    const real = Reflect.get(owner, name);
    // Not every supported release of Node.js has `randomUUIDv7`.
    if (!real) return;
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
    apply: () => new Date().toString(),
    construct: (real, args, target) =>
      Reflect.construct(real, args.length === 0 ? [Date.now()] : args, target),
  });
  syncBuiltinESMExports();
  return undo;
}
