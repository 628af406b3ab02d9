/** Builds the `ctx` of a workflow, and connects `fetch` and the timers to it. */
import type { CallbackTicket, CommandKind, WorkflowHost } from '../../contracts/index.ts';
import type { Callback, CallOptions, Duration, Workflow, WorkflowContext } from '../../workflow.ts';
import { PLATFORM } from '../platform/context.ts';
import type { Mailbox } from './mailbox.ts';
import { runsOf } from './runs.ts';
import { peek } from './tasks.ts';

/** The parts of an instance that its context uses. */
export interface Operations {
  readonly host: WorkflowHost;
  readonly mailbox: Mailbox;
  readonly queries: Map<string, (input: unknown) => unknown>;
  readonly isCancelled: boolean;
  shields: number;
  /** Issues a command. `isChild` stays in the sandbox, and the other options go to the engine. */
  readonly issue: (
    kind: CommandKind,
    target: string,
    input: unknown,
    options?: {
      readonly isChild?: boolean;
      readonly [option: string]: unknown;
    },
  ) => Promise<unknown>;
  /** Returns the sequence number of the command for which `issue` returned this promise. */
  seqOf(promise: Promise<unknown>): number | undefined;
  /** Returns the answer for a wait that may not start because the run has stopped. */
  refusal(): Promise<never> | undefined;
  throwIfStopped(): void;
  continueAsNew(input: unknown, upgrade: boolean): void;
}

const UNITS_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;
const CALLBACK_TIMEOUT = '7d';
const HOST_CALLS = {
  http: ['request'],
  kv: ['get', 'entry', 'set', 'delete'],
  llm: ['complete', 'embed'],
  memory: ['remember', 'recall', 'forget'],
  notify: ['send'],
};

