/** Groups failed turns by cause, from the log lines that `FailureLog` has written. */
import Type, { type Static } from 'typebox';
import { handlerName, TURN_FAILED } from '../../cluster/index.ts';
import {
  checker,
  type Diagnosis,
  diagnosisOf,
  type FailedTurns,
  fits,
  type Grouping,
  groupFailures,
  otherWordings,
} from '../../contracts/index.ts';
import type { LogFilter, LogLine } from '../../telemetry/index.ts';

/** Selects failed turns. */
export interface FailedTurnFilter {
  readonly sinceMs: number;
  /** Null selects the types without tenants. Default: all. */
  readonly tenant?: string | null | undefined;
  readonly kind?: string | undefined;
  /** Suppressed lines have no key, so the failures of one actor leave them out. */
  readonly key?: string | undefined;
}

/** The causes of failed turns, most frequent first. */
export interface FailedTurnList {
  readonly causes: readonly FailedTurns[];
  /** There are further causes, or older failures, beyond the limits. */
  readonly isTruncated: boolean;
}

const LINES_MAX = 20_000;
const CAUSES_MAX = 100;
const EXAMPLES = 3;

const optionalText = Type.Optional(Type.String());
const TriggerSchema = Type.Enum(['call', 'message', 'reminder']);
const LineSchema = Type.Object({
  time: Type.String(),
  message: Type.String({ pattern: `^${TURN_FAILED}` }),
  fingerprint: Type.String(),
  tenant: optionalText,
  kind: Type.String(),
  key: optionalText,
  method: Type.String(),
  version: optionalText,
  code: Type.String(),
  at: optionalText,
  trigger: Type.Optional(TriggerSchema),
  attempt: Type.Optional(Type.Integer()),
  error: optionalText,
  status: Type.Optional(Type.Integer()),
  stack: optionalText,
  correlationId: optionalText,
  suppressed: Type.Optional(Type.Integer({ minimum: 1 })),
  lastAtMs: Type.Optional(Type.Number()),
});
const checkLine = checker(LineSchema);

const orNull = Type.Union([Type.String(), Type.Null()]);
/** Checks the list that another node has sent. */
export const isFailedTurnList = fits(
  Type.Object({
    isTruncated: Type.Boolean(),
    causes: Type.Array(
      Type.Object({
        fingerprint: Type.String(),
        tenant: orNull,
        kind: Type.String(),
        method: Type.String(),
        version: orNull,
        code: Type.String(),
        at: orNull,
        why: Type.String(),
        status: Type.Optional(Type.Integer()),
        stack: orNull,
        count: Type.Integer(),
        firstAtMs: Type.Number(),
        lastAtMs: Type.Number(),
        examples: Type.Array(
          Type.Object({
            key: Type.String(),
            trigger: TriggerSchema,
            attempt: Type.Integer(),
            correlationId: orNull,
            atMs: Type.Number(),
          }),
        ),
      }),
      { maxItems: CAUSES_MAX },
    ),
  }),
);

/** Returns the query for the log lines that may match. */
export const failedTurnLines = ({ sinceMs, tenant, kind, key }: FailedTurnFilter): LogFilter => ({
  of: [key === undefined ? `"message":"${TURN_FAILED}` : `"key":${JSON.stringify(key)}`],
  level: 'warn',
  sinceMs,
  limit: LINES_MAX,
  ...(tenant && { tenant }),
  ...(kind !== undefined && { skill: kind }),
});

/** Groups the result of `failedTurnLines`. A line that describes no failed turn is ignored. */
export function failedTurnsIn(
  lines: readonly (LogLine | object)[],
  { tenant, kind, key, sinceMs = 0 }: FailedTurnFilter,
): FailedTurnList {
  const causes = lines.flatMap((each) => {
    const line = checkLine(each);
    if (!line.ok) return [];
    const isSelected =
      (line.value.lastAtMs ?? sinceMs) >= sinceMs &&
      (tenant === undefined || (line.value.tenant ?? null) === tenant) &&
      (kind === undefined || line.value.kind === kind) &&
      (key === undefined || line.value.key === key);
    return isSelected ? causeOf(line.value) : [];
  });
  return mergeFailedTurns([{ causes, isTruncated: lines.length >= LINES_MAX }]);
}

