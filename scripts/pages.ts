/** Generated pages, as functions from the sources to text. */

import { FAULTS } from '../chaos/faults/fault-table.ts';
import {
  ERROR_TABLE,
  type Scope,
  settingNames,
  settingOf,
  variableOf,
} from '../contracts/index.ts';
import { METRICS } from '../telemetry/metric-table.ts';

export function errorsPage(): string {
  const rows = Object.entries(ERROR_TABLE).map(
    ([code, { category, retryable, httpStatus, exitCode, advice }]) =>
      `| \`${code}\` | ${category} | ${retryable ? 'yes' : 'no'} | ${httpStatus} | ${exitCode} | ${advice} |`,
  );
  return `# Errors

Every failure has one of these codes. The table is generated from \`contracts/error-table.ts\` by \`npm run docs\`.
"Retry" says whether trying again can help; the exit code is what \`skein\` ends with.

| code | category | retry | HTTP | exit | what to do |
|---|---|---|---|---|---|
${rows.join('\n')}
`;
}

type Figure = { readonly minimum?: number; readonly maximum?: number };

export function faultsPage(): string {
  const rows = Object.values(FAULTS).map(({ name, title, target, attributes, isSimulatedOnly }) => {
    const { properties = {}, required = [] } = attributes as {
      readonly properties?: Readonly<Record<string, Figure>>;
      readonly required?: readonly string[];
    };
    const figures = Object.entries(properties).map(
      ([figure, { minimum, maximum }]) =>
        `\`${figure}\` ${minimum} to ${maximum}${required.includes(figure) ? '' : ' (default: all)'}`,
    );
    return `| \`${name}\` | ${title} | ${target} | ${figures.join(', ')} | ${isSimulatedOnly ? 'simulated' : 'both'} |`;
  });
  return `# Faults

What a [fault plan](simulation.md#fault-plans) can name. Generated from \`chaos/faults/\` by \`npm run docs\`. A figure that a plan does not give is
drawn from the seed. \`share\` is of packets or calls, 0 to 1; the rest has its unit in its name. The last column says where it can happen: on
[nodes that run](chaos.md) and on simulated ones, or on these alone.

| fault | what happens | to | figures | where |
|---|---|---|---|---|
${rows.join('\n')}
`;
}

export function metricsPage(): string {
  const rows = Object.entries(METRICS).map(
    ([name, { help, labels }]) => `| \`${name}\` | ${labels.join(', ')} | ${help} |`,
  );
  return `# Metrics

What each node serves at \`/metrics\` with \`--metrics-port\`, or sends by OTLP ([observing](observing.md)). Generated from \`telemetry/metric-table.ts\` by
\`npm run docs\`. Beside it \`/livez\` answers while the node lives, \`/readyz\` says with status 503 why no work should be sent to it, and \`/version\` what it runs.

| metric | labels | |
|---|---|---|
${rows.join('\n')}
`;
}

const SCOPES: Readonly<Record<Exclude<Scope, 'start'>, string>> = {
  rules:
    'What skills may do, and where values live. `skein run` takes these too, and a data directory keeps them: what runs there later is held to them.',
  node: 'A node. Each group of a `cluster.yaml` may have its own.',
  cluster: 'The cluster, for all groups of a `cluster.yaml` together.',
};

export function settingsPage(): string {
  const rows = (scope: Scope): string =>
    settingNames(scope)
      .map((name) => {
        const { flag, help, kind } = settingOf(name);
        const range = /^(a whole number|a duration|a size)/.test(kind.takes)
          ? `; ${kind.takes}`
          : '';
        return `| \`${flag}\` | \`${variableOf(name)}\` | \`${name}\` | ${help}${range} |`;
      })
      .join('\n');
  const tables = Object.entries(SCOPES).map(
    ([scope, title]) => `${title}

| flag | variable | in a file | |
|---|---|---|---|
${rows(scope as Scope)}`,
  );
  return `# Settings

Everything that a node can be told, generated from \`contracts/settings.ts\` by \`npm run docs\`. \`skein up\` and \`skein node\` take all of
it; a group's \`skein up\` hands it on to each node. A flag goes before its variable, that before a group of \`cluster.yaml\`, that before what
the file says for all groups. Files are found from where the flag is typed, or beside the file that names them.

${tables.join('\n\n')}
`;
}

/** Pages that show files as they are: between `<!-- file PATH -->` and `<!-- /file -->`. */
export const PAGES_WITH_FILES = [
  'docs/guides/agents.md',
  'README.md',
  'docs/reference/accounts.md',
  'docs/guides/recipes.md',
] as const;

export const withFiles = (page: string, read: (file: string) => string): string =>
  page.replace(/<!-- file (\S+) -->[\s\S]*?<!-- \/file -->/g, (_, file: string) => {
    const language = file.split('.').at(-1);
    return `<!-- file ${file} -->\n\`\`\`${language}\n${read(file).trimEnd()}\n\`\`\`\n<!-- /file -->`;
  });
