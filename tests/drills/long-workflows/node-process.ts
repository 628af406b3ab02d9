/** A standalone `skein up` with its default settings. Its memory holds nothing of the drill's own. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { NodeStatus } from '../../../runtime/index.ts';
import { freePort } from '../../support/ports.ts';
import { metricAt } from '../../support/scrape.ts';
import { skein, startSkeinUp } from '../../support/skein-command.ts';

/** Runs a command on a data directory, and returns the JSON that it prints. */
export async function command(data: string, ...args: string[]) {
  const { code, stdout, stderr } = await skein(['--json', ...args], data);
  assert.equal(code, 0, stderr);
  return JSON.parse(stdout);
}

function bytesIn(file: string, field: string): number {
  const [, kiB] = new RegExp(`^${field}:\\s+(\\d+) kB`, 'm').exec(readFileSync(file, 'utf8')) ?? [];
  return Number(kiB) * 1_024;
}

const descendantsOf = (pid: string): string[] =>
  readdirSync(`/proc/${pid}/task`)
    .flatMap(
      (task) => readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').match(/\d+/g) ?? [],
    )
    .flatMap((child) => [child, ...descendantsOf(child)]);

export async function startNodeProcess(data: string) {
  const [http, metrics] = [await freePort(), await freePort()];
  const ports = ['--http-port', String(http), '--metrics-port', String(metrics)];
  const { up, ended } = await startSkeinUp(data, ports);
  const status = (): Promise<NodeStatus> => command(data, 'status');
  const pid = String((await status()).pid);
  const isIdle = ({ activeRuns, sandboxes }: NodeStatus): boolean =>
    activeRuns === 0 && sandboxes.every(({ living, warm }) => living === warm);
  return {
    url: `http://127.0.0.1:${http}`,
    /** Whether no run is active and no sandbox process is in use. It takes some seconds, so that it can be polled. */
    isIdle: async (): Promise<boolean> => delay(5_000, isIdle(await status())),
    waitingRuns: () =>
      metricAt(`http://127.0.0.1:${metrics}/metrics`, 'skein_unfinished_runs', {
        state: 'waiting',
      }),
    residentBytes: (): number => bytesIn(`/proc/${pid}/status`, 'VmRSS'),
    /** The kernel keeps this maximum, so no peak falls between two samples. */
    peakBytes: (): number => bytesIn(`/proc/${pid}/status`, 'VmHWM'),
    /** The proportional set size of the gateway and the warm sandbox hosts. */
    childrenBytes: (): number =>
      descendantsOf(pid).reduce(
        (sum, each) => sum + bytesIn(`/proc/${each}/smaps_rollup`, 'Pss'),
        0,
      ),
    stop: async (): Promise<void> => {
      up.kill('SIGTERM');
      await ended;
    },
  };
}
