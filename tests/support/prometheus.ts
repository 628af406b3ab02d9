/** A real Prometheus that scrapes its targets every 200 ms, with its data in a folder of its own. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findProgram } from '../../host/index.ts';
import { until } from './until.ts';

export interface Prometheus {
  readonly url: string;
  /** Returns the labels and value of each series that a query matches. */
  readonly query: (
    query: string,
  ) => Promise<readonly { readonly labels: Record<string, string>; readonly value: number }[]>;
  /** Returns the trace IDs in a query's exemplars. */
  readonly traces: (query: string) => Promise<readonly string[]>;
  readonly stop: () => Promise<void>;
}

const found = async (program: string): Promise<string> => {
  const path = await findProgram({ program, debianPackage: 'prometheus' });
  if (!path.ok) throw new Error(path.error.message);
  return path.value;
};

/** With `rules`, it evaluates them, and scrapes only every 5 s. */
export async function startPrometheus(
  metricsUrls: readonly string[],
  folder: string,
  rules?: string,
): Promise<Prometheus> {
  mkdirSync(folder, { recursive: true });
  if (rules) writeFileSync(join(folder, 'rules.yml'), rules);
  const interval = rules ? '5s' : '200ms';
  const config = {
    global: { scrape_interval: interval, scrape_timeout: interval, evaluation_interval: '5s' },
    rule_files: rules ? ['rules.yml'] : [],
    scrape_configs: [
      {
        job_name: 'skein',
        static_configs: [{ targets: metricsUrls.map((url) => new URL(url).host) }],
      },
    ],
  };
  const configFile = join(folder, 'prometheus.yml');
  writeFileSync(configFile, JSON.stringify(config));
  const child = spawn(await found('prometheus'), [
    `--config.file=${configFile}`,
    `--storage.tsdb.path=${join(folder, 'data')}`,
    '--web.listen-address=127.0.0.1:0',
    '--enable-feature=exemplar-storage',
  ]);
  const address = await listening(child);
  await until('prometheus answers', async () => (await fetch(`http://${address}/-/ready`)).ok);
  return {
    url: `http://${address}`,
    query: async (query) => {
      const url = `http://${address}/api/v1/query?query=${encodeURIComponent(query)}`;
      const answer = (await (await fetch(url)).json()) as {
        readonly data: {
          readonly result: readonly { metric: Record<string, string>; value: [number, string] }[];
        };
      };
      return answer.data.result.map(({ metric, value }) => ({
        labels: metric,
        value: Number(value[1]),
      }));
    },
    traces: async (query) => {
      const url = `http://${address}/api/v1/query_exemplars?query=${encodeURIComponent(query)}&start=0&end=${Date.now()}`;
      const { data } = (await (await fetch(url)).json()) as {
        readonly data: readonly {
          readonly exemplars: readonly { readonly labels: { readonly trace_id: string } }[];
        }[];
      };
      return data.flatMap(({ exemplars }) => exemplars.map(({ labels }) => labels.trace_id));
    },
    stop: () =>
      new Promise((resolve) => {
        child.once('close', () => resolve());
        child.kill('SIGKILL');
      }),
  };
}

function listening(child: ChildProcess): Promise<string> {
  let output = '';
  return new Promise((resolve, reject) => {
    child.stderr?.on('data', (chunk) => {
      output += chunk;
      const address = /msg="Listening on" address=(127\.0\.0\.1:\d+)/.exec(output)?.[1];
      if (address !== undefined) resolve(address);
    });
    child.once('close', () => reject(new Error(`prometheus exited: ${output.slice(-500)}`)));
  });
}

/** Returns the problems that `promtool check` finds in a scrape, or an empty string. */
export const promtoolComplaints = (scrape: string): Promise<string> =>
  promtool(['check', 'metrics'], scrape);

/** Runs promtool and returns all its output. */
export async function promtool(args: readonly string[], input = ''): Promise<string> {
  const program = await found('promtool');
  return new Promise((resolve) => {
    const child = execFile(program, args, (_error, stdout, stderr) => resolve(stdout + stderr));
    child.stdin?.end(input);
  });
}
