/**
 * Decides from the standard OTEL_* variables whether anything is exported, without loading the SDK:
 * https://opentelemetry.io/docs/specs/otel/configuration/sdk-environment-variables/
 */
import { type Failure, failure, type Result, success } from '../contracts/index.ts';

/** The signals that a node exports. The SDK reads all other settings from the environment itself. */
export interface ExportConfig {
  readonly traces: boolean;
  readonly metrics: boolean;
  readonly logs: boolean;
  /** The fraction of runs whose traces are exported. Failed and slow runs always are. */
  readonly ratio: number;
  /** The interval between metric exports. It takes precedence over OTEL_METRIC_EXPORT_INTERVAL. */
  readonly metricsEveryMs?: number;
}

type Environment = Readonly<Record<string, string | undefined>>;

export const SIGNALS = ['TRACES', 'METRICS', 'LOGS'] as const;
type Signal = (typeof SIGNALS)[number];

const EXPORTERS: readonly string[] = ['otlp', 'console'];
const PROTOCOLS: readonly string[] = ['http/protobuf', 'http/json', 'grpc'];

const variable = (env: Environment, name: string): string => env[name]?.trim() ?? '';

/**
 * Returns undefined if export is not configured. Fails with ARGUMENT_INVALID for a value that the
 * SDK would silently ignore or replace.
 */
export function exportConfigFrom(env: Environment): Result<ExportConfig | undefined> {
  if (variable(env, 'OTEL_SDK_DISABLED').toLowerCase() === 'true') return success(undefined);
  const enabled = SIGNALS.filter((signal) => isEnabled(env, signal));
  if (enabled.length === 0) return success(undefined);
  for (const signal of enabled) {
    const unsupported = unsupportedProtocol(env, signal);
    if (unsupported) return unsupported;
  }
  const ratio = samplingRatio(env);
  if (!ratio.ok) return ratio;
  return success({
    traces: enabled.includes('TRACES'),
    metrics: enabled.includes('METRICS'),
    logs: enabled.includes('LOGS'),
    ratio: ratio.value,
  });
}

const exporterNames = (env: Environment, signal: Signal): readonly string[] =>
  variable(env, `OTEL_${signal}_EXPORTER`)
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');

/** Returns the exporters that a signal's variable names and that Skein can use. */
export const supportedExporters = (env: Environment, signal: Signal): readonly string[] =>
  exporterNames(env, signal).filter((name) => EXPORTERS.includes(name));

/**
 * Returns the other exporters, each as `VARIABLE=name`. They are ignored rather than refused, because
 * the variables are often set for every process of a machine.
 */
export const ignoredExporters = (env: Environment): readonly string[] =>
  SIGNALS.flatMap((signal) =>
    exporterNames(env, signal)
      .filter((name) => name !== 'none' && !EXPORTERS.includes(name))
      .map((name) => `OTEL_${signal}_EXPORTER=${name}`),
  );

/** Unlike the SDK's default, export is opt-in: it needs an endpoint or an explicit exporter. */
function isEnabled(env: Environment, signal: Signal): boolean {
  const names = exporterNames(env, signal);
  if (names.includes('none')) return false;
  if (names.length > 0) return supportedExporters(env, signal).length > 0;
  const endpoint =
    variable(env, `OTEL_EXPORTER_OTLP_${signal}_ENDPOINT`) ||
    variable(env, 'OTEL_EXPORTER_OTLP_ENDPOINT');
  return endpoint !== '';
}

function unsupportedProtocol(env: Environment, signal: Signal): Failure | undefined {
  for (const argument of [`OTEL_EXPORTER_OTLP_${signal}_PROTOCOL`, 'OTEL_EXPORTER_OTLP_PROTOCOL']) {
    const found = variable(env, argument);
    if (found !== '' && !PROTOCOLS.includes(found)) {
      const expected = `one of ${PROTOCOLS.join(', ')}`;
      return failure('ARGUMENT_INVALID', { argument, found, expected });
    }
  }
  return undefined;
}

/** Skein samples a trace after its run has finished, so it cannot use the SDK's head samplers. */
function samplingRatio(env: Environment): Result<number> {
  const sampler = variable(env, 'OTEL_TRACES_SAMPLER');
  const argument = 'OTEL_TRACES_SAMPLER_ARG';
  const found = variable(env, argument);
  if (sampler.endsWith('always_off')) return success(0);
  if (!sampler.endsWith('traceidratio') || found === '') return success(1);
  const ratio = Number(found);
  if (ratio >= 0 && ratio <= 1) return success(ratio);
  return failure('ARGUMENT_INVALID', { argument, found, expected: 'a number from 0 to 1' });
}
