/** Searches the log files of a node. */
import fs from 'node:fs';
import { join } from 'node:path';
import { linesOf } from '../host/index.ts';
import { fileAt, filesIn, parsed } from './log-files.ts';
import type { LogLine } from './log-line.ts';

/** Selects log lines. A line must match every field that is set. */
export interface LogFilter {
  /** The line must mention one of these run IDs, correlation IDs, actors or keys of traces. */
  readonly of?: readonly string[];
  readonly skill?: string;
  /** The ID of the node that wrote the line. */
  readonly node?: string;
  /** Leaves out the lines of other tenants. Lines without a tenant remain. */
  readonly tenant?: string;
  /** Selects only the lines for which `isFromCodeOf` holds. */
  readonly codeOf?: TenantCode;
  /** The minimum level. */
  readonly level?: LogLine['level'];
  readonly sinceMs?: number;
  /**
   * Reads forwards: the oldest lines are returned. Each node's lines start at its time here, by node
   * ID, or else at `sinceMs`.
   */
  readonly cursors?: Readonly<Record<string, number>>;
  /** The exclusive end of the time range. */
  readonly untilMs?: number;
  /** The maximum number of lines. Without `cursors`, the newest are returned. */
  readonly limit: number;
}

/** The code whose log lines a tenant may read: that of its runs, and of these actor types. */
export interface TenantCode {
  readonly tenant: string;
  readonly actorKinds: readonly string[];
}

const LEVELS: readonly LogLine['level'][] = ['debug', 'info', 'warn', 'error'];

/** Sorts lines by time, and keeps those that the filter's limit allows. */
export function pageOfLines(
  lines: readonly LogLine[],
  { limit, cursors }: Pick<LogFilter, 'limit' | 'cursors'>,
): LogLine[] {
  const sorted = lines.toSorted((a, b) => a.time.localeCompare(b.time));
  return cursors ? sorted.slice(0, limit) : sorted.slice(-limit);
}

/** Returns the matching lines, oldest first. */
export async function readLogs(folder: string, filter: LogFilter): Promise<readonly LogLine[]> {
  const { of = [], cursors, limit } = filter;
  const all = filesIn(folder);
  const first = fileAt(startOf(cursors && (await writerOf(folder, all)), filter));
  const files = all.filter((name) => name >= first);
  const matches = matcherOf(filter);
  let found: LogLine[] = [];
  for (const name of cursors ? files : files.toReversed()) {
    if (found.length >= limit) break;
    for await (const text of textsIn(join(folder, name))) {
      if (of.length > 0 && !of.some((each) => mentions(text, each))) continue;
      const line = parsed(text);
      if (!line || !matches(line)) continue;
      found.push(line);
      // This bounds the memory used for a large file.
      if (found.length > 2 * limit) found = pageOfLines(found, filter);
    }
  }
  return pageOfLines(found, filter);
}

/** The trace ID of a line can be the correlation ID of another run, whose lines it must not join. */
const mentions = (text: string, id: string): boolean =>
  text.includes(id) && text.replace(`"traceId":"${id}"`, '').includes(id);

function startOf(node: string | undefined, { cursors, sinceMs = 0 }: LogFilter): number {
  const cursor = node === undefined ? undefined : cursors?.[node];
  return typeof cursor === 'number' ? cursor : sinceMs;
}

/** The address of a virtual actor. The key of a durable actor starts with its tenant. */
const VIRTUAL_ADDRESS = /^skein:\/\/[^/]+\/([^/]+)$/;

/** Returns whether a line is about a tenant's own work, or about the node. */
export function isVisibleTo(tenant: string, line: LogLine): boolean {
  const { tenant: owner, actor } = Object(line);
  if (owner !== undefined) return owner === tenant;
  const [, key] = VIRTUAL_ADDRESS.exec(actor) ?? [];
  return key === undefined || key.startsWith(encodeURIComponent(`${tenant}/`));
}

/** Returns whether a line comes from a tenant's code or is about that, unlike the node's own lines. */
export function isFromCodeOf({ tenant, actorKinds }: TenantCode, line: LogLine): boolean {
  if (line.skill === undefined || !('tenant' in line) || line.tenant !== tenant) return false;
  const isOfRun = 'run' in line || ('task' in line && String(line.task).startsWith('run-'));
  return isOfRun || actorKinds.includes(line.skill);
}

function matcherOf(filter: LogFilter): (line: LogLine) => boolean {
  const { skill, node, tenant, level = 'debug', untilMs = Number.POSITIVE_INFINITY } = filter;
  return (line) => {
    const atMs = Date.parse(line.time);
    return (
      atMs >= startOf(line.node, filter) &&
      atMs < untilMs &&
      LEVELS.indexOf(line.level) >= LEVELS.indexOf(level) &&
      (node === undefined || line.node === node) &&
      (skill === undefined ||
        line.skill === skill ||
        ('workflow' in line && line.workflow === skill)) &&
      (filter.codeOf === undefined || isFromCodeOf(filter.codeOf, line)) &&
      (tenant === undefined || isVisibleTo(tenant, line))
    );
  };
}

/** Returns the node that writes to a folder, so that files before its cursor need not be read. */
async function writerOf(folder: string, files: readonly string[]): Promise<string | undefined> {
  for (const name of files.slice(-1))
    for await (const text of textsIn(join(folder, name))) return parsed(text)?.node;
  return undefined;
}

async function* textsIn(path: string): AsyncGenerator<string> {
  // Retention may delete the file before it is opened.
  const file = await fs.promises.open(path).catch(() => undefined);
  if (!file) return;
  const stream = file.createReadStream();
  try {
    for await (const read of linesOf(stream)) if (read.ok) yield read.text;
  } finally {
    stream.destroy();
  }
}
