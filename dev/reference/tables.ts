/** Generates the reference pages whose content is a table in the source. */
import { describedRoutes } from '../../api/http/openapi/routes.ts';
import { FAULTS } from '../../chaos/faults/fault-table.ts';
import {
  ERROR_TABLE,
  type ErrorCode,
  type Scope,
  settingNames,
  settingOf,
  TRIAGE,
  variableOf,
} from '../../contracts/index.ts';
import { loadHttpExtensions } from '../../features/index.ts';
import { METRICS } from '../../telemetry/metric-table.ts';
import { blocks, code, generatedPage, prose, table } from './markdown.ts';

export function errorsPage(): string {
  const rows = Object.entries(ERROR_TABLE).map(
    ([name, { category, retryable, httpStatus, exitCode, advice }]) => [
      code(name),
      category,
      `[${TRIAGE[name as ErrorCode]}](failures.md#${TRIAGE[name as ErrorCode]})`,
      retryable ? 'yes' : 'no',
      String(httpStatus),
      String(exitCode),
      prose(advice),
    ],
  );
  return generatedPage(
    'Error codes',
    'contracts/errors/error-table.ts',
    `Every failure has one of these stable codes. \`skein explain CODE\` prints the same advice. A step's
[retry policy](plans.md#retries) applies only to retryable errors. The table also gives the status in the
[HTTP API](http.md) and the exit code of \`skein\`. The triage label leads to a playbook entry, and
[Known failures](failures.md) explains common messages.`,
    table(['Code', 'Category', 'Triage', 'Retryable', 'HTTP', 'Exit', 'What to do'], rows),
  );
}

interface ParameterSchema {
  readonly properties?: Readonly<
    Record<string, { readonly minimum?: number; readonly maximum?: number }>
  >;
  readonly required?: readonly string[];
}

export function faultsPage(): string {
  const rows = Object.values(FAULTS).map((fault) => {
    const { name, title, target, attributes, scopes = [], isSimulatedOnly, needsScenario } = fault;
    const { properties = {}, required = [] } = attributes as ParameterSchema;
    const parameters = Object.entries(properties).map(
      ([parameter, { minimum, maximum }]) =>
        `${code(parameter)} ${minimum} to ${maximum}${required.includes(parameter) ? '' : ' (default: all)'}`,
    );
    const where = isSimulatedOnly ? 'simulated' : 'live, simulated';
    const available = needsScenario ? `${where}; needs a scenario` : where;
    return [
      code(name),
      title,
      target,
      scopes.map((scope) => code(scope)).join(', '),
      parameters.join(', '),
      available,
    ];
  });
  return generatedPage(
    'Faults',
    'chaos/faults/',
    `A fault profile can inject these faults into [live nodes](../guides/chaos-engineer.md) or into the
[simulator](../internals/simulation.md). A parameter that the profile omits is drawn from the seed. \`share\` is a fraction of
packets or calls, from 0 to 1. Other parameters have their unit in their name. A [scope](../guides/chaos-engineer.md#scopes) limits
a fault to a part of an application.`,
    table(['Fault', 'Effect', 'Target', 'Scopes', 'Parameters', 'Available'], rows),
  );
}

export function metricsPage(): string {
  const rows = Object.entries(METRICS).map(([name, { help, labels }]) => [
    code(name),
    labels.join(', '),
    help,
  ]);
  return generatedPage(
    'Metrics',
    'telemetry/metric-table.ts',
    `With \`--metrics-port\`, each node serves these metrics in Prometheus format at \`/metrics\`. It can also
[export them over OTLP](settings.md#opentelemetry). The same port serves \`/livez\` (liveness), \`/readyz\` ([readiness](../guides/sre.md#readiness), with the
reasons in the body) and \`/version\`. The [SRE guide](../guides/sre.md) covers dashboards and alerts.`,
    table(['Metric', 'Labels', 'Description'], rows),
  );
}

export async function routesPage(): Promise<string> {
  const rows = describedRoutes(await loadHttpExtensions())
    .toSorted((a, b) => Number(a.path > b.path) - Number(a.path < b.path))
    .map(({ method, path, operationId, role = 'none', summary, parameters = [] }) => [
      code(`${method} ${path}`),
      code(operationId),
      role,
      prose(summary),
      parameters.flatMap((each) => (each.in === 'query' ? code(each.name) : [])).join(', '),
    ]);
  return generatedPage(
    'HTTP routes',
    'the OpenAPI document',
    `[HTTP API](http.md) explains keys, errors and event streams. \`GET /v1/openapi.json\` has the request and response schemas. The
role is the lowest one that may call the route, and a [policy](policy.md#the-policy-file) refers to a route by its operation name.`,
    table(['Route', 'Operation', 'Role', 'Description', 'Query parameters'], rows),
  );
}

