/** Reads and continues the application's traces, without loading OpenTelemetry. */
import type { AsyncLocalStorage } from 'node:async_hooks';
import { handlesFailure } from './failure-mark.ts';

type Carrier = Record<string, string>;

/** What every copy of `@opentelemetry/api` 1.x shares once an SDK is registered. */
interface GlobalApi {
  readonly context?: { active(): unknown; with<T>(context: unknown, work: () => T): T };
  readonly propagation?: {
    inject(context: unknown, carrier: Carrier, by: typeof setter): void;
    extract(context: unknown, carrier: Carrier, by: typeof getter): unknown;
  };
}

const setter = {
  set(carrier: Carrier, name: string, value: string): void {
    if (name === 'traceparent' || name === 'tracestate') carrier[name] = value;
  },
};

const getter = { keys: Object.keys, get: (carrier: Carrier, name: string) => carrier[name] };

const globalApi = (): GlobalApi | undefined =>
  Reflect.get(globalThis, Symbol.for('opentelemetry.js.api.1'));

/** The context of a tool that a failure handler has called. It passes on the handler's mark without OpenTelemetry. */
let handlerCall: AsyncLocalStorage<Carrier | undefined> | undefined;

/** Returns the W3C Trace Context of the active span, if there is one. */
export function activeTrace(): Carrier | undefined {
  const api = globalApi();
  const carrier: Carrier = {};
  if (api?.context) api.propagation?.inject(api.context.active(), carrier, setter);
  const own = carrier.traceparent ? carrier : undefined;
  return handlesFailure(own) ? own : (handlerCall?.getStore() ?? own);
}

/** Makes the spans that `work` creates children of the span that these headers name. */
export function inTraceOf<T>(
  { traceparent, tracestate }: { readonly traceparent?: string; readonly tracestate?: string },
  work: () => T,
): T {
  const { context, propagation } = globalApi() ?? {};
  if (!traceparent) return work();
  const carrier = { traceparent, ...(tracestate && { tracestate }) };
  const marked = (): T => keepingMark(carrier, work);
  if (!context || !propagation) return marked();
  return context.with(propagation.extract(context.active(), carrier, getter), marked);
}

/** Runs a tool. If a failure handler has called it, the requests that it sends continue this context. */
export function keepingMark<T>(caller: Carrier | undefined, work: () => T): T {
  const marked = handlesFailure(caller) ? caller : undefined;
  // Browsers load this file too, so it has no static import.
  const hooks = marked && process.getBuiltinModule?.('node:async_hooks');
  if (hooks) handlerCall ??= new hooks.AsyncLocalStorage();
  return handlerCall ? handlerCall.run(marked, work) : work();
}
