import { describe, expect, it } from 'vitest';
import { exportConfigFrom, ignoredExporters } from '../../../telemetry/index.ts';

const endpoint = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://collector:4318' };
const all = { traces: true, metrics: true, logs: true, ratio: 1 };

describe('the export configuration from OTEL_* variables', () => {
  it.each([
    [{}, undefined],
    [{ OTEL_SERVICE_NAME: 'shop', OTEL_METRICS_EXPORTER: 'prometheus' }, undefined],
    [endpoint, all],
    [{ ...endpoint, OTEL_SDK_DISABLED: 'true' }, undefined],
    [{ ...endpoint, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' }, all],
    [
      { ...endpoint, OTEL_METRICS_EXPORTER: 'none' },
      { ...all, metrics: false },
    ],
    [
      { OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'http://collector/t' },
      { ...all, metrics: false, logs: false },
    ],
    [{ OTEL_LOGS_EXPORTER: 'otlp, console' }, { ...all, traces: false, metrics: false }],
    [
      {
        ...endpoint,
        OTEL_TRACES_SAMPLER: 'parentbased_traceidratio',
        OTEL_TRACES_SAMPLER_ARG: '0.01',
      },
      { ...all, ratio: 0.01 },
    ],
    [
      { ...endpoint, OTEL_TRACES_SAMPLER: 'always_off' },
      { ...all, ratio: 0 },
    ],
  ])('is read from %o', (env, value) => {
    expect(exportConfigFrom(env)).toEqual({ ok: true, value });
  });

  it('ignores exporters that it does not support, and names them', () => {
    const env = {
      ...endpoint,
      OTEL_TRACES_EXPORTER: 'otlp,jaeger',
      OTEL_METRICS_EXPORTER: 'prometheus',
    };
    expect(exportConfigFrom(env)).toEqual({ ok: true, value: { ...all, metrics: false } });
    expect(ignoredExporters(env)).toEqual([
      'OTEL_TRACES_EXPORTER=jaeger',
      'OTEL_METRICS_EXPORTER=prometheus',
    ]);
  });

  it.each([
    [{ OTEL_EXPORTER_OTLP_PROTOCOL: 'thrift' }, 'OTEL_EXPORTER_OTLP_PROTOCOL'],
    [{ OTEL_EXPORTER_OTLP_LOGS_PROTOCOL: 'http' }, 'OTEL_EXPORTER_OTLP_LOGS_PROTOCOL'],
    [
      { OTEL_TRACES_SAMPLER: 'traceidratio', OTEL_TRACES_SAMPLER_ARG: 'many' },
      'OTEL_TRACES_SAMPLER_ARG',
    ],
  ])('rejects the unsupported value in %o', (env, argument) => {
    const config = exportConfigFrom({ ...endpoint, ...env });
    expect(config).toMatchObject({ error: { code: 'ARGUMENT_INVALID', details: { argument } } });
  });
});
