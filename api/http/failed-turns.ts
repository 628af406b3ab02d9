/** The operation that groups the failed turns of actors by cause. */
import Type, { type Static } from 'typebox';
import { closed, failure, LIMITS, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { type ClusterFailures, type ExplainedTurns, explainTurns } from '../../runtime/index.ts';
import { TriggerSchema, viewerOf } from './actor-inspection.ts';
import { hasRole } from './api-keys.ts';
import { DIAGNOSIS_FIELDS, GroupBySchema, WordingsSchema } from './diagnosis.ts';
import { type Operation, operation } from './operation.ts';
import { timeRangeOf } from './time-range.ts';

const DAY_MS = 86_400_000;

const text = Type.String();
const time = Type.String({ format: 'date-time' });
const orNull = (description: string) => Type.Union([text, Type.Null()], { description });

const CauseSchema = Type.Object(
  {
    fingerprint: Type.String({ description: 'Identifies the cause, also in log lines.' }),
    tenant: orNull('Null for a type without tenants.'),
    kind: Type.String({ description: '`*` counts the failures beyond the limit on causes.' }),
    method: Type.String({ description: 'The method, or the handler of a reminder.' }),
    version: orNull('`NAME@VERSION`, or null for code of an embedding program.'),
    code: text,
    at: orNull('The source position, such as `cart.ts:12:5`.'),
    message: Type.String({ description: 'The message of the newest failure that was logged.' }),
    wordings: WordingsSchema,
    ...DIAGNOSIS_FIELDS,
    stack: orNull('Null unless sandboxed code has thrown.'),
    count: Type.Integer({ minimum: 1 }),
    firstAt: time,
    lastAt: time,
    examples: Type.Array(
      Type.Object(
        {
          key: text,
          trigger: TriggerSchema,
          attempt: Type.Integer({ minimum: 1 }),
          correlationId: orNull('The ID for `skein trace` and `skein logs`.'),
          at: time,
        },
        closed,
      ),
      { description: 'The three newest failures that were logged.' },
    ),
  },
  closed,
);

const FailedTurnsSchema = Type.Object(
  {
    causes: Type.Array(CauseSchema, { description: 'Up to 100, most frequent first.' }),
    isTruncated: Type.Boolean({ description: 'Further causes or older failures are left out.' }),
    unavailable: Type.Array(text, { description: 'The nodes whose failures are missing.' }),
  },
  closed,
);
/** The failed turns of actors, grouped by cause. */
export type FailedTurnsView = Static<typeof FailedTurnsSchema>;

const timeOf = (ms: number): string => new Date(ms).toISOString();

const viewOf = ({
  why,
  status: _,
  wordings,
  firstAtMs,
  lastAtMs,
  examples,
  ...cause
}: ExplainedTurns): Static<typeof CauseSchema> => ({
  ...cause,
  message: why,
  wordings: [...wordings],
  firstAt: timeOf(firstAtMs),
  lastAt: timeOf(lastAtMs),
  examples: examples.map(({ atMs, ...example }) => ({ ...example, at: timeOf(atMs) })),
});

export const FAILED_TURNS: Operation = operation('listFailedTurns', {
  method: 'GET',
  path: '/v1/failed-turns',
  role: 'reader',
  status: 200,
  isCostly: true,
  summary: "Groups the failed turns of the tenant's actors by cause, on all nodes.",
  query: Type.Object(
    {
      since: Type.Optional(
        Type.String({ format: 'date-time', description: 'Default: a day ago.' }),
      ),
      kind: Type.Optional(
        Type.String({ minLength: 1, maxLength: 64, description: 'Only this actor type.' }),
      ),
      key: Type.Optional(
        Type.String({
          minLength: 1,
          maxLength: LIMITS.stateKeyLength,
          description: 'Only this key. Failures whose log lines were suppressed are not counted.',
        }),
      ),
      allTenants: Type.Optional(
        Type.Literal('true', { description: 'Includes every tenant. It needs an admin key.' }),
      ),
      groupBy: GroupBySchema,
    },
    closed,
  ),
  answer: FailedTurnsSchema,
  handle: async ({
    node,
    caller,
    query: { since, kind, key, allTenants, groupBy = 'message' },
  }) => {
    if (allTenants && !hasRole(caller.role, 'admin'))
      return failure('ROLE_MISSING', { role: 'admin', has: caller.role });
    const range = timeRangeOf(since, undefined);
    if (!range.ok) return range;
    const { sinceMs = realPorts.clock.wallMs() - DAY_MS } = range.value;
    const search = {
      ...viewerOf(caller),
      sinceMs,
      kind,
      key,
      isAllTenants: allTenants !== undefined,
    };
    const found = await node.post<ClusterFailures>('/v1/actor-queries/failures', search);
    if (!found.ok) return found;
    const causes = explainTurns(found.value.causes, groupBy).map(viewOf);
    return success({ ...found.value, causes });
  },
});