function causeOf(line: Static<typeof LineSchema>): FailedTurns {
  const { key, trigger = 'call', attempt = 1, correlationId = null } = line;
  const atMs = line.lastAtMs ?? Date.parse(line.time);
  return {
    fingerprint: line.fingerprint,
    tenant: line.tenant ?? null,
    kind: line.kind,
    method: handlerName(line.method, trigger),
    version: line.version ?? null,
    code: line.code,
    at: line.at ?? null,
    why: line.error ?? '',
    ...(line.status !== undefined && { status: line.status }),
    stack: line.stack ?? null,
    count: line.suppressed ?? 1,
    firstAtMs: atMs,
    lastAtMs: atMs,
    examples: key === undefined ? [] : [{ key, trigger, attempt, correlationId, atMs }],
  };
}

/** A line that counts suppressed failures has neither. */
const wordingOf = (cause?: FailedTurns): Pick<FailedTurns, 'why' | 'status'> => ({
  why: cause?.why ?? '',
  ...(cause?.status !== undefined && { status: cause.status }),
});

/** Takes failures of one cause, newest first. */
const sumOf = (alike: readonly FailedTurns[]): FailedTurns => ({
  ...(alike[0] as FailedTurns),
  ...wordingOf(alike.find(({ why }) => why !== '')),
  stack: alike.find(({ stack }) => stack !== null)?.stack ?? null,
  count: alike.reduce((sum, { count }) => sum + count, 0),
  firstAtMs: alike.reduce((first, each) => Math.min(first, each.firstAtMs), Infinity),
  examples: alike
    .flatMap(({ examples }) => examples)
    .sort((a, b) => b.atMs - a.atMs)
    .slice(0, EXAMPLES),
});

/** The failed turns of one cause, with what the catalog says about it. */
export interface ExplainedTurns extends FailedTurns, Diagnosis {
  /** Up to three other messages of these failures. */
  readonly wordings: readonly string[];
}

/** The reader of a list calls this, so that it also covers the failures of nodes of an earlier release. */
export function explainTurns(
  causes: readonly FailedTurns[],
  grouping: Grouping,
): readonly ExplainedTurns[] {
  const groups = groupFailures(
    causes.toSorted((a, b) => b.lastAtMs - a.lastAtMs),
    ({ tenant, kind, method, version, at, code, why, status, fingerprint }) => ({
      // If all lines of a cause were suppressed, it has no message to compare.
      place: JSON.stringify([tenant, kind, method, version, at, why === '' && fingerprint]),
      code,
      message: why,
      status,
    }),
    grouping,
  );
  return groups
    .map((alike) => ({
      ...sumOf(alike),
      wordings: otherWordings(alike.map(({ why }) => why)),
      ...diagnosisOf(alike[0].code, alike[0].why, alike[0].status),
    }))
    .sort((a, b) => b.count - a.count);
}

/** Merges the lists of several nodes. */
export function mergeFailedTurns(lists: readonly FailedTurnList[]): FailedTurnList {
  const newestFirst = lists
    .flatMap(({ causes }) => causes)
    .reverse()
    .sort((a, b) => b.lastAtMs - a.lastAtMs);
  const merged = Array.from(
    Map.groupBy(newestFirst, ({ fingerprint }) => fingerprint).values(),
    sumOf,
  ).sort((a, b) => b.count - a.count);
  return {
    causes: merged.slice(0, CAUSES_MAX),
    isTruncated: merged.length > CAUSES_MAX || lists.some(({ isTruncated }) => isTruncated),
  };
}
