import { type CorrelationId, type Log, logIdsOf, type TraceHeaders } from '../contracts/index.ts';

/** Wraps a logger so that every line carries a correlation ID, and the ID of the caller's trace if there is one. */
export function correlated(
  log: Log,
  correlationId: CorrelationId,
  callerTrace?: TraceHeaders,
): Log {
  const at =
    (level: keyof Log) =>
    (message: string, fields: Readonly<Record<string, unknown>> = {}): void =>
      log[level](message, { ...logIdsOf({ correlationId, callerTrace }), ...fields });
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}
