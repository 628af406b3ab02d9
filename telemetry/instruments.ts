/** Creates the instruments of the metrics table. */
import type { Counter, Histogram, Meter } from '@opentelemetry/api';
import { BUCKET_SECONDS, METRICS, type MetricName } from './metric-table.ts';

/** Creates a counter with its help text. */
export const counterOf = (meter: Meter, name: MetricName): Counter =>
  meter.createCounter(name, { description: METRICS[name].help });

/** Creates a histogram of seconds with its help text. */
export const histogramOf = (
  meter: Meter,
  name: MetricName,
  buckets: readonly number[] = BUCKET_SECONDS,
): Histogram =>
  meter.createHistogram(name, {
    description: METRICS[name].help,
    advice: { explicitBucketBoundaries: [...buckets] },
  });

/** Creates a gauge that is read at each collection. */
export const gaugeOf = (meter: Meter, name: MetricName, read: () => number): void =>
  meter
    .createObservableGauge(name, { description: METRICS[name].help })
    .addCallback((result) => result.observe(read()));