/** @throws RangeError if the value is not a duration */
export function millisecondsOf(duration: Duration): number {
  const [, count, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(String(duration)) ?? [];
  const ms =
    typeof duration === 'number'
      ? duration
      : Number(count) * UNITS_MS[unit as keyof typeof UNITS_MS];
  if (Number.isFinite(ms)) return Math.max(0, Math.ceil(ms));
  throw new RangeError(
    `${String(duration)} is not a duration: use milliseconds, or a text such as 30s, 5m, 1h or 3d`,
  );
}

function nameOf(name: unknown, lengthMax = 200): string {
  if (typeof name === 'string' && name !== '' && name.length <= lengthMax) return name;
  const found = typeof name === 'string' ? `${name.length} characters` : typeof name;
  throw new TypeError(`expected a name of 1 to ${lengthMax} characters, found ${found}`);
}

/** A bare number has no fields, so a timeout that is passed like that would be ignored. */
function optionsObject<T extends object>(options: T | undefined): Partial<T> {
  if (options === undefined) return {};
  if (typeof options === 'object' && options !== null) return options;
  throw new TypeError(`expected options such as { timeout: '30s' }, found ${String(options)}`);
}

function refuseOthers(others: object, method: string, known: string): void {
  const [unknown] = Object.entries(others).find(([, value]) => value !== undefined) ?? [];
  if (unknown) throw new TypeError(`${method} has no option ${unknown}; it has only ${known}`);
}

function optionsOf(options: CallOptions | undefined) {
  const { timeout, ...rest } = optionsObject(options);
  return timeout === undefined ? rest : { ...rest, timeoutMs: millisecondsOf(timeout) };
}

export function contextOf(run: Operations, runId: string, parentRunId?: string): WorkflowContext {
  const sleep = (until: Duration | Date): Promise<unknown> => {
    const atMs = until instanceof Date ? until.getTime() : Date.now() + millisecondsOf(until);
    if (Number.isNaN(new Date(atMs).getTime()))
      throw new RangeError(`${until} is not a valid time`);
    return run.issue('sleep', 'sleep', atMs);
  };
  const nextSignal = (name: string, until?: Duration | Date): Promise<unknown> => {
    const refused = run.refusal();
    if (refused) return refused;
    const timer = until === undefined ? undefined : sleep(until);
    return run.mailbox.next(nameOf(name), run.shields > 0, timer);
  };
  const ctx = {
    ...capabilitiesOf(run),
    ...runsOf(run),
    runId,
    parentRunId,
    sleep,
    call: (name: string, input: unknown, options?: CallOptions) =>
      run.issue('call', nameOf(name), input, optionsOf(options)),
    actor: (kind: string, key: string) => actorOf(run, nameOf(kind), nameOf(key, 256)),
    child: (child: Workflow | string, input: unknown, options: { detached?: boolean } = {}) => {
      const isNamed = typeof child === 'string';
      const name = nameOf(isNamed ? child : child?.name);
      const all = { ...options, isChild: options.detached !== true };
      return run.issue(isNamed ? 'call' : 'sibling', name, input, all);
    },
    signal: (name: string, options?: { readonly timeout?: Duration }) => {
      const { timeout, ...others } = optionsObject(options);
      refuseOthers(others, 'ctx.signal', 'timeout');
      return nextSignal(name, timeout);
    },
    callback: (options: Parameters<WorkflowContext['callback']>[0]) => {
      const { timeout = CALLBACK_TIMEOUT, title, raw, ...others } = optionsObject(options);
      refuseOthers(others, 'ctx.callback', 'timeout, title and raw');
      const request = { expiresAtMs: Date.now() + millisecondsOf(timeout), title, raw };
      return run
        .issue('callback', 'callback', request)
        .then((ticket) => callbackOf(ticket as CallbackTicket, nextSignal));
    },
    query: (name: string, handler: (input: unknown) => unknown) =>
      void run.queries.set(nameOf(name), handler),
    get isCancelled() {
      return run.isCancelled;
    },
    shield: async (work: () => unknown) => {
      run.shields++;
      try {
        return await work();
      } finally {
        run.shields--;
      }
    },
    continueAsNew: async (input: unknown, options?: { readonly upgrade?: boolean }) => {
      const { upgrade, ...others } = optionsObject(options);
      refuseOthers(others, 'ctx.continueAsNew', 'upgrade');
      run.continueAsNew(input, upgrade === true);
      await new Promise(() => undefined);
    },
  };
  // `setTimeout` has no way to report a cancellation, so its timers are not interrupted.
  const wait = (ms: number): Promise<unknown> => {
    run.shields++;
    const timer = run.issue('sleep', 'sleep', Date.now() + ms);
    run.shields--;
    return timer;
  };
  const platform = { ctx, wait, startMs: Date.now(), isDurable: true };
  Object.defineProperty(globalThis, PLATFORM, { value: platform, configurable: true });
  return ctx as unknown as WorkflowContext;
}

/** Every `wait` gives the same answer. After a cancellation, shielded clean-up can wait again. */
function callbackOf(
  { url, signal, expiresAtMs }: CallbackTicket,
  nextSignal: (name: string, until: Date) => Promise<unknown>,
): Callback {
  let arrival: Promise<unknown> | undefined;
  const wait: Callback['wait'] = () => {
    if (!arrival) {
      arrival = nextSignal(signal, new Date(expiresAtMs));
      void peek(arrival, undefined, () => {
        arrival = undefined;
      });
    }
    return arrival.then((answer) => (answer ? { body: null, query: {}, ...answer } : undefined));
  };
  return { url, expiresAt: new Date(expiresAtMs), wait };
}

function capabilitiesOf({ issue, host }: Operations): object {
  const capabilities: Record<string, Record<string, unknown>> = {};
  for (const [capability, names] of Object.entries(HOST_CALLS)) {
    const methods: Record<string, unknown> = {};
    for (const name of names)
      methods[name] = (...args: unknown[]) => {
        while (args.length > 0 && args.at(-1) === undefined) args.pop();
        return issue('host', `${capability}.${name}`, args);
      };
    capabilities[capability] = methods;
  }
  const line = (level: string) => (message: unknown, fields?: unknown) =>
    host.log(level, message, fields);
  const log = {
    debug: line('debug'),
    info: line('info'),
    warn: line('warn'),
    error: line('error'),
  };
  return { ...capabilities, log };
}

/** The proxy has no `then`, so that it can be returned from an async function. */
function actorOf({ issue }: Operations, kind: string, key: string): object {
  const get = (_: object, method: string | symbol) =>
    typeof method === 'symbol' || method === 'then'
      ? undefined
      : (input: unknown, options?: CallOptions) =>
          issue('actor', kind, { key, method, input }, optionsOf(options));
  return new Proxy({}, { get });
}
