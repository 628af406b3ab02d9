/** Builds the `ctx` of a workflow, and connects `fetch` and the timers to it. */

import type {
  Callback,
  CallOptions,
  Duration,
  HandlerOptions,
  WaitOptions,
  Workflow,
  WorkflowContext,
} from '../../../contracts/authoring/workflow/index.ts';
import type { CallbackTicket, FetchHint } from '../../../contracts/index.ts';
import { PLATFORM } from '../platform/context.ts';
import {
  callOptionsOf,
  functionOf,
  nameOf,
  optionsObject,
  refuseOthers,
  signalOf,
  waitOptionsOf,
} from './arguments.ts';
import { atSite } from './call-sites.ts';
import type { IssueOptions } from './commands.ts';
import { deadlineOf, millisecondsOf } from './durations.ts';
import type { Operations } from './operations.ts';
import { runsOf } from './runs.ts';
import { stores } from './scope.ts';
import { PERMANENT_SHIELD } from './shields.ts';
import { peek } from './tasks.ts';

const CALLBACK_TIMEOUT = '7d';
const READS_CLOCK = /\bDate\.now\(|\bnew Date\(\)/;

export function contextOf(
  run: Operations,
  {
    runId,
    parentRunId,
    event,
  }: Pick<WorkflowContext, 'runId' | 'event'> & { readonly parentRunId?: string },
): WorkflowContext {
  const hostCall =
    (name: string) =>
    (...args: unknown[]) => {
      while (args.length > 0 && args.at(-1) === undefined) args.pop();
      return run.issue('host', name, args);
    };
  const line = (level: string) => (message: unknown, fields?: unknown) =>
    run.host.log(level, message, fields);
  // In a fresh context, V8 builds a literal several times faster than an object with spread parts.
  const ctx = {
    http: { request: hostCall('http.request') },
    kv: {
      get: hostCall('kv.get'),
      entry: hostCall('kv.entry'),
      set: hostCall('kv.set'),
      delete: hostCall('kv.delete'),
    },
    llm: { complete: hostCall('llm.complete'), embed: hostCall('llm.embed') },
    memory: {
      remember: hostCall('memory.remember'),
      recall: hostCall('memory.recall'),
      forget: hostCall('memory.forget'),
    },
    notify: { send: hostCall('notify.send') },
    log: { debug: line('debug'), info: line('info'), warn: line('warn'), error: line('error') },
    runs: runsOf(run),
    setLabels: (labels: unknown) => run.issue('labels', 'setLabels', labels),
    runId,
    parentRunId,
    event,
    sleep: (until: Duration | Date, options?: Pick<WaitOptions, 'signal'>) => {
      // `durations.map(ctx.sleep)` passes an index.
      const { signal, ...others } = (typeof options === 'object' && options) || {};
      for (const name of Object.keys(others))
        run.warn(`the option ${name} of ctx.sleep has no effect`);
      return run.issue('sleep', 'sleep', deadlineOf(until), { signal: signalOf(signal) });
    },
    call: (name: string, input: unknown, options?: CallOptions) =>
      run.issue('call', nameOf(name), input, callOptionsOf(options)),
    actor: (kind: string, key: string) => actorOf(run, nameOf(kind), nameOf(key, 256)),
    child: (
      child: Workflow | string,
      input: unknown,
      options: CallOptions & { detached?: boolean } = {},
    ) => {
      const isNamed = typeof child === 'string';
      const name = nameOf(isNamed ? child : child?.name);
      // The engine tells a named child from a call by this option, so it is always sent.
      const { detached = false } = options;
      const all = { ...callOptionsOf(options), detached, isChild: detached !== true };
      return run.issue(isNamed ? 'call' : 'sibling', name, input, all);
    },
    on: (name: string, handle: (value: unknown) => unknown, options?: HandlerOptions) =>
      addHandler(run, nameOf(name), functionOf(handle, 'the handler of ctx.on'), options),
    until: (condition: () => unknown, options?: WaitOptions) => {
      const wait = { ...waitOptionsOf(options, 'ctx.until'), shield: run.shields.current };
      functionOf(condition, 'the condition of ctx.until');
      if (wait.deadlineMs === undefined && READS_CLOCK.test(String(condition)))
        run.warn(
          'a condition of ctx.until reads the clock, but time alone does not wake a run; give it a timeout',
        );
      return run.refusal(wait.signal) ?? run.conditions.add({ ...wait, condition });
    },
    get isHandling() {
      return run.handlers.isBusy;
    },
    signal: (name: string, options?: WaitOptions) =>
      nextSignal(run, name, waitOptionsOf(options, 'ctx.signal')),
    waitForEvent: (name: string, options?: WaitOptions) => run.events.wait(name, options),
    emit: (value: unknown) => run.emit(value),
    patched: (name: string) => run.patched(nameOf(name)),
    callback: (options: Parameters<WorkflowContext['callback']>[0]) => {
      const { timeout = CALLBACK_TIMEOUT, title, raw, ...others } = optionsObject(options);
      refuseOthers(others, 'ctx.callback', 'timeout, title and raw');
      const request = { expiresAtMs: Date.now() + millisecondsOf(timeout), title, raw };
      return run
        .issue('callback', 'callback', request)
        .then((ticket) => callbackOf(run, ticket as CallbackTicket));
    },
    query: (name: string, handler: (input: unknown) => unknown) =>
      void run.queries.set(nameOf(name), handler),
    get isCancelled() {
      return run.isCancelled;
    },
    shield: run.shields.run,
    continueAsNew: async (input: unknown, options?: { readonly upgrade?: boolean }) => {
      const { upgrade, ...others } = optionsObject(options);
      refuseOthers(others, 'ctx.continueAsNew', 'upgrade');
      await run.continueAsNew(input, upgrade === true);
    },
  };
  // The timers of all branches share these, so a cancellation rejects the promises around them instead.
  const wait = (ms: number): Promise<unknown> =>
    run.commands.issue('sleep', 'sleep', Date.now() + ms, { shield: PERMANENT_SHIELD });
  const timers = run.isFirstVersion ? undefined : run.timers;
  const startFetch = (request: unknown, hint: FetchHint, onPart?: IssueOptions['onPart']) => {
    const fetch = onPart ? { ...hint, isLive: true } : hint;
    const response = atSite(() => run.issue('host', 'http.request', [request], { fetch, onPart }));
    const seq = run.commands.seqOf(response) ?? 0;
    return { seq, response, abort: () => run.commands.abort(response) };
  };
  const platform = {
    ctx,
    wait,
    timers,
    startFetch,
    stores,
    keepsErrors: run.isFirstVersion,
    startMs: Date.now(),
    isDurable: true,
  };
  Object.defineProperty(globalThis, PLATFORM, { value: platform, configurable: true });
  return ctx as unknown as WorkflowContext;
}

const twoReceivers = (name: string): TypeError =>
  new TypeError(
    `ctx.on and ctx.signal cannot both receive ${name}; set a variable in the handler, and wait with ctx.until`,
  );

function addHandler(
  run: Operations,
  name: string,
  handle: (value: unknown) => unknown,
  options: HandlerOptions | undefined,
): () => void {
  const { input, validate, ...others } = optionsObject(options);
  refuseOthers(others, 'ctx.on', 'input and validate');
  if (input !== undefined && !input?.['~standard'])
    throw new TypeError('the option input of ctx.on must be a Standard Schema, such as one of zod');
  if (validate !== undefined) functionOf(validate, 'the option validate of ctx.on');
  if (run.mailbox.awaited.includes(name)) throw twoReceivers(name);
  return run.handlers.set(name, { handle, input, validate });
}

function nextSignal(
  run: Operations,
  name: string,
  { deadlineMs, signal }: Partial<ReturnType<typeof waitOptionsOf>>,
): Promise<unknown> {
  const refused = run.refusal(signal);
  if (refused) return refused;
  if (run.handlers.has(name)) throw twoReceivers(name);
  const timer =
    deadlineMs === undefined ? undefined : run.issue('sleep', 'sleep', deadlineMs, { signal });
  return run.mailbox.next(nameOf(name), { shield: run.shields.current, signal }, timer);
}

/** Every `wait` gives the same answer. After a cancellation, shielded clean-up can wait again. */
function callbackOf(run: Operations, { url, signal, expiresAtMs }: CallbackTicket): Callback {
  let arrival: Promise<unknown> | undefined;
  const wait: Callback['wait'] = () => {
    if (!arrival) {
      arrival = nextSignal(run, signal, { deadlineMs: expiresAtMs });
      void peek(arrival, undefined, () => {
        arrival = undefined;
      });
    }
    return arrival.then((answer) => (answer ? { body: null, query: {}, ...answer } : undefined));
  };
  return { url, expiresAt: new Date(expiresAtMs), wait };
}

/** The proxy has no `then`, so that it can be returned from an async function. */
function actorOf({ issue }: Operations, kind: string, key: string): object {
  const get = (_: object, method: string | symbol) =>
    typeof method === 'symbol' || method === 'then'
      ? undefined
      : (input: unknown, options?: CallOptions) =>
          issue('actor', kind, { key, method, input }, callOptionsOf(options));
  return new Proxy({}, { get });
}
