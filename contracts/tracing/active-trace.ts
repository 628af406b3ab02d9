/** Reads and continues the application's traces, without loading OpenTelemetry. */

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

/** Returns the W3C Trace Context of the active span, if there is one. */
export function activeTrace(): Carrier | undefined {
  const api = globalApi();
  const carrier: Carrier = {};
  if (api?.context) api.propagation?.inject(api.context.active(), carrier, setter);
  return carrier.traceparent ? carrier : undefined;
}

/** Makes the spans that `work` creates children of the span that these headers name. */
export function inTraceOf<T>(
  { traceparent, tracestate }: { readonly traceparent?: string; readonly tracestate?: string },
  work: () => T,
): T {
  const { context, propagation } = globalApi() ?? {};
  if (!traceparent || !context || !propagation) return work();
  const carrier = { traceparent, ...(tracestate && { tracestate }) };
  return context.with(propagation.extract(context.active(), carrier, getter), work);
}
