/** Reads the application's active trace, without loading OpenTelemetry. */

type Carrier = Record<string, string>;

/** What every copy of `@opentelemetry/api` 1.x shares once an SDK is registered. */
interface GlobalApi {
  readonly context?: { active(): unknown };
  readonly propagation?: { inject(context: unknown, carrier: Carrier, by: typeof setter): void };
}

const setter = {
  set(carrier: Carrier, name: string, value: string): void {
    if (name === 'traceparent' || name === 'tracestate') carrier[name] = value;
  },
};

/** Returns the W3C Trace Context of the active span, if there is one. */
export function activeTrace(): Carrier | undefined {
  const api: GlobalApi | undefined = Reflect.get(globalThis, Symbol.for('opentelemetry.js.api.1'));
  const carrier: Carrier = {};
  if (api?.context) api.propagation?.inject(api.context.active(), carrier, setter);
  return carrier.traceparent ? carrier : undefined;
}
