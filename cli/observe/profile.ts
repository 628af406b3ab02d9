/** `skein profile`: captures a CPU profile or heap snapshot of a running node. */

import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { printable } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  dim,
  type GlobalOptions,
  printHint,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { clientOf, findRunning } from '../shared/running.ts';
import { printTable } from '../shared/table.ts';

export interface ProfileOptions extends GlobalOptions {
  readonly heap?: boolean;
  readonly thread: string;
  /** In milliseconds. */
  readonly for: number;
  readonly out?: string;
}

/**
 * The part of V8's profile format that is read here:
 * https://chromedevtools.github.io/devtools-protocol/v8/Profiler/#type-Profile
 */
interface CpuProfile {
  readonly nodes: readonly {
    readonly id: number;
    readonly callFrame: {
      readonly functionName: string;
      readonly url: string;
      readonly lineNumber: number;
    };
  }[];
  readonly samples: readonly number[];
  readonly timeDeltas: readonly number[];
}

const SHOWN = 12;
const URL_COLUMNS = 44;

export async function profileCommand(
  name: string | undefined,
  { data, json, heap, thread, for: forMs, out }: ProfileOptions,
): Promise<number> {
  const running = await findRunning(data);
  const node = name ?? running?.nodeNames?.[0] ?? 'self';
  const kind = heap ? 'heap' : 'cpu';
  const file = resolve(out ?? `${node}-${thread}-${compactTime()}.${EXTENSIONS[kind]}`);
  if (!json)
    printNote(
      heap
        ? `Writing a heap snapshot. ${node} is paused until it finishes.`
        : `Profiling ${node} for ${forMs / 1_000} s.`,
    );
  const path = `/v1/nodes/${encodeURIComponent(node)}/profile`;
  const written = await clientOf(data).post<null>(path, { kind, thread, forMs, file });
  if (!written.ok) return reportError(written.error, json);
  const costs = heap ? [] : costsIn(JSON.parse(await readFile(file, 'utf8')));
  if (json) {
    printJson({ node, thread, file, costs });
    return 0;
  }
  const rows = costs
    .slice(0, SHOWN)
    .map(({ what, where, share }) => [
      `${share.toFixed(1)} %`,
      printable(what),
      dim(printable(where)),
    ]);
  printTable(rows, { right: [0] });
  if (!heap) printHint(dim('Skills run in separate processes. Use skein top to see their usage.'));
  printLine(
    `Wrote ${file}. Open it in the ${heap ? 'Memory' : 'Performance'} panel of Chrome DevTools.`,
  );
  return 0;
}

/** Returns a timestamp for file names that sorts chronologically: `20270131T115930`. */
const compactTime = (): string =>
  new Date(realPorts.clock.wallMs()).toISOString().slice(0, 19).replaceAll(/[:-]/g, '');

const EXTENSIONS = { cpu: 'cpuprofile', heap: 'heapsnapshot' } as const;

/** Ranks functions by self time, as a percentage of the profile. */
export function costsIn({ nodes, samples, timeDeltas }: CpuProfile) {
  const names = new Map(nodes.map(({ id, callFrame }) => [id, callFrame]));
  const spent = new Map<string, { what: string; where: string; us: number }>();
  samples.forEach((id, at) => {
    const { functionName, url, lineNumber } = names.get(id) ?? NOWHERE;
    // The profiler's own overhead is left out.
    if (/^node:inspector/.test(url)) return;
    const what = functionName || '(anonymous)';
    const where = url === '' ? '' : `${url.slice(-URL_COLUMNS)}:${lineNumber + 1}`;
    const known = spent.get(`${what} ${where}`) ?? { what, where, us: 0 };
    known.us += timeDeltas[at] ?? 0;
    spent.set(`${what} ${where}`, known);
  });
  const totalUs = timeDeltas.reduce((sum, each) => sum + each, 0) || 1;
  return [...spent.values()]
    .sort((a, b) => b.us - a.us)
    .map(({ what, where, us }) => ({ what, where, share: (us / totalUs) * 100 }));
}

const NOWHERE = { functionName: '', url: '', lineNumber: 0 };
