/**
 * The protocol between a group supervisor and a node process: one JSON message per line. It runs
 * over the node's pipe (file descriptor 3) or, once a new supervisor has adopted the node, over its
 * control socket. That supervisor may be a newer version, so a node ignores requests that it does
 * not know.
 */

import Type, { type Static } from 'typebox';
import { checker, closed, LIMITS, type SkeinError } from '../../contracts/index.ts';
import { ErrorSchema } from '../../contracts/schemas.ts';

const Count = Type.Integer({ minimum: 0 });
const Kind = <K extends string>(kind: K) => Type.Literal(kind);

const FactsSchema = Type.Object(
  {
    work: Type.Union([Kind('ready'), Kind('draining'), Kind('drained')]),
    /**
     * Reasons other than a drain to give the node no work, such as a halt, a NATS outage or a full
     * disk.
     */
    troubles: Type.Array(Type.String({ maxLength: 1_000 }), { maxItems: 16 }),
    /** Problems that an operator should fix, although the node still works. */
    warnings: Type.Array(Type.String({ maxLength: 1_000 }), { maxItems: 16 }),
    activeRuns: Count,
    /** From 0 (idle) to 1 (at capacity). */
    load: Type.Number({ minimum: 0 }),
    threads: Count,
    /** The IDs of the live members that the node knows, including its own. */
    members: Type.Array(Type.String({ maxLength: 64 }), { maxItems: LIMITS.clusterNodes }),
    /** The number of partitions in the cluster, and those that the node owns. */
    partitions: Type.Optional(Type.Object({ count: Count, owned: Type.Array(Count) }, closed)),
  },
  closed,
);
/** The status that a running node reports to its supervisor. */
export type NodeFacts = Static<typeof FactsSchema>;

export const DrainReportSchema = Type.Object(
  { elapsedMs: Type.Number({ minimum: 0 }), finishedRuns: Count },
  closed,
);
/** The result of a drain: how long it took and how many runs finished meanwhile. */
export type DrainReport = Static<typeof DrainReportSchema>;

const ReportedError = Type.Unsafe<SkeinError>(ErrorSchema);

const FromNodeSchema = Type.Union([
  Type.Object(
    { kind: Kind('phase'), name: Type.String({ maxLength: 500 }), elapsedMs: Type.Number() },
    closed,
  ),
  Type.Object(
    {
      kind: Kind('ready'),
      node: Type.String({ maxLength: 64 }),
      upMs: Type.Number({ minimum: 0 }),
    },
    closed,
  ),
  Type.Object({ kind: Kind('failed'), error: ReportedError }, closed),
  Type.Object({ kind: Kind('facts'), facts: FactsSchema }, closed),
  Type.Object({ kind: Kind('drained'), report: DrainReportSchema }, closed),
  Type.Object({ kind: Kind('not-drained'), error: ReportedError }, closed),
]);
export type FromNode = Static<typeof FromNodeSchema>;

const DownSchema = Type.Object(
  {
    name: Type.String({ maxLength: 100 }),
    /** The node ID, if the node has ever reported it. */
    node: Type.Optional(Type.String({ maxLength: 64 })),
    /** A phrase that follows the node's name, such as "is not running: …". */
    why: Type.String({ maxLength: 1_000 }),
    code: Type.Optional(Type.String({ maxLength: 100 })),
  },
  closed,
);
/** A node of a group that should be running but is down or crash-looping. */
export type DownNode = Static<typeof DownSchema>;

const ToNodeSchema = Type.Union([
  Type.Object({ kind: Kind('stop') }, closed),
  Type.Object({ kind: Kind('drain'), timeoutMs: Count }, closed),
  Type.Object({ kind: Kind('resume') }, closed),
  /** Only the node that raises alerts gets the list. The others get an empty one. */
  Type.Object({ kind: Kind('down'), nodes: Type.Array(DownSchema, { maxItems: 1_000 }) }, closed),
]);
export type ToNode = Static<typeof ToNodeSchema>;

const KNOWN: ReadonlySet<string> = new Set(['stop', 'drain', 'resume', 'down', 'undefined']);
const checkFromNode = checker(FromNodeSchema);
const checkToNode = checker(ToNodeSchema);

/** Larger than the largest status message, which has `LIMITS.clusterNodes` IDs. */
const LINE_BYTES_MAX = 1024 * 1024;
const NEWLINE = 0x0a;

export const lineOf = (message: FromNode | ToNode): Uint8Array =>
  Buffer.from(`${JSON.stringify(message)}\n`);

/**
 * Returns a stream reader that calls `receive` for each message, and returns false on a protocol
 * violation.
 */
export const readFromNode = (receive: (message: FromNode) => void) =>
  lineReader((value) => {
    const checked = checkFromNode(value);
    if (checked.ok) receive(checked.value);
    return checked.ok;
  });

export const readToNode = (receive: (message: ToNode) => void) =>
  lineReader((value) => {
    const checked = checkToNode(value);
    if (checked.ok) receive(checked.value);
    // Ignore unknown message kinds, which a newer supervisor may send.
    return checked.ok || !KNOWN.has(String(Object(value).kind));
  });

function lineReader(take: (value: unknown) => boolean): (bytes: Uint8Array) => boolean {
  let rest = Buffer.alloc(0);
  return (bytes) => {
    rest = Buffer.concat([rest, bytes]);
    for (let end = rest.indexOf(NEWLINE); end >= 0; end = rest.indexOf(NEWLINE)) {
      const line = rest.subarray(0, end).toString('utf8');
      rest = rest.subarray(end + 1);
      try {
        if (!take(JSON.parse(line))) return false;
      } catch {
        return false;
      }
    }
    return rest.length <= LINE_BYTES_MAX;
  };
}
