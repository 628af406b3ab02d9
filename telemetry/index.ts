/** Logs, metrics and traces, with their storage and export. */

export { eraseLogLines } from './erase-lines.ts';
export { exportedSpans, isSampled, type SpanExport } from './exported-spans.ts';
export { counterOf, gaugeOf, histogramOf } from './instruments.ts';
export { createLog, type Logging, type LogOptions, silentLog } from './log.ts';
export { LOG_FOLDER, type LogCursor, linesAfter, removeLogsBefore } from './log-files.ts';
export { type LogLine, LogLineSchema } from './log-line.ts';
export { isFromCodeOf, isVisibleTo, type LogFilter, pageOfLines, readLogs } from './log-search.ts';
export {
  OVERFLOW,
  observeTenantGauge,
  observeTenantTotal,
  type SeriesValue,
  type TenantLabels,
  TenantSeries,
} from './metric-series.ts';
export type { MetricName } from './metric-table.ts';
export { BUCKET_SECONDS, METRICS } from './metric-table.ts';
export { type Metrics, type MetricsOptions, startMetrics } from './metrics.ts';
export { metricPush, type Sender, startLogSender, startSpanSender } from './otlp.ts';
export { type ExportConfig, exportConfigFrom, ignoredSettings } from './otlp-config.ts';
export {
  CALLER_TRACE,
  callerOf,
  exportedTraceIdOf,
  HTTP_ROUTE,
  LINK,
  OF_TURN,
  partKindOf,
} from './span-attributes.ts';
export { readSpanFiles, SPAN_FOLDER, spanFiles, TURNS_FOUND_MAX } from './span-files.ts';
export type { SpanRecord } from './span-record.ts';
export { SpanStore } from './span-store.ts';
export { partsOfTrace, type TracePart } from './trace-parts.ts';
export {
  childrenIn,
  criticalPath,
  firstFailure,
  HOST_CALL,
  labelOf,
  type PathSegment,
  runIn,
  type SummaryRow,
  summarizeTrace,
  timeBreakdown,
  withGaps,
} from './trace-summary.ts';
export { NO_TRACING, startTracing, type Tracing, type TracingOptions } from './tracing.ts';
export { TurnSpans } from './turn-spans.ts';