const SCOPES: Readonly<Record<Exclude<Scope, 'start'>, string>> = {
  rules: `## Policy and storage

\`skein run\` also accepts these settings. The data directory remembers them and applies them to later runs.`,
  node: `## Node

Each group in \`cluster.yaml\` can have its own values.`,
  cluster: `## Cluster

These settings apply to all groups in \`cluster.yaml\`.`,
};

const VALUES = `## Durations and sizes

A duration is a number with a unit, such as \`500ms\`, \`30s\`, \`5m\`, \`1h\` or \`7d\`.

A size has a binary unit (\`KiB\`, \`MiB\`, \`GiB\`, \`TiB\`) or a decimal unit (\`kB\`, \`MB\`, \`GB\`, \`TB\`). A plain number means MiB. Units
are case-sensitive, so \`2G\`, \`2gb\` and \`64KB\` are rejected. Sizes are never rounded: \`--journal-size 2GB\` is valid, but
\`--thread-heap\` needs a whole number of MiB, so it accepts \`1GiB\` and rejects \`1GB\`.`;

const OPEN_TELEMETRY = `## OpenTelemetry

Export is off by default. A signal (traces, metrics or logs) is exported when it has an OTLP endpoint, or when its exporter
variable names \`otlp\` or \`console\`. Below, \`*\` stands for \`TRACES\`, \`METRICS\` or \`LOGS\`, and each \`OTEL_EXPORTER_OTLP_\` variable
also has a per-signal form, such as \`OTEL_EXPORTER_OTLP_TRACES_ENDPOINT\`.

| Variable | Effect |
| --- | --- |
| \`OTEL_EXPORTER_OTLP_ENDPOINT\` | The collector's URL. Setting it enables export. |
| \`OTEL_*_EXPORTER\` | \`otlp\`, \`console\` or \`none\`. Any other name is ignored with a warning. For Prometheus, use \`--metrics-port\`. |
| \`OTEL_EXPORTER_OTLP_PROTOCOL\` | \`http/protobuf\` (default), \`http/json\` or \`grpc\`. |
| \`OTEL_EXPORTER_OTLP_HEADERS\`, \`_TIMEOUT\`, \`_COMPRESSION\`, and the certificate variables | As in the OpenTelemetry specification. |
| \`OTEL_METRIC_EXPORT_INTERVAL\`, \`OTEL_METRIC_EXPORT_TIMEOUT\` | The period and timeout of metric export. |
| \`OTEL_SERVICE_NAME\`, \`OTEL_RESOURCE_ATTRIBUTES\` | The resource attributes. |
| \`OTEL_TRACES_SAMPLER\`, \`OTEL_TRACES_SAMPLER_ARG\` | Sampling, applied on export. Failed and slow runs, and failed turns, are exported regardless. |
| \`OTEL_SDK_DISABLED\` | \`true\` disables all export. |

Skein ignores \`OTEL_NODE_RESOURCE_DETECTORS\` (the detectors would expose the command line), \`OTEL_BSP_*\` and \`OTEL_BLRP_*\` (Skein
batches from its journal), the span and attribute limits, \`OTEL_PROPAGATORS\` and \`OTEL_CONFIG_FILE\`.`;

export function settingsPage(): string {
  const sections = Object.entries(SCOPES).map(([scope, introduction]) => {
    const rows = settingNames(scope as Scope).map((name) => {
      const { flag, help, kind } = settingOf(name);
      // The page explains durations and sizes once, so a row shows only the range.
      const range = /^a (?:whole number|size) from \w+ to \w+/.exec(kind.takes)?.[0];
      return [
        code(flag),
        code(variableOf(name)),
        code(name),
        prose(range ? `${help}; ${range}` : help),
      ];
    });
    return blocks(introduction, table(['Flag', 'Variable', '`cluster.yaml`', 'Description'], rows));
  });
  return generatedPage(
    'Settings',
    'contracts/config/settings.ts',
    `\`skein up\` and \`skein node\` accept all of these settings, and \`skein up\` passes them to each node of its group. The order of
precedence is: flag, environment variable, the group's entry in \`cluster.yaml\`, the top level of \`cluster.yaml\`. A relative path
is resolved against the working directory, or against the file that contains it.`,
    ...sections,
    VALUES,
    OPEN_TELEMETRY,
  );
}
