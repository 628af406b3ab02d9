/** Measures every store of the soak drill's cluster, and judges whether it levels off. */
import fs from 'node:fs';
import { join, relative } from 'node:path';

const MIB = 1_048_576;
/** Smaller growth is within what the timing of a few keys or pages decides. */
const NOISE_BYTES = 32 * 1_024;
const GROWTH_MAX = 1.15;

function filesIn(folder) {
  const entries = fs.readdirSync(folder, { recursive: true, withFileTypes: true });
  return entries.flatMap((entry) => (entry.isFile() ? join(entry.parentPath, entry.name) : []));
}

/** Returns bytes by name. Those of nodes are the mean of the given ones. */
export async function measure(jsm, nodes) {
  const sizes = {};
  const add = (name, bytes) => {
    sizes[name] = (sizes[name] ?? 0) + bytes / nodes.length;
  };
  for await (const { config, state } of jsm.streams.list())
    sizes[`stream ${config.name.split('_').at(-1)}`] = state.bytes;
  for (const { data, child } of nodes) {
    // A write-ahead log is emptied every few seconds, so its size is a matter of timing.
    for (const file of filesIn(data).filter((each) => !each.endsWith('-wal'))) {
      const [, name = 'other files'] = /^([^/]+\.db|logs)/.exec(relative(data, file)) ?? [];
      add(name, fs.statSync(file, { throwIfNoEntry: false })?.size ?? 0);
    }
    const status = fs.readFileSync(`/proc/${child.pid}/status`, 'utf8');
    add('resident memory', Number(/VmRSS:\s*(\d+)/.exec(status)[1]) * 1_024);
  }
  return sizes;
}

const mean = (values) => values.reduce((sum, value) => sum + value, 0) / values.length;

/** Compares the last third of each series with the one before. Steady growth from zero would give 1.67. */
export function seriesOf(samples) {
  const third = Math.ceil(samples.length / 3);
  return Object.keys(samples.at(-1).sizes)
    .sort()
    .map((name) => {
      const values = samples.map(({ sizes }) => sizes[name] ?? 0);
      const [before, last] = [values.slice(-2 * third, -third), values.slice(-third)].map(mean);
      return { name, values, before, last, isLevel: last <= before * GROWTH_MAX + NOISE_BYTES };
    });
}

export const shown = (bytes) =>
  bytes < MIB ? `${Math.round(bytes / 1_024)} KiB` : `${(bytes / MIB).toFixed(1)} MiB`;
